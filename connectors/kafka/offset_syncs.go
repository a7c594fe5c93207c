// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"sync"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/kafka"
)

// offsetSyncs writes the offset syncs of a MirrorSourceConnector task, which MirrorCheckpointConnector translates
// offsets with: one for every offset.lag.max records, and one for the newest record. They are about committed records
// only, so that they stay true even if another task has taken over. A missing one only costs precision, and commits
// never wait for them.
type offsetSyncs struct {
	cluster  *kafka.Cluster    // has the topic of the offset syncs
	topic    string            // of the offset syncs
	inputs   map[string]string // input topics by output topic
	maxLag   int64             // offset.lag.max
	warnings *connect.Warnings

	mu      sync.Mutex
	pending []offsetSync
	sampled map[kafka.TopicPartition]int64      // input offset of the last one that was added to pending
	newest  map[kafka.TopicPartition]offsetSync // those that have not been written

	producer *kafka.Producer // belongs to the goroutine that writes
	failed   bool            // the last write has failed
	wake     chan struct{}
	cancel   context.CancelFunc
	writing  sync.WaitGroup
}

const (
	syncInterval  = 250 * time.Millisecond // between writes
	syncRetry     = 10 * time.Second       // after an error
	syncTimeLimit = 5 * time.Second        // of a write
	// maxPending limits the offset syncs that wait to be written.
	maxPending = 100_000

	warnSyncsFailed = "offset_syncs_failed"
)

// start begins to write.
func (s *offsetSyncs) start() {
	s.sampled, s.newest, s.wake = map[kafka.TopicPartition]int64{}, map[kafka.TopicPartition]offsetSync{}, make(chan struct{}, 1)
	ctx, cancel := context.WithCancel(context.Background())
	s.cancel = cancel
	s.writing.Go(func() {
		for pause := syncInterval; backoff.Wait(ctx, pause); {
			select {
			case <-s.wake:
				s.write(context.WithoutCancel(ctx))
				if pause = syncInterval; s.failed {
					pause = syncRetry
				}
			case <-ctx.Done():
			}
		}
	})
}

// stop writes the rest, unless that is likely to fail.
func (s *offsetSyncs) stop(ctx context.Context) {
	s.cancel()
	s.writing.Wait()
	if !s.failed {
		s.write(ctx)
	}
}

func (s *offsetSyncs) notify() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// copied takes the arguments of connect.CopyTracker.Copied.
func (s *offsetSyncs) copied(to kafka.TopicPartition, first int64, inputs []int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := offsetSync{TopicPartition: kafka.TopicPartition{Topic: s.inputs[to.Topic], Partition: to.Partition}, upstream: -1}
	last, known := s.sampled[now.TopicPartition]
	for i, upstream := range inputs {
		if upstream < 0 || upstream == now.upstream { // of several copies of a record, the first counts
			continue
		}
		now.upstream, now.downstream = upstream, first+int64(i)
		if !known || upstream < last || upstream-last >= s.maxLag && len(s.pending) < maxPending {
			s.pending, last, known = append(s.pending, now), upstream, true
		}
	}
	if now.upstream >= 0 {
		s.sampled[now.TopicPartition], s.newest[now.TopicPartition] = last, now
		s.notify()
	}
}

// take returns the offset syncs to write, in the order of their offsets.
func (s *offsetSyncs) take() []offsetSync {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := s.pending
	for _, m := range all {
		if s.newest[m.TopicPartition] == m {
			delete(s.newest, m.TopicPartition)
		}
	}
	for _, m := range s.newest {
		all = append(all, m)
	}
	s.pending = nil
	clear(s.newest)
	return all
}

// write writes what is pending. After an error only the newest of each partition is tried again: some of the others may
// have been written, and an offset sync that goes back makes readers drop all earlier ones.
func (s *offsetSyncs) write(ctx context.Context) {
	all := s.take()
	if len(all) == 0 {
		return
	}
	err := connect.Guard(func() error { return s.send(ctx, all) })
	s.warnings.Check(warnSyncsFailed, s.topic, "Offset syncs cannot be written, so the translated offsets of consumer groups do not advance. "+
		"Create the topic and allow the connector to write to it, or set "+syncsKey+"=false", err)
	if s.failed = err != nil; !s.failed {
		return
	}
	s.producer = nil
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := len(all) - 1; i >= 0; i-- {
		if _, newer := s.newest[all[i].TopicPartition]; !newer {
			s.newest[all[i].TopicPartition] = all[i]
		}
	}
	s.notify()
}

func (s *offsetSyncs) send(ctx context.Context, all []offsetSync) (err error) {
	ctx, cancel := context.WithTimeout(ctx, syncTimeLimit)
	defer cancel()
	if s.producer == nil {
		if s.producer, err = s.cluster.NewProducer(ctx, kafka.ProducerOptions{}); err != nil {
			return err
		}
	}
	records, now := make([]kafka.Record, len(all)), time.Now().UnixMilli()
	for i, m := range all {
		records[i] = m.record(now)
	}
	s.producer.Send(kafka.TopicPartition{Topic: s.topic}, records)
	return s.producer.Flush(ctx)
}
