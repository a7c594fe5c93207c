// SPDX-License-Identifier: Apache-2.0

package event

import (
	"context"
	"fmt"
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/table"
	"github.com/connectd/connectd/connectors/postgrescdc/pgoutput"
)

// Witness learns what only the stream shows about the coverage of tables. It may change the offset.
type Witness interface {
	// Relation is called for each relation message, of transaction xid that commits at an LSN.
	Relation(ctx context.Context, t *table.Plan, xid uint32, commit lsn)
	// Through is called for a change of a partition that is published as one of the table.
	Through(ctx context.Context, t *table.Plan, partition, xid uint32, commit lsn)
	// Truncated is called for a truncate that the topic of the table does not show as it happened. tooMuch means
	// that its record also stands for rows of members that are still there.
	Truncated(t *table.Plan, commit lsn, tooMuch bool)
	// HasMembers reports whether a captured table has members.
	HasMembers(id uint32) bool
}

// relation handles a relation message.
func (e *Emitter) relation(ctx context.Context, r table.Relation) error {
	if err := e.Relations.Observe(ctx, r, uint32(e.tx.txID), e.tx.commit); err != nil {
		return err
	}
	if e.Witness != nil && !e.tx.skip {
		e.Witness.Relation(ctx, e.Relations.Plans[r.ID], uint32(e.tx.txID), e.tx.commit)
	}
	e.tx.described = r.ID
	return nil
}

// beforeRow brings the plan of a change up to date. The server describes a partition right before its first change, even
// if it publishes that as one of the root.
func (e *Emitter) beforeRow(ctx context.Context, id uint32) error {
	if described := e.tx.described; described != 0 {
		e.tx.described = 0
		if t := e.Relations.Plans[id]; described != id && t != nil && t.Captured && e.Witness != nil {
			e.Witness.Through(ctx, t, described, uint32(e.tx.txID), e.tx.commit)
		}
	}
	return e.Relations.Update(id, func(r table.Relation) error {
		defer func() { e.tx.described = 0 }()
		return e.relation(ctx, r)
	})
}

// truncate handles the truncate of some tables. A member has no record: that would stand for all rows of its table.
func (e *Emitter) truncate(ids []uint32, at lsn) error {
	if e.tx.described = 0; e.tx.skip {
		return nil
	}
	for _, id := range ids {
		if !e.beginChange(offset.ChangeTruncate, at) {
			continue
		}
		t := e.Relations.Plans[id]
		if t == nil {
			e.endChange()
			return fmt.Errorf("read TRUNCATE at %s: relation %d: %w", at, id, errRelationUnknown)
		}
		if e.Window != nil {
			e.Window.Stale = true
		}
		if t.Captured && e.tx.commit >= e.snapshotLSN(t) && !e.isMuted(t) {
			e.truncateTable(t, ids)
		}
		e.endChange()
	}
	return nil
}

func (e *Emitter) truncateTable(t *table.Plan, together []uint32) {
	r, skipped := &t.Relation, e.s.Filter.Skips('t')
	if e.Witness != nil && e.tx.ordinal > e.tx.done {
		switch {
		case skipped || r.Parent != 0 && !slices.Contains(together, r.Parent):
			e.Witness.Truncated(t, e.tx.commit, false)
		case r.Parent == 0 && e.Witness.HasMembers(r.ID):
			e.Witness.Truncated(t, e.tx.commit, true)
		}
	}
	if !skipped && r.Parent == 0 {
		e.fillChange(e.record(rowSize, true), t, opTruncate, connect.Null(), connect.Null(), rowKey{}, nil, decoded{})
	}
}

// project returns the tuple of a member with the columns of its table, in buffer.
func project(buffer *[]pgoutput.Column, t *table.Plan, tuple []pgoutput.Column) []pgoutput.Column {
	if tuple == nil {
		return nil
	}
	*buffer = (*buffer)[:0]
	for _, i := range t.Relation.Projection {
		*buffer = append(*buffer, at(tuple, i))
	}
	return *buffer
}

// mutedTables caches offset.Requests.Muted until the requests change.
type mutedTables struct {
	lacking  *offset.Lacking
	blocking *offset.Blocking
	ids      map[uint32]bool
}

// isMuted reports whether the changes of a table are dropped, because its first snapshot will have them.
func (e *Emitter) isMuted(t *table.Plan) bool {
	m, p := &e.muted, &e.Offset
	if m.lacking != p.Lacking || m.blocking != p.Blocking {
		*m = mutedTables{p.Lacking, p.Blocking, p.Muted()}
	}
	return m.ids != nil && (m.ids[t.Relation.ID] || m.ids[t.Relation.Parent])
}
