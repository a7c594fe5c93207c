// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
)

// FailoverSince is the first major version with failover slots.
const FailoverSince = 17

const warnNoFailover = "slot_failover_not_enabled"

// wantsFailover reports whether to create a slot with the failover option, which standbys do not
// support.
func wantsFailover(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn) (bool, error) {
	if !s.Slot.Failover || Major(conn) < FailoverSince {
		return false, nil
	}
	standby, err := Scalar(ctx, conn, "SELECT pg_catalog.pg_is_in_recovery()")
	return standby == "f", err
}

// EnableFailover sets the failover option on a slot that was created without it. It cannot be
// changed while the slot is in use.
func EnableFailover(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn, log *slog.Logger, warnings *connect.Warnings) error {
	warnings.Clear(warnNoFailover, s.Slot.Name)
	wanted, err := wantsFailover(ctx, s, conn)
	if err != nil || !wanted {
		return Wrap("check for recovery", err)
	}
	slot, err := FindSlot(ctx, conn, s.Slot.Name)
	if err != nil || slot == nil || slot.Failover || slot.Lost() || CheckSlotUsable(s, slot) != nil {
		return err
	}
	if slot.Active {
		warnings.Set(warnNoFailover, s.Slot.Name, "cannot enable failover for the replication slot while it is in use ("+holder(s, slot)+
			"), so a failover would lose it; restart the task to try again")
		return nil
	}
	if err := Run(ctx, conn, "ALTER_REPLICATION_SLOT "+settings.QuoteIdent(s.Slot.Name)+" (FAILOVER)"); err != nil {
		return fmt.Errorf("enable failover for replication slot %q: %w", s.Slot.Name, err)
	}
	log.Info("failover enabled for the replication slot", "slot", s.Slot.Name)
	return nil
}
