// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/kafka/wire"
	"github.com/connectd/connectd/internal/recordbatch"
)

// FetcherOptions configure a Fetcher.
type FetcherOptions struct {
	Isolation Isolation
	// MaxWait is how long a broker may hold a request without new records; 0 means 500 ms.
	MaxWait time.Duration
	// MaxBytes limits the size of a response, PartitionBytes that of each partition in it; 0
	// means fetch.max.bytes and max.partition.fetch.bytes of the settings.
	MaxBytes, PartitionBytes int32
	// MemoryLimit is how many bytes the records of a compressed batch may take, within 16 and 256 MiB; 0 means the most. The
	// runs of one response take a quarter of it at most, and one more batch.
	MemoryLimit int64
	// Warnings receives a warning for each partition that cannot be read for more than 5 s
	// although the cluster responds. It may be nil.
	Warnings *connect.Warnings
	// OnResponse, if set, is called from another goroutine when it is time to call TryPoll again: a broker
	// has answered, or a partition that could not be read is due for the next attempt.
	OnResponse func()
	// KeepConnection keeps the connections while there are no records, for readers whose next record
	// somebody waits for.
	KeepConnection bool
}

// Run is a range of one partition, in offset order.
type Run struct {
	TopicPartition
	Records []Record
	// Next is the offset after the range, even if all of its records were filtered out.
	Next int64
	// End is the last stable offset (with ReadUncommitted, the high watermark) returned by the
	// broker.
	End int64
	// Memory is about how many bytes the records take, decompressed.
	Memory int64
	// Err says that the partition cannot be read: ErrUnknownTopic, ErrOffsetOutOfRange, a *BatchTooLargeError, or the
	// broker's error. It is not fetched again until it is reassigned.
	Err error

	memory []Record // of Records, which the caller may have shortened
}

// ErrOffsetOutOfRange says that the offset is below the log start offset or above the end of
// the log.
var ErrOffsetOutOfRange = errors.New("offset out of range")

// Fetcher reads assigned partitions. While the caller processes one response, the next request
// to that broker is already in flight. Assign, Remove, Pause, Resume and Poll must be called
// from one goroutine; Close may be called from any.
type Fetcher struct {
	c    *Cluster
	opts FetcherOptions

	want    map[TopicPartition]*position
	results chan *fetchResult
	spare   chan []Record // memory for records; see Reuse
	conns   map[int32][]*fetchConn

	ctx     context.Context
	cancel  context.CancelFunc
	wg      sync.WaitGroup
	missing []Run       // partitions found not to exist, for the next Poll
	retry   *time.Timer // calls OnResponse; nil before the first failure
	idle    idleState
}

// position is the fetch position of a partition, and its state.
type position struct {
	next     int64
	paused   bool
	refresh  bool
	inFlight bool
	bytes    int32 // limit for this partition after the default was too small; 0 for the default
	failures int
	failing  time.Time // time of the first failure
	warned   bool      // a warning has been added
	retryAt  time.Time
	waiter   *waiter // while the cluster's idle watch has the partition; otherwise nil
	unread   bool    // the broker may have records from next on
}

// The warning about a partition that cannot be read.
const (
	warnUnreadable  = "partition_unreadable"
	unreadableAfter = 5 * time.Second
)

type fetchResult struct {
	link   *fetchConn
	broker int32
	req    map[TopicPartition]int64 // the requested offsets
	parts  map[TopicPartition]*wire.Partition
	err    error
}

// NewFetcher returns a fetcher without partitions. Poll opens its connections. It runs until
// Close.
func (c *Cluster) NewFetcher(o FetcherOptions) *Fetcher {
	if o.MaxWait == 0 {
		o.MaxWait = 500 * time.Millisecond
	}
	if o.MaxBytes == 0 {
		o.MaxBytes = c.settings.FetchMaxBytes
	}
	if o.PartitionBytes == 0 {
		o.PartitionBytes = c.settings.MaxPartitionFetchBytes
	}
	f := &Fetcher{c: c, opts: o, want: map[TopicPartition]*position{}, results: make(chan *fetchResult, 16), spare: make(chan []Record, spareRuns), conns: map[int32][]*fetchConn{}}
	f.idle.woken = make(chan struct{}, 1)
	f.ctx, f.cancel = context.WithCancel(context.Background())
	return f
}

// Assign adds partitions, or moves them, to start at these offsets.
func (f *Fetcher) Assign(at ...TopicOffset) {
	for _, o := range at {
		f.forget(o.TopicPartition)
		f.want[o.TopicPartition] = &position{next: o.Offset, unread: true}
	}
}

// Remove unassigns partitions; pending responses for them are discarded.
func (f *Fetcher) Remove(ps ...TopicPartition) {
	for _, tp := range ps {
		f.forget(tp)
		delete(f.want, tp)
	}
}

// Pause keeps partitions assigned, but stops fetching them.
func (f *Fetcher) Pause(ps ...TopicPartition) { f.setPaused(ps, true) }

// Resume continues to fetch paused partitions.
func (f *Fetcher) Resume(ps ...TopicPartition) { f.setPaused(ps, false) }

func (f *Fetcher) setPaused(ps []TopicPartition, paused bool) {
	for _, tp := range ps {
		if p := f.want[tp]; p != nil {
			p.paused = paused
		}
	}
}

// spareRuns is the number of runs whose memory a fetcher keeps.
const spareRuns = 2

// Reuse takes back the memory of the run's records, which the caller no longer uses. Their keys, values and
// headers stay valid.
func (f *Fetcher) Reuse(r *Run) {
	clear(r.memory)
	select {
	case f.spare <- r.memory[:0]:
	default:
	}
	r.Records, r.memory = nil, nil
}

// Positions returns the next offset of every assigned partition.
func (f *Fetcher) Positions() []TopicOffset {
	out := make([]TopicOffset, 0, len(f.want))
	for tp, p := range f.want {
		out = append(out, TopicOffset{TopicPartition: tp, Offset: p.next})
	}
	return out
}

// Poll waits for the next response and returns its runs, or none when ctx ends. The runs belong
// to the caller.
func (f *Fetcher) Poll(ctx context.Context) ([]Run, error) {
	for {
		retry := f.dispatch()
		if len(f.missing) > 0 {
			runs := f.missing
			f.missing = nil
			return runs, nil
		}
		var timer <-chan time.Time
		var t *time.Timer
		if retry > 0 {
			t = time.NewTimer(retry)
			timer = t.C
		}
		var runs []Run
		var err error
		select {
		case a := <-f.results:
			if runs, err = f.handleResult(a); len(runs) > 0 {
				f.dispatch() // the next request is answered while the caller processes these runs
			}
		case <-f.idle.woken:
		case <-timer:
		case <-ctx.Done():
			err = ctx.Err()
		case <-f.ctx.Done():
			err = sarama.ErrClosedClient
		}
		if t != nil {
			t.Stop()
		}
		if ctx.Err() != nil {
			return runs, nil
		}
		if err != nil || len(runs) > 0 {
			return runs, err
		}
	}
}

// TryPoll is Poll without waiting: it returns nothing if no broker has answered.
func (f *Fetcher) TryPoll() ([]Run, error) {
	f.remind(f.dispatch())
	if len(f.missing) > 0 {
		runs := f.missing
		f.missing = nil
		return runs, nil
	}
	for {
		select {
		case a := <-f.results:
			runs, err := f.handleResult(a)
			f.remind(f.dispatch())
			if err != nil || len(runs) > 0 {
				return runs, err
			}
		default:
			return nil, nil
		}
	}
}

// remind calls OnResponse after d; 0 is never.
func (f *Fetcher) remind(d time.Duration) {
	switch {
	case d == 0 || f.opts.OnResponse == nil:
	case f.retry == nil:
		f.retry = time.AfterFunc(d, f.opts.OnResponse)
	default:
		f.retry.Reset(d)
	}
}

// dispatch sends a request to each broker that leads assigned partitions and has a free
// connection. It returns the time until a failed partition is retried; 0 if there is none.
func (f *Fetcher) dispatch() (retry time.Duration) {
	byBroker := map[int32]map[TopicPartition]int64{}
	leaders := map[int32]*sarama.Broker{}
	now := time.Now()
	f.takeWoken()
	for tp, p := range f.want {
		if p.paused || p.inFlight || p.waiter != nil {
			continue
		}
		if wait := p.retryAt.Sub(now); wait > 0 {
			retry = earlier(retry, wait)
			continue
		}
		leader, err := f.c.leader(tp, p.refresh)
		if err != nil {
			if errors.Is(err, sarama.ErrUnknownTopicOrPartition) && p.failures >= unknownAttempts {
				f.missing = append(f.missing, Run{TopicPartition: tp, Next: p.next, Err: fmt.Errorf("%s-%d: %w", tp.Topic, tp.Partition, ErrUnknownTopic)})
				p.paused = true
				continue
			}
			retry = earlier(retry, f.backOff(tp, now, err))
			continue
		}
		id := leader.ID()
		if byBroker[id] == nil {
			byBroker[id], leaders[id] = map[TopicPartition]int64{}, leader
		}
		byBroker[id][tp] = p.next
	}
	idle := f.isIdle(now)
	if idle {
		f.closeFreeConns()
	}
	for id, req := range byBroker {
		send := f.send
		if idle {
			send = f.sendIdle
		}
		if err := send(leaders[id], req); err != nil {
			for tp := range req {
				retry = earlier(retry, f.backOff(tp, now, err))
			}
		}
	}
	return retry
}

func earlier(a, b time.Duration) time.Duration {
	if a == 0 || b < a {
		return b
	}
	return a
}

// partitionRetries are the pauses of a partition that cannot be fetched.
var partitionRetries = backoff.Policy{Initial: 5 * time.Millisecond, Max: time.Second}

// backOff delays the next fetch of a partition after a failure, longer each time.
func (f *Fetcher) backOff(tp TopicPartition, now time.Time, err error) time.Duration {
	p := f.want[tp]
	if p.failures == 0 {
		p.failing = now
	}
	p.failures++
	d := partitionRetries.Pause(p.failures)
	p.refresh, p.retryAt = true, now.Add(d)
	if !p.warned && f.opts.Warnings != nil && now.Sub(p.failing) > unreadableAfter && f.c.Unreachable() == nil {
		p.warned = true
		f.opts.Warnings.Set(warnUnreadable, partitionName(tp), fmt.Sprintf("The partition could not be read for more than %v although the cluster responds: %v", unreadableAfter, err))
	}
	return d
}

// clearFailures resets the failure state of a partition.
func (f *Fetcher) clearFailures(tp TopicPartition) {
	p := f.want[tp]
	if p == nil {
		return
	}
	if p.warned {
		f.opts.Warnings.Clear(warnUnreadable, partitionName(tp))
	}
	p.failures, p.refresh, p.warned = 0, false, false
}

func partitionName(tp TopicPartition) string { return fmt.Sprintf("%s-%d", tp.Topic, tp.Partition) }

// handleResult converts a response into runs and advances the positions.
func (f *Fetcher) handleResult(a *fetchResult) ([]Run, error) {
	a.link.busy = false
	now := time.Now()
	if a.err != nil {
		f.c.dropSharedConn(a.link.conn)
		f.conns[a.broker] = slices.DeleteFunc(f.conns[a.broker], func(l *fetchConn) bool { return l == a.link })
	}
	var runs []Run
	for tp, asked := range a.req {
		p := f.want[tp]
		if p == nil || !p.inFlight || p.next != asked {
			continue // removed or moved in the meantime
		}
		p.inFlight = false
		if a.err != nil {
			f.backOff(tp, now, a.err)
			continue
		}
		run, err := f.run(tp, p, a.parts[tp])
		if err != nil {
			return runs, err
		}
		if run != nil {
			runs = append(runs, *run)
		}
	}
	return runs, nil
}

// run returns what a response has for a partition; nil if there is nothing new.
func (f *Fetcher) run(tp TopicPartition, p *position, part *wire.Partition) (*Run, error) {
	if part == nil {
		f.backOff(tp, time.Now(), wire.ErrMalformedResponse)
		return nil, nil
	}
	switch {
	case part.Code == sarama.ErrNoError:
	case part.Code == sarama.ErrOffsetOutOfRange:
		p.paused = true
		return &Run{TopicPartition: tp, Next: p.next, Err: ErrOffsetOutOfRange}, nil
	case part.Code == sarama.ErrUnknownTopicOrPartition && p.failures >= unknownAttempts:
		p.paused = true
		return &Run{TopicPartition: tp, Next: p.next, Err: fmt.Errorf("%s-%d: %w", tp.Topic, tp.Partition, ErrUnknownTopic)}, nil
	case isRetriable(part.Code):
		f.backOff(tp, time.Now(), kerr(part.Code))
		return nil, nil
	default:
		p.paused = true
		return &Run{TopicPartition: tp, Next: p.next, Err: f.c.denied(kerr(part.Code), onTopic("Read", tp.Topic))}, nil
	}
	if errors.Is(part.Err, recordbatch.ErrChecksum) {
		f.backOff(tp, time.Now(), part.Err)
		return nil, nil
	}
	f.clearFailures(tp)
	end := part.End
	f.noteProgress(p, part.Next, end)
	if part.TooLarge != nil && part.Next == p.next {
		p.paused = true
		return &Run{TopicPartition: tp, Next: p.next, Err: part.TooLarge}, nil
	}
	if part.Err != nil {
		return nil, fmt.Errorf("read %s-%d at %d: %w", tp.Topic, tp.Partition, p.next, part.Err)
	}
	if part.Next == p.next {
		if part.CutOff {
			// Double the limit each time, up to the protocol's maximum.
			p.bytes = int32(min(2*int64(max(f.opts.PartitionBytes, p.bytes)), math.MaxInt32))
		}
		return nil, nil
	}
	p.bytes, p.next = 0, part.Next
	return &Run{TopicPartition: tp, Records: part.Records, memory: part.Records, Next: part.Next, End: end, Memory: int64(part.Memory)}, nil
}

// Close aborts pending requests and closes the connections.
func (f *Fetcher) Close() {
	f.cancel()
	if f.retry != nil {
		f.retry.Stop()
	}
	for _, links := range f.conns {
		for _, l := range links {
			l.conn.Shutdown()
		}
	}
	f.wg.Wait()
	for tp := range f.want {
		f.forget(tp)
	}
}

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
