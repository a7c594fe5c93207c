// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
)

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
