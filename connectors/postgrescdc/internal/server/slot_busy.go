// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres"
)

// BusyError reports which other connection uses the slot.
type BusyError struct {
	Holder string
	Err    error
}

func (e *BusyError) Error() string { return e.Err.Error() + " (" + e.Holder + ")" }

func (e *BusyError) Unwrap() error { return e.Err }

// ExplainBusy turns the error of a slot in use into a BusyError. The connection remains usable
// after the rejected command.
func ExplainBusy(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn, err error) error {
	var pg *pgconn.PgError
	if !errors.As(err, &pg) || pg.Code != postgres.ObjectInUse {
		return err
	}
	if failed := AwaitReady(ctx, conn); failed != nil {
		return err
	}
	slot, failed := FindSlot(ctx, conn, s.Slot.Name)
	if failed != nil || slot == nil {
		return err
	}
	return &BusyError{Holder: holder(s, slot), Err: err}
}

// AwaitReady discards messages until the server is ready for the next command.
func AwaitReady(ctx context.Context, conn *pgconn.PgConn) error {
	for {
		msg, err := conn.ReceiveMessage(ctx)
		if err != nil {
			return err
		}
		if _, ok := msg.(*pgproto3.ReadyForQuery); ok {
			return nil
		}
	}
}

// User describes the connection that uses the slot, as far as the user may see it.
func (s *SlotState) User() string {
	text := fmt.Sprintf("process %d", s.PID)
	if s.Application != "" {
		text += ", application " + postgres.QuoteLiteral(s.Application)
	}
	if s.Client != "" {
		text += ", from " + s.Client
	}
	return text
}

// holder is User, with what the application name suggests.
func holder(s *settings.Settings, slot *SlotState) string {
	if !slot.Active {
		return "the slot is free now"
	}
	text := slot.User()
	if sessionOf(s, slot.Application) {
		text += ": another task with the same topic.prefix, or a previous connection of this task that the server has not closed yet"
	}
	return text
}

// slotSQL returns the row of a slot, the end of the WAL, and the connection that uses the slot.
const slotSQL = `SELECT to_json(s), CASE WHEN pg_catalog.pg_is_in_recovery() THEN pg_catalog.pg_last_wal_replay_lsn() ELSE pg_catalog.pg_current_wal_lsn() END,
 a.application_name, host(a.client_addr) || ':' || a.client_port, a.client_port = -1, pg_catalog.pg_is_in_recovery()
 FROM pg_catalog.pg_replication_slots s LEFT JOIN pg_catalog.pg_stat_activity a ON a.pid = s.active_pid WHERE s.slot_name = `

// fill sets the fields that come from the further columns of slotSQL.
func (s *SlotState) fill(r postgres.Row) error {
	if r[1] != nil {
		var end lsn
		if err := end.Scan(r.Text(1)); err != nil {
			return err
		}
		s.End = slotLSN(end)
	}
	s.Standby = r.Flag(5)
	s.Application = r.Text(2)
	s.Client = strings.TrimSpace(r.Text(3))
	if r.Flag(4) {
		s.Client = "a local socket"
	}
	return nil
}

// Retained is the WAL that the server retains for the slot, in bytes; 0 if the slot is lost.
func (s *SlotState) Retained() uint64 {
	if s.Restart == 0 || s.End < s.Restart {
		return 0
	}
	return uint64(s.End - s.Restart)
}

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
	return postgres.Wrap("mark the session", postgres.Run(ctx, conn, fmt.Sprintf("SELECT pg_catalog.pg_advisory_lock_shared(%d)", lockKey(identity))))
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
	rows, err := postgres.RowsOf(ctx, conn, fmt.Sprintf(previousSQL, postgres.QuoteLiteral(s.Slot.Name), lockKey(identity)))
	switch {
	case err != nil:
		log.Info("cannot end the session of the worker that ran this task before; waiting for wal_sender_timeout", "slot", s.Slot.Name, "holder", busy.Holder, "error", err)
	case len(rows) > 0:
		log.Info("ended the session of the worker that ran this task before, since it still used the replication slot", "slot", s.Slot.Name, "pid", rows[0].Text(0))
	}
}

// UsesSlot reports whether a session of the task uses the slot.
func UsesSlot(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn, identity string) (bool, error) {
	rows, err := postgres.RowsOf(ctx, conn, fmt.Sprintf("SELECT 1"+markedSlotSQL, postgres.QuoteLiteral(s.Slot.Name), lockKey(identity)))
	return len(rows) > 0, postgres.Wrap("look up the user of the replication slot", err)
}
