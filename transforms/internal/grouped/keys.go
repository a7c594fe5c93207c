// SPDX-License-Identifier: Apache-2.0

package grouped

import (
	"errors"
	"slices"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javatime"
	"github.com/connectd/connectd/transforms/internal/setting"
)

// Values of the settings late and null.key.
const (
	drop   = "drop"
	refuse = "error"
)

// MaxMillis bounds sizes, gaps and graces, so that no time overflows: 1000 years.
const MaxMillis = 1000 * 366 * 24 * 3600 * 1000

// Grace is the setting grace.ms, with a default of 0, for steps that wait for late records or
// refuse them.
func Grace(doc string) connect.ConfigKey {
	return connect.DurationKey("grace.ms", 0, doc).
		Validate(connect.Between(0, MaxMillis)).High()
}

// CloseIdle is the setting close.idle.ms, for steps that wait for stream time. what it does is the first
// sentence of its description.
func CloseIdle(what string) connect.ConfigKey {
	return connect.DurationKey("close.idle.ms", 0, what+" Not set, the step waits for the next record.").
		Nullable().Validate(connect.Between(100, MaxMillis))
}

// CheckIdle refuses a close.idle.ms that is shorter than the time that the step waits anyway, which the
// setting called span says: stream time would move so far that the next records are late or expire.
func CheckIdle(c connect.Config, least int64, span string) connect.ConfigErrors {
	if idle := c.Int64("close.idle.ms"); idle == 0 || idle >= least {
		return nil
	}
	return connect.ConfigErrors{{Key: "close.idle.ms", Value: c.Raw()["close.idle.ms"], Rule: "is shorter than " + span + ": stream time would run ahead of the next records",
		Hint: "set it to at least " + Span(least)}}
}

// CheckAlias refuses group.by together with the older setting that a step has for it.
func CheckAlias(c connect.Config, alias string) connect.ConfigErrors {
	if !c.Has(alias) || !c.Has("group.by") {
		return nil
	}
	return connect.ConfigErrors{{Key: alias, Value: c.Raw()[alias], Rule: "is an older name for group.by, and both are set", Hint: "remove " + alias}}
}

// Keys are the settings that all steps with groups and event time share. own are further ones of the
// step; one with a name of the shared ones replaces it.
func Keys(own ...connect.ConfigKey) []connect.ConfigKey {
	for _, k := range []connect.ConfigKey{
		GroupBy(),
		connect.StringKey("timestamp.field", "",
			"Field that holds the event time, such as event_timestamp or event.time. Not set, it is the record's timestamp.").
			Nullable().Validate(connect.NonEmpty).High(),
		connect.StringKey("timestamp.format", epochMillis,
			"How the field holds it: epoch_ms, epoch_s, or a pattern of Java such as yyyy-MM-dd HH:mm:ss.SSS.").
			Validate(connect.NonEmpty),
		connect.StringKey("timestamp.zone", "UTC", "Time zone of texts that name none, such as Europe/Berlin.").
			Validate(setting.Parses(javatime.Zone)),
		connect.DurationKey("grace.ms", 0, "How far behind stream time a record may be. One that is further behind is late. Not set, there is no limit.").
			Nullable().Validate(connect.Between(0, MaxMillis)),
		connect.StringKey("late", drop,
			"What happens to records that are too late. drop: they are counted and reported. error: they are record errors, for the dead letter queue.").
			Validate(connect.OneOf(drop, refuse)),
		connect.DurationKey("future.max.ms", time.Hour,
			"How far the time of a record may be ahead of the clock when it is read. One that is further ahead comes from a wrong clock: it is treated as late, and does not move stream time.").
			Validate(connect.Between(0, MaxMillis)),
		NullKey(drop, "What happens to records whose group is null. drop: they are counted and reported. error: they are record errors."),
	} {
		if !slices.ContainsFunc(own, func(o connect.ConfigKey) bool { return o.Name == k.Name }) {
			own = append(own, k)
		}
	}
	return own
}

// GroupBy is the setting group.by.
func GroupBy() connect.ConfigKey {
	return connect.StringKey("group.by", "key",
		"What belongs together: an expression, or several separated by commas. key is that of the record, and none makes one group of all records. Anything but the key needs an input with one partition, or a Repartition step before.").
		Validate(setting.Parses(ParseGroup)).High()
}

// NullKey is the setting null.key. Without a default, the step decides what a group that is null means.
func NullKey(def, doc string) connect.ConfigKey {
	k := connect.StringKey("null.key", def, doc).Validate(connect.OneOf(drop, refuse))
	if def == "" {
		k = k.Nullable()
	}
	return k
}

// Validate checks what concerns several of the keys.
func Validate(c connect.Config) connect.ConfigErrors {
	format := c.String("timestamp.format")
	if c.Has("timestamp.format") && !c.Has("timestamp.field") {
		return connect.ConfigErrors{{Key: "timestamp.format", Value: format, Rule: "needs timestamp.field"}}
	}
	if _, err := javatime.Zone(c.String("timestamp.zone")); err != nil {
		return nil // the key's own check reports it
	}
	if _, err := NewClock(c.String("timestamp.field"), format, c.String("timestamp.zone")); err != nil {
		return connect.ConfigErrors{{Key: "timestamp.format", Value: format, Rule: err.Error()}}
	}
	return nil
}

var errNoGroup = errors.New("the record has no key to group by")
