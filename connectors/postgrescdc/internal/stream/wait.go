// SPDX-License-Identifier: Apache-2.0

package stream

import (
	"errors"
	"time"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
)

// Kinds of the warnings while nothing is streamed.
const (
	warnSlotInUse    = "slot_in_use"
	warnDisconnected = "database_unavailable"
)

// slotWait tracks how long a task has been waiting for its slot.
type slotWait struct {
	since time.Time // zero if it does not wait
}

// waits records that another connection uses the slot.
func (w *slotWait) waits(p *Progress, now time.Time) {
	if w.since.IsZero() {
		w.since = now
		p.WaitingSince.Store(now.UnixMicro())
	}
}

// over ends the wait and returns how long it took.
func (w *slotWait) over(p *Progress) (waited time.Duration) {
	if !w.since.IsZero() {
		waited = time.Since(w.since)
	}
	*w = slotWait{}
	p.WaitingSince.Store(0)
	return waited
}

// warn says why nothing is streamed, or with nil that this is over.
func (st *Reader) warn(err error) {
	inUse, lost, slot := map[string]string{}, map[string]string{}, st.Settings.Slot.Name
	var busy *server.BusyError
	if errors.As(err, &busy) {
		st.wait.waits(st.Progress, time.Now())
		inUse[slot] = "another connection uses the replication slot; waiting for it: " + busy.Error()
	} else if err != nil {
		lost[slot] = "replication connection lost; reconnecting, while the slot keeps the changes: " + err.Error()
	}
	st.Warnings.Replace(warnSlotInUse, inUse)
	st.Warnings.Replace(warnDisconnected, lost)
}
