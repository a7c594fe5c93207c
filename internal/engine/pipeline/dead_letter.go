// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"errors"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/plan"
	connectjson "github.com/connectd/connectd/internal/format/json"
)

// Java classes that the headers of dead letters name where no plugin does, as in Kafka Connect 4.3.
const (
	ClassSinkTask = "org.apache.kafka.connect.sink.SinkTask"
	ClassData     = "org.apache.kafka.connect.errors.DataException"
)

// Names of the headers of error records.
const (
	HeaderPrefix    = "__connect.errors."
	headerPartition = "__connectd.source.partition" // source partition of the record, as JSON; on dead letters of source connectors
	headerOffset    = "__connectd.source.offset"    // source offset of the record, as JSON; on dead letters of source connectors
	headerTimer     = "__connectd.errors.timer"     // `true` if a timer of a transform had released the record, so that no topic has it; on dead letters
	headerRule      = "__connectd.errors.rule"      // rule that the record broke, where the error knows it; on dead letters
	headerField     = "__connectd.errors.field"     // field that broke the rule; on dead letters
)

// record makes the error record. Key and value are the bytes that were read; without them the
// output of the converter, and where that fails, JSON. A timestamp that brokers refuse, which may be
// what is wrong with the record, is replaced by the current time.
func (e *errorHandler) record(r *connect.Record, f *Failure, o *origin) *DeadLetter {
	out := &DeadLetter{Timestamp: r.Timestamp, Key: o.rawKey, Value: o.rawValue, Headers: o.headers}
	if now := e.m.Millis(); out.Timestamp < 0 || out.Timestamp > now {
		out.Timestamp = now
	}
	if o.rawKey == nil && o.rawValue == nil {
		out.Key, out.Value = encoded(&e.plan.Write.Key, r.Topic, r.KeySchema, r.Key), encoded(&e.plan.Write.Value, r.Topic, r.ValueSchema, r.Value)
	}
	if o.headers == nil {
		out.Headers = e.recordHeaders(r)
	}
	if e.Headers {
		out.Headers = append(out.Headers[:len(out.Headers):len(out.Headers)], e.context(r, f, o)...)
	}
	return out
}

// encoded returns a value in the bytes of the connector's converter, or as JSON if that fails.
func encoded(c *plan.Converter, topic string, schema *connect.Schema, v connect.Value) []byte {
	out, null, err := c.FromConnect([]byte{}, topic, schema, v)
	switch {
	case err != nil:
		return connectjson.Append(nil, v)
	case null:
		return nil
	default:
		return out
	}
}

// recordHeaders encodes the headers of the record itself. One that cannot be converted becomes JSON.
func (e *errorHandler) recordHeaders(r *connect.Record) []Header {
	var hs []Header
	for i := range r.Headers {
		h := &r.Headers[i]
		name := strings.Clone(h.Key) // the batch can be reused before the commit
		out, null, err := e.plan.Write.Header.FromConnectHeader([]byte{}, r.Topic, h.Key, h.Schema, h.Value)
		switch {
		case err != nil:
			hs = append(hs, Header{Key: name, Value: plainText(h.Value)})
		case null:
			hs = append(hs, Header{Key: name})
		default:
			hs = append(hs, Header{Key: name, Value: out})
		}
	}
	return hs
}

// context returns the headers that describe the error, with the names of Kafka Connect.
func (e *errorHandler) context(r *connect.Record, f *Failure, o *origin) []Header {
	hs := make([]Header, 0, 14)
	add := func(name, value string) { hs = append(hs, Header{Key: name, Value: []byte(value)}) }
	if o.sourcePartition == nil {
		add(HeaderPrefix+"topic", o.topic)
		add(HeaderPrefix+"partition", strconv.Itoa(int(o.partition)))
		add(HeaderPrefix+"offset", strconv.FormatInt(o.offset, 10))
	} else {
		add(HeaderPrefix+"topic", r.Topic)
	}
	class, message := exceptionOf(f.Err)
	add(HeaderPrefix+"connector.name", e.plan.Connector)
	add(HeaderPrefix+"task.id", strconv.Itoa(e.plan.Task))
	add(HeaderPrefix+"stage", string(f.Stage))
	add(HeaderPrefix+"class.name", f.Class)
	add(HeaderPrefix+"exception.class.name", class)
	add(HeaderPrefix+"exception.message", message)
	add(HeaderPrefix+"exception.stacktrace", class+": "+message)
	if o.sourcePartition != nil {
		add(headerPartition, string(o.sourcePartition))
		add(headerOffset, string(o.sourceOffset))
	}
	if o.timer {
		add(headerTimer, "true")
	}
	return append(hs, dataHeaders(f.Err)...)
}

func exceptionOf(err error) (class, message string) {
	class = ClassData
	var d *connect.DataError
	if errors.As(err, &d) && d.Class != "" {
		class = d.Class
	} else if connect.IsRetriable(err) {
		class = "org.apache.kafka.connect.errors.RetriableException"
	}
	return class, err.Error()
}

// dataHeaders returns the headers that the failed step has added to its error.
func dataHeaders(err error) []Header {
	var d *connect.DataError
	if !errors.As(err, &d) {
		return nil
	}
	var hs []Header
	if d.Rule != "" {
		hs = append(hs, Header{Key: headerRule, Value: []byte(d.Rule)})
	}
	if d.Field != "" {
		hs = append(hs, Header{Key: headerField, Value: []byte(d.Field)})
	}
	for _, h := range d.Headers {
		hs = append(hs, Header{Key: strings.Clone(h.Key), Value: plainText(h.Value)})
	}
	return hs
}

func plainText(v connect.Value) []byte {
	switch v.Kind() {
	case connect.KindNull:
		return nil
	case connect.KindString, connect.KindBytes:
		return append([]byte{}, v.Bytes()...)
	default:
		return connectjson.Append(nil, v)
	}
}
