// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres"
)

// FailoverSince is the first major version with failover slots.
const FailoverSince = 17

const warnNoFailover = "slot_failover_not_enabled"

// wantsFailover reports whether to create a slot with the failover option, which standbys do not
// support.
func wantsFailover(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn) (bool, error) {
	if !s.Slot.Failover || postgres.Major(conn) < FailoverSince {
		return false, nil
	}
	standby, err := postgres.Scalar(ctx, conn, "SELECT pg_catalog.pg_is_in_recovery()")
	return standby == "f", err
}

// EnableFailover sets the failover option on a slot that was created without it. It cannot be
// changed while the slot is in use.
func EnableFailover(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn, log *slog.Logger, warnings *connect.Warnings) error {
	warnings.Clear(warnNoFailover, s.Slot.Name)
	wanted, err := wantsFailover(ctx, s, conn)
	if err != nil || !wanted {
		return postgres.Wrap("check for recovery", err)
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
	if err := postgres.Run(ctx, conn, "ALTER_REPLICATION_SLOT "+postgres.QuoteIdent(s.Slot.Name)+" (FAILOVER)"); err != nil {
		return fmt.Errorf("enable failover for replication slot %q: %w", s.Slot.Name, err)
	}
	log.Info("failover enabled for the replication slot", "slot", s.Slot.Name)
	return nil
}

// InactiveStandbysSQL lists the physical slots in synchronized_standby_slots, from version 17 on,
// that no standby uses. A logical slot with failover streams only what each of them has confirmed.
const InactiveStandbysSQL = `SELECT coalesce(string_agg(w.name, ', ' ORDER BY w.name), '')
 FROM (SELECT trim(both ' "' FROM n) AS name FROM unnest(string_to_array(current_setting('synchronized_standby_slots', true), ',')) n) w
 WHERE w.name <> '' AND NOT EXISTS (SELECT FROM pg_catalog.pg_replication_slots s WHERE s.slot_name = w.name AND s.slot_type = 'physical' AND s.active)`

const (
	InactiveStandbysWhy = "the server streams a change to a failover slot only after each of these slots has confirmed it"
	InactiveStandbysFix = "start the standby, or remove its slot from synchronized_standby_slots"
)

// checksBeforeWarning is how many checks in a row must find a standby missing, so that a restart
// causes no warning.
const checksBeforeWarning = 2

// watchStandbys warns while the slot waits for a missing standby.
func (w *SlotWatch) watchStandbys(ctx context.Context, conn *pgconn.PgConn, slot *SlotState) error {
	const kind = "slot_waits_for_standby"
	names := ""
	if slot != nil && slot.Failover && !slot.Standby {
		var err error
		if names, err = postgres.Scalar(ctx, conn, InactiveStandbysSQL); err != nil {
			return postgres.Wrap("look up standby slots", err)
		}
	}
	if names == "" {
		w.inactiveStandbys = 0
		w.Warnings.Clear(kind, w.Settings.Slot.Name)
		return nil
	}
	if w.inactiveStandbys++; w.inactiveStandbys >= checksBeforeWarning {
		w.Warnings.Set(kind, w.Settings.Slot.Name, "synchronized_standby_slots lists replication slots that no standby uses: "+names+"; "+InactiveStandbysWhy+"; "+InactiveStandbysFix)
	}
	return nil
}
