// SPDX-License-Identifier: Apache-2.0

package transforms

import (
	"fmt"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javaregex"
)

// Placements of additional columns.
const (
	inHeader    = "header"
	inEnvelope  = "envelope"
	inPartition = "partition"
)

// outboxPlugin returns EventRouter.
func outboxPlugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class:    "io.debezium.transforms.outbox.EventRouter",
			Doc:      "Turns rows that are inserted into an outbox table into messages. The columns contain the payload, key, topic and headers.",
			Config:   connect.Define(append(outboxTableKeys(), outboxRouteKeys()...)...),
			Validate: validateOutbox,
		},
		Routes: true,
		New:    newOutbox,
	}
}

func outboxTableKeys() []connect.ConfigKey {
	return []connect.ConfigKey{
		connect.StringKey("table.field.event.id", "id", "Column with the id of the event, which becomes the header id.").
			Validate(connect.NonEmpty).In("Table"),
		connect.StringKey("table.field.event.key", "aggregateid", "Column with the key of the message.").
			Validate(connect.NonEmpty).In("Table"),
		connect.StringKey("table.field.event.type", "type",
			"Column with the type of the event. As in Debezium, it is only used if table.fields.additional.placement contains it.").
			Low().In("Table"),
		connect.StringKey("table.field.event.payload", "payload", "Column with the value of the message.").
			Validate(connect.NonEmpty).In("Table"),
		connect.StringKey("table.field.event.timestamp", "", "Column with the timestamp of the message. If it is not set or null, the timestamp is the time at which the connector processed the change.").
			Nullable().In("Table"),
		connect.StringKey("table.field.event.schema.version", "", "Column with the version of the value schema, for values that are a struct around the payload.").
			Nullable().Low().In("Table"),
		connect.ListKey("table.fields.additional.placement", "",
			"Additional columns as column:placement or column:placement:alias, such as type:header:eventType, tenant:envelope, shard:partition. If one has the placement envelope, the value is a struct around the payload.").
			Validate(checkPlacements).High().In("Table"),
		connect.BoolKey("table.fields.additional.error.on.missing", true,
			"Whether a missing additional column is an error. Later versions of Debezium use table.field.additional.missing.").
			In("Table"),
		connect.StringKey("table.field.additional.missing", "",
			"What to do if an additional column is missing: error or ignore. It takes precedence over table.fields.additional.error.on.missing.").
			Nullable().Validate(connect.OneOf("error", "ignore")).In("Table"),
		connect.BoolKey("table.expand.json.payload", false,
			"Whether to convert payloads that are JSON objects or arrays to values with an inferred schema. Other payloads remain strings.").
			In("Table"),
		connect.StringKey("table.json.payload.null.behavior", "ignore",
			"What happens to null members of such a payload: they are omitted (ignore) or become a null of type optional bytes (optional_bytes).").
			Validate(connect.OneOf("ignore", "optional_bytes")).In("Table"),
		connect.StringKey("table.json.payload.empty.array.behavior", "ignore",
			"What happens to empty arrays in such a payload: they are omitted (ignore) or become an empty array of optional strings (optional_string).").
			Validate(connect.OneOf("ignore", "optional_string")).In("Table"),
		connect.StringKey("table.op.invalid.behavior", "warn", "What to do if a row of the table is updated: drop it with a warning (warn, error), or fail the record (fatal).").
			Validate(connect.OneOf("warn", "error", "fatal")).In("Table"),
	}
}

func outboxRouteKeys() []connect.ConfigKey {
	return []connect.ConfigKey{
		connect.StringKey("route.by.field", "aggregatetype", "Column from which the topic is derived.").
			Validate(connect.NonEmpty).High().In("Router"),
		connect.StringKey("route.topic.regex", "(?<routedByValue>.*)", "Regular expression that must match the whole text of that column. Otherwise, the text itself is the topic.").
			Validate(javaregex.Check).In("Router"),
		connect.StringKey("route.topic.replacement", "outbox.event.${routedByValue}", "The topic if the regular expression matches. $1 or ${name} refers to a group.").
			High().In("Router"),
		connect.BoolKey("route.tombstone.on.empty.payload", false, "Whether a null or blank payload becomes a tombstone.").
			In("Router"),
	}
}

func validateOutbox(c connect.Config) connect.ConfigErrors {
	re, err := javaregex.Compile(c.String("route.topic.regex"))
	if err != nil {
		return nil // reported by the Check of the option
	}
	if _, err := javaregex.ParseReplacement(re, c.String("route.topic.replacement")); err != nil {
		return connect.ConfigErrors{{Key: "route.topic.replacement", Value: c.String("route.topic.replacement"), Rule: err.Error()}}
	}
	return nil
}

func parsePlacements(list []string) ([]outboxExtra, error) {
	var out []outboxExtra
	for _, text := range list {
		parts := strings.Split(text, ":")
		if len(parts) != 2 && len(parts) != 3 {
			return nil, fmt.Errorf("%q: want column:placement or column:placement:alias", text)
		}
		e := outboxExtra{field: strings.TrimSpace(parts[0]), placement: strings.ToLower(strings.TrimSpace(parts[1]))}
		e.alias = e.field
		if len(parts) == 3 {
			e.alias = strings.TrimSpace(parts[2])
		}
		if !slices.Contains([]string{inHeader, inEnvelope, inPartition}, e.placement) {
			return nil, fmt.Errorf("%q: placement must be header, envelope or partition", text)
		}
		out = append(out, e)
	}
	return out, nil
}

func checkPlacements(v any) (rule, hint string) {
	list, _ := v.([]string)
	if _, err := parsePlacements(list); err != nil {
		return err.Error(), ""
	}
	return "", ""
}

func newOutbox(t connect.TransformContext) (connect.Transform, error) {
	c := t.Config
	o := &outbox{
		invalid: strings.ToLower(c.String("table.op.invalid.behavior")),
		columns: outboxColumns{
			id: c.String("table.field.event.id"), key: c.String("table.field.event.key"), payload: c.String("table.field.event.payload"),
			route: c.String("route.by.field"), timestamp: c.String("table.field.event.timestamp"), version: c.String("table.field.event.schema.version"),
		},
		skipAbsent: !c.Bool("table.fields.additional.error.on.missing"), emptyIsEnd: c.Bool("route.tombstone.on.empty.payload"), warnings: t.Warnings,
	}
	if !c.IsNull("table.field.additional.missing") {
		o.skipAbsent = strings.EqualFold(c.String("table.field.additional.missing"), "ignore")
	}
	var err error
	if o.extra, err = parsePlacements(c.List("table.fields.additional.placement")); err != nil {
		return nil, fmt.Errorf("configure table.fields.additional.placement: %w", err)
	}
	o.envelope = slices.ContainsFunc(o.extra, func(e outboxExtra) bool { return e.placement == inEnvelope })
	if c.Bool("table.expand.json.payload") {
		o.json = &outboxJSON{
			warnings: o.warnings, name: o.columns.payload,
			nulls:  strings.EqualFold(c.String("table.json.payload.null.behavior"), "optional_bytes"),
			empty:  strings.EqualFold(c.String("table.json.payload.empty.array.behavior"), "optional_string"),
			shapes: map[string]*connect.Schema{},
		}
	}
	o.route, err = compileRegexRouter("route.topic.regex", c.String("route.topic.regex"), "route.topic.replacement", c.String("route.topic.replacement"))
	return o, err
}
