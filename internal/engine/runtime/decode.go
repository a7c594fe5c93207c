// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"strings"

	"github.com/connectd/connectd/connect"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/kafka"
)

// input is one way for records into the pipeline, with converters and positions of its own.
// A batch belongs to one input.
type input struct {
	key, value codec
	header     headerCodec
	// serialized says that records arrive as bytes, in RawKey, RawValue and headers of bytes.
	serialized bool
	// source knows the positions of its records. It is nil for an input that reads topics.
	source connect.SourceTask
	entry  entry
	// between is the topic between two stages that the records come from; "" for other inputs.
	between string
	// fromSide says that the records come from a topic that a transform reads. They go to the topic output, and
	// not back to theirs.
	fromSide bool
	output   string

	record      *connect.Record          // that is being decoded
	decoding    recordPart               // of that record
	headerValue func(name string) []byte // the method rawHeader; made once, since that allocates
}

// newSourceInput returns the input of a source. The connector's task is not known before its start.
func newSourceInput(p *parts) *input {
	in := &input{key: p.inKey, value: p.inValue, header: p.header, serialized: p.source.UsesConverters, entry: entry{side: -1}}
	in.headerValue = in.rawHeader
	return in
}

// newTopicInput returns the input of a sink.
func newTopicInput(p *parts) *input {
	in := &input{key: p.key, value: p.value, header: p.header, serialized: true, entry: entry{side: -1}}
	in.headerValue = in.rawHeader
	return in
}

// decode sets key and value of a record from its bytes.
func (in *input) decode(a *connect.Arena, r *connect.Record) *failure {
	var err error
	in.record, in.decoding = r, inKey
	if r.KeySchema, r.Key, err = in.key.decode(a, r.Topic, in.headerValue, r.RawKey); err != nil {
		return in.failed(err)
	}
	in.decoding = inValue
	if r.ValueSchema, r.Value, err = in.value.decode(a, r.Topic, in.headerValue, r.RawValue); err != nil {
		return in.failed(err)
	}
	in.decoding = inNothing
	return nil
}

// failed returns the failure of the converter that is running.
func (in *input) failed(err error) *failure {
	stage, class := in.decoding.converter(&in.key, &in.value, &in.header)
	in.decoding = inNothing
	return &failure{stage: stage, class: class, err: err, decoding: true}
}

// decodeHeaders replaces the headers of r by decoded ones. r is a copy of the input record, whose
// headers stay bytes for the next attempt and for error records.
func (in *input) decodeHeaders(a *connect.Arena, r *connect.Record) *failure {
	raw := r.Headers
	in.decoding = inHeaders
	r.Headers = a.Headers(len(raw))
	for i := range raw {
		h := &r.Headers[i]
		*h = raw[i]
		if !h.Value.IsNull() && h.Value.Kind() != connect.KindBytes {
			continue
		}
		var err error
		if h.Schema, h.Value, err = in.header.ToConnectHeader(a, r.Topic, h.Key, h.Value.Bytes()); err != nil {
			return in.failed(err)
		}
	}
	in.decoding = inNothing
	return nil
}

// rawHeader returns a header of the record that is being decoded; nil if it has none of this name.
func (in *input) rawHeader(name string) []byte {
	for i := range in.record.Headers {
		if h := &in.record.Headers[i]; h.Key == name && h.Value.Kind() == connect.KindBytes {
			return h.Value.Bytes()
		}
	}
	return nil
}

// origin returns where record i of a batch came from. i is negative for what a timer released
// before the first record.
func (in *input) origin(b *connect.Batch, i int) origin {
	o := origin{partition: connect.NoPartition, offset: -1}
	if in.source != nil {
		o.sourcePartition, o.sourceOffset = []byte("{}"), []byte("{}")
	}
	if i < 0 {
		return o
	}
	r := &b.Records[i]
	o.topic, o.rawKey, o.rawValue = r.Topic, r.RawKey, r.RawValue
	if in.serialized {
		o.headers = rawHeaders(r.Headers)
	}
	if in.between != "" {
		o.topic, o.partition, o.offset = in.between, r.TaskPartition, r.Offset
		return o
	}
	if in.source == nil {
		o.partition, o.offset = r.Partition, r.Offset
		return o
	}
	p := in.source.Position(b, i)
	o.sourcePartition, o.sourceOffset = connectjson.Append(nil, p.Partition), connectjson.Append(nil, p.Offset)
	return o
}

// rawHeaders returns copies of headers as they were read; never nil.
func rawHeaders(hs []connect.Header) []kafka.Header {
	out := make([]kafka.Header, len(hs))
	for i, h := range hs {
		out[i].Key = strings.Clone(h.Key)
		if !h.Value.IsNull() {
			out[i].Value = append([]byte{}, h.Value.Bytes()...)
		}
	}
	return out
}
