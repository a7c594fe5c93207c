// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"sync"
	"time"

	"github.com/IBM/sarama"
)

// A fetcher without records for idleAfter closes its connections and leaves its partitions to the
// cluster's idleWatch, which wakes it when one of them has records. It then fetches them on a
// connection that all fetchers of the cluster share, and opens its own only if more records follow.
// A new fetcher starts as an idle one.
const idleAfter = 3 * time.Second

// sharedFetchBytes limits a response on the shared connection, so that others need not wait long.
const sharedFetchBytes = 64 << 10

// idleState is what a fetcher knows about its idleness.
type idleState struct {
	active   time.Time // last time that the fetcher needed connections of its own
	progress time.Time // last time that there was anything new

	woken chan struct{} // has an element after news has been added to

	mu   sync.Mutex
	news []*waiter // from the idle watch; not yet processed
}

func (f *Fetcher) isIdle(now time.Time) bool {
	return !f.opts.KeepConnection && now.Sub(f.idle.active) >= idleAfter
}

// noteProgress processes the next and the end offset of a response for a partition. A single record
// after a pause does not end the idleness.
func (f *Fetcher) noteProgress(p *position, next, end int64) {
	now := time.Now()
	p.unread = next < end
	if p.unread || next > p.next && now.Sub(f.idle.progress) < idleAfter {
		f.idle.active = now
	}
	if next > p.next {
		f.idle.progress = now
	}
}

// sendIdle is send for an idle fetcher: it fetches partitions that may have records on the shared
// connection, and has the others watched.
func (f *Fetcher) sendIdle(leader *sarama.Broker, req map[TopicPartition]int64) error {
	for tp := range req {
		if p := f.want[tp]; !p.unread && p.failures == 0 {
			p.waiter = &waiter{f: f, tp: tp, offset: p.next}
			f.c.watchIdle(leader, f.opts.Isolation, p.waiter)
			delete(req, tp)
		}
	}
	if len(req) == 0 {
		return nil
	}
	conn, err := f.c.sharedFetchConn(leader)
	if err != nil {
		return err
	}
	r := f.request(req)
	r.MaxWait, r.MaxBytes = 0, min(r.MaxBytes, sharedFetchBytes)
	f.start(leader.ID(), &fetchConn{conn: conn, shared: true}, req, r)
	return nil
}

// wake reports that a watched partition has to be fetched. It is called from another goroutine.
func (f *Fetcher) wake(w *waiter) {
	f.idle.mu.Lock()
	f.idle.news = append(f.idle.news, w)
	f.idle.mu.Unlock()
	select {
	case f.idle.woken <- struct{}{}:
	default:
	}
	if f.opts.OnResponse != nil {
		f.opts.OnResponse()
	}
}

// takeWoken takes back the partitions that the idle watch has reported.
func (f *Fetcher) takeWoken() {
	f.idle.mu.Lock()
	news := f.idle.news
	f.idle.news = nil
	f.idle.mu.Unlock()
	for _, w := range news {
		if p := f.want[w.tp]; p != nil && p.waiter == w {
			p.waiter, p.unread = nil, true
		}
	}
}

// forget ends the watch of a partition that is moved or removed, and clears its failures.
func (f *Fetcher) forget(tp TopicPartition) {
	f.clearFailures(tp)
	if p := f.want[tp]; p != nil && p.waiter != nil {
		p.waiter.leave()
		p.waiter = nil
	}
}

// closeFreeConns closes the fetcher's connections on which no request is pending.
func (f *Fetcher) closeFreeConns() {
	for id, links := range f.conns {
		busy := links[:0]
		for _, l := range links {
			if l.busy {
				busy = append(busy, l)
				continue
			}
			l.conn.Shutdown()
		}
		if f.conns[id] = busy; len(busy) == 0 {
			delete(f.conns, id)
		}
	}
}
