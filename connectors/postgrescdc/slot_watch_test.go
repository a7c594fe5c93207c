// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres/pgtest"
)

// watched starts a task that checks its slot often.
func (w *world) watched() *taskRun {
	w.t.Helper()
	r := &taskRun{w: w, task: &task{slotInterval: 20 * time.Millisecond}}
	r.begin(w.t)
	return r
}

// TestSlotMetrics: the slot is monitored even if nobody polls, as while a connector is paused.
func TestSlotMetrics(t *testing.T) {
	t.Parallel()
	w := newWorld(t, oneTable, map[string]string{"snapshot.mode": "no_data", "status.update.interval.ms": "50"})
	r := w.watched()
	defer r.stop()
	at := func(name string) float64 {
		v, _ := metric(r, name)
		return v
	}
	w.eventually("the slot is checked", func() bool { return at("slot_last_check_timestamp_seconds") > 0 })
	if status, ok := metric(r, "slot_wal_status"); !ok || status != 0 {
		t.Errorf("the status is %v, %t", status, ok)
	}
	if v, ok := metric(r, "slot_wait_seconds"); !ok || v != 0 {
		t.Errorf("the task waits for %v, %t", v, ok)
	}
	kept := at("slot_retained_wal_bytes")
	w.exec("INSERT INTO a SELECT i, repeat('x', 1000) FROM generate_series(2, 3000) i")
	w.eventually("the log that is kept grows", func() bool { return at("slot_retained_wal_bytes") > kept+2e6 && at("slot_lag_bytes") > 2e6 })
	w.eventually("the lag in time grows", func() bool { return at("slot_lag_seconds") > 0.2 })
	r.until(2999)
	w.eventually("the lag goes", func() bool {
		b := r.poll(20*time.Millisecond, 100)
		r.commit(b, len(b.Records))
		return at("slot_lag_seconds") < 0.2
	})
}

// TestEndangeredSlotIsLogged drives a slot through its states. Between the second and the last a
// checkpoint may happen at any time: that state is logged separately.
func TestEndangeredSlotIsLogged(t *testing.T) {
	t.Parallel()
	w := ownWorld(t, oneTable, pgtest.Options{Settings: map[string]string{"max_slot_wal_keep_size": "96MB", "min_wal_size": "32MB", "max_wal_size": "32MB", "checkpoint_timeout": "1h"}},
		map[string]string{"snapshot.mode": "no_data"})
	log := w.logged()
	r := w.watched()
	defer r.stop()
	w.eventually("the slot is checked", func() bool { _, ok := metric(r, "slot_wal_status"); return ok })
	grow := func() {
		w.exec("CREATE TABLE IF NOT EXISTS other (a int); INSERT INTO other VALUES (1)")
		w.exec("SELECT pg_switch_wal()")
	}
	for _, c := range []struct{ status, kind string }{
		{"extended", "slot_retains_wal"},
		{"lost", "slot_lost"},
	} {
		w.eventually("the slot is "+c.status, func() bool {
			if status, _ := metric(r, "slot_wal_status"); status >= server.SlotStatusNumbers[c.status] {
				return true
			}
			grow()
			if c.status == "lost" {
				w.exec("CHECKPOINT")
			}
			return false
		})
		if !w.warns(c.kind) {
			t.Errorf("no warning says that the slot is %s: %v", c.status, w.warnings.List())
		}
	}
	if n := strings.Count(log.text(), "which can fill the server's disk"); n != 1 || w.warns("slot_retains_wal") {
		t.Errorf("the log has it %d times, and the warnings are %v", n, w.warnings.List())
	}
	alone := server.SlotWatch{Settings: r.task.s, Warnings: connect.NewWarnings(testLog())}
	alone.WarnOfStatus(&server.SlotState{Status: server.SlotUnreserved, Restart: 1, End: 3<<30 + 1})
	if all := alone.Warnings.List(); len(all) != 1 || !strings.Contains(all[0].Message, "max_slot_wal_keep_size = '7GB'") {
		t.Errorf("the warnings of an unreserved slot are %v", all)
	}
	if alone.WarnOfStatus(&server.SlotState{Status: server.SlotReserved}); len(alone.Warnings.List()) > 0 {
		t.Error("the warning outlasts its cause")
	}
	if err := r.pollUntilError(); !strings.Contains(err.Error(), "is lost (lost") {
		t.Errorf("Poll ends with %v", err)
	}
}

// TestWaitsForTheSlot: while another task uses the slot, a task with an offset logs that and who uses it; it
// takes over as soon as the slot is free.
func TestWaitsForTheSlot(t *testing.T) {
	t.Parallel()
	w := newWorld(t, oneTable, map[string]string{"snapshot.mode": "no_data", "slot.retry.delay.ms": "200"})
	first := w.start()
	pid := ""
	w.eventually("the slot is in use", func() bool {
		pid = w.scalar("SELECT coalesce(active_pid, 0) FROM pg_replication_slots WHERE slot_name = '" + w.props["slot.name"] + "'")
		return pid != "0"
	})
	first.storeStart()
	log := w.logged()
	second := w.watched()
	defer second.stop()
	waiting := func() bool { v, _ := metric(second, "slot_wait_seconds"); return v > 0 }
	w.eventually("the second waits", func() bool {
		return waiting() && w.warns("slot_in_use") && strings.Contains(log.text(), "another connection uses the replication slot")
	})
	for _, want := range []string{"process " + pid + ", application 'connectd srv stream', from 127.0.0.1:", "another task with the same topic.prefix"} {
		if !strings.Contains(log.text(), want) {
			t.Errorf("the log lacks %q:\n%s", want, log.text())
		}
	}
	w.exec("INSERT INTO a VALUES (2, 'two')")
	second.poll(300*time.Millisecond, 10)
	if n := strings.Count(log.text(), "another connection uses the replication slot"); n != 1 {
		t.Errorf("the log has it %d times:\n%s", n, log.text())
	}
	first.stop()
	second.until(1)
	if waiting() || w.warns("slot_in_use") || !strings.Contains(log.text(), "replication slot is free") {
		t.Errorf("the second still waits:\n%s", log.text())
	}
}
