// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"errors"
	"strconv"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/event"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
)

// scannedRows is the number of rows of the table read up to and including the chunk.
func (w *Chunk) scannedRows() int64 { return w.Pending.Rows + int64(len(w.Rows.keys)) }

// finish moves the offset past the chunk, once, and adds the notifications about it.
func (w *Chunk) finish(e *event.Emitter) {
	if w.finished {
		return
	}
	before, c := e.Offset.Snapshot, w.Rows
	w.advanceOffset(&e.Offset)
	if !e.Notifies() {
		return
	}
	if w.Pending.Tables[0].Interrupted {
		w.notifyInitial(e, before)
		return
	}
	if len(c.keys) > 0 {
		e.Notify(&e.Offset, event.IncrementalNotification(w.Pending, event.NotificationInProgress, event.RemainingTables(w.Pending),
			[2]string{event.DataCurrent, w.Pending.Tables[0].Name}, [2]string{event.DataLast, c.Plan.ShownKey(c.last)}))
	}
	if !c.Last {
		return
	}
	rows, status := w.scannedRows(), event.StatusSucceeded
	switch {
	case c.Plan == nil:
		status = event.StatusUnknown
	case rows == 0:
		status = event.StatusEmpty
	}
	e.NotifyTableDone(w.Pending, w.Pending.Tables[0].Name, rows, status)
}

// notifyInitial adds the notifications about a chunk of the initial snapshot.
func (w *Chunk) notifyInitial(e *event.Emitter, before *offset.Snapshot) {
	name, tables := w.Pending.Tables[0].Name, [2]string{event.DataCollections, w.Pending.NamesWhere(true)}
	if w.Pending.After == nil {
		e.Notify(&e.Offset, event.SnapshotNotification(event.NotificationInProgress, [2]string{event.DataCurrent, name}, tables))
	}
	if w.Rows.Last {
		rows := strconv.FormatInt(w.scannedRows(), 10)
		e.Notify(&e.Offset, event.SnapshotNotification(event.NotificationTableCompleted, [2]string{event.DataScanned, name}, tables, [2]string{event.DataRows, rows}, [2]string{event.DataStatus, event.StatusSucceeded}))
	}
	e.NotifyCompleted(&e.Offset, before)
}

// NotifyTableFailed adds the notification that a table could not be read.
func NotifyTableFailed(e *event.Emitter, left *offset.Incremental, at int, err error) {
	status := event.StatusSQL
	if errors.Is(err, ErrNoKey) {
		status = event.StatusNoKey
	}
	rows := int64(0)
	if at == 0 {
		rows = left.Rows
	}
	e.NotifyTableDone(left, left.Tables[at].Name, rows, status)
}
