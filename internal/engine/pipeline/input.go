// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/plan"
	connectjson "github.com/connectd/connectd/internal/format/json"
)

// Input is one way for records into the pipeline, with converters and positions of its own.
// A batch belongs to one input.
type Input struct {
	read               plan.Converters
	sameKey, sameValue bool // see Current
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
	decoding    Part                     // of that record
	headerValue func(name string) []byte // the method rawHeader; made once, since that allocates
}

// ConnectorInput returns the input of a connector's own records. task is nil for a sink.
func ConnectorInput(p *plan.Plan, task connect.SourceTask) *Input {
	in := &Input{read: p.Read, serialized: p.Source == nil || p.Source.UsesConverters, source: task, entry: entry{side: -1}}
	return in.prepare(p)
}

// SideInput returns the input of side input n of a step.
func SideInput(p *plan.Plan, step, n int) *Input {
	s := &p.Steps[step]
	in := &Input{read: s.Sides[n], serialized: true, entry: entry{step, n}, fromSide: true, output: p.OutputTopic(s.SideInputs[n].Topic)}
	return in.prepare(p)
}

// prepare completes an input with converters.
func (in *Input) prepare(p *plan.Plan) *Input {
	in.headerValue, in.sameKey, in.sameValue = in.rawHeader, in.read.Key.Same(&p.Write.Key), in.read.Value.Same(&p.Write.Value)
	return in
}

// StageInput returns the input of decoded records from the topic after a Repartition step.
func StageInput(p *plan.Plan, step int) *Input {
	return &Input{entry: entry{step + 1, -1}, between: p.Steps[step].RepartitionTopic}
}

// DecodedInput returns an input of records that need no converters. They enter at side input n of a step or, if n is
// negative, as if the step before had emitted them.
func DecodedInput(step, n int) *Input { return &Input{entry: entry{step, n}} }

// decode sets key and value of a record from its bytes.
func (in *Input) decode(a *connect.Arena, r *connect.Record) *Failure {
	var err error
	in.record, in.decoding = r, InKey
	if r.KeySchema, r.Key, err = in.read.Key.Decode(a, r.Topic, in.headerValue, r.RawKey); err != nil {
		return in.failed(err)
	}
	in.decoding = InValue
	if r.ValueSchema, r.Value, err = in.read.Value.Decode(a, r.Topic, in.headerValue, r.RawValue); err != nil {
		return in.failed(err)
	}
	in.decoding = inNothing
	return nil
}

// failed returns the failure of the converter that is running.
func (in *Input) failed(err error) *Failure {
	stage, class := in.decoding.converter(&in.read)
	in.decoding = inNothing
	return &Failure{Stage: stage, Class: class, Err: err, decoding: true}
}

// decodeHeaders replaces the headers of r by decoded ones. r is a copy of the input record, whose
// headers stay bytes for the next attempt and for error records.
func (in *Input) decodeHeaders(a *connect.Arena, r *connect.Record) *Failure {
	raw := r.Headers
	in.decoding = InHeaders
	r.Headers = a.Headers(len(raw))
	for i := range raw {
		h := &r.Headers[i]
		*h = raw[i]
		if !h.Value.IsNull() && h.Value.Kind() != connect.KindBytes {
			continue
		}
		var err error
		if h.Schema, h.Value, err = in.read.Header.ToConnectHeader(a, r.Topic, h.Key, h.Value.Bytes()); err != nil {
			return in.failed(err)
		}
	}
	in.decoding = inNothing
	return nil
}

// rawHeader returns a header of the record that is being decoded; nil if it has none of this name.
func (in *Input) rawHeader(name string) []byte {
	for i := range in.record.Headers {
		if h := &in.record.Headers[i]; h.Key == name && h.Value.Kind() == connect.KindBytes {
			return h.Value.Bytes()
		}
	}
	return nil
}

// origin returns where record i of a batch came from. i is negative for what a timer released
// before the first record.
func (in *Input) origin(b *connect.Batch, i int) origin {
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
func rawHeaders(hs []connect.Header) []Header {
	out := make([]Header, len(hs))
	for i, h := range hs {
		out[i].Key = strings.Clone(h.Key)
		if !h.Value.IsNull() {
			out[i].Value = append([]byte{}, h.Value.Bytes()...)
		}
	}
	return out
}
