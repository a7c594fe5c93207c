// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
)

// When a worker is suspended or cut off, another one runs the task, but the server keeps the session of the first until
// wal_sender_timeout, or as long as that worker answers keepalives. The successor ends it. It recognizes the session by a
// shared advisory lock, which never blocks: application_name does not distinguish connectors of different clusters.

// lockKey is the key of the advisory lock of a task.
func lockKey(identity string) int64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte("connectd " + identity))
	return int64(h.Sum64())
}

// MarkSession marks a session as one of the task, until it ends.
func MarkSession(ctx context.Context, conn *pgconn.PgConn, identity string) error {
	if identity == "" {
		return nil
	}
	return Wrap("mark the session", Run(ctx, conn, fmt.Sprintf("SELECT pg_catalog.pg_advisory_lock_shared(%d)", lockKey(identity))))
}

// previousSQL ends the session that uses a slot if it has the advisory lock.
const previousSQL = `SELECT s.active_pid, pg_catalog.pg_terminate_backend(s.active_pid)` + markedSlotSQL

// markedSlotSQL selects a slot whose session has the advisory lock.
const markedSlotSQL = ` FROM pg_catalog.pg_replication_slots s
 WHERE s.slot_name = %s AND EXISTS (SELECT FROM pg_catalog.pg_locks l WHERE l.pid = s.active_pid AND l.locktype = 'advisory' AND l.objsubid = 1
 AND l.classid::bigint << 32 | l.objid::bigint = %d)`

// EndPreviousSession ends the session of a previous run of the task if err is that it uses the slot. Otherwise, and if that
// fails, the task has to wait for the slot, with a warning.
func EndPreviousSession(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn, identity string, err error, log *slog.Logger) {
	var busy *BusyError
	if identity == "" || !errors.As(err, &busy) {
		return
	}
	rows, err := RowsOf(ctx, conn, fmt.Sprintf(previousSQL, settings.QuoteLiteral(s.Slot.Name), lockKey(identity)))
	switch {
	case err != nil:
		log.Info("cannot end the session of the worker that ran this task before; waiting for wal_sender_timeout", "slot", s.Slot.Name, "holder", busy.Holder, "error", err)
	case len(rows) > 0:
		log.Info("ended the session of the worker that ran this task before, since it still used the replication slot", "slot", s.Slot.Name, "pid", rows[0].Text(0))
	}
}

// UsesSlot reports whether a session of the task uses the slot.
func UsesSlot(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn, identity string) (bool, error) {
	rows, err := RowsOf(ctx, conn, fmt.Sprintf("SELECT 1"+markedSlotSQL, settings.QuoteLiteral(s.Slot.Name), lockKey(identity)))
	return len(rows) > 0, Wrap("look up the user of the replication slot", err)
}
