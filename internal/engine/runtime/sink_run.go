// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/kafka"
)

// errRejoin ends a generation: the task joins its consumer group again and resumes from the committed
// offsets.
var errRejoin = errors.New("the consumer group is rebalancing")

// sinkRun runs a sink task. It is a member of the consumer group connect-<name>, and does everything on
// the goroutine of Task.Run. This file starts it and follows the group; fetch.go has its loop.
type sinkRun struct {
	*pipeline
	t        *Task
	hard     context.Context // of the last flush; ends some time after the task was stopped
	in       *input
	out      *sinkOutput
	restorer *stateRestorer
	// client and w write error records and changelogs; nil if there are neither.
	client *client
	w      *topicWriter

	cluster      *kafka.Cluster
	release      func()
	settings     kafka.Settings
	subscription *subscription
	member       *kafka.Member
	generation   *kafka.Generation
	fetcher      *kafka.Fetcher
	refreshed    time.Time // when topics were looked up last
	missing      kafka.Missing
	active       activeTopics

	batch     connect.Batch                  // what was fetched
	next      map[kafka.TopicPartition]int64 // offsets after the records that were put or filtered out
	committed map[kafka.TopicPartition]int64
	rewound   []connect.TopicOffset // offsets that the connector has requested
	lag       map[kafka.TopicPartition]int64
	accepted  map[int32]bool // task partitions whose state this run has opened
	flushed   time.Time
	first     bool           // no record has arrived yet
	changes   []kafka.Record // for the changelogs; the memory is reused
}

// rejoinRetries are the pauses before the task joins its group again after a failed commit.
var rejoinRetries = backoff.Policy{Initial: 600 * time.Millisecond, Max: 10 * time.Second}

// runSink runs the task until ctx ends or it fails.
func (t *Task) runSink(ctx, hard context.Context) error {
	r := &sinkRun{t: t, hard: hard, first: true, accepted: map[int32]bool{}, active: activeTopics{report: t.o.OnTopic}}
	defer r.close()
	if err := r.open(ctx); err != nil {
		return unlessStopped(ctx, err)
	}
	if err := r.start(ctx); err != nil {
		return unlessStopped(ctx, err)
	}
	if !t.p.chain.stateful() {
		t.running() // with state, the task is running when that has been restored
	}
	for failures := 0; ctx.Err() == nil; {
		err := r.runGeneration(ctx)
		switch {
		case errors.Is(err, errRejoin) && !r.isOver():
			// A commit has failed although the task is still a member of the group.
			failures++
			r.retry.sleep(ctx, rejoinRetries.Pause(failures))
		case err == nil || errors.Is(err, errRejoin) || errors.Is(err, errStopped):
			failures = 0
		default:
			return err
		}
	}
	return nil
}

// open connects to the cluster, and makes the pipeline.
func (r *sinkRun) open(ctx context.Context) error {
	t := r.t
	var err error
	if r.settings, err = t.clientSettings(t.o.Worker.Consumer, consumerOverride, map[string]string{"client.id": t.clientID()}); err != nil {
		return err
	}
	cluster, release, err := t.cluster(ctx, r.settings)
	if err != nil {
		return err
	}
	r.cluster, r.release = cluster, release
	if r.subscription, err = newSubscription(t.p.framework, cluster); err != nil {
		return err
	}
	if t.p.chain.stateful() || t.p.framework.String(keyErrorTopic) != "" {
		if r.client, err = t.openProducer(ctx); err != nil {
			return err
		}
		if r.w, err = t.newTopicWriter(r.client, nil); err != nil {
			return err
		}
	}
	if r.pipeline, err = t.newPipeline(ctx, r.client, r.w); err != nil {
		return err
	}
	r.in, r.out = newTopicInput(t.p), &sinkOutput{t: t, p: r.pipeline, group: r}
	r.pipeline.output = r.out
	r.restorer = &stateRestorer{t: t, p: r.pipeline, cluster: cluster}
	r.fetcher = cluster.NewFetcher(kafka.FetcherOptions{Isolation: r.settings.Isolation, Warnings: t.o.warnings, MemoryLimit: t.fetchMemory()})
	r.member = r.subscription.member(t.sinkGroup(), t.consumerProps())
	return nil
}

// sinkGroup returns the consumer group, which has the same name as in Kafka Connect.
func (t *Task) sinkGroup() string {
	if g := t.p.props["consumer.override.group.id"]; g != "" {
		return g
	}
	return "connect-" + t.o.Connector
}

func (t *Task) consumerProps() map[string]string {
	props := maps.Clone(t.o.Worker.Consumer)
	if props == nil {
		props = map[string]string{}
	}
	maps.Copy(props, connect.WithPrefix(t.p.props, consumerOverride))
	return props
}

// start starts the plugin. Each attempt has a new connect.SinkTask.
func (r *sinkRun) start(ctx context.Context) error {
	return r.startPlugin(ctx, func() bool { return r.hasCommitted(ctx) }, func() error {
		task := r.t.p.sink.NewTask()
		if err := r.startTask(ctx, task); err != nil {
			stopTask(r.hard, r.log, task)
			return fmt.Errorf("start the connector's task: %w", err)
		}
		r.out.task = task
		r.m.SetPlugin(task)
		return nil
	})
}

// hasCommitted reports whether the group of the sink has offsets.
func (r *sinkRun) hasCommitted(ctx context.Context) bool {
	found, err := r.cluster.GroupOffsets(ctx, r.t.sinkGroup(), nil)
	return err == nil && len(found) > 0
}

func (r *sinkRun) startTask(ctx context.Context, task connect.SinkTask) error {
	o := &r.t.o
	return task.Start(ctx, connect.SinkTaskContext{
		Connector: o.Connector, Task: o.Task, Config: r.t.p.plugin, Log: o.Log, Warnings: o.warnings, Kafka: o.Worker.Common, Report: r.out.report,
		Seek:            func(offsets []connect.TopicOffset) { r.rewound = append(r.rewound, offsets...) },
		InputPartitions: r.inputPartitions,
	})
}

// inputPartitions implements connect.SinkTaskContext.InputPartitions. The records of a batch have one partition, which the
// leader of the group may have found before this task.
func (r *sinkRun) inputPartitions() int32 {
	if len(r.batch.Records) == 0 {
		return 0
	}
	first := &r.batch.Records[0]
	return max(r.subscription.found[first.Topic].Partitions, first.Partition+1)
}

// runGeneration joins the group and processes records until the next rebalance, the end of ctx, or a
// failure. It flushes and commits what was put before it gives the partitions up.
func (r *sinkRun) runGeneration(ctx context.Context) error {
	if _, err := r.subscription.refresh(ctx); err != nil {
		return unlessStopped(ctx, err)
	}
	r.refreshed = r.t.o.Now()
	r.missing.Update(r.t.o.warnings, r.subscription.missing())
	done := r.t.warnDelayed(warnJoinDelayed, r.t.sinkGroup(), delayedAfter, func() string {
		return "The task has been waiting for " + delayedAfter.String() + " to join its consumer group and reads no records until then: another member has not rejoined yet, or the group coordinator does not respond."
	})
	var err error
	r.generation, err = r.member.Join(ctx)
	done()
	if err != nil {
		return unlessStopped(ctx, err)
	}
	partitions, err := parseAssignment(r.generation.Assignment)
	if err != nil {
		return err
	}
	r.over = r.generation.Over
	defer r.wakeWhenOver(ctx)()
	if err = r.assign(ctx, partitions); err == nil {
		r.t.running()
		err = r.loop(ctx)
	}
	return r.revoke(ctx, partitions, err)
}

// wakeWhenOver wakes the task when the generation ends, until stop is called.
func (r *sinkRun) wakeWhenOver(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		select {
		case <-r.generation.Over:
			r.t.waker.wake()
		case <-ctx.Done():
		}
	}()
	return func() {
		cancel()
		<-stopped
	}
}

// isOver reports whether the generation has ended.
func (r *sinkRun) isOver() bool { return isClosed(r.generation.Over) }

// mayWrite returns errRejoin if the task is not a member of its consumer group any more. Nothing else keeps a task that was
// suspended or cut off from writing old records after the newer ones of its successor. It only asks the group, and waits for
// it, if the task has not heard from it recently.
func (r *sinkRun) mayWrite(ctx context.Context) error {
	for !r.generation.Recent() {
		if r.generation.Lost() != nil || ctx.Err() != nil {
			return errRejoin
		}
		if r.member.Confirm(ctx, r.generation) != nil {
			r.t.waker.wait(ctx, confirmPause) // the heartbeats find out why
		}
	}
	return nil
}

// confirmPause is the pause before a task asks its consumer group again.
const confirmPause = 200 * time.Millisecond

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// assign opens the partitions of a generation at their committed offsets.
func (r *sinkRun) assign(ctx context.Context, partitions []kafka.TopicPartition) error {
	found, err := r.cluster.GroupOffsets(ctx, r.t.sinkGroup(), partitions)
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
	r.subscription.replaced = nil // the others belong to other members of the group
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
	r.m.Partitions.Store(int64(len(partitions)))
	r.flushed = r.t.o.Now()
	for topic := range r.subscription.found {
		r.active.use(topic)
	}
	return nil
}

// resetOffset returns the offset from which to read a partition without a valid committed one, by
// auto.offset.reset.
func (r *sinkRun) resetOffset(ctx context.Context, tp kafka.TopicPartition) (int64, error) {
	at, err := r.cluster.StartOffset(ctx, tp, r.settings.AutoOffsetReset, r.settings.Isolation)
	if errors.Is(err, kafka.ErrNoOffset) {
		return 0, fmt.Errorf("%s-%d has no valid offset in group %s, and consumer.override.auto.offset.reset is none", tp.Topic, tp.Partition, r.t.sinkGroup())
	}
	return at, err
}

// revoke gives the partitions up after the loop has returned err. What was put is committed, unless
// something has failed or the group has already removed this member.
func (r *sinkRun) revoke(ctx context.Context, partitions []kafka.TopicPartition, err error) error {
	var bad *RecordError
	graceful := err == nil || errors.Is(err, errStopped) || errors.As(err, &bad)
	if graceful && !(r.isOver() && r.generation.Lost() != nil) {
		if ferr := r.flush(r.hard); ferr != nil && !errors.Is(ferr, errRejoin) {
			if err == nil || errors.Is(err, errStopped) {
				err = ferr
			}
			r.log.Info("failed to commit offsets of delivered records; they will be read again", "error", ferr)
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
func (r *sinkRun) close() {
	if r.member != nil {
		if err := r.member.Leave(r.hard); err != nil {
			r.t.o.Log.Info("failed to leave the consumer group; it rebalances when the session times out", "error", err)
		}
	}
	if r.fetcher != nil {
		r.fetcher.Close()
	}
	if r.out != nil && r.out.task != nil {
		r.m.SetPlugin(nil)
		stopTask(r.hard, r.t.o.Log, r.out.task)
	}
	if r.restorer != nil {
		r.restorer.close(r.hard)
	}
	if r.client != nil {
		r.client.close()
	}
	if r.release != nil {
		r.release()
	}
}
