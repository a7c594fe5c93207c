// SPDX-License-Identifier: Apache-2.0

package debezium

import (
	"fmt"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/debezium"
	"github.com/connectd/connectd/transforms/internal/reshape"
)

// decodeMessagePlugin returns DecodeLogicalDecodingMessageContent.
func decodeMessagePlugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class:  "io.debezium.connector.postgresql.transforms.DecodeLogicalDecodingMessageContent",
			Doc:    "Converts logical decoding messages with a JSON object as content to insert events, for EventRouter and other consumers of change events.",
			Config: connect.Define(connect.BoolKey("fields.null.include", false, "Whether to keep null members, as optional bytes.")),
		},
		New: func(t connect.TransformContext) (connect.Transform, error) {
			return &decodeMessage{json: outboxJSON{nulls: t.Config.Bool("fields.null.include"), shapes: map[string]*connect.Schema{}}}, nil
		},
	}
}

// decodeMessage is Debezium 3.7's DecodeLogicalDecodingMessageContent.
type decodeMessage struct {
	json    outboxJSON
	content reshape.Cache[decodedMessage]
}

// decodedMessage is the schema of the new events for content of one schema.
type decodedMessage struct {
	event  *connect.Schema
	schema *connect.Schema
}

// Apply converts a logical decoding message to an insert event without a key. Other records are
// passed on unchanged. Content that is not a JSON object is an error.
func (d *decodeMessage) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	if r.Value.IsNull() || r.ValueSchema == nil || r.ValueSchema.Name() != debezium.MessageValueName {
		emit(r)
		return nil
	}
	value, err := reshape.RequireStruct(r.Value, "retrieve a record value")
	if err != nil {
		return err
	}
	message, _ := value.Get("message")
	content, _ := message.Get("content")
	if content.Kind() != connect.KindBytes {
		return messageError(fmt.Errorf("content is %s, not bytes", content.Kind()))
	}
	after, schema, err := d.json.parse(c.Arena, connect.StringOf(content.Bytes()))
	if err != nil {
		return messageError(err)
	}
	if after.Kind() != connect.KindStruct {
		return connect.DataErrorf("decode message: content is a JSON %s, not an object", after.Kind())
	}
	plan, ok := d.content.Get(schema)
	if !ok || plan.event != value.Schema {
		if plan, err = d.plan(value.Schema, schema); err != nil {
			return err
		}
		d.content.Put(schema, plan)
	}
	r.Value, r.ValueSchema = connect.StructValue(fillEvent(c.Arena, plan.schema, value, after)), plan.schema
	r.Key, r.KeySchema = connect.Null(), nil
	emit(r)
	return nil
}

func messageError(err error) error {
	return &connect.DataError{Class: debeziumException, Field: "message", Err: fmt.Errorf("decode message: %w", err)}
}

// plan builds the schema of the new event: the fields of the message event except the message
// itself, followed by the content as after. Its name identifies it as a change event.
func (d *decodeMessage) plan(event, content *connect.Schema) (decodedMessage, error) {
	b := connect.NewStruct(event.Name() + debezium.EnvelopeSuffix)
	for _, f := range event.Fields() {
		if f.Name != "message" {
			b.Field(f.Name, f.Schema)
		}
	}
	s, err := reshape.BuildSchema(b.Field(debezium.FieldAfter, content), "decode message")
	return decodedMessage{event, s}, err
}

func fillEvent(a *connect.Arena, s *connect.Schema, value *connect.Struct, after connect.Value) *connect.Struct {
	out, n := a.Struct(s), 0
	fields := value.Schema.Fields()
	for i := range fields {
		switch fields[i].Name {
		case "message":
			continue
		case debezium.FieldOperation:
			out.Values[n] = connect.String("c")
		default:
			out.Values[n] = reshape.OrDefault(&fields[i], value.Values[i], true)
		}
		n++
	}
	out.Values[n] = after
	return out
}
