// SPDX-License-Identifier: Apache-2.0

package signals

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
)

// Arrival is a signal that a channel passes to Poll, or only a new position of the channel.
type Arrival struct {
	Channel string
	Signal  connect.Signal
	// NoSignal reports that only the position has changed.
	NoSignal bool
	// Advance moves the position of the channel past the signal.
	Advance func(p *offset.Channels)
}

// queueSize is how many signals of the topic and the file may wait for Poll.
const queueSize = 16

// Queue passes signals to Poll that do not come from the signal table.
type Queue struct {
	// arrived is filled by the goroutines of the channels. Ready wakes Poll when there is a new signal.
	arrived chan Arrival
	Ready   chan struct{}
	// open is set once Poll takes signals.
	open atomic.Bool

	mu     sync.Mutex
	closed bool
	direct []*directSignal
	// committedTopic receives positions of the signal topic that are in a committed source offset;
	// newestTopic is the latest of them.
	committedTopic chan offset.TopicPosition
	newestTopic    offset.TopicPosition
}

// directSignal is a signal from the REST API, whose caller waits for done.
type directSignal struct {
	signal connect.Signal
	// number is the value of offset.Channels.Direct with this signal; 0 until Poll takes it.
	number int64
	done   chan error
}

var (
	errNotReady = errors.New("signals are accepted once the initial snapshot is complete and streaming has started")
	ErrStopped  = errors.New("the task stopped before it committed the signal")
)

// Watch starts the goroutines of the channels. They continue after from and end with ctx.
func (q *Queue) Watch(ctx context.Context, wg *sync.WaitGroup, s *settings.Settings, worker map[string]string, log *slog.Logger, warnings *connect.Warnings, from offset.Channels) {
	q.arrived = make(chan Arrival, queueSize)
	if q.Ready == nil {
		q.Ready = make(chan struct{}, 1)
	}
	if !s.Streams() {
		return
	}
	if sg := &s.Signals; sg.Topic != "" {
		c := &topicChannel{s: sg, worker: worker, prefix: s.Topics.Prefix, log: log, warnings: warnings, out: q.enqueue}
		c.committer = groupCommitter{group: sg.Group, log: log, committed: q.topicPositions()}
		wg.Go(func() { c.run(ctx, from.Kafka) })
	}
	if sg := &s.Signals; sg.File != "" {
		c := &fileChannel{path: sg.File, every: sg.PollInterval, log: log, warnings: warnings, out: q.enqueue}
		wg.Go(func() { c.run(ctx, from.File) })
	}
}

// Handle passes a signal to Poll and waits until it is part of a committed source offset.
func (q *Queue) Handle(ctx context.Context, s connect.Signal) error {
	if !q.open.Load() {
		return connect.Retriable(errNotReady)
	}
	g := &directSignal{signal: s, done: make(chan error, 1)}
	if !q.add(g) {
		return ErrStopped
	}
	select {
	case err := <-g.done:
		return err
	case <-ctx.Done():
		q.remove(g)
		return ctx.Err()
	}
}

// Take returns what has arrived since the last call. direct is the number of direct signals in the source
// offset. Handle accepts signals from the first call on.
func (q *Queue) Take(direct int64) []Arrival {
	q.open.Store(true)
	var out []Arrival
	for _, s := range q.takeDirect(direct) {
		out = append(out, Arrival{Channel: "REST", Signal: s, Advance: func(p *offset.Channels) { p.Direct++ }})
	}
	for {
		select {
		case a := <-q.arrived:
			out = append(out, a)
		default:
			return out
		}
	}
}

// Committed must be called with the positions of the channels in each committed source offset.
func (q *Queue) Committed(p *offset.Channels) {
	q.completeDirect(p.DirectSignals())
	q.commitTopic(p)
}

func (q *Queue) add(g *directSignal) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return false
	}
	q.direct = append(q.direct, g)
	wake(q.Ready)
	return true
}

func (q *Queue) remove(g *directSignal) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.direct = slices.DeleteFunc(q.direct, func(o *directSignal) bool { return o == g })
}

// takeDirect returns the direct signals that have not been taken yet and numbers them from n+1.
func (q *Queue) takeDirect(n int64) []connect.Signal {
	q.mu.Lock()
	defer q.mu.Unlock()
	var out []connect.Signal
	for _, g := range q.direct {
		if g.number == 0 {
			n++
			g.number = n
			out = append(out, g.signal)
		}
	}
	return out
}

// completeDirect completes the first n direct signals, which are in a committed source offset.
func (q *Queue) completeDirect(n int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.direct = slices.DeleteFunc(q.direct, func(g *directSignal) bool {
		done := g.number > 0 && g.number <= n
		if done {
			g.done <- nil
		}
		return done
	})
}

// Close makes all waiting calls of Handle return ErrStopped.
func (q *Queue) Close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	for _, g := range q.direct {
		g.done <- ErrStopped
	}
	q.direct = nil
}

// enqueue passes a signal of a channel to Poll. It waits until there is room or ctx ends.
func (q *Queue) enqueue(ctx context.Context, a Arrival) bool {
	select {
	case q.arrived <- a:
		wake(q.Ready)
		return true
	case <-ctx.Done():
		return false
	}
}

// wake wakes the receiver of c, also if it starts to wait later.
func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
