// SPDX-License-Identifier: Apache-2.0

package resources

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/postgres"
)

// The server releases a slot a moment after its client has disconnected. A slot is checked this often, with these pauses,
// before it counts as used.
const (
	releaseChecks = 20
	releasePause  = 100 * time.Millisecond
)

// undefinedObject is the SQLSTATE for a slot that does not exist.
const undefinedObject = "42704"

// releasedSlot returns the slot as soon as nobody uses it, or with its user if that stays; nil if it does not exist.
func releasedSlot(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn) (*server.SlotState, error) {
	for n := 1; ; n++ {
		slot, err := server.FindSlot(ctx, conn, s.Slot.Name)
		if err != nil || slot == nil || !slot.Active || n == releaseChecks {
			return slot, err
		}
		if !backoff.Wait(ctx, releasePause) {
			return nil, ctx.Err()
		}
	}
}

func inspectSlot(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn) (connect.ResourceState, error) {
	slot, err := releasedSlot(ctx, s, conn)
	if err != nil || slot == nil || server.CheckSlotUsable(s, slot) != nil { // one that the connector cannot use is not its own
		return connect.ResourceState{}, err
	}
	state := connect.ResourceState{Exists: true}
	if slot.Active {
		state.User = slot.User()
	}
	state.Size, err = postgres.Scalar(ctx, conn, fmt.Sprintf("SELECT pg_catalog.pg_size_pretty(%d::bigint)", slot.Retained()))
	return state, err
}

func dropSlotSQL(name string) string {
	return "SELECT pg_drop_replication_slot(" + postgres.QuoteLiteral(name) + ")"
}

// dropSlot relies on the server, which refuses to drop a slot in use.
func dropSlot(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn) error {
	if err := postgres.Run(ctx, conn, dropSlotSQL(s.Slot.Name)); postgres.Code(err) != undefinedObject {
		return err
	}
	return nil
}

// CheckSlotFree returns an error if somebody else streams from the slot. A task must call it before it starts at a position
// that is not its own: acknowledging that position would take the changes before it from the other consumer. identity is
// that of the task, whose earlier sessions do not count.
func CheckSlotFree(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn, identity string) error {
	if own, err := server.UsesSlot(ctx, s, conn, identity); err != nil || own {
		return err
	}
	slot, err := releasedSlot(ctx, s, conn)
	if err != nil || slot == nil || !slot.Active || slot.BeingCreated() || server.CheckSlotUsable(s, slot) != nil {
		return err
	}
	return fmt.Errorf("the replication slot %q is in use by %s, and %w: set another slot.name. If this connector replaces that consumer, stop it first and restart this one",
		s.Slot.Name, slot.User(), connect.ErrResourceInUse)
}
