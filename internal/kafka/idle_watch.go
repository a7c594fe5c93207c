// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/kafka/wire"
)

// The long poll for all watched partitions of a broker takes up to watchWait. A partition that is
// added in the meantime is covered by short polls on a second connection, each of up to recentWait,
// until the next long poll includes it.
const (
	watchWait  = time.Second
	recentWait = 20 * time.Millisecond
)

// idleWatches are the watches of a cluster, by broker and isolation level.
type idleWatches struct {
	mu     sync.Mutex
	closed bool
	open   map[watchKey]*idleWatch
	wg     sync.WaitGroup
}

// watchKey identifies a watch. A broker that returns with another address gets a new one.
type watchKey struct {
	broker    int32
	addr      string
	isolation Isolation
}

// idleWatch finds out which partitions of idle fetchers have new records, for all fetchers of a
// cluster and one broker.
type idleWatch struct {
	watchKey
	c      *Cluster
	ctx    context.Context
	cancel context.CancelFunc
	long   chan struct{} // has an element after waiters has grown, as recent has
	recent chan struct{}

	mu      sync.Mutex
	waiters map[*waiter]bool // whether the long poll covers it
}

// waiter is a partition of an idle fetcher.
type waiter struct {
	f      *Fetcher
	watch  *idleWatch
	tp     TopicPartition
	offset int64
}

// watchIdle calls w.f.wake once when the broker has records from w.offset on, or cannot say.
func (c *Cluster) watchIdle(leader *sarama.Broker, isolation Isolation, w *waiter) {
	key := watchKey{broker: leader.ID(), addr: leader.Addr(), isolation: isolation}
	c.idle.mu.Lock()
	defer c.idle.mu.Unlock()
	watch := c.idle.open[key]
	if watch == nil {
		watch = &idleWatch{watchKey: key, c: c, long: make(chan struct{}, 1), recent: make(chan struct{}, 1), waiters: map[*waiter]bool{}}
		watch.ctx, watch.cancel = context.WithCancel(context.Background())
		if c.idle.open == nil {
			c.idle.open = map[watchKey]*idleWatch{}
		}
		if !c.idle.closed { // otherwise nothing can be fetched any more
			c.idle.open[key] = watch
			c.idle.wg.Go(func() { watch.run(watch.long, watchWait, watch.all) })
			c.idle.wg.Go(func() { watch.run(watch.recent, recentWait, watch.added) })
		}
	}
	w.watch = watch
	watch.mu.Lock()
	watch.waiters[w] = false
	watch.mu.Unlock()
	for _, signal := range []chan struct{}{watch.long, watch.recent} {
		select {
		case signal <- struct{}{}:
		default:
		}
	}
}

// end ends all watches. Their requests fail.
func (ws *idleWatches) end() {
	ws.mu.Lock()
	ws.closed = true
	for _, w := range ws.open {
		w.cancel()
	}
	ws.mu.Unlock()
	ws.wg.Wait()
}

// leave ends the watch of a partition.
func (w *waiter) leave() {
	w.watch.mu.Lock()
	defer w.watch.mu.Unlock()
	delete(w.watch.waiters, w)
}

// all returns all waiters for the long poll.
func (w *idleWatch) all() []*waiter {
	w.mu.Lock()
	defer w.mu.Unlock()
	for x := range w.waiters {
		w.waiters[x] = true
	}
	return slices.Collect(maps.Keys(w.waiters))
}

// added returns the waiters that the current long poll does not cover.
func (w *idleWatch) added() []*waiter {
	w.mu.Lock()
	defer w.mu.Unlock()
	var out []*waiter
	for x, covered := range w.waiters {
		if !covered {
			out = append(out, x)
		}
	}
	return out
}

// run polls for the waiters that next returns, and waits for a signal while there are none.
func (w *idleWatch) run(signal <-chan struct{}, wait time.Duration, next func() []*waiter) {
	var conn *wire.Conn
	var failing time.Time
	for failures := 0; w.ctx.Err() == nil; {
		waiters := next()
		if len(waiters) == 0 {
			select {
			case <-signal:
			case <-w.ctx.Done():
			}
			continue
		}
		start := time.Now()
		err := error(nil)
		if conn == nil {
			conn, err = wire.Dial(w.c.conf, w.addr)
		}
		var parts map[TopicPartition]*wire.Partition
		if err == nil {
			parts, err = w.poll(conn, wait, waiters)
		}
		if err == nil {
			failures = 0
			if !w.report(waiters, parts) && time.Since(start) < wait/2 {
				backoff.Wait(w.ctx, wait/2) // the broker did not wait
			}
			continue
		}
		if conn != nil {
			conn.Shutdown()
			conn = nil
		}
		if failures++; failures == 1 {
			failing = start
			continue // brokers close connections that were idle for long
		}
		w.failed(waiters, time.Since(failing))
		backoff.Wait(w.ctx, requestRetries.Pause(failures))
	}
	if conn != nil {
		conn.Shutdown()
	}
}

// poll asks the broker for a minimum of data, since only the end offsets are of interest.
func (w *idleWatch) poll(conn *wire.Conn, wait time.Duration, waiters []*waiter) (map[TopicPartition]*wire.Partition, error) {
	defer context.AfterFunc(w.ctx, conn.Shutdown)()
	r := &wire.FetchRequest{Uncommitted: w.isolation == ReadUncommitted, MaxWait: wait, MaxBytes: 1, EndsOnly: true, Parts: make(map[TopicPartition]wire.From)}
	for _, x := range waiters {
		// Several fetchers may wait for one partition. One end offset serves them all.
		if from, ok := r.Parts[x.tp]; !ok || x.offset < from.Offset {
			r.Parts[x.tp] = wire.From{Offset: x.offset, Bytes: 1}
		}
	}
	return conn.Fetch(r)
}

// report wakes the fetchers whose partitions have records or an error, and reports whether it has
// woken any.
func (w *idleWatch) report(waiters []*waiter, parts map[TopicPartition]*wire.Partition) (woken bool) {
	for _, x := range waiters {
		if p := parts[x.tp]; p == nil || p.Code != sarama.ErrNoError || p.End > x.offset {
			w.wake(x)
			woken = true
		}
	}
	return woken
}

func (w *idleWatch) wake(x *waiter) {
	w.mu.Lock()
	_, waits := w.waiters[x]
	delete(w.waiters, x)
	w.mu.Unlock()
	if waits {
		x.f.wake(x)
	}
}

// failed handles a broker that does not respond. Fetchers whose partitions have another leader by now
// continue there. If the rest of the cluster responds, the others find out about the failure, and
// report it, by themselves.
func (w *idleWatch) failed(waiters []*waiter, since time.Duration) {
	topics := map[string]bool{}
	for _, x := range waiters {
		topics[x.tp.Topic] = true
	}
	if err := w.c.client.RefreshMetadata(slices.Collect(maps.Keys(topics))...); err != nil && w.ctx.Err() != nil {
		return
	}
	report := since > unreachableAfter && w.c.Unreachable() == nil
	for _, x := range waiters {
		leader, err := w.c.client.Leader(x.tp.Topic, x.tp.Partition)
		if report || err == nil && (leader.ID() != w.broker || leader.Addr() != w.addr) {
			w.wake(x)
		}
	}
}
