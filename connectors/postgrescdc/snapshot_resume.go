// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/event"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/table"
)

// beginUnfinished resumes an interrupted snapshot. The stream starts at the offset. Finished tables are not
// read again. Partly read tables were read in physical order, so it is unknown which keys were written:
// they are read again by key, in chunks concurrently with the stream, so that another interruption repeats one
// chunk at most. All others, and those without a suitable key, are read first, in a new exported snapshot.
func (t *task) beginUnfinished(ctx context.Context, repl *pgconn.PgConn, srv server.Identity, tables []server.CapturedTable, stored *offset.Offset) (*startPoint, error) {
	p := *stored
	p.Snapshot = p.Snapshot.Compact(tables)
	wanted := t.tablesToRead(tables, p.Snapshot)
	begun, restarted := []server.CapturedTable(nil), wanted
	if p.Snapshot.FromDebezium {
		p.Snapshot = p.Snapshot.RestartAll(wanted, p.End)
	} else {
		var err error
		if begun, restarted, err = t.divide(ctx, wanted, p.Snapshot); err != nil {
			return nil, err
		}
	}
	p.Incremental = p.Incremental.Resume(begun)
	if len(begun) > 0 {
		t.log.Info("reading partly read tables of the interrupted snapshot by key, concurrently with the stream", "tables", server.TableList(begun))
	}
	if len(restarted) > 0 {
		return t.beginSnapshot(ctx, repl, srv, restarted, &p)
	}
	before := p.Snapshot
	p.CompleteSnapshot()
	t.emitter.Notify(&p, event.SnapshotNotification(event.NotificationStarted))
	t.emitter.NotifyCompleted(&p, before)
	return &startPoint{offset: p}, nil
}

// snapshotStored reports whether rows of the snapshot may be returned. Without transactions, a crash may leave rows
// whose offset is not committed. If they are deleted before the next snapshot, only the stream has their deletes, so
// the offset where the stream starts has to be committed before the first row.
func (t *task) snapshotStored(b *connect.Batch) bool {
	if t.startCommitted() {
		return true
	}
	if e := t.emitter; t.announcedEnd != e.Offset.End {
		t.announcedEnd = e.Offset.End
		b.Progress, b.Urgent = append(b.Progress, e.Position()), true
	}
	return false
}

// startCommitted reports whether the committed offset has the start of the stream, or does not need to have it.
// With a router it does: a start without an offset would take the records of other sources in a shared topic for its own.
func (t *task) startCommitted() bool {
	return !t.atLeastOnce && (!t.s.Topics.Routed || t.dryRun) || lsn(t.committedEnd.Load()) == t.emitter.Offset.End
}

// divide separates the tables that can continue by key from those that are read from their beginning. Without
// a stream there are no chunks.
func (t *task) divide(ctx context.Context, wanted []server.CapturedTable, progress *offset.Snapshot) (begun, restarted []server.CapturedTable, err error) {
	for _, c := range wanted {
		_, was := progress.Tables[c.Name.String()]
		if was && t.s.Streams() {
			if was, err = t.hasChunkKey(ctx, c); err != nil {
				return nil, nil, err
			}
		}
		if was && t.s.Streams() {
			begun = append(begun, c)
			continue
		}
		restarted = append(restarted, c)
	}
	return begun, restarted, nil
}

// hasChunkKey reports whether a table can be read by key: it has a primary key that is
// published, and no statement of its own.
func (t *task) hasChunkKey(ctx context.Context, c server.CapturedTable) (bool, error) {
	if _, custom := t.s.Statement(c.Name.Schema, c.Name.Table); custom {
		return false, nil
	}
	conn, err := t.openCatalog(ctx)
	if err != nil {
		return false, err
	}
	known, err := table.Load(ctx, conn, c.ID)
	if err != nil {
		return false, fmt.Errorf("look up table %s: %w", c.Name, err)
	}
	published, err := table.LoadRestriction(ctx, t.s, conn.PgConn(), c)
	if err != nil {
		return false, err
	}
	r := table.RelationOf(c, known, published)
	return known.ChunkKey(&r) != nil, nil
}
