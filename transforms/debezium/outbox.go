// SPDX-License-Identifier: Apache-2.0

package debezium

import (
	"fmt"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/debezium"
	"github.com/connectd/connectd/internal/java/javaregex"
	"github.com/connectd/connectd/transforms/internal/compat"
	"github.com/connectd/connectd/transforms/internal/reshape"
	"github.com/connectd/connectd/transforms/internal/setting"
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
			Validate(setting.Parses(parsePlacements)).High().In("Table"),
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
	o.route, err = compat.NewRenamer("route.topic.regex", c.String("route.topic.regex"), "route.topic.replacement", c.String("route.topic.replacement"))
	return o, err
}

// outbox is Debezium 3.7's EventRouter without tracing. It prepares a plan for each schema.
type outbox struct {
	invalid    string // warn, error, fatal
	columns    outboxColumns
	extra      []outboxExtra
	envelope   bool // the value is a struct that contains the payload
	skipAbsent bool
	emptyIsEnd bool
	json       *outboxJSON // nil unless JSON payloads are expanded
	route      *compat.Renamer
	warnings   *connect.Warnings

	plans  reshape.Cache[*outboxPlan]
	values outboxValues
}

// outboxColumns are the names of the columns of the outbox table. timestamp and version are
// optional.
type outboxColumns struct {
	id, key, payload, route, timestamp, version string
}

// Apply emits the message for a row that was inserted into the outbox table. Deletes and tombstones
// are dropped. Records that are not change events are passed on unchanged.
func (o *outbox) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	if r.Value.IsNull() {
		return nil
	}
	if !debezium.IsEnvelope(r.ValueSchema) {
		emit(r)
		return nil
	}
	event, err := reshape.RequireStruct(r.Value, "detect Debezium operation")
	if err != nil {
		return err
	}
	plan, ok := o.plans.Get(event.Schema)
	if !ok {
		if plan, err = o.plan(event.Schema); err != nil {
			return err
		}
		o.plans.Put(event.Schema, plan)
	}
	switch event.Values[plan.op].Str() {
	case "d":
		return nil
	case "u", "t":
		return o.unexpected(r, event.Values[plan.op].Str())
	}
	row, err := reshape.RequireStruct(event.Values[plan.after], "read outbox event")
	if err != nil {
		return err
	}
	return o.message(c, r, event, row, plan, emit)
}

// unexpected handles updates and truncations, which an outbox table should not have. Debezium fails
// on truncations; here they are treated like updates.
func (o *outbox) unexpected(r *connect.Record, op string) error {
	if o.invalid == "fatal" {
		return &connect.DataError{Class: "java.lang.IllegalStateException", Rule: "table.op.invalid.behavior", Field: "op",
			Err: fmt.Errorf("route outbox event: unexpected operation %q on %s", op, r.Topic)}
	}
	o.warnings.Add("outbox_change_ignored", strings.Clone(r.Topic), "Updates and truncations of the outbox table are dropped: only inserts become messages. "+
		"Insert a row for each message, or set table.op.invalid.behavior=fatal to treat them as errors.", 1)
	return nil
}

func (o *outbox) message(c *connect.Context, r *connect.Record, event, row *connect.Struct, plan *outboxPlan, emit connect.Emit) error {
	timestamp, err := plan.timestampOf(event, row)
	if err != nil {
		return err
	}
	routed := plan.route.of(row)
	if routed.Kind() != connect.KindString {
		return connect.DataErrorf("route outbox event: field %s is %s, not a string", o.columns.route, routed.Kind())
	}
	topic, err := o.route.Topic(routed.Str())
	if err != nil {
		return err
	}
	if topic == "" {
		return connect.DataErrorf("route outbox event: replacement is an empty topic for %q", routed.Str())
	}
	payload, payloadSchema := plan.payload.of(row), plan.payload.schema
	if o.json != nil {
		payload, payloadSchema = o.json.expand(c.Arena, payload, payloadSchema)
	}
	value, schema := payload, payloadSchema
	switch {
	case o.emptyIsEnd && isBlank(payload):
		value, schema = connect.Null(), nil
	case o.envelope:
		st, err := o.wrapped(c, row, plan, payload, payloadSchema, routed.Str())
		if err != nil {
			return err
		}
		value, schema = connect.StructValue(st), st.Schema
	}
	partition, err := o.partition(row, plan)
	if err != nil {
		return err
	}
	r.Headers = o.headers(c, r, row, plan)
	r.Topic, r.Partition, r.Timestamp = topic, partition, timestamp
	r.KeySchema, r.Key = plan.key.schema, plan.key.of(row)
	r.ValueSchema, r.Value = schema, value
	emit(r)
	return nil
}

// isBlank reports whether a payload is null or consists of whitespace.
func isBlank(v connect.Value) bool {
	return v.IsNull() || v.Kind() == connect.KindString && strings.TrimFunc(v.Str(), func(r rune) bool { return r <= ' ' }) == ""
}

// headers returns the headers of the record, followed by id and the additional ones.
func (o *outbox) headers(c *connect.Context, r *connect.Record, row *connect.Struct, plan *outboxPlan) []connect.Header {
	headers := reshape.CopyHeaders(c.Arena, r.Headers, 1+len(plan.headers))
	headers = append(headers, connect.Header{Key: "id", Schema: plan.id.schema, Value: plan.id.of(row)})
	for i := range plan.headers {
		h := &plan.headers[i]
		headers = append(headers, connect.Header{Key: h.alias, Schema: h.schema, Value: h.of(row)})
	}
	return headers
}

// partition returns the partition from the last additional column with that placement.
func (o *outbox) partition(row *connect.Struct, plan *outboxPlan) (int32, error) {
	partition := connect.NoPartition
	for i := range plan.partitions {
		switch v := plan.partitions[i].of(row); v.Kind() {
		case connect.KindNull:
			partition = connect.NoPartition
		case connect.KindInt32:
			partition = int32(v.Int())
		default:
			return 0, connect.DataErrorf("route outbox event: field %s is %s, not an int32", plan.partitions[i].name, v.Kind())
		}
	}
	return partition, nil
}

// wrapped returns a struct with the payload and the additional columns.
func (o *outbox) wrapped(c *connect.Context, row *connect.Struct, plan *outboxPlan, payload connect.Value, payloadSchema *connect.Schema, routed string) (*connect.Struct, error) {
	version := noVersion
	if plan.version.schema != nil {
		v := plan.version.of(row)
		if v.Kind() != connect.KindInt32 {
			return nil, connect.DataErrorf("route outbox event: field %s is %s, not an int32", o.columns.version, v.Kind())
		}
		version = v.Int()
	}
	schema, err := o.values.get(plan, payloadSchema, routed, version)
	if err != nil {
		return nil, err
	}
	st := c.Arena.Struct(schema)
	st.Values[0] = payload
	for i := range plan.fields {
		st.Values[1+i] = plan.fields[i].of(row)
	}
	return st, nil
}
