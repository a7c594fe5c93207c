// SPDX-License-Identifier: Apache-2.0

package event

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/table"
	"github.com/connectd/connectd/connectors/postgrescdc/pgoutput"
	"github.com/connectd/connectd/connectors/postgrescdc/types"
)

// Emitter turns decoded messages and rows of snapshots into records of a batch. Offset is the source offset
// after everything handled so far. An Emitter is for one goroutine.
type Emitter struct {
	s         *settings.Settings
	log       *slog.Logger
	schemas   *schemas
	Relations *table.Relations
	partition connect.Value
	// sourceTemplate has the values that all source blocks share.
	sourceTemplate []connect.Value
	// headers are those of every change event. They are shared and never modified.
	headers []connect.Header
	Now     func() time.Time
	// NewID returns a unique ID for a notification.
	NewID func() string
	// NotificationRecords counts the records with notifications.
	NotificationRecords int
	// stamp is the processing time of the current rows. The clock is read only once per batch or chunk.
	stamp time.Time

	Offset       offset.Offset
	snapshotLSNs snapshotLSNs
	tx           transaction
	// micros is the time of the last commit.
	micros int64

	// reselect completes rows; nil if it is not configured.
	reselect *reselector
	// Window is open while a chunk of an incremental snapshot is read.
	Window *Window
	// Witness, if set, learns what the stream shows about the tables.
	Witness Witness
	muted   mutedTables
	// projected has the old and the new tuple of a member, with the columns of its table.
	projected [2][]pgoutput.Column
	// recent is a ring buffer with the IDs of the last transactions of the stream.
	recent     [1024]uint32
	recentNext int

	b   *connect.Batch
	tag *batchTag
	// warningCounts are the warnings to report when Poll ends.
	warningCounts []warningCount
	// scratch takes records that an earlier run has already committed. They are dropped.
	scratch connect.Record
}

// transaction is the state between BEGIN and COMMIT.
type transaction struct {
	open bool
	// skip reports that an earlier run has committed the whole transaction.
	skip   bool
	commit lsn
	txID   int64
	micros int64
	// described is the OID of the latest relation message if no change has followed it, else 0.
	described uint32
	// origin is the name of the replication origin, if the transaction was replicated from another node.
	origin    connect.Value
	originLSN connect.Value

	// An earlier run has committed the first done changes, and donePart records of the next one.
	done, donePart int64
	// ordinal is the number of the current change, part that of its last record.
	ordinal, part int64
	at            lsn
	events        int64
	what          offset.Change
	// resuming is set until the change at which an offset of Debezium ends: the one with number
	// resumeEvents among the changes at resumeLSN.
	resuming     bool
	resumeLSN    lsn
	resumeEvents int64

	// offsetRange is the index of the transaction's range in the batch, -1 if it has none yet; last is the
	// index of its last record.
	offsetRange, last int
	// emitted reports that the transaction has had records, in this or an earlier batch.
	emitted bool
	counts  counts
}

// Start sets the offset from which the stream is read.
func (e *Emitter) Start(p offset.Offset) { e.Offset, e.micros = p, p.Micros }

// Close closes the session for re-selecting columns.
func (e *Emitter) Close() { e.reselect.close() }

// EnvelopeSchemas returns the schemas that the envelopes of all tables share.
func (e *Emitter) EnvelopeSchemas() *table.EnvelopeSchemas { return e.schemas.EnvelopeSchemas }

// InTransaction reports whether a transaction has begun and not ended.
func (e *Emitter) InTransaction() bool { return e.tx.open }

// BetweenTransactions reports whether the offset is between two transactions.
func (e *Emitter) BetweenTransactions() bool {
	return !e.tx.open && e.Offset.Commit == 0 && !e.Offset.FromDebezium
}

// Emitted reports whether the last transaction has had records since ClearEmitted.
func (e *Emitter) Emitted() bool { return e.tx.emitted }

// ClearEmitted must be called when a position has been returned that covers these records.
func (e *Emitter) ClearEmitted() { e.tx.emitted = false }

// ReadClock sets the processing time of the next rows to the current time.
func (e *Emitter) ReadClock() { e.stamp = e.Now() }

// OffsetChanged must be called after Offset was changed by something other than the stream. The following
// records of the transaction then have the changed offset.
func (e *Emitter) OffsetChanged() { e.tx.offsetRange = -1 }

// IsRecent reports whether a transaction is among the last of the stream.
func (e *Emitter) IsRecent(xid uint32) bool { return slices.Contains(e.recent[:], xid) }

// SetNextLSN sets the LSN of the message that follows the batch; zero if it is unknown.
func (e *Emitter) SetNextLSN(at lsn) { e.tag.nextLSN = at }

// Use sets the batch to which records are added.
func (e *Emitter) Use(b *connect.Batch) {
	e.b, e.stamp = b, e.Now()
	e.tag = &batchTag{partition: e.partition, ranges: make([]offsetRange, 0, 2)}
	b.Tag = e.tag
	e.reselect.reset()
	e.tx.offsetRange = -1
}

// Restart drops the state of an incomplete transaction, which the server sends again. Later offsets are
// on the given timeline, and have the given insert-only publication.
func (e *Emitter) Restart(timeline int64, inserts uint32) {
	if e.Offset.Inserts != inserts { // the transaction may come with other changes, which are repeated rather than skipped
		e.Offset.Inserts, e.Offset.Ordinal, e.Offset.Part = inserts, 0, 0
	}
	e.tx = transaction{offsetRange: -1}
	if e.Offset.Timeline != timeline {
		e.Relations.ClearBaseline()
	}
	e.Offset.Timeline = timeline
}

// Keepalive advances the offset to an LSN before which the server has sent everything. The server repeats a
// partly committed transaction before that, unless its tables are no longer published.
func (e *Emitter) Keepalive(at lsn) {
	if e.tx.open || e.Offset.FromDebezium || at <= max(e.Offset.End, e.Offset.Commit) {
		return
	}
	e.Offset = e.Offset.Advance(at)
}

// begin starts a transaction. If it is before the offset, it is skipped; if the offset is within it,
// the changes up to the offset are skipped.
func (e *Emitter) begin(commit lsn, micros int64, xid uint32) {
	e.tx = transaction{
		open: true, skip: commit < e.Offset.End, commit: commit, txID: int64(xid), micros: micros, offsetRange: -1, what: offset.ChangeBegin,
	}
	e.recent[e.recentNext%len(e.recent)] = xid
	e.recentNext++
	if e.tx.skip {
		return
	}
	if e.Offset.Commit == commit {
		e.tx.done, e.tx.donePart = e.Offset.Ordinal, e.Offset.Part
	} else {
		e.Offset.Commit, e.Offset.Ordinal, e.Offset.Part = 0, 0, 0
	}
	if e.Offset.FromDebezium && uint32(e.Offset.TxID) == xid {
		e.tx.resuming, e.tx.resumeLSN, e.tx.resumeEvents = true, e.Offset.LSN, e.Offset.Events
	}
	e.Offset.FromDebezium = false
	if e.s.Format.Transactions {
		e.tx.counts.reset()
	}
}

// commit ends a transaction.
func (e *Emitter) commit(end lsn, at lsn) error {
	if !e.tx.open {
		return fmt.Errorf("read stream: COMMIT at %s without BEGIN", at)
	}
	e.tx.open = false
	if e.tx.skip {
		return nil
	}
	if e.tx.resuming {
		return fmt.Errorf("find stored offset: transaction %d has no change at %s", e.tx.txID, e.tx.resumeLSN)
	}
	if e.s.Format.Transactions {
		e.tx.at = at
		e.transactionEnd()
	}
	e.micros = e.tx.micros
	e.Offset.TxID, e.Offset.Micros = e.tx.txID, e.tx.micros
	e.Offset = e.Offset.AfterCommit(end)
	if e.tx.offsetRange >= 0 {
		st := &e.tag.ranges[e.tx.offsetRange]
		st.end, st.last = end, e.tx.last
	}
	return nil
}

// beginChange starts a change and reports whether it must be handled. Changes that an earlier run has
// committed are handled only for transaction metadata, which counts their records.
func (e *Emitter) beginChange(what offset.Change, at lsn) bool {
	t := &e.tx
	t.ordinal++
	if t.ordinal > 1 || !e.s.Format.Transactions {
		t.part = 0
	}
	if t.at == at && t.events > 0 {
		t.events++
	} else {
		t.at, t.events = at, 1
	}
	t.what = what
	if t.resuming {
		t.done = t.ordinal
		if at == t.resumeLSN && t.events == t.resumeEvents {
			t.resuming = false
		}
	}
	return t.ordinal > t.done || e.s.Format.Transactions
}

// endChange ends a change and advances the offset past it, also if it had no records.
func (e *Emitter) endChange() {
	t := &e.tx
	t.part = 0
	if t.ordinal <= t.done {
		return
	}
	p := &e.Offset
	p.Commit, p.Ordinal, p.Part = t.commit, t.ordinal, 0
	p.LSN, p.Events, p.Change, p.TxID, p.Micros = t.at, t.events, t.what, t.txID, t.micros
}

// record appends one record of the current change; last marks the final one. If an earlier run has
// already committed it, the record is written to scratch and dropped.
func (e *Emitter) record(size int, last bool) *connect.Record {
	t := &e.tx
	t.part++
	if t.ordinal <= t.done || t.ordinal == t.done+1 && t.part <= t.donePart {
		e.scratch = connect.Record{}
		return &e.scratch
	}
	if t.offsetRange < 0 {
		t.offsetRange = len(e.tag.ranges)
		e.tag.ranges = append(e.tag.ranges, offsetRange{base: e.transactionBase()})
	}
	t.emitted, t.last = true, len(e.b.Records)
	r := e.b.Add(size)
	ordinal, part := t.ordinal, int64(0)
	if !last {
		ordinal, part = t.ordinal-1, t.part
	}
	r.Pos = pack(t.offsetRange, t.what, t.events, ordinal, part, t.at)
	return r
}

// transactionBase returns what the offsets within the transaction have in common.
func (e *Emitter) transactionBase() offset.Offset {
	p := e.Offset
	p.Commit, p.TxID, p.Micros = e.tx.commit, e.tx.txID, e.tx.micros
	return p
}

// recordAt appends a record with the offset p, independent of the current transaction.
func (e *Emitter) recordAt(size int, p offset.Offset) *connect.Record {
	n := len(e.tag.ranges) - 1
	if n < 0 || !e.tag.ranges[n].fixed || e.tag.ranges[n].base != p {
		n++
		e.tag.ranges = append(e.tag.ranges, offsetRange{base: p, fixed: true})
	}
	r := e.b.Add(size)
	r.Pos = pack(n, offset.ChangeNone, 0, 0, 0, 0)
	return r
}

// sourceInfo returns the source block data of the current change.
func (e *Emitter) sourceInfo() SourceInfo {
	return SourceInfo{
		Snapshot: snapshotFalse, Micros: e.tx.micros, TxID: e.tx.txID, LSN: e.tx.at, LastCommit: e.Offset.LastCommit,
		originName: e.tx.origin, originLSN: e.tx.originLSN,
	}
}

// Position returns the current offset as a position without a record.
func (e *Emitter) Position() connect.Position {
	return connect.Position{Partition: e.partition, Offset: e.Offset.Value()}
}

// snapshotLSNs caches the snapshot LSNs of finished tables until the list changes.
type snapshotLSNs struct {
	of *offset.FinishedTables
	at map[uint32]lsn
}

// snapshotLSN returns the snapshot LSN of a table, 0 if it is no longer needed. Changes that committed
// before it are part of the snapshot.
func (e *Emitter) snapshotLSN(t *table.Plan) lsn {
	p := e.Offset.Snapshot
	if p == nil {
		return 0
	}
	if m, ok := p.Tables[t.Name]; ok {
		return m.At
	}
	if p.Finished != e.snapshotLSNs.of {
		e.snapshotLSNs = snapshotLSNs{of: p.Finished, at: p.Finished.LSNs()}
	}
	return e.snapshotLSNs.at[t.Relation.Table()]
}

// runID identifies one run of a task. It is a UUID of version 7, so later runs sort after earlier ones.
func runID(now time.Time) string {
	var b [16]byte
	_, _ = rand.Read(b[6:]) // never fails
	binary.BigEndian.PutUint64(b[:8], uint64(now.UnixMilli())<<16|uint64(b[6])<<8|uint64(b[7]))
	b[6], b[8] = b[6]&0x0f|0x70, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// NewEmitter returns the emitter of a task.
func NewEmitter(s *settings.Settings, c connect.SourceTaskContext, catalog *types.Catalog, open func(ctx context.Context) (*pgx.Conn, error)) *Emitter {
	sc := newSchemas(contentSchema(s.Format.Binary))
	e := &Emitter{s: s, log: c.Log, schemas: sc, partition: offset.Partition(s.Topics.Prefix), Now: time.Now}
	e.reselect, e.NewID = newReselector(s), randomUUID
	e.Relations = table.NewRelations(table.NewPlanner(s, sc.EnvelopeSchemas, catalog), open, c.Warnings)
	e.sourceTemplate = make([]connect.Value, len(sc.Source.Fields()))
	e.sourceTemplate[0] = connect.String(settings.Version)
	e.sourceTemplate[1] = connect.String(connectorName)
	e.sourceTemplate[2] = connect.String(s.Topics.Prefix)
	e.sourceTemplate[5] = connect.String(s.Server.Database)
	if s.Format.ContextHeaders {
		e.headers = contextHeaders(s, c)
	}
	e.tx.offsetRange = -1
	return e
}

// contextHeaders returns Debezium's headers that identify the connector and the task.
func contextHeaders(s *settings.Settings, c connect.SourceTaskContext) []connect.Header {
	var out []connect.Header
	for _, h := range [][2]string{
		{"__debezium.context.connectorLogicalName", s.Topics.Prefix},
		{"__debezium.context.taskId", fmt.Sprint(c.Task)},
		{"__debezium.context.connectorName", connectorName},
		{"__debezium.context.runId", runID(time.Now())},
	} {
		out = append(out, connect.Header{Key: h[0], Schema: connect.StringSchema, Value: connect.String(h[1])})
	}
	return out
}
