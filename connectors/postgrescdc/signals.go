// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/signals"
)

var _ connect.SignalHandler = (*task)(nil)

// Signal implements connect.SignalHandler.
func (t *task) Signal(ctx context.Context, s connect.Signal) error {
	if _, err := offset.ParseSignal(s); err != nil {
		return &connect.SignalError{Reason: err.Error()}
	}
	return t.signals.Handle(ctx, s)
}

// takeSignals handles the signals that have arrived. What a signal requests and how far its channel has been
// read are stored in the same offset.
func (t *task) takeSignals() {
	e := t.emitter
	if e.Offset.FromDebezium || !t.s.Streams() { // the offset can be written only once the stream has reached it
		return
	}
	for _, a := range t.signals.Take(e.Offset.Channels.DirectSignals()) {
		t.take(a)
	}
}

func (t *task) take(a signals.Arrival) {
	e := t.emitter
	if !a.NoSignal {
		e.HandleSignal(a.Channel, a.Signal)
		t.urgent = true
	}
	next := offset.Channels{}
	if e.Offset.Channels != nil {
		next = *e.Offset.Channels
	}
	a.Advance(&next)
	e.Offset.Channels = &next
	e.OffsetChanged()
}

// watchChannels starts the goroutines that read the signal channels, from the stored offset until ctx is done.
func (t *task) watchChannels(ctx context.Context) {
	from := offset.Channels{}
	if p := t.emitter.Offset.Channels; p != nil {
		from = *p
	}
	t.signals.Watch(ctx, &t.wg, t.s, t.worker, t.log, t.warnings, from)
}

// wake wakes the goroutine that waits for c, now or later.
func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
