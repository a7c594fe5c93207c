// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
)

// storeStart commits the first position of a task that has no records.
func (r *taskRun) storeStart() {
	r.w.t.Helper()
	r.w.eventually("an offset is stored", func() bool {
		b := r.poll(50*time.Millisecond, 10)
		r.commit(b, len(b.Records))
		return !r.w.stored.IsNull()
	})
}

// TestSlotOfAnotherConsumerIsNotTaken: a task that would start at a position of its own choice fails instead.
func TestSlotOfAnotherConsumerIsNotTaken(t *testing.T) {
	t.Parallel()
	w := newWorld(t, oneTable, map[string]string{"snapshot.mode": "no_data", "status.update.interval.ms": "50", "slot.lost.policy": "resnapshot"})
	first := w.start()
	defer first.stop()
	first.storeStart()
	passed := w.stored
	w.exec("INSERT INTO a VALUES (2, 'two')")
	end := w.scalar("SELECT pg_current_wal_lsn()")
	w.eventually("the slot has advanced", func() bool {
		b := first.poll(50*time.Millisecond, 10)
		first.commit(b, len(b.Records))
		return w.scalar("SELECT confirmed_flush_lsn >= '"+end+"' FROM pg_replication_slots WHERE slot_name = '"+w.props["slot.name"]+"'") == "t"
	})
	for name, stored := range map[string]connect.Value{"no offset": connect.Null(), "an offset that the slot has passed": passed} {
		w.stored = stored
		second, err := w.tryStart()
		second.stop()
		if !errors.Is(err, connect.ErrResourceInUse) || connect.IsRetriable(err) || strings.Contains(err.Error(), "resnapshot") {
			t.Errorf("with %s, Start returns %v", name, err)
		}
	}
}
