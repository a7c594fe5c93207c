// SPDX-License-Identifier: Apache-2.0

package cloudevents

import (
	"encoding/binary"
	"io"
	"strconv"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/debezium"
	"github.com/connectd/connectd/internal/format/registered"
)

var (
	_ connect.Converter = (*Converter)(nil)
	_ connect.Closer    = (*Converter)(nil)
)

// dataTopic ends the topic under whose subject the data of Avro events is registered.
const dataTopic = "-data"

// Converter is the CloudEventsConverter. It must not be used concurrently.
type Converter struct {
	avroEvent, avroData bool
	extensions          bool
	embed               bool // JSON data has its schema
	name                string
	adjust              debezium.Adjustment
	registry            string

	event, data connect.Converter // JSON
	avro        connect.Converter // nil if nothing is Avro

	plans   *registered.Cache[*connect.Schema, *plan]
	plan    *plan  // the latest
	text    []byte // texts of the attributes
	bytes   []byte // data
	joined  *connect.Schema
	joining [2]*connect.Schema
}

// Close closes the Avro converter.
func (c *Converter) Close() error {
	if closer, ok := c.avro.(io.Closer); ok {
		return closer.Close()
	}
	return nil
}

// FromConnect appends an event. Records that are no change events, such as heartbeats, get a null
// value, as from Debezium.
func (c *Converter) FromConnect(dst []byte, topic string, s *connect.Schema, v connect.Value) ([]byte, bool, error) {
	if v.IsNull() || !debezium.IsEnvelope(s) {
		return dst, true, nil
	}
	record := v.Struct()
	p, source, err := c.planFor(s, record)
	if err != nil {
		return dst, false, err
	}
	c.text = c.text[:0]
	p.set(idAttribute, c.id(p, source))
	p.set(timeAttribute, c.time(source.Values[p.millis]))
	p.before.copy(p.content, record)
	if c.extensions {
		c.extend(p, record, source)
	}
	data := connect.StructValue(p.content)
	switch {
	case c.avroData:
		return c.withAvro(dst, topic, p, data)
	case c.embed:
		return c.withSchema(dst, topic, p, data)
	}
	p.set(p.data, data)
	return c.event.FromConnect(dst, topic, p.event, connect.StructValue(p.values))
}

// withAvro appends an event whose data is an Avro message.
func (c *Converter) withAvro(dst []byte, topic string, p *plan, data connect.Value) ([]byte, bool, error) {
	to, below := c.event, topic
	if c.avroEvent {
		to, below = c.avro, p.dataTopic(topic)
	}
	var err error
	if c.bytes, _, err = c.avro.FromConnect(c.bytes[:0], below, p.content.Schema, data); err != nil {
		return dst, false, err
	}
	start := len(c.text)
	c.text = append(append(c.text, c.registry...), "/schemas/ids/"...)
	c.text = strconv.AppendUint(c.text, uint64(binary.BigEndian.Uint32(c.bytes[1:])), 10)
	p.set(schemaAttribute, connect.StringOf(c.text[start:]))
	p.set(p.data, connect.Bytes(c.bytes))
	return to.FromConnect(dst, topic, p.event, connect.StructValue(p.values))
}

// withSchema appends an event without a schema whose data has one.
func (c *Converter) withSchema(dst []byte, topic string, p *plan, data connect.Value) ([]byte, bool, error) {
	out, _, err := c.event.FromConnect(dst, topic, p.event, connect.StructValue(p.values))
	if err != nil {
		return dst, false, err
	}
	// The event ends with the data, which is {} so far.
	out, _, err = c.data.FromConnect(out[:len(out)-len("{}}")], topic, p.content.Schema, data)
	if err != nil {
		return dst, false, err
	}
	return append(out, '}'), false, nil
}

func (c *Converter) id(p *plan, source *connect.Struct) connect.Value {
	start := len(c.text)
	c.text = append(append(c.text, "name:"...), p.server...)
	c.text = appendText(append(c.text, ";lsn:"...), source.Values[p.lsn])
	c.text = appendText(append(c.text, ";txId:"...), source.Values[p.txID])
	c.text = appendText(append(c.text, ";sequence:"...), source.Values[p.sequence])
	return connect.StringOf(c.text[start:])
}

func (c *Converter) time(millis connect.Value) connect.Value {
	start := len(c.text)
	c.text = time.UnixMilli(millis.Int()).UTC().AppendFormat(c.text, "2006-01-02T15:04:05.000Z")
	return connect.StringOf(c.text[start:])
}

func appendText(dst []byte, v connect.Value) []byte {
	switch {
	case v.IsNull():
		return append(dst, "null"...)
	case v.IsInt():
		return strconv.AppendInt(dst, v.Int(), 10)
	}
	return append(dst, v.Bytes()...)
}

// extend sets the extension attributes.
func (c *Converter) extend(p *plan, record, source *connect.Struct) {
	p.set(p.extensions, record.Values[p.operation])
	at := p.extensions + 1
	for i, v := range source.Values {
		if v.IsNull() {
			v, _ = source.Schema.Fields()[i].Schema.Default()
		}
		p.set(at+i, c.attribute(v))
	}
	at += len(source.Values)
	var transaction *connect.Struct
	if p.transaction >= 0 {
		transaction = record.Values[p.transaction].Struct()
	}
	for i := range transactionFields {
		v := connect.Null()
		if transaction != nil && i < len(transaction.Values) {
			v = c.attribute(transaction.Values[i])
		}
		p.set(at+i, v)
	}
}

// attribute returns a value as the specification allows it: 64-bit integers are texts.
func (c *Converter) attribute(v connect.Value) connect.Value {
	switch v.Kind() {
	case connect.KindInt64:
		start := len(c.text)
		c.text = strconv.AppendInt(c.text, v.Int(), 10)
		return connect.StringOf(c.text[start:])
	case connect.KindInt8, connect.KindInt16:
		return connect.Int32(int32(v.Int()))
	}
	return v
}
