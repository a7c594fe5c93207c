// SPDX-License-Identifier: Apache-2.0

package offset

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/jackc/pglogrepl"

	"github.com/connectd/connectd/connect"
)

// Members of the source partition and of the offset. Those without the prefix connectd_ have the names
// and the meaning of Debezium 3.7, so each system can continue from the offsets of the other.
const (
	memberServer      = "server"
	memberLSN         = "lsn"
	memberLSNProc     = "lsn_proc"
	memberLSNCommit   = "lsn_commit"
	memberLSNEvents   = "lsn_events_processed"
	memberTxID        = "txId"
	memberMicros      = "ts_usec"
	memberMessageType = "messageType"
	memberSnapshot    = "snapshot"
	memberLastRecord  = "last_snapshot_record"
	memberCompleted   = "snapshot_completed"

	memberEnd     = "connectd_end"
	memberCommit  = "connectd_commit"
	memberOrdinal = "connectd_ordinal"
	memberPart    = "connectd_part"
	memberMessage = "connectd_message"
	// memberLastCommit is present if lsn_commit has a different value for Debezium.
	memberLastCommit    = "connectd_last_commit"
	memberSystem        = "connectd_system"
	memberTimeline      = "connectd_timeline"
	memberTables        = "connectd_snapshot_tables"
	memberFinished      = "connectd_snapshot_finished"
	memberIncremental   = "connectd_incremental"
	memberTableSchemas  = "connectd_table_forms"
	memberBlocking      = "connectd_blocking"
	memberChannels      = "connectd_signals"
	memberNotifications = "connectd_notifications"
	memberLacking       = "connectd_lacking"
	memberInserts       = "connectd_inserts"
	memberStale         = "connectd_stale_keys"
	// MemberLedger has Offset.Ledger.
	MemberLedger = "connectd_tables"
)

// lsn is a position in the WAL.
type lsn = pglogrepl.LSN

// Change is the type of the message that a record comes from, as in Debezium's messageType.
type Change uint8

const (
	ChangeNone Change = iota
	ChangeInsert
	ChangeUpdate
	ChangeDelete
	ChangeTruncate
	ChangeMessage
	ChangeBegin
	ChangeCommit
)

var changeNames = [...]string{"", "INSERT", "UPDATE", "DELETE", "TRUNCATE", "MESSAGE", "BEGIN", "COMMIT"}

// String returns the value of messageType.
func (c Change) String() string { return changeNames[c] }

// Offset is the source offset: how far the database has been read. A task that starts from it continues
// after that.
type Offset struct {
	// End is the end LSN of the last complete transaction. Streaming starts there, and the slot may
	// advance to it.
	End lsn
	// Commit is the commit LSN of a transaction that is partly done, zero for none. Of this
	// transaction, Ordinal changes are done, and Part records of the next change. Changes are counted
	// from 1 as the server sends them, before the connector's filters, so a changed filter does not
	// shift them.
	Commit  lsn
	Ordinal int64
	Part    int64
	// Message is the LSN of the last non-transactional logical message that is done.
	Message lsn

	// These fields are for Debezium and for people who read offsets.
	LSN        lsn
	LastCommit lsn
	Events     int64
	TxID       int64
	Micros     int64
	Change     Change

	// Snapshot is the progress of the initial snapshot; nil once it is complete and the stream has passed
	// the snapshot LSNs of all tables.
	Snapshot *Snapshot
	// Requests are the pending requests of signals.
	Requests
	// Channels has the positions of the signal channels other than the signal table; nil if none has
	// had a signal.
	Channels *Channels
	// Ledger is the text of the coverage.Ledger; "" in offsets of Debezium and of older versions.
	Ledger string
	// Inserts is the OID of the insert-only publication that the stream reads from here on, 0 for none.
	Inserts uint32
	// Schemas are the table schemas in the schema-change topic; nil without such a topic.
	Schemas *TableSchemas
	// Stale is the progress of writing deletes for keys without rows; nil if there is nothing to do.
	Stale *StaleKeys
	// FromDebezium is set if the offset was written by Debezium: transaction TxID is done up to the
	// change at LSN, the one with number Events among the changes that share it.
	FromDebezium bool
	// OnlyChange reports that no later change has the same LSN. It is not stored.
	OnlyChange bool
	// System is the server's system identifier and Timeline its timeline; "" and 0 if unknown.
	System   string
	Timeline int64
}

// AfterCommit returns the offset after a complete transaction that ends at end.
func (p Offset) AfterCommit(end lsn) Offset {
	p.End, p.Commit, p.Ordinal, p.Part, p.Events = end, 0, 0, 0, 0
	p.LSN, p.LastCommit, p.Change, p.FromDebezium, p.OnlyChange = end, end, ChangeCommit, false, false
	if p.Snapshot != nil && p.Snapshot.Completed && end >= p.Snapshot.lastLSN() {
		p.Snapshot = nil
	}
	return p
}

// Advance returns the offset after everything that ends before at. The latest commit remains that of a
// transaction, because source.sequence names it and at may be the LSN of a keepalive.
func (p Offset) Advance(at lsn) Offset {
	commit := p.LastCommit
	p = p.AfterCommit(at)
	p.LastCommit = commit
	return p
}

// Partition is the map under which the offsets of one server are stored.
func Partition(prefix string) connect.Value {
	return connect.Map([]connect.MapEntry{{Key: connect.String(memberServer), Value: connect.String(prefix)}})
}

// Value returns the map that Kafka Connect stores.
func (p Offset) Value() connect.Value {
	lastCommit := p.LastCommit
	p = p.forDebezium()
	m := make([]connect.MapEntry, 0, 20)
	number := func(name string, n int64) {
		m = append(m, connect.MapEntry{Key: connect.String(name), Value: connect.Int64(n)})
	}
	text := func(name, s string) {
		m = append(m, connect.MapEntry{Key: connect.String(name), Value: connect.String(packMember(s))})
	}
	if p.Snapshot != nil {
		text(memberSnapshot, "INITIAL")
		m = append(m, connect.MapEntry{Key: connect.String(memberCompleted), Value: connect.Bool(p.Snapshot.Completed)})
	}
	if p.LSN != 0 {
		number(memberLSNProc, int64(p.LSN))
	}
	if p.Change != ChangeNone {
		text(memberMessageType, changeNames[p.Change])
	}
	if p.LastCommit != 0 {
		number(memberLSNCommit, int64(p.LastCommit))
	}
	if p.Events != 0 {
		number(memberLSNEvents, p.Events)
	}
	number(memberLSN, int64(p.LSN))
	if p.TxID != 0 {
		number(memberTxID, p.TxID)
	}
	if p.Micros != 0 {
		number(memberMicros, p.Micros)
	}
	number(memberEnd, int64(p.End))
	if p.Commit != 0 {
		number(memberCommit, int64(p.Commit))
		number(memberOrdinal, p.Ordinal)
		number(memberPart, p.Part)
	}
	if p.Message != 0 {
		number(memberMessage, int64(p.Message))
	}
	if lastCommit != p.LastCommit {
		number(memberLastCommit, int64(lastCommit))
	}
	text(memberSystem, p.System)
	number(memberTimeline, p.Timeline)
	p.writeTables(text)
	p.writeSignals(text)
	if p.Inserts != 0 {
		number(memberInserts, int64(p.Inserts))
	}
	return connect.Map(p.appendPacked(m))
}

// appendPacked appends the members that are compressed already.
func (p *Offset) appendPacked(m []connect.MapEntry) []connect.MapEntry {
	if p.Ledger != "" {
		m = append(m, connect.MapEntry{Key: connect.String(MemberLedger), Value: connect.String(p.Ledger)})
	}
	if p.Lacking != nil {
		m = append(m, connect.MapEntry{Key: connect.String(memberLacking), Value: connect.String(p.Lacking.packed)})
	}
	return m
}

// writeTables writes the progress of snapshots and the reported table schemas.
func (p *Offset) writeTables(text func(name, s string)) {
	if p.Snapshot != nil && len(p.Snapshot.Tables) > 0 {
		text(memberTables, p.Snapshot.text())
	}
	if p.Snapshot != nil && p.Snapshot.Finished != nil {
		text(memberFinished, p.Snapshot.Finished.text())
	}
	if p.Schemas != nil {
		text(memberTableSchemas, p.Schemas.text())
	}
	if p.Stale != nil {
		text(memberStale, p.Stale.text())
	}
}

// writeSignals writes the requests of signals, the notifications and the positions of the signal channels.
func (p *Offset) writeSignals(text func(name, s string)) {
	if p.Incremental != nil {
		text(memberIncremental, p.Incremental.text())
	}
	if p.Blocking != nil {
		text(memberBlocking, p.Blocking.text())
	}
	if p.Pending != nil {
		text(memberNotifications, p.Pending.text())
	}
	if p.Channels != nil {
		text(memberChannels, p.Channels.text())
	}
}

// members reads the members of a stored offset and keeps the first error.
type members struct {
	v   connect.Value
	err error
	// progressOnly skips the members that a commit does not need.
	progressOnly bool
}

func (o *members) number(name string) (int64, bool) {
	v, ok := o.v.Get(name)
	if !ok || v.IsNull() {
		return 0, false
	}
	if !v.IsInt() {
		o.fail(name, "an integer", v)
		return 0, false
	}
	return v.Int(), true
}

func (o *members) lsn(name string) lsn {
	n, _ := o.number(name)
	return lsn(n)
}

func (o *members) text(name string) string {
	v, ok := o.v.Get(name)
	if !ok || v.IsNull() {
		return ""
	}
	if v.Kind() != connect.KindString {
		o.fail(name, "a string", v)
	}
	text, err := unpackMember(v.Str())
	if err != nil && o.err == nil {
		o.err = fmt.Errorf("read stored offset: decompress member %q: %w", name, err)
	}
	return text
}

// flag reads a boolean, which Debezium may also write as a string.
func (o *members) flag(name string) (value, set bool) {
	v, ok := o.v.Get(name)
	if !ok || v.IsNull() {
		return false, false
	}
	if v.Kind() == connect.KindString {
		return v.Str() == "true", true
	}
	if v.Kind() != connect.KindBool {
		o.fail(name, "a boolean", v)
	}
	return v.Bool(), true
}

func (o *members) fail(name, want string, v connect.Value) {
	if o.err == nil {
		o.err = fmt.Errorf("read stored offset: member %q must be %s, but is %s", name, want, v.Kind())
	}
}

// Parse parses an offset of connectd or of Debezium.
func Parse(v connect.Value) (Offset, error) { return parse(v, false) }

// ParseProgress is Parse without Lacking, which may be long.
func ParseProgress(v connect.Value) (Offset, error) { return parse(v, true) }

func parse(v connect.Value, progressOnly bool) (Offset, error) {
	if v.Kind() != connect.KindMap {
		return Offset{}, fmt.Errorf("read stored offset: it must be a map, but is %s", v.Kind())
	}
	o := &members{v: v, progressOnly: progressOnly}
	p := Offset{
		LSN: o.lsn(memberLSN), LastCommit: o.lsn(memberLSNCommit),
		Commit: o.lsn(memberCommit), Message: o.lsn(memberMessage),
		System: o.text(memberSystem), Ledger: o.text(MemberLedger), Inserts: uint32(o.lsn(memberInserts)),
	}
	if own, there := o.number(memberLastCommit); there {
		p.LastCommit = lsn(own)
	}
	p.Ordinal, _ = o.number(memberOrdinal)
	p.Part, _ = o.number(memberPart)
	p.Events, _ = o.number(memberLSNEvents)
	p.TxID, _ = o.number(memberTxID)
	p.Micros, _ = o.number(memberMicros)
	p.Timeline, _ = o.number(memberTimeline)
	p.Change = changeOf(o.text(memberMessageType))
	p.readSnapshot(o)
	p.readRequests(o)
	end, own := o.number(memberEnd)
	if p.End = lsn(end); !own {
		p.adoptDebezium()
	}
	if o.err == nil && p.LSN == 0 && p.End == 0 {
		o.err = fmt.Errorf("read stored offset: it has neither %q nor %q", memberEnd, memberLSN)
	}
	return p, o.err
}

func changeOf(name string) Change {
	return Change(max(0, slices.Index(changeNames[:], name)))
}

func (p *Offset) readSnapshot(o *members) {
	mode, ok := o.v.Get(memberSnapshot)
	if !ok || mode.IsNull() || mode.Kind() == connect.KindBool && !mode.Bool() {
		return
	}
	done, set := o.flag(memberCompleted)
	if !set {
		done, _ = o.flag(memberLastRecord)
	}
	p.Snapshot = &Snapshot{Completed: done}
	p.Snapshot.readTables(o)
}

func (p *Offset) readRequests(o *members) {
	read := func(member string, parse func(text string) error) {
		text := o.text(member)
		if text == "" {
			return
		}
		if err := parse(text); err != nil && o.err == nil {
			o.err = fmt.Errorf("read stored offset: member %q must be a JSON object: %w", member, err)
		}
	}
	p.readSchemas(o)
	read(memberIncremental, func(text string) (err error) {
		p.Incremental, err = parseIncremental(text)
		return err
	})
	read(memberChannels, func(text string) error {
		p.Channels = &Channels{}
		return json.Unmarshal([]byte(text), p.Channels)
	})
	if !o.progressOnly {
		read(memberLacking, func(text string) (err error) {
			p.Lacking, err = parseLacking(text)
			return err
		})
	}
	read(memberNotifications, func(text string) (err error) {
		p.Pending, err = parseNotifications(text)
		return err
	})
	read(memberStale, func(text string) (err error) {
		p.Stale, err = parseStaleKeys(text)
		return err
	})
	read(memberBlocking, func(text string) (err error) {
		p.Blocking, err = parseBlocking(text)
		return err
	})
}

// adoptDebezium completes an offset of Debezium. Streaming starts at the last commit, or at the change
// if there is none. Within transaction TxID, the offset is after the change whose LSN equals p.LSN.
func (p *Offset) adoptDebezium() {
	p.End = p.LSN
	if p.Snapshot != nil && !p.Snapshot.Completed {
		p.Snapshot.FromDebezium = true
	}
	if p.Snapshot != nil || p.Change == ChangeCommit || p.Change == ChangeNone {
		return
	}
	if p.LastCommit != 0 {
		p.End = p.LastCommit
	}
	p.FromDebezium = true
	p.Events = max(p.Events, 1)
}

// Check returns an error if a task could not start from a position.
func Check(p connect.Position) error {
	if _, ok := p.Partition.Get(memberServer); !ok {
		return fmt.Errorf("check offset: the partition must be {%q: topic.prefix}", memberServer)
	}
	if p.Offset.IsNull() {
		return nil
	}
	_, err := Parse(p.Offset)
	return err
}

// forDebezium returns the offset for the members that Debezium reads. If several rows share an LSN,
// Debezium 3.7 continues correctly only after the second row or a later one: after the first row it
// skips all others. Nor can it continue within a change. In these cases the members name the previous
// commit, so Debezium repeats rows of the transaction and loses none.
func (p Offset) forDebezium() Offset {
	if p.Commit == 0 && p.Change == ChangeCommit {
		p.LastCommit = p.End // also after a keepalive: Debezium continues there
	}
	lost := p.Part > 0 || p.Events == 1 && !p.OnlyChange
	if p.Commit == 0 || p.FromDebezium || !lost {
		return p
	}
	p.LSN, p.LastCommit, p.Events, p.Change = p.End, p.End, 0, ChangeCommit
	return p
}
