// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/backoff"
)

const (
	// WatchInterval is how often the slot is checked.
	WatchInterval = 10 * time.Second
	// lagSamples is how many past ends of the WAL are kept to calculate the lag in seconds.
	lagSamples = 512
)

// SlotStatus is the result of one check of the slot.
type SlotStatus struct {
	// Slot is nil if it does not exist.
	Slot *SlotState
	at   time.Time
	// lag is the age of the oldest WAL that has not been confirmed.
	lag time.Duration
}

// SlotWatch checks the slot in a session of its own, even while the task is paused, takes a
// snapshot or waits for the slot.
type SlotWatch struct {
	Settings *settings.Settings
	Session  *WatchSession
	// Latest receives the result of each check.
	Latest   *atomic.Pointer[SlotStatus]
	Interval time.Duration
	Warnings *connect.Warnings
	// Promoted is called when the server is not a standby, at each check.
	Promoted func()
	// Inspect is called at the end of each check, with its session.
	Inspect func(ctx context.Context, conn *pgx.Conn) error

	// inactiveStandbys counts successive checks that found a standby missing.
	inactiveStandbys int
	// walEnds are ends of the WAL and when they were observed, starting with the oldest that is not
	// confirmed.
	walEnds []walEnd
}

type walEnd struct {
	lsn lsn
	at  time.Time
}

// Run checks the slot until ctx ends.
func (w *SlotWatch) Run(ctx context.Context) {
	for {
		err := w.Session.Do(ctx, func(conn *pgx.Conn) error { return w.check(ctx, conn) })
		if ctx.Err() != nil {
			return
		}
		w.Warnings.Check(WarnUnmonitored, w.Settings.Slot.Name, "cannot check the replication slot and the server; retrying", err)
		if !backoff.Wait(ctx, w.Interval) {
			return
		}
	}
}

func (w *SlotWatch) check(ctx context.Context, conn *pgx.Conn) error {
	slot, err := FindSlot(ctx, conn.PgConn(), w.Settings.Slot.Name)
	if err != nil {
		return err
	}
	now := time.Now()
	w.WarnOfStatus(slot)
	w.Latest.Store(&SlotStatus{Slot: slot, at: now, lag: w.lag(slot, now)})
	if slot != nil && !slot.Standby {
		w.Promoted()
	}
	if err := w.watchStandbys(ctx, conn.PgConn(), slot); err != nil {
		return err
	}
	return w.Inspect(ctx, conn)
}

// lag returns how long ago the oldest unconfirmed end of the WAL was observed.
func (w *SlotWatch) lag(slot *SlotState, now time.Time) time.Duration {
	if slot == nil {
		w.walEnds = w.walEnds[:0]
		return 0
	}
	n := 0
	for n < len(w.walEnds) && w.walEnds[n].lsn <= lsn(slot.Confirmed) {
		n++
	}
	w.walEnds = w.walEnds[:copy(w.walEnds, w.walEnds[n:])]
	if lsn(slot.End) > lsn(slot.Confirmed) {
		if len(w.walEnds) == lagSamples { // keep every second sample
			for i := range lagSamples / 2 {
				w.walEnds[i] = w.walEnds[2*i]
			}
			w.walEnds = w.walEnds[:lagSamples/2]
		}
		w.walEnds = append(w.walEnds, walEnd{lsn: lsn(slot.End), at: now})
	}
	if len(w.walEnds) == 0 {
		return 0
	}
	return now.Sub(w.walEnds[0].at)
}

// WarnUnmonitored is the kind of the warning that the state of the slot is unknown.
const WarnUnmonitored = "slot_not_monitored"

// WarnOfStatus warns for as long as wal_status is not reserved.
func (w *SlotWatch) WarnOfStatus(slot *SlotState) {
	const next = "; slot.lost.policy decides whether the task fails or takes a new snapshot"
	retains, lost, name := map[string]string{}, map[string]string{}, w.Settings.Slot.Name
	switch slot.WALStatus() {
	case SlotExtended:
		retains[name] = "replication slot retains more WAL than max_wal_size, which can fill the server's disk; check whether the connector is paused or lags"
	case SlotUnreserved:
		retains[name] = "replication slot retains more WAL than max_slot_wal_keep_size and will be lost at the next checkpoint; " +
			"if the server's disk has room for it, run " + strings.ReplaceAll(slot.MoreWALSQL(), "\n", " ")
	case SlotLost:
		lost[name] = "replication slot is lost (" + slot.State() + "): " + slot.Reason() + next
	case SlotMissing:
		lost[name] = "replication slot no longer exists" + next
	}
	w.Warnings.Replace("slot_retains_wal", retains)
	w.Warnings.Replace("slot_lost", lost)
}

// MoreWALSQL lets slots retain at least twice as much WAL as this one does. Without any limit they could fill the disk.
func (s *SlotState) MoreWALSQL() string {
	return fmt.Sprintf("ALTER SYSTEM SET max_slot_wal_keep_size = '%dGB';\nSELECT pg_reload_conf();", 2*s.Retained()>>30+1)
}

// Values of wal_status, and SlotMissing for a slot that does not exist.
const (
	SlotReserved   = "reserved"
	SlotExtended   = "extended"
	SlotUnreserved = "unreserved"
	SlotLost       = "lost"
	SlotMissing    = "missing"
)

var SlotStatusNumbers = map[string]float64{SlotReserved: 0, SlotExtended: 1, SlotUnreserved: 2, SlotLost: 3, SlotMissing: 4}

// Metrics returns the metrics of the latest check.
func (l *SlotStatus) Metrics() []connect.Metric {
	status := l.Slot.WALStatus()
	out := []connect.Metric{{Name: "slot_last_check_timestamp_seconds", Help: "Time when the replication slot was last checked, in seconds since the epoch.", Value: float64(l.at.UnixMicro()) / 1e6}}
	if n, ok := SlotStatusNumbers[status]; ok {
		out = append(out, connect.Metric{Name: "slot_wal_status", Help: "wal_status of the replication slot: 0 reserved, 1 extended, 2 unreserved, 3 lost, 4 missing.", Value: n})
	}
	if l.Slot == nil {
		return out
	}
	out = append(out,
		connect.Metric{Name: "slot_retained_wal_bytes", Help: "Bytes of WAL that the server retains for the replication slot.", Value: float64(l.Slot.Retained())},
		connect.Metric{Name: "slot_lag_seconds", Help: "Age of the oldest WAL that the connector has not acknowledged.", Value: l.lag.Seconds()})
	if l.Slot.SafeWALSize != nil {
		out = append(out, connect.Metric{Name: "slot_safe_wal_bytes", Help: "safe_wal_size of the replication slot: bytes of WAL that can be written before the slot may be lost.", Value: float64(*l.Slot.SafeWALSize)})
	}
	return out
}
