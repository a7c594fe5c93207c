// SPDX-License-Identifier: Apache-2.0

package join

import (
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/expr"
	"github.com/connectd/connectd/transforms/internal/grouped"
)

// Values of settings.
const (
	asStream = "stream"
	asTable  = "table"
	asGlobal = "global"

	kindInner = "inner"
	kindLeft  = "left"
	kindOuter = "outer"
)

var config = connect.Define(grouped.Keys(
	connect.StringKey("with", "", "The topic to join with: the right side.").
		Nullable().Validate(connect.TopicNames).High(),
	connect.StringKey("left", "", "Instead of with: the condition for records of the left side, where both sides come in one stream.").
		Nullable().Validate(expr.CheckCondition()).High(),
	connect.StringKey("right", "", "The condition for records of the right side.").
		Nullable().Validate(expr.CheckCondition()).High(),
	connect.StringKey("as", asStream,
		"What the right side is. stream: events. table: the latest row of each key. global: a table that every task has as a whole, for joins on something else than the key.").
		Validate(connect.OneOf(asStream, asTable, asGlobal)).High(),
	connect.StringKey("input", asStream, "What the left side is. A table joins only with a table; then changes of both lead to new rows.").
		Validate(connect.OneOf(asStream, asTable)).High(),
	connect.StringKey("kind", kindInner,
		"inner: only what has a match. left: also records of the left side without one. outer: those of both sides; not for a stream with a table.").
		Validate(connect.OneOf(kindInner, kindLeft, kindOuter)).High(),
	connect.DurationKey("within.ms", 0, "For two streams: how far the times of two records are apart at most.").
		Nullable().Validate(connect.Between(0, grouped.MaxMillis)).High(),
	connect.DurationKey("before.ms", 0, "Instead of within.ms: how much earlier than the left record the right one may be.").
		Nullable().Validate(connect.Between(0, grouped.MaxMillis)),
	connect.DurationKey("after.ms", 0, "How much later than the left record the right one may be.").
		Nullable().Validate(connect.Between(0, grouped.MaxMillis)),
	grouped.Grace("For two streams: how long after the end of its window, in stream time, a record still joins. For a stream with a table that has a history: how long records of the stream wait for changes of the table."),
	connect.DurationKey("idle.ms", 0,
		"How long records of the topic wait for earlier ones of the left side, once that has been read to its end. A backlog is always waited for. Not set, it is max.task.idle.ms of the connector.").
		Nullable().Validate(connect.Between(10, grouped.MaxMillis)),
	grouped.CloseIdle("Ends the windows of two streams, and the wait for a table with a history, once no input of the task has had records for this long. Records for them that still come find no match."),
	grouped.NullKey("", "What happens to records whose group is null, or what on refers to. Not set, a record that the result also has without a match (see kind) is emitted alone, and any other is dropped. drop: all are counted and reported. error: they are record errors."),
	connect.StringKey("on", "",
		"For tables: the expression over the left side that refers to the key of the right one, such as customer_id. Not set, it is group.by.").
		Nullable().Validate(expr.Check()).High(),
	connect.StringKey("with.on", "", "The expression over the right side that on refers to. Not set, it is group.by.").
		Nullable().Validate(expr.Check()),
	connect.DurationKey("history.ms", 0,
		"For a stream with a table: how long old rows are kept, so that a record meets the row that was valid at its time. 0: it meets the row that came last.").
		Validate(connect.Between(0, grouped.MaxMillis)),
	connect.StringKey("value", `{"left": left, "right": right}`, "Expression for the value of the result. It sees both values as left and right; null is a side without a match.").
		Validate(expr.Check("left", "right")).High(),
	connect.StringKey("with.key.converter", "",
		"Converter for the keys of the topic, with its settings below it. Not set, it is that of the connector.").
		Nullable(),
	connect.StringKey("with.value.converter", "",
		"Converter for the values of the topic, with its settings below it. Not set, it is that of the connector.").
		Nullable(),
)...)

// Plugin introduces the transform.
func Plugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class:    "Join",
			Doc:      "Joins records with those of another topic: two streams within a window, a stream with a table, or two tables.",
			Config:   config,
			Validate: validate,
		},
		NeedsFields: true,
		New:         newJoin,
	}
}

// form is what a join is between, in words for errors.
func form(c connect.Config) string {
	in, as := strings.ToLower(c.String("input")), strings.ToLower(c.String("as"))
	if as == asGlobal {
		as = "global table"
	}
	return in + " with " + as
}

// validate checks which settings belong together.
func validate(c connect.Config) connect.ConfigErrors {
	errs := grouped.Validate(c)
	refuse := func(key, rule, hint string) {
		errs = append(errs, connect.ConfigError{Key: key, Value: c.String(key), Rule: rule, Hint: hint})
	}
	lower := func(key string) string { return strings.ToLower(c.String(key)) }
	conditions := !c.IsNull("left") && !c.IsNull("right")
	switch {
	case !c.IsNull("with") && (!c.IsNull("left") || !c.IsNull("right")):
		refuse("with", "with is for another topic, left and right are for one stream with both sides", "remove one of the two")
	case c.IsNull("with") && !conditions:
		refuse("with", "the other side is missing", "set with to a topic, or left and right to conditions")
	}
	if conditions && !c.IsNull("idle.ms") {
		errs = append(errs, connect.ConfigError{Key: "idle.ms", Value: c.Raw()["idle.ms"], Rule: "is for another topic, not for one stream with both sides", Hint: "remove it"})
	}
	streams := lower("input") == asStream && lower("as") == asStream
	tables := lower("input") == asTable && lower("as") == asTable
	if lower("input") == asTable && !tables {
		refuse("input", "a table joins only with a table, not "+form(c), "set as=table, or input=stream")
	}
	if lower("kind") == kindOuter && !streams && !tables {
		refuse("kind", "there is no outer join of a "+form(c)+": a row of the table without an event is not a result", "use left")
	}
	errs = append(errs, validateTimes(c, streams)...)
	if lower("group.by") == grouped.None && c.IsNull("on") != c.IsNull("with.on") {
		refuse("group.by", "records without groups have no key that the other side could refer to", "set both on and with.on, or another group.by")
	}
	if streams {
		for _, key := range []string{"on", "with.on"} {
			if !c.IsNull(key) {
				refuse(key, "is for tables", "use group.by for a "+form(c))
			}
		}
	}
	return errs
}

func validateTimes(c connect.Config, streams bool) connect.ConfigErrors {
	var errs connect.ConfigErrors
	refuse := func(key, rule, hint string) {
		errs = append(errs, connect.ConfigError{Key: key, Value: c.Raw()[key], Rule: rule, Hint: hint})
	}
	windowed := !c.IsNull("before.ms") || !c.IsNull("after.ms")
	switch {
	case streams && c.IsNull("within.ms") && !windowed:
		refuse("within.ms", "two streams join within a window", "set within.ms, or before.ms and after.ms")
	case streams && !c.IsNull("within.ms") && windowed:
		refuse("within.ms", "it is both before.ms and after.ms", "remove one of the two")
	case !streams && (windowed || !c.IsNull("within.ms")):
		refuse("within.ms", "is for two streams, this joins a "+form(c), "remove it")
	}
	history, grace := c.Int64("history.ms"), c.Int64("grace.ms")
	if !c.IsNull("close.idle.ms") && !streams && grace == 0 {
		refuse("close.idle.ms", "means nothing for a "+form(c)+" without grace.ms: no record waits", "remove it")
	}
	isLookup := !streams && strings.EqualFold(c.String("input"), asStream)
	switch {
	case history > 0 && !isLookup:
		refuse("history.ms", "is for a stream with a table, this joins a "+form(c), "remove it")
	case grace > 0 && !streams && (!isLookup || history < grace):
		refuse("grace.ms", "needs a table with a history that is at least as long", "set history.ms")
	}
	return errs
}
