// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/coalesce"
	"github.com/connectd/connectd/internal/kafka"
)

// Options are common to all three topics.
type Options struct {
	Cluster *kafka.Cluster
	Topic   string
	// Partitions and Replication are used when the topic has to be created.
	Partitions  int32
	Replication int16
	// Configs are further topic settings; cleanup.policy is always compact.
	Configs map[string]string
	Log     *slog.Logger
	// Warnings receives a warning while the topic cannot be written to; nil for none.
	Warnings *connect.Warnings
	// Now is the clock; nil is time.Now.
	Now func() time.Time
}

// topicLog reads a topic from the beginning and keeps consuming it.
type topicLog struct {
	o          Options
	partitions []int32
	apply      func(partition int32, r *kafka.Record)

	mu      sync.Mutex
	reached map[int32]int64
	moved   chan struct{} // closed and replaced when reached moves
	err     error

	ends    coalesce.Calls[map[int32]int64] // looks up the end of the topic
	fetcher *kafka.Fetcher
	cancel  context.CancelFunc
	wg      sync.WaitGroup
}

// warnings reports invalid records. It is separate from topicLog, which does not exist yet during the
// initial replay.
type warnings struct {
	topic string
	to    *connect.Warnings
}

func warningsOf(o Options) warnings {
	if o.Warnings == nil && o.Log != nil {
		o.Warnings = connect.NewWarnings(o.Log)
	}
	return warnings{o.Topic, o.Warnings}
}

// ignored warns that an invalid record is ignored.
func (w warnings) ignored(p int32, r *kafka.Record, err error) {
	w.to.Note("internal_record_ignored", w.topic, fmt.Sprintf("The worker ignores an invalid record, so what it was meant to change has no effect. "+
		"Make sure that only workers write to the topic. Partition %d, offset %d, key %q: %v", p, r.Offset, r.Key, err))
}

// openLog creates the topic if it does not exist, replays it and starts to consume it. apply is never
// called concurrently. The replay ends at the last stable offset: a transaction that a killed task left
// open is only aborted when that task restarts, which requires this log. Callers that need all records
// fence their predecessor first and then call readToEnd.
func openLog(ctx context.Context, o Options, apply func(int32, *kafka.Record)) (*topicLog, error) {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	l := &topicLog{o: o, apply: apply, moved: make(chan struct{})}
	if err := l.ensure(ctx); err != nil {
		return nil, err
	}
	var err error
	l.reached, err = o.Cluster.ReplayStable(ctx, o.Topic, l.partitions, nil, func(p int32, r *kafka.Record) error {
		apply(p, r)
		return nil
	})
	if err != nil {
		return nil, err
	}
	l.fetcher = o.Cluster.NewFetcher(kafka.FetcherOptions{Isolation: kafka.ReadCommitted, KeepConnection: true})
	l.assign()
	following, cancel := context.WithCancel(context.Background())
	l.cancel = cancel
	l.wg.Add(1)
	go func() {
		defer l.wg.Done()
		l.follow(following)
	}()
	return l, nil
}

// ensure creates the topic if it does not exist, and fails if the topic could lose records.
func (l *topicLog) ensure(ctx context.Context) error {
	configs := maps.Clone(l.o.Configs)
	if configs == nil {
		configs = map[string]string{}
	}
	if v, ok := configs["cleanup.policy"]; ok && v != "compact" {
		warningsOf(l.o).to.Set("setting_ignored", l.o.Topic, "cleanup.policy="+v+" is ignored, since internal topics are always compacted. Remove the setting.")
	}
	configs["cleanup.policy"] = "compact"
	_, err := l.o.Cluster.EnsureTopic(ctx, kafka.TopicSpec{Name: l.o.Topic, Partitions: l.o.Partitions, Replication: l.o.Replication, Configs: configs})
	if err != nil {
		return err
	}
	n, err := l.o.Cluster.Partitions(ctx, l.o.Topic)
	if err != nil {
		return err
	}
	for p := range n {
		l.partitions = append(l.partitions, p)
	}
	have, err := l.o.Cluster.TopicConfigs(ctx, l.o.Topic)
	var denied *kafka.DeniedError
	if errors.As(err, &denied) { // Kafka Connect does not need this right either
		l.o.Log.Info("cannot check that cleanup.policy of an internal topic is compact", "topic", l.o.Topic, "error", err)
		return nil
	}
	if err != nil {
		return err
	}
	if policy := have["cleanup.policy"]; strings.Contains(policy, "delete") {
		return fmt.Errorf("topic %s has cleanup.policy=%s, which would delete its records: set it to compact", l.o.Topic, policy)
	}
	return nil
}

// deniedRetry is the interval at which a topic is polled again that the worker is not authorized to read.
const deniedRetry = 2 * time.Second

// follow applies new records until ctx is done. It stops after an error, unless the worker has lost the right to read the
// topic: then it continues as soon as it has it again.
func (l *topicLog) follow(ctx context.Context) {
	for {
		err := l.poll(ctx)
		var denied *kafka.DeniedError
		switch {
		case ctx.Err() != nil:
			return
		case errors.As(err, &denied):
			if l.broken() == nil {
				l.fail(err)
			}
			if !backoff.Wait(ctx, deniedRetry) {
				return
			}
			l.assign()
		case err != nil:
			l.fail(err)
			return
		case l.broken() != nil:
			l.o.Log.Info("consuming an internal topic again", "topic", l.o.Topic)
			l.setErr(nil)
		}
	}
}

// assign makes the fetcher continue after the records that have been applied.
func (l *topicLog) assign() {
	for p, at := range l.reached {
		l.fetcher.Assign(kafka.TopicOffset{TopicPartition: kafka.TopicPartition{Topic: l.o.Topic, Partition: p}, Offset: at})
	}
}

// poll applies the next records. After an error it does not wait for them for long: a broker refuses a request at once.
func (l *topicLog) poll(ctx context.Context) error {
	if l.broken() != nil {
		waiting, cancel := context.WithTimeout(ctx, deniedRetry)
		defer cancel()
		ctx = waiting
	}
	runs, err := l.fetcher.Poll(ctx)
	for i := range runs {
		if runs[i].Err != nil {
			err = fmt.Errorf("%s-%d: %w", l.o.Topic, runs[i].Partition, runs[i].Err)
			continue
		}
		for j := range runs[i].Records {
			l.apply(runs[i].Partition, &runs[i].Records[j])
		}
		l.move(runs[i].Partition, runs[i].Next)
	}
	if err == nil || errors.Is(err, context.DeadlineExceeded) && ctx.Err() != nil {
		return nil
	}
	return fmt.Errorf("consume %s: %w", l.o.Topic, err)
}

func (l *topicLog) move(p int32, next int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reached[p] = next
	close(l.moved)
	l.moved = make(chan struct{})
}

// fail makes all current and future calls of wait return err, and logs it.
func (l *topicLog) fail(err error) {
	l.o.Log.Error("stopped consuming an internal topic", "topic", l.o.Topic, "error", err)
	l.setErr(err)
}

func (l *topicLog) setErr(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.err = err
	close(l.moved)
	l.moved = make(chan struct{})
}

// broken returns the error that stopped the consumer; nil while it is running.
func (l *topicLog) broken() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.err
}

// readToEnd waits until all records committed before the call have been applied. This includes open
// transactions, since they may be about to commit.
func (l *topicLog) readToEnd(ctx context.Context) error {
	ends, err := l.ends.Do(ctx, func(ctx context.Context) (map[int32]int64, error) {
		return l.o.Cluster.ListOffsets(ctx, l.o.Topic, l.partitions, kafka.Latest, kafka.ReadUncommitted)
	})
	if err != nil {
		return err
	}
	return l.wait(ctx, ends)
}

// wait waits until these offsets have been reached.
func (l *topicLog) wait(ctx context.Context, ends map[int32]int64) error {
	for {
		l.mu.Lock()
		done := true
		for p, end := range ends {
			done = done && l.reached[p] >= end
		}
		err, moved := l.err, l.moved
		l.mu.Unlock()
		if err != nil || done {
			return err
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return fmt.Errorf("read %s to the end: %w", l.o.Topic, context.Cause(ctx))
		}
	}
}

func (l *topicLog) close() {
	l.cancel()
	l.wg.Wait()
	l.ends.Wait()
	l.fetcher.Close()
}

func (l *topicLog) partitionOf(key []byte) int32 {
	return kafka.PartitionFor(key, int32(len(l.partitions)))
}
