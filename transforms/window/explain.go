// SPDX-License-Identifier: Apache-2.0

package window

import (
	"strings"

	"github.com/connectd/connectd/transforms/grouped"
)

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
