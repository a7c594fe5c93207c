// SPDX-License-Identifier: Apache-2.0

package offset

import (
	"encoding/json"
	"maps"
	"slices"
)

// Due are rows that the topic of a table lacks. They are in the offset until they have been read: in Lacking while they
// wait, and then in Incremental or Blocking.
type Due struct {
	Name string `json:"name"`
	// Table is the OID of the table; 0 for whichever has the name. Member is the OID of the one partition or child
	// to read; 0 for all rows.
	Table  uint32 `json:"table,omitempty"`
	Member uint32 `json:"member,omitempty"`
	// Muted means that changes are dropped until the rows have been read, because without a key nothing would show that
	// a row was written twice.
	Muted bool `json:"muted,omitempty"`
	// Stopped means that a signal has stopped the snapshot. Only another signal starts it again.
	Stopped bool `json:"stopped,omitempty"`
}

// Lacking is what the topics of tables lack, apart from running snapshots. It is part of the offset and never modified; nil
// means nothing.
type Lacking struct {
	lacking
	// packed is the member of the offset. It may last for months, and is not encoded for each commit.
	packed string
}

type lacking struct {
	Unread []Due `json:"unread,omitempty"`
	// Gaps has, by name of table, why its topic may have rows that the table does not.
	Gaps map[string]string `json:"gaps,omitempty"`
	// Outdated has the coverage.Outdated of tables, by name.
	Outdated map[string]uint32 `json:"outdated,omitempty"`
}

// With returns what is lacking with other contents; o itself if they are the same.
func (o *Lacking) With(unread []Due, gaps map[string]string) *Lacking {
	if slices.Equal(o.Waiting(), unread) && maps.Equal(o.AllGaps(), gaps) {
		return o
	}
	return lacking{unread, gaps, o.AllOutdated()}.pack()
}

// WithOutdated returns what is lacking after edit has changed a copy of Outdated; o itself if that is the same. Entries
// that are 0 are removed.
func (o *Lacking) WithOutdated(edit func(map[string]uint32)) *Lacking {
	next := map[string]uint32{}
	maps.Copy(next, o.AllOutdated())
	edit(next)
	maps.DeleteFunc(next, func(_ string, why uint32) bool { return why == 0 })
	if maps.Equal(next, o.AllOutdated()) {
		return o
	}
	return lacking{o.Waiting(), o.AllGaps(), next}.pack()
}

// AllOutdated returns Outdated. The result must not be modified.
func (o *Lacking) AllOutdated() map[string]uint32 {
	if o == nil {
		return nil
	}
	return o.Outdated
}

func (l lacking) pack() *Lacking {
	if len(l.Unread)+len(l.Gaps)+len(l.Outdated) == 0 {
		return nil
	}
	next := &Lacking{lacking: l}
	text, _ := json.Marshal(next.lacking) // never fails for these types
	next.packed = packMember(string(text))
	return next
}

func parseLacking(text string) (*Lacking, error) {
	var read lacking
	err := json.Unmarshal([]byte(text), &read)
	return read.pack(), err
}

// Waiting returns the rows that are due and not being read. The result must not be modified.
func (o *Lacking) Waiting() []Due {
	if o == nil {
		return nil
	}
	return slices.Clip(o.Unread)
}

// AllGaps returns the gaps by name of table. The result must not be modified.
func (o *Lacking) AllGaps() map[string]string {
	if o == nil {
		return nil
	}
	return o.Gaps
}

// Later returns what is lacking after these rows have not been read. Their changes are no longer dropped.
func (o *Lacking) Later(stopped bool, rows ...Due) *Lacking {
	unread := o.Waiting()
	for _, d := range rows {
		d.Muted, d.Stopped = false, stopped
		if !slices.Contains(unread, d) {
			unread = append(unread, d)
		}
	}
	return o.With(unread, o.AllGaps())
}

// dismiss returns what is lacking without the gaps and stopped snapshots of the signal's tables; of all if it names none.
func (o *Lacking) dismiss(d *signalData) *Lacking {
	meant := d.means()
	o = o.WithOutdated(func(all map[string]uint32) {
		maps.DeleteFunc(all, func(name string, _ uint32) bool { return meant(name) })
	})
	gaps := maps.Clone(o.AllGaps())
	maps.DeleteFunc(gaps, func(name, _ string) bool { return meant(name) })
	return o.With(slices.DeleteFunc(slices.Clone(o.Waiting()), func(u Due) bool { return u.Stopped && meant(u.Name) }), gaps)
}

// means returns whether a signal names a table, or none at all.
func (d *signalData) means() func(table string) bool {
	var all []func(string) bool
	for _, c := range d.Collections {
		all = append(all, exactly(&d.matcher, c))
	}
	return func(table string) bool {
		return len(all) == 0 || slices.ContainsFunc(all, func(is func(string) bool) bool { return is(table) })
	}
}

// Reading returns the rows that are due and that a snapshot is about to read or reading.
func (r Requests) Reading() (out []Due) {
	if r.Incremental != nil {
		for _, t := range r.Incremental.Tables {
			if t.New {
				out = append(out, t.Due())
			}
		}
	}
	if r.Blocking != nil {
		for i := range r.Blocking.Requests {
			out = append(out, r.Blocking.Requests[i].Unfinished()...)
		}
	}
	return out
}

// keepStopped returns next with the rows that are due in r, and that a signal has stopped.
func (r Requests) keepStopped(next Requests) Requests {
	stays := map[Due]bool{}
	for _, d := range next.Reading() {
		stays[d] = true
	}
	next.Lacking = r.Lacking.Later(true, slices.DeleteFunc(r.Reading(), func(d Due) bool { return stays[d] })...)
	return next
}

// Muted returns the OIDs of the tables and members whose changes are dropped; nil for none.
func (r Requests) Muted() map[uint32]bool {
	var out map[uint32]bool
	for _, d := range append(r.Lacking.Waiting(), Requests{Blocking: r.Blocking}.Reading()...) {
		if !d.Muted {
			continue
		}
		if out == nil {
			out = map[uint32]bool{}
		}
		if d.Member != 0 {
			out[d.Member] = true
		} else {
			out[d.Table] = true
		}
	}
	return out
}

// Due returns the rows that t stands for.
func (t IncrementalTable) Due() Due { return Due{Name: t.Name, Table: t.Table, Member: t.Member} }

// Read returns the incremental snapshot with rows that are due. They replace those that they include.
func (n *Incremental) Read(rows []Due) *Incremental {
	if len(rows) == 0 {
		return n
	}
	next, again := &Incremental{}, map[Due]bool{}
	for _, d := range rows {
		again[Due{Name: d.Name, Member: d.Member}] = true
	}
	if n != nil {
		replaced := func(t IncrementalTable) bool {
			return t.New && (again[Due{Name: t.Name}] || again[Due{Name: t.Name, Member: t.Member}])
		}
		*next = *n
		if next.Tables = slices.DeleteFunc(slices.Clone(n.Tables), replaced); replaced(n.Tables[0]) {
			next.fromBeginning()
		}
	}
	for _, d := range rows {
		next.Tables = append(next.Tables, IncrementalTable{Name: d.Name, New: true, Table: d.Table, Member: d.Member})
	}
	return next
}

// DueRequest is the ID of blocking snapshots of rows that are due.
const DueRequest = "connectd-coverage"

// Read returns the pending requests with more for rows that are due. A request has each table at most once.
func (n *Blocking) Read(rows []Due) *Blocking {
	if len(rows) == 0 {
		return n
	}
	var added []BlockingRequest
	seen := map[uint32]int{}
	for _, d := range rows {
		i := seen[d.Table]
		if seen[d.Table]++; i == len(added) {
			added = append(added, BlockingRequest{ID: DueRequest})
		}
		added[i].Tables, added[i].Due = append(added[i].Tables, d.Name), append(added[i].Due, d)
	}
	if n != nil {
		added = slices.Concat(n.Requests, added)
	}
	return &Blocking{Requests: added}
}

// Unfinished returns the rows that are due and that the request has not read yet.
func (q *BlockingRequest) Unfinished() []Due {
	finished := q.Finished.LSNs()
	return slices.DeleteFunc(slices.Clone(q.Due), func(d Due) bool {
		_, read := finished[d.Table]
		return read
	})
}

// InTable returns the pending requests after the first one has begun to write the rows of a table.
func (n *Blocking) InTable(name string) *Blocking {
	next := &Blocking{Requests: slices.Clone(n.Requests)}
	next.Requests[0].Begun = name
	return next
}
