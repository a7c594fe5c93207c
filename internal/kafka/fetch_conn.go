// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"time"

	"github.com/IBM/sarama"

	"github.com/connectd/connectd/internal/kafka/wire"
)

// fetchConn is a connection of a fetcher to one broker, with at most one request in flight.
type fetchConn struct {
	conn   *wire.Conn
	addr   string
	busy   bool
	shared bool // with the other fetchers of the cluster; see Cluster.sharedFetchConn
}

// maxFetchConns is the maximum number of connections from a fetcher to a broker. With several,
// a partition that is resumed need not wait for the long poll of the others. The last
// connection only polls for shortWait, so that one becomes free soon.
const (
	maxFetchConns = 3
	shortWait     = 5 * time.Millisecond
)

// send sends a request to the broker, unless all connections to it are busy.
func (f *Fetcher) send(leader *sarama.Broker, req map[TopicPartition]int64) error {
	link, last, err := f.freeConn(leader)
	if link == nil {
		return err
	}
	r := f.request(req)
	if last {
		r.MaxWait = min(r.MaxWait, shortWait)
	}
	f.start(leader.ID(), link, req, r)
	return nil
}

// start sends a request on a connection without waiting for the response.
func (f *Fetcher) start(broker int32, link *fetchConn, req map[TopicPartition]int64, r *wire.FetchRequest) {
	link.busy = true
	for tp := range req {
		f.want[tp].inFlight = true
	}
	if !link.shared { // Close cannot end a request on a shared connection, so that it does not wait for one
		f.wg.Add(1)
	}
	go func() {
		if !link.shared {
			defer f.wg.Done()
		}
		a := &fetchResult{link: link, broker: broker, req: req}
		a.parts, a.err = link.conn.Fetch(r)
		select {
		case f.results <- a:
			if f.opts.OnResponse != nil {
				f.opts.OnResponse()
			}
		case <-f.ctx.Done():
		}
	}()
}

// freeConn returns a free connection to the broker, or nil if all are busy; last says that no
// other connection remains free.
func (f *Fetcher) freeConn(leader *sarama.Broker) (free *fetchConn, last bool, err error) {
	id, busy := leader.ID(), 0
	kept := f.conns[id][:0]
	for _, l := range f.conns[id] {
		switch {
		case l.busy:
			busy++
		case l.addr != leader.Addr():
			l.conn.Shutdown()
			continue
		case free == nil:
			free = l
		}
		kept = append(kept, l)
	}
	f.conns[id] = kept
	if free == nil && len(kept) < maxFetchConns {
		conn, err := wire.Dial(f.c.conf, leader.Addr())
		if err != nil {
			return nil, false, err
		}
		free = &fetchConn{conn: conn, addr: leader.Addr()}
		f.conns[id] = append(kept, free)
	}
	return free, busy == maxFetchConns-1, nil
}

func (f *Fetcher) request(req map[TopicPartition]int64) *wire.FetchRequest {
	r := &wire.FetchRequest{Uncommitted: f.opts.Isolation == ReadUncommitted, Spare: f.spare, MaxWait: f.opts.MaxWait, MaxBytes: f.opts.MaxBytes, MemoryLimit: f.opts.MemoryLimit, Parts: make(map[TopicPartition]wire.From, len(req))}
	for tp, at := range req {
		r.Parts[tp] = wire.From{Offset: at, Bytes: max(f.opts.PartitionBytes, f.want[tp].bytes)}
	}
	return r
}
