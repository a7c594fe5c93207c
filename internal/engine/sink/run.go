// SPDX-License-Identifier: Apache-2.0

package sink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/engine/commit"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/inputs"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/engine/state/taskstate"
	"github.com/connectd/connectd/internal/kafka"
)

// Options are what a sink task runs with. Only Offsets, MayWrite and Worked may be nil.
type Options struct {
	commit.Options
	Flow  *control.Flow
	State *taskstate.State
	// Worked is that of pipeline.Options.
	Worked *atomic.Bool
}

const warnJoinDelayed = "group_join_delayed"

// errRejoin ends a generation: the task joins its consumer group again and resumes from the committed
// offsets.
var errRejoin = errors.New("the consumer group is rebalancing")

// run runs a sink task. It is a member of the consumer group connect-<name>, and does everything on
// the goroutine of Run. This file starts it and follows the group; fetch.go has its loop.
type run struct {
	Options
	hard     context.Context // of the last flush; ends some time after the task was stopped
	pipeline *pipeline.Pipeline
	in       *pipeline.Input
	out      *output
	commit   *commit.Sink
	turn     control.Turn

	cluster      *kafka.Cluster
	release      func()
	settings     kafka.Settings
	subscription *inputs.Subscription
	member       *kafka.Member
	generation   *kafka.Generation
	fetcher      *kafka.Fetcher
	refreshed    time.Time // when topics were looked up last
	missing      kafka.Missing

	batch     connect.Batch                  // what was fetched
	next      map[kafka.TopicPartition]int64 // offsets after the records that were put or filtered out
	committed map[kafka.TopicPartition]int64
	rewound   []connect.TopicOffset // offsets that the connector has requested
	lag       map[kafka.TopicPartition]int64
	accepted  map[int32]bool // task partitions whose state this run has opened
	flushed   time.Time
	first     bool // no record has arrived yet
	inputs    int  // records that were processed since the last commit
}

// rejoinRetries are the pauses before the task joins its group again after a failed commit.
var rejoinRetries = backoff.Policy{Initial: 600 * time.Millisecond, Max: 10 * time.Second}

// Run runs the task until ctx ends or it fails. hard is the context of the last commit, and ends some time after ctx.
func Run(ctx, hard context.Context, o Options) error {
	r := &run{Options: o, hard: hard, first: true, accepted: map[int32]bool{}, turn: control.Turn{Metrics: o.Monitor.Metrics}}
	defer r.close()
	if err := r.open(ctx); err != nil {
		return control.UnlessStopped(ctx, err)
	}
	if err := r.start(ctx); err != nil {
		return control.UnlessStopped(ctx, err)
	}
	if !o.Plan.Stateful() {
		o.Monitor.Running() // with state, the task is running when that has been restored
	}
	for failures := 0; ctx.Err() == nil; {
		err := r.runGeneration(ctx)
		switch {
		case errors.Is(err, errRejoin) && !r.isOver():
			// A commit has failed although the task is still a member of the group.
			failures++
			backoff.Wait(ctx, rejoinRetries.Pause(failures))
		case err == nil || errors.Is(err, errRejoin) || errors.Is(err, pipeline.ErrStopped):
			failures = 0
		default:
			return err
		}
	}
	return nil
}

// open connects to the cluster, and makes the pipeline.
func (r *run) open(ctx context.Context) (err error) {
	if r.settings, err = r.Plan.Consumer(); err != nil {
		return err
	}
	if r.cluster, r.release, err = commit.Connect(ctx, r.Monitor, r.Clusters, r.settings); err != nil {
		return err
	}
	if r.commit, err = commit.NewSink(ctx, r.Options.Options); err != nil {
		return err
	}
	r.subscription = inputs.NewSubscription(r.Plan, r.cluster)
	r.in, r.out = pipeline.ConnectorInput(r.Plan, nil), &output{connector: r.Plan.Connector, m: r.Monitor, letters: r.commit, mayWrite: r.mayWrite}
	r.pipeline = pipeline.New(ctx, pipeline.Options{Plan: r.Plan, Monitor: r.Monitor, Flow: r.Flow, Output: r.out, Worked: r.Worked})
	r.out.p = r.pipeline
	r.fetcher = r.cluster.NewFetcher(kafka.FetcherOptions{Isolation: r.settings.Isolation, Warnings: r.Monitor.Warnings, MemoryLimit: r.Flow.FetchMemory()})
	r.member = r.newMember()
	return nil
}

// newMember returns the task's member of the consumer group.
func (r *run) newMember() *kafka.Member {
	s, props := r.subscription, r.Plan.ConsumerProps()
	o := kafka.MemberOptions{
		Group: r.Plan.ConsumerGroup(), ProtocolType: "consumer", Instance: props["group.instance.id"],
		SessionTimeout: millisOr(props["session.timeout.ms"], 10*time.Second), RebalanceTimeout: millisOr(props["max.poll.interval.ms"], 5*time.Minute),
		Heartbeat: millisOr(props["heartbeat.interval.ms"], 3*time.Second),
	}
	o.Heartbeat = min(o.Heartbeat, o.SessionTimeout/3)
	o.Protocols = []kafka.Protocol{{Name: rangeProtocol, Metadata: func() []byte { return appendSubscription(nil, s.Topics()) }}}
	o.Assign = func(_ string, members map[string][]byte) (map[string][]byte, error) {
		return assignRanges(members, func(topic string) int32 { return s.Found[topic].Partitions })
	}
	return r.cluster.NewMember(o)
}

func millisOr(text string, otherwise time.Duration) time.Duration {
	if n, ok := connect.ParseMillis(text); ok && n > 0 {
		return time.Duration(n) * time.Millisecond
	}
	return otherwise
}

// start starts the plugin. Each attempt has a new connect.SinkTask.
func (r *run) start(ctx context.Context) error {
	return r.pipeline.StartPlugin(func() bool { return r.hasCommitted(ctx) }, func() error {
		task := r.Plan.Sink.NewTask()
		if err := r.startTask(ctx, task); err != nil {
			control.StopPlugin(r.hard, r.Monitor.Log, task)
			return fmt.Errorf("start the connector's task: %w", err)
		}
		r.out.task = task
		r.Monitor.Metrics.SetPlugin(task)
		return nil
	})
}

// hasCommitted reports whether the group of the sink has offsets.
func (r *run) hasCommitted(ctx context.Context) bool {
	found, err := r.cluster.GroupOffsets(ctx, r.Plan.ConsumerGroup(), nil)
	return err == nil && len(found) > 0
}

func (r *run) startTask(ctx context.Context, task connect.SinkTask) error {
	return task.Start(ctx, connect.SinkTaskContext{
		Connector: r.Plan.Connector, Task: r.Plan.Task, Config: r.Plan.Config, Log: r.Monitor.Log, Warnings: r.Monitor.Warnings, Kafka: r.Plan.Worker.Common, Report: r.out.report,
		Seek:            func(offsets []connect.TopicOffset) { r.rewound = append(r.rewound, offsets...) },
		InputPartitions: r.inputPartitions,
	})
}

// inputPartitions implements connect.SinkTaskContext.InputPartitions. The records of a batch have one partition, which the
// leader of the group may have found before this task.
func (r *run) inputPartitions() int32 {
	if len(r.batch.Records) == 0 {
		return 0
	}
	first := &r.batch.Records[0]
	return max(r.subscription.Found[first.Topic].Partitions, first.Partition+1)
}

// runGeneration joins the group and processes records until the next rebalance, the end of ctx, or a
// failure. It flushes and commits what was put before it gives the partitions up.
func (r *run) runGeneration(ctx context.Context) error {
	if _, err := r.subscription.Refresh(ctx); err != nil {
		return control.UnlessStopped(ctx, err)
	}
	r.refreshed = r.Monitor.Now()
	r.missing.Update(r.Monitor.Warnings, r.subscription.Missing())
	done := r.Monitor.WarnDelayed(warnJoinDelayed, r.Plan.ConsumerGroup(), control.DelayedAfter, func() string {
		return "The task has been waiting for " + control.DelayedAfter.String() + " to join its consumer group and reads no records until then: another member has not rejoined yet, or the group coordinator does not respond."
	})
	var err error
	r.generation, err = r.member.Join(ctx)
	done()
	if err != nil {
		return control.UnlessStopped(ctx, err)
	}
	partitions, err := parseAssignment(r.generation.Assignment)
	if err != nil {
		return err
	}
	r.pipeline.WaitUntil(r.generation.Over)
	defer r.wakeWhenOver(ctx)()
	if err = r.assign(ctx, partitions); err == nil {
		r.Monitor.Running()
		err = r.loop(ctx)
	}
	return r.revoke(ctx, partitions, err)
}

// wakeWhenOver wakes the task when the generation ends, until stop is called.
func (r *run) wakeWhenOver(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		select {
		case <-r.generation.Over:
			r.Flow.Wake()
		case <-ctx.Done():
		}
	}()
	return func() {
		cancel()
		<-stopped
	}
}

// isOver reports whether the generation has ended.
func (r *run) isOver() bool {
	select {
	case <-r.generation.Over:
		return true
	default:
		return false
	}
}

// mayWrite returns errRejoin if the task is not a member of its consumer group any more. Nothing else keeps a task that was
// suspended or cut off from writing old records after the newer ones of its successor. It only asks the group, and waits for
// it, if the task has not heard from it recently.
func (r *run) mayWrite(ctx context.Context) error {
	for !r.generation.Recent() {
		if r.generation.Lost() != nil || ctx.Err() != nil {
			return errRejoin
		}
		if r.member.Confirm(ctx, r.generation) != nil {
			r.Flow.Wait(ctx, confirmPause) // the heartbeats find out why
		}
	}
	return nil
}

// confirmPause is the pause before a task asks its consumer group again.
const confirmPause = 200 * time.Millisecond

// assign opens the partitions of a generation at their committed offsets.
func (r *run) assign(ctx context.Context, partitions []kafka.TopicPartition) error {
	found, err := r.cluster.GroupOffsets(ctx, r.Plan.ConsumerGroup(), partitions)
	if err != nil {
		return err
	}
	r.next, r.committed, r.lag = map[kafka.TopicPartition]int64{}, map[kafka.TopicPartition]int64{}, map[kafka.TopicPartition]int64{}
	byPartition := make(map[kafka.TopicPartition]kafka.TopicOffset, len(found))
	for _, o := range found {
		byPartition[o.TopicPartition] = o
		r.committed[o.TopicPartition] = o.Offset
	}
	var opened, start []kafka.TopicOffset
	for _, tp := range partitions {
		o, ok := byPartition[tp]
		if !ok {
			o = kafka.TopicOffset{TopicPartition: tp, Offset: -1}
		}
		opened = append(opened, o)
		if !ok {
			if o.Offset, err = r.resetOffset(ctx, tp); err != nil {
				return err
			}
		}
		r.next[tp] = o.Offset
	}
	if err := r.forget(ctx); err != nil {
		return err
	}
	r.subscription.Replaced = nil // the others belong to other members of the group
	for tp, next := range r.next {
		start = append(start, kafka.TopicOffset{TopicPartition: tp, Offset: next})
	}
	if err := r.openState(ctx, partitions); err != nil {
		return err
	}
	if err := r.out.task.Open(ctx, opened); err != nil {
		return fmt.Errorf("open partitions: %w", err)
	}
	r.fetcher.Assign(start...)
	r.rewind()
	r.Monitor.Metrics.Partitions.Store(int64(len(partitions)))
	r.flushed = r.Monitor.Now()
	for topic := range r.subscription.Found {
		r.Monitor.UseTopic(topic)
	}
	return nil
}

// resetOffset returns the offset from which to read a partition without a valid committed one, by
// auto.offset.reset.
func (r *run) resetOffset(ctx context.Context, tp kafka.TopicPartition) (int64, error) {
	at, err := r.cluster.StartOffset(ctx, tp, r.settings.AutoOffsetReset, r.settings.Isolation)
	if errors.Is(err, kafka.ErrNoOffset) {
		return 0, fmt.Errorf("%s-%d has no valid offset in group %s, and consumer.override.auto.offset.reset is none", tp.Topic, tp.Partition, r.Plan.ConsumerGroup())
	}
	return at, err
}

// revoke gives the partitions up after the loop has returned err. What was put is committed, unless
// something has failed or the group has already removed this member.
func (r *run) revoke(ctx context.Context, partitions []kafka.TopicPartition, err error) error {
	graceful := err == nil || errors.Is(err, pipeline.ErrStopped) || pipeline.IsRecordError(err)
	if graceful && !(r.isOver() && r.generation.Lost() != nil) {
		if ferr := r.flush(r.hard); ferr != nil && !errors.Is(ferr, errRejoin) {
			if err == nil || errors.Is(err, pipeline.ErrStopped) {
				err = ferr
			}
			r.Monitor.Log.Info("failed to commit offsets of delivered records; they will be read again", "error", ferr)
		}
	}
	r.discard()
	r.fetcher.Remove(partitions...)
	r.next, r.committed = nil, nil
	if cerr := r.out.task.Close(r.hard, partitions); cerr != nil && err == nil {
		err = fmt.Errorf("close partitions: %w", cerr)
	}
	return err
}

// close stops the plugin and releases everything that open has opened, even if that failed halfway.
func (r *run) close() {
	if r.member != nil {
		if err := r.member.Leave(r.hard); err != nil {
			r.Monitor.Log.Info("failed to leave the consumer group; it rebalances when the session times out", "error", err)
		}
	}
	if r.fetcher != nil {
		r.fetcher.Close()
	}
	if r.out != nil && r.out.task != nil {
		r.Monitor.Metrics.SetPlugin(nil)
		control.StopPlugin(r.hard, r.Monitor.Log, r.out.task)
	}
	r.State.Close(r.hard)
	if r.commit != nil {
		r.commit.Close()
	}
	if r.release != nil {
		r.release()
	}
}

// forget drops the offsets of deleted topics. A topic that was deleted and created again under the same
// name is read from the start, since its old offset could skip records.
func (r *run) forget(ctx context.Context) error {
	sub, done := r.subscription, map[string]bool{}
	for tp := range r.next {
		if _, exists := sub.Found[tp.Topic]; !exists {
			delete(r.next, tp)
			continue
		}
		if !slices.Contains(sub.Replaced, tp.Topic) {
			continue
		}
		found, err := r.cluster.ListOffsets(ctx, tp.Topic, []int32{tp.Partition}, kafka.Earliest, r.settings.Isolation)
		if err != nil {
			return err
		}
		r.next[tp] = found[tp.Partition]
		kafka.WarnReplaced(r.Monitor.Warnings, tp.Topic)
		done[tp.Topic] = true
	}
	// The partitions of others will be assigned later.
	sub.Replaced = slices.DeleteFunc(sub.Replaced, func(topic string) bool { return done[topic] })
	return nil
}
