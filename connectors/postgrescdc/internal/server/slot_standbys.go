// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"

	"github.com/jackc/pgx/v5/pgconn"
)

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
		if names, err = Scalar(ctx, conn, InactiveStandbysSQL); err != nil {
			return Wrap("look up standby slots", err)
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
