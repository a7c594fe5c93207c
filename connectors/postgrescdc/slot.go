// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/postgres"
)

// warnRecreated is the kind of the warning that the slot has been recreated for recreationPatience.
const (
	warnRecreated      = "slot_recreated"
	recreationPatience = time.Minute
)

// createSlot creates the slot of the connector, and recreates it as long as tables or the publication
// were altered in the meantime. PostgreSQL does not track every transaction that ends while
// a slot is being created. If such a transaction altered a table, the slot's relation messages may
// lack columns or have columns without a name, permanently, and if only the latest columns are
// missing nothing reveals it. Locking the tables does not help: creating a slot waits for
// the transactions that wait for the locks.
func (t *task) createSlot(ctx context.Context, repl *pgconn.PgConn) (server.CreatedSlot, error) {
	between := backoff.Retries{Policy: backoff.Policy{Initial: 50 * time.Millisecond, Max: 2 * time.Second}}
	began := time.Now()
	defer t.warnings.Clear(warnRecreated, t.s.Slot.Name)
	for {
		made, altered, err := t.tryCreateSlot(ctx, repl)
		if err != nil {
			return made, err
		}
		if altered == "" {
			t.log.Info("replication slot created", "slot", t.s.Slot.Name, "lsn", made.ConsistentPoint.String())
			return made, nil
		}
		if time.Since(began) >= recreationPatience {
			t.warnings.Set(warnRecreated, t.s.Slot.Name, "the replication slot is created again and again because tables are altered meanwhile, and nothing is read until that pauses: "+altered)
		}
		pause := between.Next()
		t.log.Info("tables were altered while the replication slot was created; recreating it", "slot", t.s.Slot.Name, "altered", altered, "tries", between.Count, "pause", pause)
		if err := server.DropSlot(ctx, repl, t.s.Slot.Name); err != nil {
			return server.CreatedSlot{}, err
		}
		if !backoff.Wait(ctx, pause) {
			return server.CreatedSlot{}, ctx.Err()
		}
	}
}

// tryCreateSlot creates the slot and returns what was altered in the meantime.
func (t *task) tryCreateSlot(ctx context.Context, repl *pgconn.PgConn) (made server.CreatedSlot, altered string, err error) {
	conn, err := t.openCatalog(ctx)
	if err != nil {
		return server.CreatedSlot{}, "", err
	}
	// The oldest running transaction counts, too: it may end while the slot is being created.
	before, err := postgres.Scalar(ctx, conn.PgConn(), "SELECT pg_catalog.txid_snapshot_xmin(pg_catalog.txid_current_snapshot()) & 4294967295")
	if err != nil {
		return server.CreatedSlot{}, "", fmt.Errorf("read oldest running transaction ID: %w", err)
	}
	if made, err = server.CreateSlot(ctx, t.s, repl, t.warnings, t.s.Slot.Name, false); err != nil {
		return server.CreatedSlot{}, "", err
	}
	if altered, err = t.alteredSince(ctx, before); err != nil {
		return server.CreatedSlot{}, "", errors.Join(err, server.DropSlot(ctx, repl, t.s.Slot.Name))
	}
	return made, altered, nil
}

// createTemporarySlot creates a slot only for its exported snapshot: nothing is streamed from it.
func (t *task) createTemporarySlot(ctx context.Context, repl *pgconn.PgConn) (server.CreatedSlot, error) {
	return server.CreateSlot(ctx, t.s, repl, t.warnings, server.TemporarySlotName(t.s.Slot.Name), true)
}

// alteredSQL lists the tables and publications altered by transactions from $1 on, and whether
// a table is a partition. Temporary tables are excluded.
const alteredSQL = `WITH changed AS (
 SELECT oid FROM pg_catalog.pg_class WHERE pg_catalog.age(xmin) <= pg_catalog.age($1::text::xid)
 UNION SELECT attrelid FROM pg_catalog.pg_attribute WHERE attnum > 0 AND pg_catalog.age(xmin) <= pg_catalog.age($1::text::xid)
 UNION SELECT indrelid FROM pg_catalog.pg_index WHERE pg_catalog.age(xmin) <= pg_catalog.age($1::text::xid)),
 published AS (SELECT oid FROM pg_catalog.pg_publication WHERE pg_catalog.age(xmin) <= pg_catalog.age($1::text::xid)
 UNION SELECT prpubid FROM pg_catalog.pg_publication_rel WHERE pg_catalog.age(xmin) <= pg_catalog.age($1::text::xid))
 SELECT n.nspname::text, c.relname::text, c.relispartition FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
 WHERE c.oid IN (SELECT oid FROM changed) AND c.relkind IN ('r', 'p') AND c.relpersistence <> 't'
 UNION ALL SELECT '', pubname::text, false FROM pg_catalog.pg_publication p WHERE p.oid IN (SELECT oid FROM published)`

// alteredSince lists what was altered among the publication, the captured tables and all partitions,
// whose root may be captured; "" for nothing.
func (t *task) alteredSince(ctx context.Context, xid string) (string, error) {
	conn, err := t.openCatalog(ctx)
	if err != nil {
		return "", err
	}
	rows, err := conn.Query(ctx, alteredSQL, xid)
	if err != nil {
		return "", postgres.Wrap("check for altered tables", err)
	}
	var names []string
	var schema, name string
	var partition bool
	_, err = pgx.ForEachRow(rows, []any{&schema, &name, &partition}, func() error {
		switch {
		case schema == "" && name == t.s.Publication.Name:
			names = append(names, "publication "+name)
		case schema != "" && (partition || t.s.Filter.Table(schema, name)):
			names = append(names, schema+"."+name)
		}
		return nil
	})
	return strings.Join(names[:min(len(names), 10)], ", "), postgres.Wrap("check for altered tables", err)
}

// slotCheckTimeout limits how long checkSlotInUse may delay the stream.
const slotCheckTimeout = 5 * time.Second

// checkSlotInUse checks the slot again once this connection has acquired it and nobody else can
// move it. Its previous user, or whoever created it, may have advanced it since the first
// check, and the server then silently starts at the slot's position. It must be called before
// the first position is reported, because a report can also move the slot back. If the
// check itself fails, the stream continues.
func (t *task) checkSlotInUse(ctx context.Context, conn *pgconn.PgConn, from lsn) error {
	if t.unwatched {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, slotCheckTimeout)
	defer cancel()
	slot, err := t.slotInUse(ctx)
	switch {
	case err != nil:
		t.warnings.Note("slot_not_verified", t.s.Slot.Name, "cannot verify the slot position again after streaming started; "+
			"if another consumer has advanced the slot at that moment, changes are missing: "+err.Error())
		return nil
	case slot == nil || slot.PID != postgres.BackendPID(conn): // the slot of another server, or already released
		return nil
	}
	return server.CheckSlotOffset(t.s, slot, from)
}

func (t *task) slotInUse(ctx context.Context) (*server.SlotState, error) {
	conn, err := server.OpenSQL(ctx, t.s, server.RoleWatch)
	if err != nil {
		return nil, err
	}
	defer postgres.CloseConn(conn.PgConn())
	return server.FindSlot(ctx, conn.PgConn(), t.s.Slot.Name)
}
