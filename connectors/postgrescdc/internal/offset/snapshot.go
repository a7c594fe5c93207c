// SPDX-License-Identifier: Apache-2.0

package offset

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
)

// Snapshot is the progress of a snapshot: which tables have been read, and at which LSN. It is never
// modified.
type Snapshot struct {
	Completed bool
	// FromDebezium reports that Debezium started the snapshot, at the LSN where streaming starts. It is
	// unknown which tables it has read.
	FromDebezium bool
	// Tables has, by name, the tables that were started, and those that were finished in chunks.
	Tables map[string]TableMark
	// Finished has all other finished tables.
	Finished *FinishedTables
}

// TableMark is the progress of one table. At is its snapshot LSN: the rows include all changes that
// were committed before. If the table had to be read again at a later LSN, the first one stays, because
// rows may have been written that were deleted in between. Their deletes come from the stream.
type TableMark struct {
	At   lsn
	done bool
}

// FinishedTables is a linked list, the newest table first, which all offsets of a snapshot share.
// Adding a table is therefore cheap, however many there are. nil is the empty list.
type FinishedTables struct {
	id     uint32 // OID
	at     lsn    // as in TableMark
	before *FinishedTables
	// newest is the latest snapshot LSN of this and all following entries.
	newest lsn
}

func (f *FinishedTables) with(id uint32, at lsn) *FinishedTables {
	next := &FinishedTables{id: id, at: at, before: f, newest: at}
	if f != nil {
		next.newest = max(at, f.newest)
	}
	return next
}

// LSNs returns the snapshot LSN of each table, by OID.
func (f *FinishedTables) LSNs() map[uint32]lsn {
	out := map[uint32]lsn{}
	for ; f != nil; f = f.before {
		out[f.id] = f.at
	}
	return out
}

// With returns the progress after a table has been started, or finished if done is set.
func (p *Snapshot) With(t server.CapturedTable, at lsn, done bool) *Snapshot {
	name, next := t.Name.String(), &Snapshot{Tables: map[string]TableMark{}}
	if p != nil {
		next.Finished = p.Finished
		maps.Copy(next.Tables, p.Tables)
	}
	if old, ok := next.Tables[name]; ok {
		at = old.At
	}
	if delete(next.Tables, name); done {
		next.Finished = next.Finished.with(t.ID, at)
	} else {
		next.Tables[name] = TableMark{At: at}
	}
	return next
}

// withChunks returns the progress after the last chunk of a table.
func (p *Snapshot) withChunks(table string, at lsn) *Snapshot {
	next := &Snapshot{Tables: map[string]TableMark{}, Finished: p.Finished}
	maps.Copy(next.Tables, p.Tables)
	if old, ok := next.Tables[table]; ok {
		at = old.At
	}
	next.Tables[table] = TableMark{at, true}
	return next
}

// IsFinished returns a function that reports whether a table has been read completely.
func (p *Snapshot) IsFinished() func(server.CapturedTable) bool {
	if p == nil {
		return func(server.CapturedTable) bool { return false }
	}
	lsns := p.Finished.LSNs()
	return func(t server.CapturedTable) bool {
		_, finished := lsns[t.ID]
		return finished || p.Tables[t.Name.String()].done
	}
}

// FinishedTables returns the list of finished tables. p may be nil.
func (p *Snapshot) FinishedTables() *FinishedTables {
	if p == nil {
		return nil
	}
	return p.Finished
}

// Compact returns the progress with all finished tables in Finished. Older offsets have them in Tables.
func (p *Snapshot) Compact(tables []server.CapturedTable) *Snapshot {
	next := *p
	next.Tables = maps.Clone(p.Tables)
	for _, t := range tables {
		if m := next.Tables[t.Name.String()]; m.done {
			delete(next.Tables, t.Name.String())
			next.Finished = next.Finished.with(t.ID, m.At)
		}
	}
	return &next
}

// lastLSN returns the latest snapshot LSN of all tables. Once the stream has passed it, they are no
// longer needed.
func (p *Snapshot) lastLSN() lsn {
	var h lsn
	if p == nil {
		return h
	}
	if p.Finished != nil {
		h = p.Finished.newest
	}
	for _, m := range p.Tables {
		h = max(h, m.At)
	}
	return h
}

// text returns Tables as a JSON object, because members of offsets cannot be nested. The LSN of an
// unfinished table is negative.
func (p *Snapshot) text() string {
	b := []byte{'{'}
	for i, name := range slices.Sorted(maps.Keys(p.Tables)) {
		if i > 0 {
			b = append(b, ',')
		}
		quoted, _ := json.Marshal(name) // never fails for these types
		b = append(b, quoted...)
		m := p.Tables[name]
		if b = append(b, ':'); !m.done {
			b = append(b, '-')
		}
		b = strconv.AppendUint(b, uint64(m.At), 10)
	}
	return string(append(b, '}'))
}

func (p *Snapshot) readTables(o *members) {
	if text := o.text(memberTables); text != "" {
		var tables map[string]int64
		if err := json.Unmarshal([]byte(text), &tables); err != nil && o.err == nil {
			o.err = fmt.Errorf("read stored offset: member %q must be a JSON object of tables: %w", memberTables, err)
		}
		p.Tables = make(map[string]TableMark, len(tables))
		for name, at := range tables {
			p.Tables[name] = TableMark{At: lsn(max(at, -at)), done: at > 0}
		}
	}
	if text := o.text(memberFinished); text != "" {
		var err error
		if p.Finished, err = parseFinished(text); err != nil && o.err == nil {
			o.err = fmt.Errorf("read stored offset: member %q must be a JSON object of packed tables: %w", memberFinished, err)
		}
	}
}

// text returns a JSON object with the packed OIDs of the tables by snapshot LSN. 16,000 tables take a
// few kilobytes.
func (f *FinishedTables) text() string {
	at := map[string][]uint32{}
	for last, name := lsn(0), "0"; f != nil; f = f.before {
		if f.at != last {
			last, name = f.at, strconv.FormatUint(uint64(f.at), 10)
		}
		at[name] = append(at[name], f.id)
	}
	packed := make(map[string]string, len(at))
	for name, ids := range at {
		packed[name] = packIDs(ids)
	}
	text, _ := json.Marshal(packed) // never fails for these types
	return string(text)
}

func parseFinished(text string) (*FinishedTables, error) {
	var packed map[string]string
	if err := json.Unmarshal([]byte(text), &packed); err != nil {
		return nil, err
	}
	var f *FinishedTables
	for _, name := range slices.Sorted(maps.Keys(packed)) {
		at, err := strconv.ParseUint(name, 10, 64)
		if err != nil {
			return nil, err
		}
		ids, err := unpackIDs(packed[name])
		if err != nil {
			return nil, err
		}
		for _, id := range ids {
			f = f.with(id, lsn(at))
		}
	}
	return f, nil
}

// MarshalJSON returns the same JSON object as the member of the offset.
func (f *FinishedTables) MarshalJSON() ([]byte, error) { return []byte(f.text()), nil }

// UnmarshalJSON parses the output of MarshalJSON.
func (f *FinishedTables) UnmarshalJSON(text []byte) error {
	read, err := parseFinished(string(text))
	if read != nil {
		*f = *read
	}
	return err
}

// packIDs sorts OIDs and returns their differences as varints, compressed and in base64. Tables that
// were created one after the other have equal differences, which compress well.
func packIDs(ids []uint32) string {
	slices.Sort(ids)
	var raw []byte
	for i, last := 0, uint32(0); i < len(ids); i++ {
		raw = binary.AppendUvarint(raw, uint64(ids[i]-last))
		last = ids[i]
	}
	return Deflated(raw)
}

func unpackIDs(text string) ([]uint32, error) {
	raw, err := Inflated(text)
	if err != nil {
		return nil, err
	}
	var ids []uint32
	for last := uint64(0); len(raw) > 0; {
		distance, n := binary.Uvarint(raw)
		if last += distance; n <= 0 || last > 1<<32-1 {
			return nil, errors.New("OID out of range")
		}
		ids, raw = append(ids, uint32(last)), raw[n:]
	}
	return ids, nil
}

// RestartAll returns the progress of a snapshot in which all tables may have been started at the given LSN.
func (p *Snapshot) RestartAll(tables []server.CapturedTable, at lsn) *Snapshot {
	next := &Snapshot{Tables: maps.Clone(p.Tables), Finished: p.Finished}
	if next.Tables == nil {
		next.Tables = make(map[string]TableMark, len(tables))
	}
	for _, c := range tables {
		next.Tables[c.Name.String()] = TableMark{At: at}
	}
	return next
}

// CompleteSnapshot marks the snapshot as complete, unless some of its tables are still being read in
// chunks. Tables keep their snapshot LSNs until the stream has passed the latest of them.
func (p *Offset) CompleteSnapshot() {
	if p.Snapshot == nil || p.Snapshot.Completed || p.Incremental.HasInterrupted() {
		return
	}
	done := &Snapshot{Completed: true}
	if p.Snapshot.lastLSN() > p.End {
		done.Tables, done.Finished = p.Snapshot.Tables, p.Snapshot.Finished
	}
	p.Snapshot = done
}

// AfterChunk advances the offset past a chunk of an incremental snapshot. remaining is the snapshot
// before the chunk; the other parameters are those of Incremental.AfterRows.
func (p *Offset) AfterChunk(remaining *Incremental, last []string, rows int, end bool) {
	p.Incremental = remaining.AfterRows(last, rows, end)
	if table := remaining.Tables[0]; end && table.Interrupted {
		p.Snapshot = p.Snapshot.withChunks(table.Name, p.End)
		p.CompleteSnapshot()
	}
}
