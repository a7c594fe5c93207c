// SPDX-License-Identifier: Apache-2.0

package window

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/expr"
	"github.com/connectd/connectd/transforms/internal/grouped"
)

// Values of settings.
const (
	kindTumbling = "tumbling"
	kindHopping  = "hopping"
	kindSliding  = "sliding"
	kindSession  = "session"
	kindCount    = "count"
	kindNone     = "none"

	emitUpdate = "update"
	emitFinal  = "final"
	emitBoth   = "both"

	inputStream = "stream"
	inputTable  = "table"
)

// groupOf gives the values of by as those of group.by, its newer name.
var groupOf = map[string]string{"key": "key", "global": grouped.None}

var config = connect.Define(grouped.Keys(
	connect.StringKey("window", kindTumbling,
		"Kind of window. tumbling: of one size, one after the other. hopping: of one size, a new one each advance.ms. sliding: of one size, around each record. session: ends when a group is silent for gap.ms. count: a number of records. none: one aggregate for each group, over all time.").
		Validate(connect.OneOf(kindTumbling, kindHopping, kindSliding, kindSession, kindCount, kindNone)).High(),
	connect.DurationKey("size.ms", 0, "Size of the windows in milliseconds; for window=count the number of records.").
		Nullable().Validate(connect.Between(1, grouped.MaxMillis)).High(),
	connect.DurationKey("advance.ms", 0, "For window=hopping: the time from the start of one window to that of the next.").
		Nullable().Validate(connect.Between(1, grouped.MaxMillis)),
	connect.DurationKey("gap.ms", 0, "For window=session: how far records of one session are apart at most.").
		Nullable().Validate(connect.Between(0, grouped.MaxMillis)).High(),
	connect.DurationKey("offset.ms", 0, "Tumbling and hopping windows begin at multiples of their advance from 1970-01-01 UTC plus this.").
		Validate(connect.Between(-grouped.MaxMillis, grouped.MaxMillis)).Low(),
	connect.DurationKey("grace.ms", 0,
		"How long after its end, in stream time, a window still takes records. Required for final rows, as these wait for it; otherwise 0 if not set.").
		Nullable().Validate(connect.Between(0, grouped.MaxMillis)).High(),
	grouped.CloseIdle("Closes open windows once no input of the task has had records for this long. Stream time moves to their end, so records for them that still come are late."),
	connect.StringKey("input", inputStream,
		"stream: each record counts. table: a record replaces the one before it with the same key, and a null deletes it; needs window=none.").
		Validate(connect.OneOf(inputStream, inputTable)),
	connect.StringKey("by", "", "Older name for group.by: key is key, global is none.").
		Nullable().Validate(connect.OneOf("key", "global")).Low(),
	connect.StringKey("aggregates", "",
		"Columns of the output: total=sum(amount),n=count(),mean=avg(amount). The functions are count, sum, avg, min, max, first, last, collect_list, collect_set, distinct, approx_distinct, topk, quantile and fold; between the brackets is a field or an expression.").
		Require().Validate(checkAggregates).High(),
	connect.StringKey("having", "", "Condition for the rows that are emitted, over their columns: n > 3.").
		Nullable().Validate(expr.CheckCondition()),
	connect.StringKey("emit", emitUpdate,
		"update: a row for each record. final: one row for each window, when it is closed. both: both, distinguished by final.field.").
		Validate(connect.OneOf(emitUpdate, emitFinal, emitBoth)).High(),
	connect.StringKey("key.field", "key", "Name of the group in the key of the output, if it is not a map or struct.").
		Validate(connect.NonEmpty).Low(),
	connect.StringKey("start.field", "window_start", "Name of the start of the window, in milliseconds, in key and value of the output.").
		Validate(connect.NonEmpty).Low(),
	connect.StringKey("end.field", "window_end", "Name of the end of the window, in milliseconds, in the value of the output.").
		Validate(connect.NonEmpty).Low(),
	connect.StringKey("final.field", "final", "Name of the flag that distinguishes final rows from updates, if emit=both.").
		Validate(connect.NonEmpty).Low(),
)...)

// Plugin introduces the transform.
func Plugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class:    "Window",
			Doc:      "Aggregates records by windows of event time, by number or over all time, and emits a row for each change, or for each window when it is closed.",
			Config:   config,
			Validate: validate,
		},
		NeedsFields: true,
		New:         newWindow,
	}
}

func isTable(c connect.Config) bool { return strings.EqualFold(c.String("input"), inputTable) }

func checkAggregates(v any) (rule, hint string) {
	text, _ := v.(string)
	if _, err := parseAggregates(text, false); err != nil {
		return err.Error(), ""
	}
	return "", ""
}

// validate checks what concerns several settings.
func validate(c connect.Config) connect.ConfigErrors {
	errs := grouped.Validate(c)
	refuse := func(key, rule, hint string) {
		value := c.Raw()[key]
		if value == "" {
			value = "null"
		}
		errs = append(errs, connect.ConfigError{Key: key, Value: value, Rule: rule, Hint: hint})
	}
	kind, emit := strings.ToLower(c.String("window")), strings.ToLower(c.String("emit"))
	final := emit == emitFinal || emit == emitBoth
	switch {
	case kind == kindNone && final:
		refuse("emit", "an aggregate without windows never ends", "use emit=update")
	case final && c.IsNull("grace.ms") && kind != kindCount:
		refuse("grace.ms", "is needed for emit="+emit, "final rows wait for it; 0 takes no record after the end of its window")
	}
	if isTable(c) && kind != kindNone {
		refuse("input", "the rows of a table have no windows", "use window=none")
	}
	errs = append(errs, grouped.CheckAlias(c, "by")...)
	errs = append(errs, validateSizes(c, kind)...)
	return append(errs, validateAggregates(c, kind)...)
}

// sizes are the settings that each kind of window needs, and those that it can have.
var sizes = map[string]struct{ needs, has []string }{
	kindTumbling: {[]string{"size.ms"}, []string{"offset.ms", "close.idle.ms"}},
	kindHopping:  {[]string{"size.ms", "advance.ms"}, []string{"offset.ms", "close.idle.ms"}},
	kindSliding:  {[]string{"size.ms"}, []string{"close.idle.ms"}},
	kindSession:  {[]string{"gap.ms"}, []string{"close.idle.ms"}},
	kindCount:    {[]string{"size.ms"}, nil},
	kindNone:     {},
}

// maxOverlap bounds the hopping windows of one record: each of them is read and written.
const maxOverlap = 10_000

func validateSizes(c connect.Config, kind string) connect.ConfigErrors {
	var errs connect.ConfigErrors
	for _, key := range []string{"size.ms", "advance.ms", "gap.ms", "offset.ms", "close.idle.ms"} {
		needed, possible := contains(sizes[kind].needs, key), contains(sizes[kind].has, key)
		switch {
		case needed && c.IsNull(key) && !c.Has(key):
			errs = append(errs, connect.ConfigError{Key: key, Text: "Missing required configuration \"" + key + "\" for window=" + kind})
		case !needed && !possible && c.Has(key):
			errs = append(errs, connect.ConfigError{Key: key, Value: c.Raw()[key], Rule: "means nothing for window=" + kind, Hint: "remove it, or choose another window"})
		}
	}
	if _, err := strconv.ParseInt(strings.TrimSpace(c.Raw()["size.ms"]), 10, 64); err != nil && kind == kindCount && !c.IsNull("size.ms") {
		errs = append(errs, connect.ConfigError{Key: "size.ms", Value: c.Raw()["size.ms"], Rule: "is a time, but window=count has a number of records"})
	}
	if advance := c.Int64("advance.ms"); kind == kindHopping && advance > 0 && c.Int64("size.ms")/advance > maxOverlap {
		errs = append(errs, connect.ConfigError{
			Key: "advance.ms", Value: c.Raw()["advance.ms"], Rule: fmt.Sprintf("puts each record into %d windows, at most %d", c.Int64("size.ms")/advance, maxOverlap),
			Hint: "use a longer advance, or window=sliding",
		})
	}
	if kind == kindHopping && c.Int64("advance.ms") > c.Int64("size.ms") && c.Int64("size.ms") > 0 {
		errs = append(errs, connect.ConfigError{Key: "advance.ms", Value: c.Raw()["advance.ms"], Rule: "is longer than size.ms", Hint: "records between the windows would be in none"})
	}
	return errs
}

func contains(list []string, s string) bool {
	for _, e := range list {
		if e == s {
			return true
		}
	}
	return false
}

// validateAggregates checks the aggregates for the kind of window, and finds names that are
// there twice in the output.
func validateAggregates(c connect.Config, kind string) connect.ConfigErrors {
	text := c.String("aggregates")
	if _, err := parseAggregates(text, false); err != nil {
		return nil // the key's own check reports it
	}
	refuse := func(rule, hint string) connect.ConfigErrors {
		return connect.ConfigErrors{{Key: "aggregates", Value: text, Rule: rule, Hint: hint}}
	}
	aggregates, err := parseAggregates(text, isTable(c))
	if err != nil {
		return refuse(err.Error(), "")
	}
	for _, a := range aggregates {
		switch {
		case a.next != nil && kind == kindSession && a.joins == nil:
			return refuse(a.name+": sessions can become one, and fold needs to know how", "add a third argument over a and b, such as a + b")
		case a.next != nil && kind == kindSliding:
			return refuse(a.name+": fold does not work over sliding windows", "use window=hopping")
		}
	}
	return clashes(c, aggregates)
}

func clashes(c connect.Config, aggregates []aggregate) connect.ConfigErrors {
	var errs connect.ConfigErrors
	taken := map[string]string{}
	for _, a := range aggregates {
		taken[a.name] = "aggregates"
	}
	fields := []string{"start.field", "end.field"}
	if strings.EqualFold(c.String("emit"), emitBoth) {
		fields = append(fields, "final.field")
	}
	if strings.EqualFold(c.String("window"), kindNone) {
		fields = nil
	}
	for _, key := range fields {
		name := c.String(key)
		if other, ok := taken[name]; ok {
			errs = append(errs, connect.ConfigError{Key: key, Value: name, Rule: "is already used by " + other})
		}
		taken[name] = key
	}
	if start := c.String("start.field"); fields != nil {
		if g, err := grouped.ParseGroup(c.String("group.by")); err == nil && g.Has(start) {
			errs = append(errs, connect.ConfigError{Key: "start.field", Value: start, Rule: "is already used by group.by", Hint: "choose another name"})
		}
	}
	if c.String("key.field") == c.String("start.field") {
		errs = append(errs, connect.ConfigError{Key: "key.field", Value: c.String("key.field"), Rule: "must differ from start.field"})
	}
	return errs
}
