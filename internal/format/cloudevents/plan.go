// SPDX-License-Identifier: Apache-2.0

package cloudevents

import (
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/debezium"
)

// connector is the only one whose events are converted; Debezium has a class for each of its own.
const connector = "postgresql"

// Positions of the attributes that all events have.
const (
	idAttribute = iota
	sourceAttribute
	versionAttribute
	typeAttribute
	timeAttribute
	contentAttribute
	schemaAttribute // only with Avro data
)

var attributes = []string{"id", "source", "specversion", "type", "time", "datacontenttype"}

// transactionFields are those of TransactionMonitor.TRANSACTION_BLOCK_SCHEMA.
var transactionFields = []string{"id", "total_order", "data_collection_order"}

const dataAttribute = "data"

// plan is how change events of one schema and one database are converted. Its structs are reused
// for each event.
type plan struct {
	schema           *connect.Schema
	server, database string

	event   *connect.Schema
	values  *connect.Struct
	content *connect.Struct // before and after
	before  pair

	// Positions in the change event.
	source, operation, transaction int
	// Positions in its source.
	origin                       *connect.Schema
	lsn, txID, sequence, millis  int
	serverAt, databaseAt, typeAt int
	// Positions in the event.
	extensions, data int

	topic, below string // the latest topic, and the one for its data
}

// pair has the positions of before and after.
type pair [2]int

func (p pair) copy(to, from *connect.Struct) {
	to.Values[0], to.Values[1] = from.Values[p[0]], from.Values[p[1]]
}

func (p *plan) set(at int, v connect.Value) { p.values.Values[at] = v }

func (p *plan) dataTopic(topic string) string {
	if p.topic != topic {
		p.topic = strings.Clone(topic)
		p.below = p.topic + dataTopic
	}
	return p.below
}

func position(s *connect.Schema, field string) int {
	return slices.IndexFunc(s.Fields(), func(f connect.Field) bool { return f.Name == field })
}

// planFor returns the plan of a record and its source.
func (c *Converter) planFor(s *connect.Schema, record *connect.Struct) (*plan, *connect.Struct, error) {
	p := c.plan
	if p == nil || p.schema != s {
		p, _ = c.plans.Get(s)
	}
	if p != nil {
		source := record.Values[p.source].Struct()
		if source != nil && source.Schema == p.origin && string(source.Values[p.serverAt].Bytes()) == p.server &&
			string(source.Values[p.databaseAt].Bytes()) == p.database && string(source.Values[p.typeAt].Bytes()) == connector {
			c.plan = p
			return p, source, nil
		}
	}
	at := position(s, debezium.FieldSource)
	if at < 0 || record.Values[at].Struct() == nil {
		return nil, nil, connect.DataErrorf("the change event has no source: no transform may remove it before a CloudEventsConverter")
	}
	source := record.Values[at].Struct()
	p = &plan{schema: s, source: at, origin: source.Schema}
	if err := p.locate(source); err != nil {
		return nil, nil, err
	}
	p.server, p.database = source.Values[p.serverAt].Str(), source.Values[p.databaseAt].Str()
	if err := c.describe(p); err != nil {
		return nil, nil, err
	}
	c.plan = p
	c.plans.Put(s, p, s.Size())
	return p, source, nil
}

// locate finds the fields that the attributes need.
func (p *plan) locate(source *connect.Struct) error {
	p.typeAt = position(p.origin, "connector")
	if p.typeAt < 0 || source.Values[p.typeAt].Str() != connector {
		var found string
		if p.typeAt >= 0 {
			found = source.Values[p.typeAt].Str()
		}
		return connect.DataErrorf("No usable CloudEvents converters for connector type %q", found)
	}
	p.transaction = position(p.schema, debezium.FieldTransaction)
	for _, f := range []struct {
		in   *connect.Schema
		name string
		at   *int
	}{
		{p.schema, debezium.FieldBefore, &p.before[0]}, {p.schema, debezium.FieldAfter, &p.before[1]},
		{p.schema, debezium.FieldOperation, &p.operation},
		{p.origin, "name", &p.serverAt}, {p.origin, "db", &p.databaseAt}, {p.origin, debezium.FieldTimestamp, &p.millis},
		{p.origin, "lsn", &p.lsn}, {p.origin, "txId", &p.txID}, {p.origin, "sequence", &p.sequence},
	} {
		if *f.at = position(f.in, f.name); *f.at < 0 {
			return connect.DataErrorf("the change event has no field %s: no transform may remove it before a CloudEventsConverter", f.name)
		}
	}
	return nil
}

// describe creates the schemas of the event and its data, and sets what is the same in all events.
func (c *Converter) describe(p *plan) error {
	fields := p.schema.Fields()
	content, err := connect.NewStruct("io.debezium.connector."+connector+".Data").
		Field(debezium.FieldBefore, fields[p.before[0]].Schema).Field(debezium.FieldAfter, fields[p.before[1]].Schema).Build()
	if err != nil {
		return err
	}
	name := c.name
	if name == "" {
		name = p.server + "." + p.database + "." + envelopeName
	}
	text := connect.NewSchema(connect.TypeString).MustBuild()
	event := connect.NewStruct(c.adjust.SchemaName(name))
	for _, a := range attributes {
		event.Field(a, text)
	}
	p.extensions = len(attributes)
	if c.avroData {
		event.Field("dataschema", text)
		p.extensions++
	}
	p.data = p.extensions
	if c.extensions {
		if err := p.extend(event, text); err != nil {
			return err
		}
	}
	switch {
	case c.avroData:
		event.Field(dataAttribute, connect.NewSchema(connect.TypeBytes).MustBuild())
	case c.embed:
		event.Field(dataAttribute, connect.NewStruct("").MustBuild())
	default:
		event.Field(dataAttribute, content)
	}
	if p.event, err = event.Build(); err != nil {
		return err
	}
	p.content = &connect.Struct{Schema: content, Values: make([]connect.Value, 2)}
	p.values = &connect.Struct{Schema: p.event, Values: make([]connect.Value, len(p.event.Fields()))}
	p.set(sourceAttribute, connect.String("/debezium/"+connector+"/"+p.server))
	p.set(versionAttribute, connect.String("1.0"))
	p.set(typeAttribute, connect.String("io.debezium.connector."+connector+".DataChangeEvent"))
	p.set(contentAttribute, connect.String("application/json"))
	if c.avroData {
		p.set(contentAttribute, connect.String("application/avro"))
	}
	if c.embed {
		p.set(p.data, connect.StructValue(&connect.Struct{Schema: p.event.Fields()[p.data].Schema}))
	}
	return nil
}

// extend declares the extension attributes.
func (p *plan) extend(event *connect.Builder, text *connect.Schema) error {
	event.Field(extensionName(debezium.FieldOperation), text)
	for _, f := range p.origin.Fields() {
		var t connect.Type
		switch f.Schema.Type() {
		case connect.TypeBoolean:
			t = connect.TypeBoolean
		case connect.TypeInt8, connect.TypeInt16, connect.TypeInt32:
			t = connect.TypeInt32
		case connect.TypeString, connect.TypeInt64:
			t = connect.TypeString
		default:
			return connect.DataErrorf("Source field of type %s cannot be converted into CloudEvents extension attribute.", f.Schema.Type())
		}
		s := connect.NewSchema(t)
		if f.Schema.Optional() {
			s.Optional()
		}
		event.Field(extensionName(f.Name), s.MustBuild())
	}
	optional := connect.NewSchema(connect.TypeString).Optional().MustBuild()
	for _, name := range transactionFields {
		event.Field(extensionName("tx"+name), optional)
	}
	p.data += 1 + len(p.origin.Fields()) + len(transactionFields)
	return nil
}

// extensionName returns the attribute for a field: only letters and digits are allowed.
func extensionName(field string) string {
	return "iodebezium" + strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' || r >= 'a' && r <= 'z' || r >= '0' && r <= '9' {
			return r
		}
		return -1
	}, field)
}
