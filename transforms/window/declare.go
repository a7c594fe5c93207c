// SPDX-License-Identifier: Apache-2.0

package window

import (
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/transforms/internal/grouped"
)

// Declare implements connect.Declarer.
func (w *window) Declare() connect.Declaration {
	declared := connect.Declaration{
		GroupedBy:      w.GroupedBy(),
		AppendStateKey: w.appendStateKey,
		CloseAfter:     w.CloseIdle,
		Explanation:    w.explain(),
		DescribeState:  w.describeState,
		StateKeys:      w.stateKeys,
	}
	if w.finals { // final rows wait for the end of their window
		declared.Release = w.release
	}
	return declared
}

// appendStateKey knows the key for tables and for windows of a fixed size, of which it returns the newest.
func (w *window) appendStateKey(dst []byte, r *connect.Record) []byte {
	start := int64(0)
	switch k := w.kind.(type) {
	case *total:
		if k.table {
			return dst
		}
	case *aligned:
		ts, err := w.Reader.TimeOf(r)
		if err != nil {
			return dst
		}
		start = ts - floorMod(ts-k.offset, k.advance)
	default:
		return dst
	}
	group := w.direct.AppendID(dst, r)
	if len(group) == len(dst) {
		return dst
	}
	return appendKey(dst, group[len(dst):], start)
}

func (w *window) explain() string {
	var columns []string
	for _, a := range w.aggregates {
		columns = append(columns, a.name+" = "+a.fn+"("+a.source+")")
	}
	text := "compute " + strings.Join(columns, ", ") + " " + w.Group.Each()
	if of := w.kind.explain(); of != "" {
		text += " in " + of
	}
	if w.Grace > 0 {
		text += ", with " + grouped.Span(w.Grace) + " for late records"
	}
	if w.having != nil {
		text += ", where " + w.having.Source()
	}
	switch {
	case w.updates && w.finals:
		return text + "; emit each change and the final row"
	case w.finals:
		return text + "; emit the final row"
	}
	return text + "; emit each change"
}

func (k *aligned) explain() string {
	if k.advance == k.size {
		return "windows of " + grouped.Span(k.size)
	}
	return "windows of " + grouped.Span(k.size) + " that begin every " + grouped.Span(k.advance)
}

func (k *session) explain() string {
	return "sessions that end after " + grouped.Span(k.gap) + " of silence"
}
func (k *sliding) explain() string { return "sliding windows of " + grouped.Span(k.size) }
func (k *counted) explain() string { return "windows of " + itoa(k.size) + " records" }
func (k *total) explain() string   { return "" }
