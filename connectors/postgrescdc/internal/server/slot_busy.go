// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
)

// ObjectInUse is the SQLSTATE for a slot that another connection uses.
const ObjectInUse = "55006"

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
	if !errors.As(err, &pg) || pg.Code != ObjectInUse {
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
		text += ", application " + settings.QuoteLiteral(s.Application)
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
func (s *SlotState) fill(r Row) error {
	if r[1] != nil {
		var end lsn
		if err := end.Scan(r.Text(1)); err != nil {
			return err
		}
		s.End = slotLSN(end)
	}
	s.Standby = r.flag(5)
	s.Application = r.Text(2)
	s.Client = strings.TrimSpace(r.Text(3))
	if r.flag(4) {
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
