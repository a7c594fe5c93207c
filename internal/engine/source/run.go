// SPDX-License-Identifier: Apache-2.0

package source

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/commit"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/inputs"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/state/taskstate"
	"github.com/connectd/connectd/internal/kafka"
)

// Options are what a source task runs with. Only Worked and the functions may be nil.
type Options struct {
	commit.Options
	Flow  *control.Flow
	State *taskstate.State
	// Running is set to the connector's task while that runs.
	Running *atomic.Pointer[connect.SourceTask]
	// Confirm returns an error if the task must not run. It is called after the task has fenced its predecessor, and
	// before it reads the source offsets.
	Confirm func(context.Context) error
	// Worked is that of pipeline.Options, and EarlierTopics that of connect.SourceTaskContext.
	Worked        *atomic.Bool
	EarlierTopics func() []string
}

// Run runs the task until ctx ends or it fails. hard is the context of commits, and ends some time after ctx. The plugin is
// started again from the committed offsets after the errors that commit.Client.Recover accepts.
func Run(ctx, hard context.Context, o Options) error {
	client, err := commit.Open(ctx, o.Options)
	if err != nil {
		return control.UnlessStopped(ctx, err)
	}
	defer client.Close()
	if o.Confirm != nil {
		if err := o.Confirm(ctx); err != nil {
			return control.UnlessStopped(ctx, err)
		}
	}
	for {
		r := &run{Options: o, cluster: client.Cluster(), turn: control.Turn{Metrics: o.Monitor.Metrics}, first: true}
		err := r.run(ctx, hard, client)
		if err == nil {
			return nil
		}
		if err := client.Recover(ctx, err); err != nil || ctx.Err() != nil {
			return err
		}
	}
}

// run is one run of a source task, from the committed offsets to the first failure or the stop.
//
// The loop polls, transforms and encodes on the goroutine of Run. The output commits on another one.
type run struct {
	Options
	cluster  *kafka.Cluster
	pipeline *pipeline.Pipeline
	out      *commit.Source
	turn     control.Turn
	// These are set once the connector's task has been started.
	task   connect.SourceTask
	in     *pipeline.Input
	inputs *inputs.Inputs

	first bool // no record has arrived yet
	idle  bool // the memory for the next poll has been freed
}

func (r *run) run(ctx, hard context.Context, client *commit.Client) (err error) {
	if r.out, err = commit.NewSource(ctx, hard, client, r.Flow); err != nil {
		return control.UnlessStopped(ctx, err)
	}
	r.pipeline = pipeline.New(ctx, pipeline.Options{Plan: r.Plan, Monitor: r.Monitor, Flow: r.Flow, Output: r.out, Worked: r.Worked})
	if err := r.pipeline.StartPlugin(r.out.Offsets().Any, func() error { return r.start(ctx, hard) }); err != nil {
		return control.UnlessStopped(ctx, err)
	}
	r.in = pipeline.ConnectorInput(r.Plan, r.task)
	r.inputs = inputs.New(inputs.Options{
		Plan: r.Plan, Monitor: r.Monitor, Flow: r.Flow, Pipeline: r.pipeline, Output: r.out, Cluster: r.cluster, Task: r.task, Connector: r.in,
	})
	r.pipeline.RepartitionWith(r.inputs)
	defer r.close(hard)
	if err = r.out.Start(ctx, r.task, r.inputs); err == nil {
		err = r.openState(ctx)
	}
	if err == nil {
		err = r.out.RepairOffsets(ctx)
	}
	switch {
	case pipeline.IsRecordError(err): // of a timer or a table
		return r.out.Finish(err)
	case err != nil:
		return control.UnlessStopped(ctx, err)
	}
	return r.out.Finish(r.loop(ctx))
}

// start is one attempt to start the plugin. Each has a new connect.SourceTask.
func (r *run) start(ctx, hard context.Context) error {
	c, offsets := r.Plan.SourceContext(), r.out.Offsets()
	c.Offsets, c.AllOffsets, c.Confirm, c.MemoryLimit = offsets.Get, offsets.All, r.MayWrite, r.Flow.FetchMemory()
	c.AtLeastOnce, c.Identity = !r.Plan.Transactional, r.Plan.Worker.ClusterID+"/"+r.Plan.TransactionalID()
	c.EarlierTopics = r.EarlierTopics
	task := r.Plan.Source.NewTask()
	if err := task.Start(ctx, c); err != nil {
		control.StopPlugin(hard, r.Monitor.Log, task)
		return fmt.Errorf("start the connector's task: %w", err)
	}
	r.task = task
	r.Monitor.Metrics.SetPlugin(task)
	r.Running.Store(&task)
	return nil
}

// close stops the plugin and closes the state.
func (r *run) close(hard context.Context) {
	_ = r.out.Close() // there is only a commit if the start has failed, with a better error
	r.Monitor.Metrics.SetPlugin(nil)
	r.Running.Store(nil)
	control.StopPlugin(hard, r.Monitor.Log, r.task)
	r.State.Close(hard)
	r.inputs.Close()
}

// openState restores the state of the task partitions that the connector names. Without any, the first
// task has partition 0.
func (r *run) openState(ctx context.Context) error {
	if lookUp := r.Plan.Source.InputTopics; lookUp != nil && r.Plan.Stateful() {
		topics, err := lookUp(ctx, r.Plan.Config, r.Plan.Worker.Common)
		if err != nil {
			return fmt.Errorf("look up the topics: %w", err)
		}
		if errs := r.Plan.CheckTopics(topics); len(errs) > 0 {
			return errs
		}
	}
	var own []int32
	total := int32(0)
	if sp, ok := r.task.(connect.TaskPartitioned); ok {
		own, total = sp.TaskPartitions()
	} else if r.Plan.Task == 0 {
		own = []int32{0}
	} else if r.inputs.Any() {
		total = 1 // that of the first task; this one may have others after a Repartition
	}
	if len(own) == 0 && !r.inputs.Any() {
		r.State.OwnNothing()
		return nil
	}
	if err := r.restore(ctx, own, total); err != nil {
		return err
	}
	return r.inputs.Open(ctx, own, total)
}

// restore opens the state of task partitions, and fires the timers that are due.
func (r *run) restore(ctx context.Context, own []int32, total int32) error {
	err := r.State.Open(ctx, r.cluster, r.inputs.Ownership(ctx, own), total)
	r.pipeline.Attach(r.State.Tables())
	r.out.Attach(r.State.Tables())
	var b connect.Batch
	for i := 0; i < len(own) && err == nil; i++ {
		err = r.pipeline.FireDue(r.in, &b, own[i])
	}
	return err
}

// openNewState opens the state of task partitions that occur in a batch for the first time, for
// connectors that do not name their partitions.
func (r *run) openNewState(ctx context.Context, b *commit.Batch) error {
	first := slices.IndexFunc(r.Plan.Steps, func(s plan.Step) bool { return s.State != nil })
	if first < 0 {
		return nil
	}
	var missing []int32
	for i := range b.Records {
		if p := b.Records[i].TaskPartition; r.pipeline.Table(first, p) == nil && !slices.Contains(missing, p) {
			missing = append(missing, p)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	if err := r.out.Drain(false); err != nil {
		return err
	}
	return r.restore(ctx, append(missing, r.State.Owned()...), 0)
}
