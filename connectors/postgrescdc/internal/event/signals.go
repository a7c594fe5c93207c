// SPDX-License-Identifier: Apache-2.0

package event

import (
	"fmt"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
)

// handleSignalRow handles a row of the signal table: id, type, data.
func (e *Emitter) handleSignalRow(what offset.Change, ev *rowEvent) {
	if what != offset.ChangeInsert || !e.s.Signals.Source || e.tx.ordinal <= e.tx.done {
		return
	}
	if len(ev.after) < 3 {
		e.Relations.Warnings.Note(offset.WarnIgnored, "source", "signal ignored: the signal table must have the columns id, type and data")
		return
	}
	e.HandleSignal("source", connect.Signal{ID: string(ev.after[0].Data), Type: string(ev.after[1].Data), Data: string(ev.after[2].Data)})
}

// HandleSignal applies a signal to the offset. Invalid signals are ignored with a warning.
func (e *Emitter) HandleSignal(channel string, s connect.Signal) {
	next, message, err := e.Offset.Apply(s)
	if err != nil {
		e.Relations.Warnings.Note(offset.WarnIgnored, channel, fmt.Sprintf("signal ignored. Last error: id %q: %v", s.ID, err))
		return
	}
	if message != "" {
		e.log.Info(message, "signal", s.ID)
		return
	}
	e.log.Info("signal received", "id", s.ID, "channel", channel, "type", s.Type, "data", s.Data)
	was := e.Offset.Incremental
	e.Offset.Requests = next
	e.notifySignal(s, was)
	e.tx.offsetRange = -1 // later offsets include the new requests
}
