// SPDX-License-Identifier: Apache-2.0

package commit

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"unsafe"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/kafka"
)

// Java classes that error headers and statuses name where no plugin runs, as Kafka Connect 4.3
// does.
const (
	classProducer = "org.apache.kafka.clients.producer.KafkaProducer"
	classTooLarge = "org.apache.kafka.common.errors.RecordTooLargeException"
	classConnect  = "org.apache.kafka.connect.errors.ConnectException"
)

// writer encodes records for topics and appends them to the open transaction. Sources
// write their records with it, and all tasks their error records.
type writer struct {
	*Client
	plan.Converters
	ctx       context.Context // ends when the task is stopped
	shared    sharedHeaders
	directory topicDirectory
	internal  map[string]string // the topics that are closed to the records of transforms, each with the reason
	copies    *copies           // nil unless the connector preserves partitions
}

// newWriter also creates the dead letter queue.
func (c *Client) newWriter(ctx context.Context) (*writer, error) {
	p := c.plan
	w := &writer{
		Client: c, Converters: p.Write, ctx: ctx, directory: topicDirectory{refreshed: c.m.Now()}, internal: map[string]string{},
	}
	if c.store != nil {
		w.internal[c.store.Topic()] = "it holds the offsets of source connectors"
	}
	for _, s := range p.StateSteps() {
		w.internal[p.Changelog(s)] = "it is a changelog of this connector"
		w.internal[state.RepartitionTopic(p.Group, p.Connector, s.Alias)] = "it is between two transforms of this connector"
	}
	if p.Errors.Topic == "" {
		return w, nil
	}
	return w, c.ensureErrorTopic(ctx, 1)
}

// write encodes r and appends it to the transaction.
func (w *writer) write(tx *transaction, r *connect.Record, from *pipeline.Current) *pipeline.Failure {
	in := from.Raw
	out := kafka.Record{Timestamp: r.Timestamp}
	if out.Timestamp == connect.NoTimestamp {
		out.Timestamp = from.ReadAt
	}
	if len(r.Headers) > 0 {
		from.Encoding = pipeline.InHeaders
		hs, f := w.headers(tx, r)
		if f != nil {
			return f
		}
		out.Headers = hs
	}
	var f *pipeline.Failure
	from.Encoding = pipeline.InKey
	if in != nil && from.SameKey && r.KeySchema == in.KeySchema && same(r.Key, in.Key) {
		out.Key = copied(tx, in.RawKey)
	} else if out.Key, f = Encode(tx.buffer.tail(), &w.Key, connect.StageKeyConverter, r.Topic, r.KeySchema, r.Key); f != nil {
		return f
	} else if out.Key != nil {
		out.Key = tx.buffer.keep(out.Key)
	}
	from.Encoding = pipeline.InValue
	if in != nil && from.SameValue && r.ValueSchema == in.ValueSchema && same(r.Value, in.Value) {
		out.Value = copied(tx, in.RawValue)
	} else if out.Value, f = Encode(tx.buffer.tail(), &w.Value, connect.StageValueConverter, r.Topic, r.ValueSchema, r.Value); f != nil {
		return f
	} else if out.Value != nil {
		out.Value = tx.buffer.keep(out.Value)
	}
	if w.copies != nil {
		if err := w.prepareCopy(in, r, &out); err != nil {
			return produceFailure(err)
		}
	}
	return w.append(tx, r.Topic, r.Partition, out)
}

// Encode appends a key or a value to dst, which must not be nil. The result is nil for null. stage is
// connect.StageKeyConverter or connect.StageValueConverter.
func Encode(dst []byte, c *plan.Converter, stage connect.Stage, topic string, s *connect.Schema, v connect.Value) ([]byte, *pipeline.Failure) {
	out, null, err := c.FromConnect(dst, topic, s, v)
	switch {
	case err != nil && stage == connect.StageKeyConverter:
		return nil, &pipeline.Failure{Stage: stage, Class: c.Class, Err: c.Explain("key.converter", err)}
	case err != nil:
		return nil, &pipeline.Failure{Stage: stage, Class: c.Class, Err: c.Explain("value.converter", err)}
	case null:
		return nil, nil
	}
	return out, nil
}

// copied copies bytes of the input into the transaction.
func copied(tx *transaction, b []byte) []byte {
	if b == nil {
		return nil
	}
	return tx.buffer.keep(append(tx.buffer.tail(), b...))
}

// same reports whether b is the value a itself: the same scalar, or the same memory. It does not compare the
// contents of structs, maps and arrays. Transforms never change a value in place, so that a value that is the
// same can be written with the bytes that it was decoded from.
func same(a, b connect.Value) bool {
	if a.Kind() != b.Kind() {
		return false
	}
	switch a.Kind() {
	case connect.KindNull:
		return true
	case connect.KindBool:
		return a.Bool() == b.Bool()
	case connect.KindFloat32, connect.KindFloat64:
		// NaN is not equal to itself, and is encoded again.
		return a.Float() == b.Float()
	case connect.KindString, connect.KindBytes:
		return a.Len() == b.Len() && unsafe.SliceData(a.Bytes()) == unsafe.SliceData(b.Bytes())
	case connect.KindArray:
		return a.Len() == b.Len() && unsafe.SliceData(a.Array()) == unsafe.SliceData(b.Array())
	case connect.KindMap:
		return a.Len() == b.Len() && unsafe.SliceData(a.Map()) == unsafe.SliceData(b.Map())
	case connect.KindStruct:
		return a.Struct() == b.Struct()
	case connect.KindDecimal:
		return a.Decimal() == b.Decimal()
	default:
		return a.Int() == b.Int()
	}
}

// sharedHeaders caches the encoding of headers that consecutive records have in common, such as
// those that a connector makes once per batch.
type sharedHeaders struct {
	// seen is the first header of the previous record.
	seen  *connect.Header
	topic string
	in    []connect.Header
	out   []kafka.Header
}

// find returns the cached encoding of these headers; nil if there is none.
func (s *sharedHeaders) find(topic string, hs []connect.Header) []kafka.Header {
	if len(hs) != len(s.in) || topic != s.topic {
		return nil
	}
	for i := range hs {
		if !sameHeader(&hs[i], &s.in[i]) {
			return nil
		}
	}
	return s.out
}

// sameHeader compares headers that hold strings. Others are never the same.
func sameHeader(a, b *connect.Header) bool {
	return a.Key == b.Key && a.Schema == b.Schema && a.Value.Kind() == connect.KindString && b.Value.Kind() == connect.KindString &&
		bytes.Equal(a.Value.Bytes(), b.Value.Bytes())
}

// keep caches an encoding once two consecutive records have shared the same slice of headers. It
// copies them out of batch and transaction, which headers that occur only once are not worth.
func (s *sharedHeaders) keep(topic string, hs []connect.Header, out []kafka.Header) {
	if s.seen != &hs[0] {
		s.seen = &hs[0]
		return
	}
	s.topic, s.in, s.out = strings.Clone(topic), make([]connect.Header, len(hs)), make([]kafka.Header, len(out))
	for i := range hs {
		key := strings.Clone(hs[i].Key)
		s.in[i] = connect.Header{Key: key, Schema: hs[i].Schema, Value: connect.Clone(hs[i].Value)}
		s.out[i] = kafka.Header{Key: key, Value: slices.Clone(out[i].Value)}
	}
}

// headers encodes the headers of a record.
func (w *writer) headers(tx *transaction, r *connect.Record) ([]kafka.Header, *pipeline.Failure) {
	if hs := w.shared.find(r.Topic, r.Headers); hs != nil {
		return hs, nil
	}
	hs := tx.buffer.takeHeaders(len(r.Headers))
	for i := range r.Headers {
		h := &r.Headers[i]
		// The name may be in memory of the batch, which can be reused before the commit.
		hs[i].Key, hs[i].Value = connect.StringOf(tx.buffer.keep(append(tx.buffer.tail(), h.Key...))).Str(), nil
		out, null, err := w.Header.FromConnectHeader(tx.buffer.tail(), r.Topic, h.Key, h.Schema, h.Value)
		if err != nil {
			return nil, &pipeline.Failure{Stage: connect.StageHeaderConverter, Class: w.Header.Class, Err: err}
		}
		if !null {
			hs[i].Value = tx.buffer.keep(out)
		}
	}
	w.shared.keep(r.Topic, r.Headers, hs)
	return hs, nil
}
