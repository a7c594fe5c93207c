// SPDX-License-Identifier: Apache-2.0

package dryrun

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/browse"
	"github.com/connectd/connectd/internal/engine/commit"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/inputs"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/trace"
	"github.com/connectd/connectd/internal/kafka"
)

// A dry run ends when a source has returned no record for this time: at first, and after a record.
const (
	firstPatience = 10 * time.Second
	nextPatience  = 3 * time.Second
	// connectTimeout limits the connection to a Kafka cluster.
	connectTimeout = 15 * time.Second
)

// dryRun passes real records through the transforms of a connector.
type dryRun struct {
	*Rehearsal
	clusters *kafka.Clusters
	tap      *trace.Tap
	left     int // records to show
	fn       func(trace.Trace) error
	// sides are the records of streams that transforms read, in the order of their timestamps.
	sides []sideRecord
}

// Run reads the first records of a connector, at most limit, as if it had just been created, and calls fn with what
// its transforms do to each of them. It writes nothing: no records, offsets, state and schemas. A sink is not started. The
// result has the warnings of the connector.
func Run(ctx context.Context, o plan.Options, clusters *kafka.Clusters, limit int, fn func(trace.Trace) error) (_ []connect.Warning, err error) {
	if o.TaskConfig, err = taskConfig(ctx, o); err != nil {
		return nil, err
	}
	taps := &trace.Taps{}
	d := &dryRun{clusters: clusters, tap: taps.OpenAll(), left: limit, fn: fn}
	defer d.tap.Close()
	if d.Rehearsal, err = newRehearsal(ctx, o, taps); err != nil {
		return nil, err
	}
	defer d.Close()
	d.out.check = d.check
	if err = d.readTopics(ctx); err == nil && d.plan.Source != nil {
		err = d.poll(ctx)
	}
	return d.m.Warnings.List(), control.UnlessStopped(ctx, err)
}

// taskConfig returns the configuration of a task that does all the work of a source.
func taskConfig(ctx context.Context, o plan.Options) (map[string]string, error) {
	m := control.NewMonitor(o.Connector, o.Task, control.Monitor{Log: o.Log})
	o.Log, o.Warnings = m.Log, m.Warnings
	p, err := plan.Build(o)
	if err != nil {
		return nil, err
	}
	defer p.Close()
	if p.Source == nil || p.Source.New == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	c := p.Source.New()
	err = c.Start(ctx, connect.ConnectorContext{Name: o.Connector, Config: p.Config, Log: m.Log, Warnings: m.Warnings, Kafka: o.Worker.Common, Reconfigure: func() {}, Fail: func(error) {}, DryRun: true})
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
	task := d.plan.Source.NewTask()
	defer func() { control.StopPlugin(context.WithoutCancel(ctx), d.m.Log, task) }()
	c := d.plan.SourceContext()
	c.DryRun, c.AllOffsets = true, func(context.Context) ([]connect.Position, error) { return nil, nil }
	c.Offsets = func(_ context.Context, of []connect.Value) ([]connect.Value, error) {
		return make([]connect.Value, len(of)), nil
	}
	if err := task.Start(ctx, c); err != nil {
		return fmt.Errorf("start the connector's task: %w", err)
	}
	in, b := pipeline.ConnectorInput(d.plan, task), &connect.Batch{MaxBytes: d.plan.Worker.BatchBytes}
	for patience := firstPatience; d.left > 0; patience = nextPatience {
		b.Reset()
		b.MaxRecords = min(d.left, d.plan.Worker.BatchRecords)
		wait, cancel := context.WithTimeout(ctx, patience)
		err := task.Poll(wait, b)
		over := wait.Err() != nil
		cancel()
		switch {
		case err != nil && !over:
			return fmt.Errorf("poll: %w", err)
		case over && len(b.Records) == 0:
			return nil
		}
		for i := range b.Records {
			if err := d.record(in, b, i); err != nil {
				return err
			}
		}
	}
	return nil
}

// record passes a record of the connector through the transforms, after those of side inputs that are not later.
func (d *dryRun) record(in *pipeline.Input, b *connect.Batch, i int) error {
	if d.left == 0 {
		return nil
	}
	for at := b.Records[i].Timestamp; len(d.sides) > 0 && (at == connect.NoTimestamp || d.sides[0].Timestamp <= at); d.sides = d.sides[1:] {
		d.side(&d.sides[0])
	}
	d.left--
	return d.fn(d.process(in, b, i))
}

func (d *dryRun) process(in *pipeline.Input, b *connect.Batch, i int) trace.Trace {
	b.Records[i].TaskPartition = 0
	d.p.Use(b, d.m.Millis())
	d.p.Try(in, b, i)
	return <-d.tap.Traces()
}

// check finds out whether a record could be written. Converters with a schema registry are left out, since they would
// register its schema.
func (d *dryRun) check(r *connect.Record, from *pipeline.Current) *pipeline.Failure {
	if d.plan.Source == nil {
		return nil
	}
	f, c := commit.CheckTopic(r), &d.plan.Write
	if from.Encoding = pipeline.InKey; f == nil && !strings.HasPrefix(c.Key.Class, "io.confluent.") {
		_, f = commit.Encode([]byte{}, &c.Key, connect.StageKeyConverter, r.Topic, r.KeySchema, r.Key)
	}
	if from.Encoding = pipeline.InValue; f == nil && !strings.HasPrefix(c.Value.Class, "io.confluent.") {
		_, f = commit.Encode([]byte{}, &c.Value, connect.StageValueConverter, r.Topic, r.ValueSchema, r.Value)
	}
	return f
}

// maxSide is how many records a dry run reads of each partition that a transform reads.
const maxSide = 100_000

// sideRecord is a record of a topic that a transform reads.
type sideRecord struct {
	browse.RawRecord
	in *pipeline.Input
}

// readTopics reads what a dry run needs from the worker's cluster: the topics of a sink, and those that transforms read.
func (d *dryRun) readTopics(ctx context.Context) error {
	if d.plan.Sink == nil && len(d.SideTopics()) == 0 {
		return nil
	}
	settings, err := d.plan.Consumer()
	if err != nil {
		return err
	}
	within, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	cluster, release, err := commit.Connect(within, d.m, d.clusters, settings)
	if err != nil {
		return err
	}
	defer release()
	if err := d.readSides(ctx, cluster); err != nil || d.plan.Sink == nil {
		return err
	}
	topics := inputs.NewSubscription(d.plan, cluster)
	if _, err := topics.Refresh(ctx); err != nil {
		return err
	}
	if missing := topics.Missing(); len(missing) > 0 {
		return fmt.Errorf("no topic %s exists", missing[0])
	}
	var all []browse.RawRecord
	for _, name := range topics.Topics() {
		some, err := browse.Raw(ctx, cluster, name, nil, d.left)
		if err != nil {
			return err
		}
		all = append(all, some...)
	}
	slices.SortStableFunc(all, func(a, b browse.RawRecord) int { return cmp.Compare(a.Timestamp, b.Timestamp) })
	in := pipeline.ConnectorInput(d.plan, nil)
	for i := range all {
		d.b.Reset()
		inputs.AddFetched(&d.b, all[i].TopicPartition, &all[i].Record)
		if err := d.record(in, &d.b, 0); err != nil {
			return err
		}
	}
	return nil
}

// readSides processes the tables that transforms read, and keeps the records of streams for later.
func (d *dryRun) readSides(ctx context.Context, cluster *kafka.Cluster) error {
	for i := range d.plan.Steps {
		s := &d.plan.Steps[i]
		for n, side := range s.SideInputs {
			in := pipeline.SideInput(d.plan, i, n)
			records, err := browse.Raw(ctx, cluster, side.Topic, nil, maxSide)
			if err != nil {
				return fmt.Errorf("transform %s: %w", s.Alias, err)
			}
			for _, r := range records {
				if one := (sideRecord{r, in}); side.Table {
					d.side(&one)
				} else {
					d.sides = append(d.sides, one)
				}
			}
		}
	}
	slices.SortStableFunc(d.sides, func(a, b sideRecord) int { return cmp.Compare(a.Timestamp, b.Timestamp) })
	return nil
}

// side passes a record of a side input through the transforms. It is not shown.
func (d *dryRun) side(r *sideRecord) {
	var b connect.Batch
	inputs.AddFetched(&b, r.TopicPartition, &r.Record)
	d.process(r.in, &b, 0)
}
