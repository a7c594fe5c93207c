// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"fmt"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/trace"
	connectjson "github.com/connectd/connectd/internal/format/json"
)

// beginTrace records the current record, if one of the taps gets it.
func (p *Pipeline) beginTrace() {
	c := p.chain
	if c.recorder == nil {
		var aliases []string
		for i := range c.steps {
			aliases = append(aliases, c.steps[i].Alias)
		}
		c.recorder = trace.NewRecorder(p.plan.Task, aliases)
	}
	if c.recorder.Begin(c.tapped, p.m.Now()) {
		c.trace = c.recorder
	}
}

// endTrace ends what beginTrace has begun. f is nil if the record has not failed.
func (p *Pipeline) endTrace(f *Failure) {
	recorder := p.chain.trace
	p.chain.trace = nil
	var failed *trace.Error
	if f != nil {
		failed = &trace.Error{Stage: string(f.Stage), Message: p.errors.redacted(f.Err.Error())}
	}
	if p.current.Index < 0 {
		recorder.End(trace.Origin{}, failed, nil)
		return
	}
	recorder.End(p.in.traceOrigin(p.batch, p.current.Index), failed, &p.batch.Records[p.current.Index])
}

// traceOrigin returns where record i of a batch came from.
func (in *Input) traceOrigin(b *connect.Batch, i int) trace.Origin {
	if in.source == nil {
		o := in.origin(b, i)
		return trace.Origin{Topic: strings.Clone(o.topic), Position: o.text()}
	}
	p := in.source.Position(b, i)
	if g := p.Group; g.Topic != "" {
		return trace.Origin{Topic: g.Topic, Position: fmt.Sprintf("%s-%d@%d", g.Topic, g.Partition, g.Offset-1)}
	}
	var parts []string
	for _, m := range append(slices.Clone(p.Partition.Map()), p.Offset.Map()...) {
		if name := m.Key.Str(); !strings.HasPrefix(name, "connectd_") && !m.Value.IsNull() { // those are for connectd alone
			parts = append(parts, name+"="+strings.Trim(string(connectjson.Append(nil, m.Value)), `"`))
		}
	}
	return trace.Origin{Position: strings.Join(parts, " ")}
}
