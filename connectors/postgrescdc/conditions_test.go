// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/testkit"
)

// warns reports whether the latest task has a warning of a kind.
func (w *world) warns(kind string) bool {
	return slices.ContainsFunc(w.warnings.List(), func(x connect.Warning) bool { return x.Kind == kind })
}

// TestWarningsLastAsLongAsTheirCause causes problems while a task runs, and removes them again.
func TestWarningsLastAsLongAsTheirCause(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "signals")
	w := newWorld(t, signalDDL+"; CREATE TABLE a (id int PRIMARY KEY, card text); CREATE TABLE beats (id int PRIMARY KEY)", map[string]string{
		"snapshot.mode": "no_data", "slot.retry.delay.ms": "100", "column.exclude.list": "public.a.card", "signal.data.collection": "public.signals",
		"heartbeat.interval.ms": "50", "heartbeat.action.query": "SELECT FROM beats",
		"table.exclude.list":      "public.(beats|other)", // a check between the two renames would find a gap
		"signal.enabled.channels": "source,file", "signal.file": file, "signal.poll.interval.ms": "10",
	})
	r := w.watched()
	defer r.stop()
	until := func(what string, ok func() bool) {
		t.Helper()
		w.eventually(what, func() bool {
			b := r.poll(20*time.Millisecond, 100)
			r.commit(b, len(b.Records))
			return ok()
		})
	}
	sql := func(text string) func() { return func() { w.exec(text) } }
	allow := func(value string) {
		w.srv.MustExec(t, "postgres", "ALTER DATABASE "+w.db+" ALLOW_CONNECTIONS "+value)
	}
	outage := func() {
		allow("false")
		w.srv.MustExec(t, "postgres", "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name LIKE 'connectd %' AND datname = '"+w.db+"'")
	}
	for _, c := range []struct {
		kinds      string
		cause, fix func()
	}{
		{"heartbeat_query_failed", sql("ALTER TABLE beats RENAME TO other"), sql("ALTER TABLE other RENAME TO beats")},
		{"column_not_hidden", sql("ALTER TABLE a RENAME card TO pan"), sql("ALTER TABLE a RENAME pan TO card")},
		{"signal_setup", sql("ALTER TABLE signals RENAME data TO text"), sql("ALTER TABLE signals RENAME text TO data")},
		{"signals_unreadable", func() { testkit.Must(t, os.Mkdir(file, 0o700)) }, func() { testkit.Must(t, os.Remove(file)) }},
		{"database_unavailable slot_not_monitored", outage, func() { allow("true") }},
	} {
		c.cause()
		for _, kind := range strings.Fields(c.kinds) {
			until("there is the warning "+kind, func() bool { return w.warns(kind) })
		}
		c.fix()
		until("no warning is left after "+c.kinds, func() bool { return len(w.warnings.List()) == 0 })
	}
	w.signal("1", "dance", "{}")
	w.exec("CREATE TABLE d (id int PRIMARY KEY DEFERRABLE); ALTER TABLE d REPLICA IDENTITY FULL; ALTER PUBLICATION dbz_publication ADD TABLE d; INSERT INTO d VALUES (1)")
	until("there are warnings of the signal and the key", func() bool { return w.warns("signal_ignored") && w.warns("key_deferrable") })
}

// TestMovedTaskConcludesNoGap advances the slot as a successor does while the task is cut off.
func TestMovedTaskConcludesNoGap(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"fail", "resnapshot"} {
		w := newWorld(t, oneTable, map[string]string{"slot.lost.policy": policy})
		r := w.start()
		snapshotted(r)
		r.stop()
		slot := "'" + w.props["slot.name"] + "'"
		w.eventually("the slot is free", func() bool { return w.scalar("SELECT active FROM pg_replication_slots WHERE slot_name = "+slot) == "f" })
		moved := errors.New("moved")
		w.confirm = func(context.Context) error { return moved }

		r = w.start()
		r.task.queue.Fail(server.Gap("the slot was advanced"))
		if err := r.pollUntilError(); !errors.Is(err, moved) || server.IsGap(err) || len(w.warnings.List()) > 0 {
			t.Errorf("%s: Poll ends with %v, warnings %v", policy, err, w.warnings.List())
		}
		r.stop()

		w.exec("INSERT INTO a VALUES (2, 'two')")
		w.eventually("the slot is advanced", func() bool {
			return w.srv.Exec(t.Context(), w.db, "SELECT pg_replication_slot_advance("+slot+", pg_current_wal_lsn())") == nil
		})
		r, err := w.tryStart()
		r.stop()
		if !errors.Is(err, moved) || server.IsGap(err) || len(w.warnings.List()) > 0 {
			t.Errorf("%s: Start ends with %v, warnings %v", policy, err, w.warnings.List())
		}

		w.confirm = func(context.Context) error { return nil }
		r, err = w.tryStart()
		r.stop()
		if server.IsGap(err) != (policy == "fail") || w.warns(warnGap) != (policy == "resnapshot") {
			t.Errorf("%s: the owner starts with %v, warnings %v", policy, err, w.warnings.List())
		}
	}
}

func TestMovedTaskKeepsTheSlot(t *testing.T) {
	t.Parallel()
	w := newWorld(t, oneTable, map[string]string{"snapshot.mode": "no_data", "slot.drop.on.stop": "true"})
	w.confirm = func(context.Context) error { return errors.New("moved") }
	r := w.start()
	r.cancel()
	if err := r.task.Stop(t.Context()); err == nil || w.scalar("SELECT count(*) FROM pg_replication_slots WHERE slot_name = '"+w.props["slot.name"]+"'") != "1" {
		t.Errorf("Stop returned %v, and the slot must still exist", err)
	}
}
