// SPDX-License-Identifier: Apache-2.0

package offset

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
)

// Estimate returns how many rows remain to be read according to the server's statistics. Tables of
// unresolved patterns do not count.
func (n *Incremental) Estimate(tables []server.CapturedTable) int64 {
	total := int64(0)
	for i, t := range n.Tables {
		at := slices.IndexFunc(tables, t.Is)
		if at < 0 {
			continue
		}
		rows := max(tables[at].Rows, 0)
		if i == 0 {
			rows = max(rows-n.Rows, 0)
		}
		total += rows
	}
	return total
}

// HasRequested reports whether tables remain that a signal has requested.
func (n *Incremental) HasRequested() bool {
	return n != nil && slices.ContainsFunc(n.Tables, func(t IncrementalTable) bool { return !t.Interrupted })
}

// UnresolvedPattern returns the index of the first pattern that has not been resolved to tables; -1 if
// there is none.
func (n *Incremental) UnresolvedPattern() int {
	if n == nil {
		return -1
	}
	return slices.IndexFunc(n.Tables, func(t IncrementalTable) bool { return t.Pattern })
}

// Names joins the names of the remaining tables that signals have requested.
func (n *Incremental) Names() string { return n.NamesWhere(false) }

// NamesWhere joins the names of the remaining tables, either of the interrupted snapshot or of signals.
func (n *Incremental) NamesWhere(interrupted bool) string {
	var names []string
	for _, t := range n.Tables {
		if t.Interrupted == interrupted {
			names = append(names, t.Name)
		}
	}
	return strings.Join(names, ",")
}

// Incremental has the tables that incremental snapshots still have to read. It is part of the offset and
// never modified; nil means none.
type Incremental struct {
	Tables []IncrementalTable `json:"tables"`
	// After is the key of the last row of the first table that has been read, as text in the order of the
	// key; nil if none has.
	After []string `json:"after,omitempty"`
	// Rows is how many rows of the first table have been read.
	Rows   int64 `json:"rows,omitempty"`
	Paused bool  `json:"paused,omitempty"`
	// ID is that of the latest signal that requested tables; "" for none.
	ID string `json:"id,omitempty"`
}

// IncrementalTable is a table to be read, or a pattern that has not been resolved to tables yet.
type IncrementalTable struct {
	Name    string `json:"name"`
	Filter  string `json:"filter,omitempty"`
	Pattern bool   `json:"pattern,omitempty"`
	// Conditions are filters for some of the tables that match a pattern; Filter is for the others.
	Conditions []Condition `json:"conditions,omitempty"`
	// New reports that the rows are due, and not requested by a signal. Table and Member are then those of Due.
	New    bool   `json:"new,omitempty"`
	Table  uint32 `json:"table,omitempty"`
	Member uint32 `json:"member,omitempty"`
	// Interrupted reports that the table belongs to an interrupted initial snapshot, which is complete only
	// when the table has been read. Signals cannot stop it.
	Interrupted bool `json:"begun,omitempty"`
}

// text returns the member of the offset.
func (n *Incremental) text() string {
	b, _ := json.Marshal(n) // never fails for these types
	return string(b)
}

func parseIncremental(text string) (*Incremental, error) {
	n := &Incremental{}
	if err := json.Unmarshal([]byte(text), n); err != nil {
		return nil, err
	}
	if len(n.Tables) == 0 {
		return nil, nil
	}
	return n, nil
}

// IsPaused reports whether a signal has paused reading. n may be nil.
func (n *Incremental) IsPaused() bool { return n != nil && n.Paused }

// Active reports whether there are tables to read or patterns to resolve now.
func (n *Incremental) Active() bool { return n != nil && (!n.Paused || n.UnresolvedPattern() >= 0) }

// AfterRows returns what remains after more rows of the first table have been read, up to the key last. end
// reports that the table is complete.
func (n *Incremental) AfterRows(last []string, rows int, end bool) *Incremental {
	next := *n
	if next.After, next.Rows = last, n.Rows+int64(rows); !end {
		return &next
	}
	if next.Tables = n.Tables[1:]; len(next.Tables) == 0 {
		return nil
	}
	next.fromBeginning()
	return &next
}

// fromBeginning resets the progress, because another table is now the first.
func (n *Incremental) fromBeginning() { n.After, n.Rows = nil, 0 }

// ResolvePattern replaces the first pattern by the tables that it matches, except those already in the
// list.
func (n *Incremental) ResolvePattern(found []IncrementalTable) *Incremental {
	next, at := *n, n.UnresolvedPattern()
	if next.Tables = nil; at == 0 {
		next.fromBeginning()
	}
	for _, t := range slices.Concat(n.Tables[:at], found, n.Tables[at+1:]) {
		if !slices.ContainsFunc(next.Tables, func(o IncrementalTable) bool {
			return o.Name == t.Name && !o.Pattern && o.Interrupted == t.Interrupted && o.New == t.New && o.Member == t.Member
		}) {
			next.Tables = append(next.Tables, t)
		}
	}
	if len(next.Tables) == 0 {
		return nil
	}
	return &next
}

// execute appends the tables that a signal requests.
func (n *Incremental) execute(d *signalData) *Incremental {
	next := &Incremental{}
	if n != nil {
		*next = *n
		next.Tables = slices.Clone(n.Tables)
	}
	for _, name := range d.Collections {
		next.Tables = append(next.Tables, IncrementalTable{Name: name, Filter: d.Condition, Conditions: d.Conditions, Pattern: true})
	}
	return next
}

// pause pauses or resumes reading.
func (n *Incremental) pause(paused bool) *Incremental {
	if n == nil {
		return nil
	}
	next := *n
	next.Paused = paused
	return &next
}

// stop removes the signal's tables, or all if it names none. Those of the interrupted snapshot stay.
func (n *Incremental) stop(d *signalData) *Incremental {
	if n == nil {
		return nil
	}
	stopped := func(t IncrementalTable) bool {
		meant := len(d.Collections) == 0 || slices.ContainsFunc(d.Collections, func(c string) bool { return exactly(&d.matcher, c)(unquoted(t.Name)) || c == t.Name })
		return meant && !t.Interrupted
	}
	next := *n
	if next.Tables = slices.DeleteFunc(slices.Clone(n.Tables), stopped); len(next.Tables) == 0 {
		return nil
	}
	if stopped(n.Tables[0]) {
		next.fromBeginning()
	}
	return &next
}

// Resume returns the incremental snapshot with exactly these tables of the interrupted initial
// snapshot. They come before the tables that signals have requested, but after a table that has been
// partly read.
func (n *Incremental) Resume(interrupted []server.CapturedTable) *Incremental {
	next := &Incremental{}
	if n != nil {
		*next = *n
		unwanted := func(o IncrementalTable) bool { return o.Interrupted && !slices.ContainsFunc(interrupted, o.Is) }
		next.Tables = slices.DeleteFunc(slices.Clone(n.Tables), unwanted)
		if unwanted(n.Tables[0]) {
			next.fromBeginning()
		}
	}
	at := 0
	for i, o := range next.Tables {
		if o.Interrupted || i == 0 && next.After != nil {
			at = i + 1
		}
	}
	for _, c := range interrupted {
		if !slices.ContainsFunc(next.Tables, func(o IncrementalTable) bool { return o.Interrupted && o.Is(c) }) {
			next.Tables = slices.Insert(next.Tables, at, IncrementalTable{Name: c.Name.String(), Interrupted: true})
			at++
		}
	}
	if len(next.Tables) == 0 {
		return nil
	}
	return next
}

// Is reports whether t is the given captured table.
func (t IncrementalTable) Is(c server.CapturedTable) bool {
	return t.Name == c.Name.String() && (t.Table == 0 || t.Table == c.ID)
}

// HasInterrupted reports whether tables of an interrupted initial snapshot remain.
func (n *Incremental) HasInterrupted() bool {
	return n != nil && slices.ContainsFunc(n.Tables, func(t IncrementalTable) bool { return t.Interrupted })
}
