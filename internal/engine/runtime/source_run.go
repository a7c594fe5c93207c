// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/kafka"
)

// sourceRun is one run of a source task, from the committed offsets to the first failure or the stop.
// This file starts and ends it; poll.go has its loop.
//
// The loop polls, transforms and encodes on the goroutine of Task.Run. The output commits on another
// one.
type sourceRun struct {
	*pipeline
	t        *Task
	in       *input
	out      *topicOutput
	restorer *stateRestorer
	task     connect.SourceTask // nil until it has been started

	orderWait time.Duration // see orderWait

	silence silence

	first bool // no record has arrived yet
	idle  bool // the memory for the next poll has been freed
}

const warnTimedOut = "transaction_timed_out"

// runSource runs the task. It starts the plugin again from the committed offsets when a transaction
// has timed out, when a broker has refused a record, which the next run recognizes, and when an output
// topic was deleted.
func (t *Task) runSource(ctx, hard context.Context) error {
	client, err := t.openProducer(ctx)
	if err != nil {
		return unlessStopped(ctx, err)
	}
	defer client.close()
	if t.o.Confirm != nil {
		if err := t.o.Confirm(ctx); err != nil {
			return unlessStopped(ctx, err)
		}
	}
	records, timedOut := map[refusal]error(nil), false
	for {
		err := t.runSourceOnce(ctx, hard, client, records)
		var refused *refusedError
		var topic *kafka.TopicError
		switch {
		case errors.As(err, &refused):
			if records == nil {
				records = map[refusal]error{}
			}
			if records[refused.refusal] != nil {
				return err
			}
			records[refused.refusal] = refused.err
		case errors.Is(err, errTimedOut) && !timedOut && ctx.Err() == nil:
			timedOut = true
			t.o.warnings.Note(warnTimedOut, t.o.Connector, "The task has resumed from its committed offsets, and nothing is lost. If this happens again it fails: "+
				"raise producer.override.transaction.timeout.ms. The cause: "+err.Error())
		case ctx.Err() == nil && (errors.As(err, &topic) || errors.Is(err, errInputChanged) || errors.Is(err, kafka.ErrOffsetOutOfRange)):
			if topic != nil {
				if err := t.survive(err); err != nil {
					return err
				}
			}
			if err := client.producer.Abort(ctx); err != nil {
				return unlessStopped(ctx, err)
			}
		default:
			return err
		}
	}
}

func (t *Task) runSourceOnce(ctx, hard context.Context, client *client, refused map[refusal]error) error {
	loaded, err := t.o.Offsets.Load(ctx, t.o.Connector)
	if err != nil {
		return unlessStopped(ctx, fmt.Errorf("load offsets: %w", err))
	}
	r, err := t.newSourceRun(ctx, hard, client, newSourceOffsets(loaded), refused)
	if err != nil {
		return unlessStopped(ctx, err)
	}
	defer r.close(hard)
	if err = r.start(ctx, hard, len(loaded) > 0); err == nil {
		err = r.startCopies(ctx)
	}
	if err == nil {
		err = r.openState(ctx)
	}
	if err == nil {
		err = r.repairOffsets(ctx)
	}
	var bad *RecordError
	switch {
	case errors.As(err, &bad): // of a timer or a table
		return r.finish(err)
	case err != nil:
		return unlessStopped(ctx, err)
	}
	return r.finish(r.loop(ctx))
}

// unlessStopped returns err, or nil if the task was stopped.
func unlessStopped(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

func (t *Task) newSourceRun(ctx, hard context.Context, client *client, offsets *sourceOffsets, refused map[refusal]error) (*sourceRun, error) {
	w, err := t.newTopicWriter(client, refused)
	if err != nil {
		return nil, err
	}
	p, err := t.newPipeline(ctx, client, w)
	if err != nil {
		return nil, err
	}
	out, err := t.newTopicOutput(hard, p, w, &committer{t: t, producer: client.producer, transactional: client.transactional, offsets: offsets})
	if err != nil {
		return nil, err
	}
	r := &sourceRun{
		pipeline: p, t: t, in: newSourceInput(t.p), out: out, first: true, orderWait: p.chain.orderWait(t.p.framework.Millis(keyMaxIdle)),
		restorer: &stateRestorer{t: t, p: p, cluster: client.cluster},
	}
	p.topics = r.newTopicInputs(client.cluster)
	r.silence = newSilence(p.chain)
	return r, nil
}

// start starts the plugin. Each attempt has a new connect.SourceTask.
func (r *sourceRun) start(ctx, hard context.Context, hasOffsets bool) error {
	return r.startPlugin(ctx, func() bool { return hasOffsets }, func() error {
		task := r.t.p.source.NewTask()
		if err := r.startTask(ctx, task); err != nil {
			stopTask(hard, r.log, task)
			return fmt.Errorf("start the connector's task: %w", err)
		}
		r.task, r.in.source, r.out.c.task = task, task, task
		r.m.SetPlugin(task)
		r.t.signals.task.Store(&task)
		return nil
	})
}

func (r *sourceRun) startTask(ctx context.Context, task connect.SourceTask) error {
	o, offsets := &r.t.o, r.out.c.offsets
	return task.Start(ctx, connect.SourceTaskContext{
		Connector: o.Connector, Task: o.Task, Config: r.t.p.plugin, Log: o.Log, Warnings: o.warnings, Kafka: o.Worker.Common, Converters: o.Worker.Converters, KeyConverter: r.t.p.key.Converter,
		Offsets: offsets.get, AllOffsets: offsets.all, TimeOrder: r.chain.stateful(), MaxIdle: r.t.p.framework.Millis(keyMaxIdle),
		AtLeastOnce: !r.t.transactional(), Identity: o.Worker.ClusterID + "/" + r.t.transactionalID(), Confirm: o.MayWrite,
		MemoryLimit: r.t.fetchMemory(), EarlierTopics: o.EarlierTopics,
	})
}

// repairOffsets writes committed offsets again if the newest record of their key in the offsets topic
// belongs to an aborted transaction. Consumers with isolation.level=read_uncommitted, such as workers
// of Kafka Connect without exactly-once support, would use that record. Offsets that the task has not
// read belong to other tasks.
func (r *sourceRun) repairOffsets(ctx context.Context) error {
	store, able := r.t.o.Offsets.(OffsetRepair)
	read := r.out.c.offsets.readPartitions()
	if !able || len(read) == 0 {
		return nil
	}
	ps, err := store.Aborted(ctx, r.t.o.Connector, read)
	if err != nil {
		return fmt.Errorf("find aborted offsets: %w", err)
	}
	for _, p := range ps {
		r.tx.moved = append(r.tx.moved, movedPosition{-2, p})
	}
	if len(ps) > 0 {
		r.out.lastFlush = time.Time{} // due now
	}
	return nil
}

// finish ends the run after its loop has returned err. The open transaction is committed if the task
// was stopped, or failed because of one record; after any other failure it is discarded.
func (r *sourceRun) finish(err error) error {
	if errors.Is(err, errStopped) {
		err = nil
	}
	var bad *RecordError
	isRecord := errors.As(err, &bad)
	if err == nil || isRecord {
		if failed := r.out.drain(bad); failed != nil {
			return failed
		}
		return err
	}
	if r.out.committing {
		done := <-r.out.results
		r.out.committing = false
		if done.err != nil && !errors.Is(err, errTimedOut) && !errors.Is(err, ErrFenced) {
			r.log.Info("the last commit failed", "error", done.err)
		}
	}
	if r.tables != nil {
		r.tables.Abort()
	}
	return err
}

// close stops the plugin and closes the state.
func (r *sourceRun) close(hard context.Context) {
	if r.out.committing { // only if start or restore has failed
		<-r.out.results
	}
	if r.task != nil {
		r.m.SetPlugin(nil)
		r.t.signals.task.Store(nil)
		stopTask(hard, r.log, r.task)
	}
	r.restorer.close(hard)
	r.topics.close()
}

// stopTask stops a connector's task. Neither an error nor a panic keeps the caller from releasing everything else.
func stopTask(ctx context.Context, log *slog.Logger, task interface{ Stop(context.Context) error }) {
	if err := connect.Guard(func() error { return task.Stop(ctx) }); err != nil {
		log.Info("failed to stop the connector task cleanly", "error", err)
	}
}
