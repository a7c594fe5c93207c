// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/trace"
)

// A dry run ends when a source has returned no record for this time: at first, and after a record.
const (
	dryRunFirst = 10 * time.Second
	dryRunNext  = 3 * time.Second
	// dryRunConnect limits the connection to a Kafka cluster.
	dryRunConnect = 15 * time.Second
)

// dryRun passes real records through the transforms of a connector.
type dryRun struct {
	r    *Rehearsal
	tap  *trace.Tap
	left int // records to show
	fn   func(trace.Trace) error
	// sides are the records of streams that transforms read, in the order of their timestamps.
	sides []sideRecord
	b     connect.Batch // of sides
}

// DryRun reads the first records of a connector, at most limit, as if it had just been created, and calls fn with what
// its transforms do to each of them. It writes nothing: no records, offsets, state and schemas. A sink is not started. The
// result has the warnings of the connector.
func DryRun(ctx context.Context, o TaskOptions, limit int, fn func(trace.Trace) error) ([]connect.Warning, error) {
	var err error
	if o.TaskConfig, err = planDryRun(ctx, o); err != nil {
		return nil, err
	}
	o.Taps = &trace.Taps{}
	tap := o.Taps.OpenAll()
	defer tap.Close()
	r, err := NewRehearsal(ctx, o)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	r.dry = true
	d := &dryRun{r: r, tap: tap, left: limit, fn: fn}
	err = d.readTopics(ctx)
	if err == nil && r.task.p.source != nil {
		err = d.poll(ctx)
	}
	return r.task.o.warnings.List(), unlessStopped(ctx, err)
}

// planDryRun returns the configuration of a task that does all the work of a source.
func planDryRun(ctx context.Context, o TaskOptions) (map[string]string, error) {
	t, err := NewTask(o)
	if err != nil {
		return nil, err
	}
	defer t.p.chain.close(t.o.Log)
	if t.p.source == nil || t.p.source.New == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, dryRunConnect)
	defer cancel()
	c := t.p.source.New()
	err = c.Start(ctx, connect.ConnectorContext{Name: o.Connector, Config: t.p.plugin, Log: t.o.Log, Warnings: t.o.warnings, Kafka: o.Worker.Common, Reconfigure: func() {}, Fail: func(error) {}, DryRun: true})
	var tasks []map[string]string
	if err == nil {
		tasks, err = c.Tasks(ctx, 1)
	}
	if err := errors.Join(err, c.Stop(context.WithoutCancel(ctx))); err != nil {
		return nil, fmt.Errorf("start the connector: %w", err)
	}
	if len(tasks) == 0 {
		return nil, errors.New("the connector has nothing to read")
	}
	return tasks[0], nil
}

// poll reads the source.
func (d *dryRun) poll(ctx context.Context) error {
	t := d.r.task
	task := t.p.source.NewTask()
	defer func() { stopTask(context.WithoutCancel(ctx), t.o.Log, task) }()
	err := task.Start(ctx, connect.SourceTaskContext{
		Connector: t.o.Connector, Config: t.p.plugin, Log: t.o.Log, Warnings: t.o.warnings, Kafka: t.o.Worker.Common, Converters: t.o.Worker.Converters, KeyConverter: t.p.key.Converter,
		Offsets: func(_ context.Context, of []connect.Value) ([]connect.Value, error) {
			return make([]connect.Value, len(of)), nil
		},
		AllOffsets: func(context.Context) ([]connect.Position, error) { return nil, nil },
		TimeOrder:  t.p.chain.stateful(), MaxIdle: t.p.framework.Millis(keyMaxIdle), DryRun: true,
	})
	if err != nil {
		return fmt.Errorf("start the connector's task: %w", err)
	}
	in := newSourceInput(t.p)
	in.source = task
	b := (&pool{}).batch(&t.o.Worker)
	for patience := dryRunFirst; d.left > 0; patience = dryRunNext {
		b.Reset()
		b.MaxRecords = min(d.left, t.o.Worker.BatchRecords)
		wait, cancel := context.WithTimeout(ctx, patience)
		err := task.Poll(wait, &b.Batch)
		over := wait.Err() != nil
		cancel()
		switch {
		case err != nil && !over:
			return fmt.Errorf("poll: %w", err)
		case over && len(b.Records) == 0:
			return nil
		}
		for i := range b.Records {
			if err := d.record(ctx, in, &b.Batch, i); err != nil {
				return err
			}
		}
	}
	return nil
}

// record passes a record of the connector through the transforms, after those of side inputs that are not later.
func (d *dryRun) record(ctx context.Context, in *input, b *connect.Batch, i int) error {
	if d.left == 0 {
		return nil
	}
	for at := b.Records[i].Timestamp; len(d.sides) > 0 && (at == connect.NoTimestamp || d.sides[0].Timestamp <= at); d.sides = d.sides[1:] {
		d.side(ctx, &d.sides[0])
	}
	d.left--
	return d.fn(d.process(ctx, in, b, i))
}

func (d *dryRun) process(ctx context.Context, in *input, b *connect.Batch, i int) trace.Trace {
	p := d.r.p
	b.Records[i].TaskPartition = 0
	p.ctx, p.in, p.batch, p.index = ctx, in, b, i
	p.chain.use(&b.Arena, millis(p.retry.now))
	p.attempt()
	p.countDropped()
	return <-d.tap.Traces()
}

// check finds out whether a record could be written. Converters with a schema registry are left out, since they would
// register its schema.
func (r *Rehearsal) check(rec *connect.Record) *failure {
	p, tx := r.task.p, r.p.tx
	if p.source == nil {
		return nil
	}
	if rec.Topic == "" {
		return produceFailure(errNoTopic)
	}
	before := tx.mark()
	defer tx.rollback(before)
	if !strings.HasPrefix(p.key.class, "io.confluent.") {
		if _, f := encode(&p.key, tx, rec.Topic, rec.KeySchema, rec.Key, connect.StageKeyConverter); f != nil {
			return f
		}
	}
	if !strings.HasPrefix(p.value.class, "io.confluent.") {
		if _, f := encode(&p.value, tx, rec.Topic, rec.ValueSchema, rec.Value, connect.StageValueConverter); f != nil {
			return f
		}
	}
	return nil
}
