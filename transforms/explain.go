// SPDX-License-Identifier: Apache-2.0

package transforms

import (
	"fmt"
	"strings"

	"github.com/connectd/connectd/internal/expr"
	"github.com/connectd/connectd/transforms/grouped"
)

func (f *filter) explain() string {
	if f.condition == nil {
		return "drop records"
	}
	return "keep records where " + f.condition.Source()
}

func (m *mapper) explain() string {
	var parts []string
	for i, p := range []*expr.Program{m.value, m.key, m.timestamp, m.headers} {
		if p != nil {
			parts = append(parts, mapKeys[i]+" to "+p.Source())
		}
	}
	text := "set " + strings.Join(parts, ", ")
	if m.each {
		text += ", one record for each element"
	}
	return text
}

func (m *statefulMap) explain() string {
	text := fmt.Sprintf("%s, make the state %s and emit %s", m.Group.Each(), m.next.Source(), m.emit.Source())
	if m.ttl > 0 {
		text += ", and forget it after " + grouped.Span(m.ttl) + " without a record"
	}
	return text
}

func (d *distinct) explain() string {
	which := "the first"
	if d.last {
		which = "the last"
	}
	return fmt.Sprintf("keep %s record of each %s within %s", which, d.id.Source(), grouped.Span(d.within))
}

func (h *hold) explain() string {
	return "emit only the newest record " + h.Group.Each() + ", " + grouped.Span(h.delay) + " after the first"
}

func (r *repartition) explain() string {
	if r.Group.Single() {
		return "bring all records together in one partition"
	}
	return fmt.Sprintf("bring the records of each %s together, in %d partitions", r.Group, r.partitions)
}
