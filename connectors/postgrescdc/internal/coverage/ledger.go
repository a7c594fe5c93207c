// SPDX-License-Identifier: Apache-2.0

package coverage

import (
	"fmt"
	"hash/crc32"
	"maps"
	"slices"

	"github.com/jackc/pglogrepl"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
)

// Ledger is what a task knew at a survey. It is never modified.
type Ledger struct {
	// names has the hashed name of each captured table that was streamed, and members the table of each member, by OID.
	names, members map[uint32]uint32
	// missing has the needed operations that were not streamed, by OID of the tables that hold rows.
	missing map[uint32]uint32
	// former are the hashed names of other tables whose topics have records, the latest last.
	former []uint32
	// paths are the IDs of the paths that the stream had, and links those of relation.Link.
	paths, links map[uint32]bool
	// keys and values have the shapes of tables, and topics the entries of Survey.Topics, by OID and unless they are 0.
	keys, values, topics map[uint32]uint32
	shape                settings.Shape
	head
	// At is the LSN of the first survey. What happened before does not count.
	At pglogrepl.LSN
}

type head struct {
	// publication is the OID of the main publication, version its Version, and options a hash of its options and owner.
	publication, version, options uint32
	// filter is a hash of the filters, and newest the highest OID of any table.
	filter, newest uint32
}

// maxFormer limits the names that are remembered of tables that are no longer captured.
const maxFormer = 1024

// hashName returns 24 bits: with the names themselves, each offset would be large.
func hashName(name string) uint32 { return crc32.ChecksumIEEE([]byte(name)) & (1<<24 - 1) }

// Change is a consequence of a difference between a ledger and a survey.
type Change struct {
	Table *Table
	// Read means that rows are due: all, or those of Member if that is not 0.
	Read   bool
	Member uint32
	// Gap is why the topic may have rows that the table does not; "" if it has none.
	Gap Gap
	// Outdated is why the records so far no longer replay to the table; 0 if they do.
	Outdated Outdated
}

// NewLedger returns a ledger for which the topics of all streamed tables are complete. inserts is the OID of the
// insert-only publication that the stream reads, 0 for none.
func NewLedger(v *Survey, inserts uint32) *Ledger {
	l, _ := (&Ledger{At: v.LSN}).Reconcile(v, inserts)
	return l
}

// Reconcile returns the ledger of a later survey, which is l itself if nothing has changed, and the consequences.
func (l *Ledger) Reconcile(v *Survey, inserts uint32) (*Ledger, []Change) {
	c := comparison{was: l, next: emptyLedger(v, inserts), v: v, inserts: inserts, had: map[uint32]bool{}}
	c.next.At = l.At
	for _, h := range slices.Concat(l.former, slices.Collect(maps.Values(l.names))) {
		c.had[h] = true
	}
	for _, t := range v.Tables {
		if h, ok := l.names[t.ID]; ok && h == hashName(t.Name.String()) {
			c.knownTable(t)
		} else {
			c.newTable(t)
		}
	}
	c.removedMembers()
	c.keepFormer()
	if c.next.equal(l) {
		return l, c.changes
	}
	return c.next, c.changes
}

// emptyLedger returns the ledger of a survey without its tables.
func emptyLedger(v *Survey, inserts uint32) *Ledger {
	l := &Ledger{
		names: map[uint32]uint32{}, members: map[uint32]uint32{}, missing: map[uint32]uint32{},
		paths: map[uint32]bool{}, links: map[uint32]bool{},
		keys: map[uint32]uint32{}, values: map[uint32]uint32{}, topics: map[uint32]uint32{}, shape: v.s.Shape,
	}
	l.filter = crc32.ChecksumIEEE([]byte(v.s.Filter.Selection()))
	if p := v.main; p != nil {
		l.publication, l.version = p.OID, p.Version
		l.options = crc32.ChecksumIEEE(fmt.Append(nil, p.Ops, p.ViaRoot, p.Generated, p.AllTables, p.Owner))
	}
	for _, p := range []*publication{v.main, v.inserts} {
		if p == nil || p == v.inserts && p.OID != inserts {
			continue
		}
		if p.AllTables {
			l.paths[p.OID] = true
		}
		for _, e := range slices.AppendSeq(slices.Collect(maps.Values(p.tables)), maps.Values(p.schemas)) {
			l.paths[e.OID] = true
		}
	}
	for _, r := range v.relations {
		if r.Link != 0 {
			l.links[r.Link] = true
		}
	}
	for id := range v.catalog.ByID {
		l.newest = max(l.newest, id)
	}
	return l
}

func (l *Ledger) equal(o *Ledger) bool {
	return l.head == o.head && maps.Equal(l.names, o.names) && maps.Equal(l.members, o.members) && maps.Equal(l.missing, o.missing) &&
		slices.Equal(l.former, o.former) && maps.Equal(l.paths, o.paths) && maps.Equal(l.links, o.links) &&
		l.shape == o.shape && maps.Equal(l.keys, o.keys) && maps.Equal(l.values, o.values) && maps.Equal(l.topics, o.topics)
}

// comparison is one run of Reconcile.
type comparison struct {
	was, next *Ledger
	v         *Survey
	inserts   uint32
	// had has the hashed names of all tables whose topics have records.
	had     map[uint32]bool
	changes []Change
}

// newTable handles a table that was not streamed under this name. It is entered once it is streamed.
func (c *comparison) newTable(t *Table) {
	if len(t.holders) > 0 && !c.v.Streams(t, 0, c.inserts) {
		return
	}
	h := hashName(t.Name.String())
	c.next.names[t.ID] = h
	c.enterShape(t)
	change := Change{Table: t}
	for _, r := range t.holders {
		now, always := c.enter(t, r)
		change.Read = change.Read || !c.isNew(t.relation) || t.Renamed || !c.isNew(r) || always != now
	}
	if c.had[h] {
		change.Gap = GapReplaced
	}
	if change.Read || change.Gap != "" {
		c.changes = append(c.changes, change)
	}
}

// knownTable finds the new members of a table, and the holders whose changes were not streamed for a while.
func (c *comparison) knownTable(t *Table) {
	c.next.names[t.ID] = c.was.names[t.ID]
	c.enterShape(t)
	if why := c.outdated(t); why != 0 {
		c.changes = append(c.changes, Change{Table: t, Outdated: why})
	}
	var found []Change
	for _, r := range t.holders {
		isNew := r != t.relation && c.was.members[r.ID] != t.ID
		if isNew && !c.v.Streams(t, r.ID, c.inserts) {
			continue
		}
		now, always := c.enter(t, r)
		before := server.Ops(c.was.missing[r.ID])
		lacked := now & (^always | before)
		withdrawn := server.Ops(c.next.missing[r.ID])&^before&server.Changes != 0 // and moved in one transaction
		switch {
		case isNew && (!c.isNew(r) || always != now):
			found = append(found, Change{Table: t, Read: true, Member: r.ID})
		case !isNew && lacked != 0 && !withdrawn:
			// Reading a table without a key would repeat all its rows.
			found = append(found, Change{Table: t, Read: t.Keyed() || lacked&server.Insert != 0, Member: r.ID, Gap: GapUnpublished})
		}
	}
	whole := slices.ContainsFunc(found, func(f Change) bool { return f.Member == t.ID && f.Read })
	for _, f := range found {
		if whole || f.Member == t.ID {
			f.Member = 0
		}
		c.changes = append(c.changes, f)
	}
}

// enter adds a holder to the next ledger. It returns the needed operations that are streamed now, and those that have a
// path since the previous survey, or since the holder was created.
func (c *comparison) enter(t *Table, r *relation) (now, always server.Ops) {
	now, paths := c.v.streamed(t, r, c.inserts)
	if r != t.relation {
		c.next.members[r.ID] = t.ID
	}
	if missing := c.v.needs(t) &^ now; missing != 0 {
		c.next.missing[r.ID] = uint32(missing)
	}
	for _, p := range paths {
		if c.was.paths[p.id] && (r == t.relation && p.through.ID == r.ID || c.stayedAttached(r)) {
			always |= p.ops & now
		}
	}
	return now, always
}

// isNew reports whether a table was created after the previous survey, and the filters have been the same since.
func (c *comparison) isNew(r *relation) bool {
	return r.ID > c.was.newest && c.was.filter == c.next.filter
}

// stayedAttached reports whether a table and its ancestors have had their parents since the previous survey, or since
// they were created.
func (c *comparison) stayedAttached(r *relation) bool {
	for _, a := range append(c.v.catalog.Ancestors(r.CapturedTable), r.CapturedTable) {
		if x := c.v.relations[a.ID]; x != nil && x.Link != 0 && !c.was.links[x.Link] && (x.Attached || x.ID <= c.was.newest) {
			return false
		}
	}
	return true
}

// removedMembers finds the tables that have lost a member. The server sends no deletes for its rows.
func (c *comparison) removedMembers() {
	for _, id := range slices.Sorted(maps.Keys(c.was.members)) {
		owner := c.was.members[id]
		if h, ok := c.next.names[owner]; ok && h == c.was.names[owner] && c.next.members[id] != owner {
			c.changes = append(c.changes, Change{Table: c.v.byID[owner], Gap: GapPartRemoved})
		}
	}
}

// keepFormer remembers the names that are no longer streamed.
func (c *comparison) keepFormer() {
	taken := map[uint32]bool{}
	for _, h := range c.next.names {
		taken[h] = true
	}
	for _, h := range slices.Concat(c.was.former, slices.Sorted(maps.Values(c.was.names))) {
		if !taken[h] {
			c.next.former, taken[h] = append(c.next.former, h), true
		}
	}
	c.next.former = c.next.former[max(0, len(c.next.former)-maxFormer):]
}

// Written returns the ledger after records were written to the topics of tables that may not be streamed.
func (l *Ledger) Written(names ...string) *Ledger {
	taken := map[uint32]bool{}
	for _, h := range slices.Concat(l.former, slices.Collect(maps.Values(l.names))) {
		taken[h] = true
	}
	next := *l
	for _, name := range names {
		if h := hashName(name); !taken[h] {
			next.former, taken[h] = append(slices.Clip(next.former), h), true
		}
	}
	if len(next.former) == len(l.former) {
		return l
	}
	return &next
}

// Name reports whether the ledger has a table with this OID, and whether that has this name.
func (l *Ledger) Name(id uint32, name string) (known, same bool) {
	h, known := l.names[id]
	return known, known && h == hashName(name)
}

// HasMember reports whether the ledger has a member with this OID.
func (l *Ledger) HasMember(id uint32) bool { return l.members[id] != 0 }

// Recreated reports whether the main publication is another one than in the ledger.
func (l *Ledger) Recreated(v *Survey) bool {
	return l.publication != 0 && v.main != nil && l.publication != v.main.OID
}

// AlteredAndBack reports whether the options of the main publication were set since the ledger, and are the same again.
func (l *Ledger) AlteredAndBack(next *Ledger) bool {
	return l.publication == next.publication && l.options == next.options && l.version != next.version
}
