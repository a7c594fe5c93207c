// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres/pgtest"
)

// TestASlotThatWaitsForAStandby: a standby that never connects blocks the stream of a failover
// slot, which the server reports only in its own log.
func TestASlotThatWaitsForAStandby(t *testing.T) {
	t.Parallel()
	w := ownWorld(t, oneTable, pgtest.Options{}, map[string]string{"slot.failover": "true"})
	if w.srv.Major(t) < server.FailoverSince {
		if level := w.scalar("SELECT coalesce(current_setting('synchronized_standby_slots', true), 'none')"); level != "none" {
			t.Errorf("a server before version 17 has synchronized_standby_slots %s", level)
		}
		return
	}
	r := &taskRun{w: w, task: &task{slotInterval: 50 * time.Millisecond}}
	r.begin(t)
	defer r.stop()
	snapshotted(r)
	w.exec("SELECT pg_create_physical_replication_slot('replica')")
	w.exec("ALTER SYSTEM SET synchronized_standby_slots = 'replica'")
	w.exec("SELECT pg_reload_conf()")
	w.exec("INSERT INTO a VALUES (2, 'two')")
	w.eventually("a warning names the slot", func() bool {
		r.commit(r.poll(20*time.Millisecond, 10), 0)
		return strings.Contains(r.warned("slot_waits_for_standby"), "that no standby uses: replica;")
	})
	if n := len(w.written); n != 1 {
		t.Errorf("%d records came without the standby", n)
	}
	f := w.finding("no standby uses: replica")
	if f == nil || f.Fatal {
		t.Fatalf("unexpected finding %+v", f)
	}
	w.exec("ALTER SYSTEM RESET synchronized_standby_slots")
	w.exec("SELECT pg_reload_conf()")
	r.until(2)
	w.eventually("the warning is gone", func() bool {
		b := r.poll(20*time.Millisecond, 10)
		r.commit(b, len(b.Records))
		return r.warned("slot_waits_for_standby") == ""
	})
}
