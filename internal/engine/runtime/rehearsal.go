// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"fmt"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/state"
)

// Rehearsal runs the transforms of a connector on records that the caller supplies, with empty state in
// memory: without a worker, topics and converters. All records are in one task partition. It is for one
// goroutine.
type Rehearsal struct {
	task *Task
	p    *pipeline
	in   input
	b    connect.Batch
	out  []connect.Record
	dry  bool // the outputs are only checked
}

var _ output = (*Rehearsal)(nil)

// NewRehearsal makes the transforms. The errors are those of NewTask.
func NewRehearsal(ctx context.Context, o TaskOptions) (*Rehearsal, error) {
	t, err := NewTask(o)
	if err != nil {
		return nil, err
	}
	r := &Rehearsal{task: t, in: input{entry: entry{side: -1}}}
	r.p = &pipeline{
		t: t, chain: t.p.chain, output: r, tx: &transaction{}, errors: errorHandler{}, retry: newRetry(t.p.framework, t.o.Now),
		m: t.o.Metrics, log: t.o.Log, warnings: t.o.warnings,
	}
	r.p.chain.begin(r.p)
	if steps := r.p.chain.stateSteps(); len(steps) > 0 {
		r.p.tables, err = state.Open(ctx, state.Options{Group: "rehearsal", Connector: t.o.Connector, Steps: steps, Partitions: []int32{0}, Changelog: noChangelog{}})
		if err != nil {
			return nil, err
		}
		r.p.chain.attach(r.p.tables)
	}
	return r, nil
}

// Process passes a record through the transforms and returns copies of what they emit, also for timers
// that are due. A record of a topic that a transform reads goes there, and any other one to the first
// transform. After an error the record has left no trace.
func (r *Rehearsal) Process(ctx context.Context, rec connect.Record) ([]connect.Record, error) {
	r.out = nil
	topic := rec.Topic
	rec.TaskPartition = 0
	for _, at := range r.entries(topic) {
		if s := r.task.p.source; at.side < 0 && s != nil && s.OutputTopic != nil {
			rec.Topic = s.OutputTopic(r.task.p.plugin, topic)
		}
		r.in.entry = at
		r.b.Reset()
		*r.b.Add(0) = rec
		r.p.ctx, r.p.in, r.p.batch, r.p.index = ctx, &r.in, &r.b, 0
		r.p.chain.use(&r.b.Arena, 0)
		if f := r.p.attempt(); f != nil {
			return nil, fmt.Errorf("%s: %w", f.class, f.err)
		}
		r.p.countDropped()
	}
	return r.out, nil
}

// SideTopics returns the topics that transforms read.
func (r *Rehearsal) SideTopics() []string {
	var all []string
	for i := range r.p.chain.steps {
		for _, side := range r.p.chain.steps[i].declared.SideInputs {
			all = append(all, side.Topic)
		}
	}
	return all
}

// entries returns where the records of a topic enter the chain.
func (r *Rehearsal) entries(topic string) []entry {
	var all []entry
	for i := range r.p.chain.steps {
		for n, side := range r.p.chain.steps[i].declared.SideInputs {
			if side.Topic == topic {
				all = append(all, entry{i, n})
			}
		}
	}
	if len(all) == 0 {
		all = append(all, entry{side: -1})
	}
	return all
}

// write implements output.
func (r *Rehearsal) write(rec *connect.Record) *failure {
	if r.dry {
		return r.check(rec)
	}
	out := *rec
	out.Topic, out.Key, out.Value = strings.Clone(rec.Topic), connect.Clone(rec.Key), connect.Clone(rec.Value)
	out.Headers = nil
	for _, h := range rec.Headers {
		out.Headers = append(out.Headers, connect.Header{Key: strings.Clone(h.Key), Schema: h.Schema, Value: connect.Clone(h.Value)})
	}
	r.out = append(r.out, out)
	return nil
}

// beforePause implements output.
func (r *Rehearsal) beforePause() {}

// Close closes the transforms.
func (r *Rehearsal) Close() { r.task.p.chain.close(r.task.o.Log) }

// passInline passes what a Repartition step emits to the next step, without a topic between them.
func (p *pipeline) passInline(step int, r *connect.Record) *failure {
	c := p.chain
	stage, partition := c.stage, c.partition
	c.usePartition(stage+1, partition)
	c.pass(step+1, r)
	c.usePartition(stage, partition)
	return c.failed
}

// noChangelog is that of state without a history.
type noChangelog struct{}

// Bounds implements state.Changelog.
func (noChangelog) Bounds(context.Context, string, int32) (start, end int64, err error) {
	return 0, 0, nil
}

// Replay implements state.Changelog.
func (noChangelog) Replay(context.Context, string, int32, int64, func(int64, []byte, []byte) error) (int64, error) {
	return 0, nil
}
