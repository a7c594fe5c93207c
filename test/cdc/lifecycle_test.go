// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/internal/postgres/pgtest"
	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

func TestCDCIdleSlotAdvances(t *testing.T) {
	t.Parallel()
	pg := harness.SharedPostgres(t)
	w := captureItems(t, pg, nil)
	elsewhere := pg.Database(t)
	for i := range 3 {
		pg.Do("INSERT INTO other SELECT g, repeat('x', 500) FROM generate_series(1, 200) g")
		pg.WaitConfirmed(pg.LSN())
		pg.MustExec(t, elsewhere, fmt.Sprintf("CREATE TABLE t%d AS SELECT g FROM generate_series(1, 1000) g", i))
		pg.WaitConfirmed(pg.LSN())
	}
	w.want("r1 r2 r3")

	// A confirmed LSN is part of a committed offset, so a kill loses nothing.
	w.d.Kill()
	w.insert(4)
	w.d.Start()
	w.want("r1 r2 r3 c4")
}

func TestCDCPausedConnectorStaysConnected(t *testing.T) {
	t.Parallel()
	const timeout = 2 * time.Second
	pg := harness.OwnPostgres(t, pgtest.Options{WalSenderTimeout: timeout})
	w := captureItems(t, pg, harness.Config{"max.queue.size.in.bytes": "65536"})
	w.put("pause", 202)
	w.d.WaitTasks(w.connector, 1, "PAUSED")
	pid := pg.WaitWalsender(0)
	// Committed offsets are also confirmed while the connector is paused.
	end, err := w.d.CommittedEnd(w.connector)
	if err != nil {
		t.Fatal(err)
	}
	pg.WaitConfirmed(end)
	stood := pg.Confirmed()
	began := pg.One("SELECT clock_timestamp()")
	pg.Do("INSERT INTO items SELECT g FROM generate_series(4, 20003) g") // exceeds the capacity of the queue
	w.d.Eventually("twice wal_sender_timeout has passed", func() error {
		if pg.One(fmt.Sprintf("SELECT clock_timestamp() > '%s'::timestamptz + interval '%d ms'", began, 2*timeout.Milliseconds()+500)) != "t" {
			return fmt.Errorf("not yet")
		}
		return nil
	})
	if now := pg.Walsender(); now != pid {
		t.Errorf("connection of the paused connector has changed from process %d to %d", pid, now)
	}
	if now := pg.Confirmed(); now != stood {
		t.Errorf("slot of the paused connector has advanced from %s to %s", stood, now)
	}
	w.want("r1 r2 r3")
	w.d.Kill()
	w.d.Start()
	w.d.WaitTasks(w.connector, 1, "PAUSED")
	w.want("r1 r2 r3")
	w.put("resume", 202)
	w.wantUpTo(20003)
	pg.WaitConfirmed(pg.LSN())
}

func TestCDCKilledInALargeTransaction(t *testing.T) {
	t.Parallel()
	rnd := jobs.Seeded(t)
	pg := harness.SharedPostgres(t)
	w := captureItems(t, pg, harness.Config{"max.queue.size.in.bytes": "65536"})
	w.killedInLargeTransactions(rnd)
}

func TestCDCStopResumeAndRestart(t *testing.T) {
	t.Parallel()
	pg := harness.SharedPostgres(t)
	w := captureItems(t, pg, nil)
	w.insert(4)
	w.want("r1 r2 r3 c4")
	w.stop()
	if pid := pg.Walsender(); pid != 0 {
		t.Errorf("the connector is stopped, but process %d uses its slot", pid)
	}
	w.insert(5)
	w.put("resume", 202)
	w.want("r1 r2 r3 c4 c5")

	old := pg.WaitWalsender(0)
	w.d.Must(204, "POST", "/connectors/"+w.connector+"/tasks/0/restart", nil)
	pg.WaitWalsender(old)
	w.insert(6)
	w.want("r1 r2 r3 c4 c5 c6")

	w.d.Must(204, "DELETE", "/connectors/"+w.connector, nil)
	w.insert(7)
	w.d.Create(w.connector, w.config(nil)) // offsets and slot are kept when a connector is deleted
	w.want("r1 r2 r3 c4 c5 c6 c7")
}

func TestCDCResetOffsets(t *testing.T) {
	for _, c := range []struct {
		mode   string
		extra  harness.Config
		before string // expected events after id 4 was inserted
		after  string // additional events: id 5 was inserted while the connector was stopped, id 6 afterwards
	}{
		{mode: "initial", before: "r1 r2 r3 c4", after: "r1 r2 r3 r4 r5 c6"},
		{mode: "always", before: "r1 r2 r3 c4", after: "r1 r2 r3 r4 r5 c6"},
		{mode: "when_needed", before: "r1 r2 r3 c4", after: "r1 r2 r3 r4 r5 c6"},
		{mode: "initial_only", before: "r1 r2 r3", after: "r1 r2 r3 r4 r5"},
		{mode: "no_data", before: "c4", after: "c5 c6"}, // streaming starts at the slot, which has confirmed id 4
		{mode: "configuration_based", before: "c4", after: "c5 c6", extra: harness.Config{"snapshot.mode.configuration.based.start.stream": "true"}},
	} {
		t.Run(c.mode, func(t *testing.T) {
			t.Parallel()
			pg := harness.SharedPostgres(t)
			pg.Do(itemsDDL)
			w := &itemsCapture{t: t, pg: pg, d: harness.Start(t, harness.Settings{})}
			w.connector = w.d.Name("items")
			w.topic = w.connector + ".public.items"
			w.d.CreateTopic(w.topic, 1)
			config := w.config(c.extra)
			config["snapshot.mode"] = c.mode
			w.d.Create(w.connector, config)
			w.waitSnapshot(c.mode, "r1 r2 r3")
			w.insert(4)
			w.want(c.before)
			if c.mode != "initial_only" {
				pg.WaitConfirmed(pg.LSN())
			}
			w.stop()
			w.d.Must(200, "DELETE", "/connectors/"+w.connector+"/offsets", nil)
			w.insert(5)
			w.put("resume", 202)
			w.waitSnapshot(c.mode, c.before+" r1 r2 r3 r4 r5")
			w.insert(6)
			w.want(c.before + " " + c.after)
		})
	}
}

func TestCDCLostSlot(t *testing.T) {
	for _, c := range []struct {
		name string
		lose func(w *itemsCapture)
	}{
		{"while the daemon is dead", func(w *itemsCapture) {
			w.d.Kill()
			w.dropSlot()
			w.d.Start()
		}},
		{"while it is active", func(w *itemsCapture) { w.dropSlot() }},
		{"created again", func(w *itemsCapture) {
			w.d.Kill()
			w.dropSlot()
			w.insert(90)
			w.pg.Do("SELECT pg_create_logical_replication_slot('" + w.pg.Slot + "', 'pgoutput')")
			w.d.Start()
		}},
		{"advanced manually", func(w *itemsCapture) {
			w.d.Kill()
			w.freeSlot()
			w.insert(90)
			w.pg.Do("SELECT pg_replication_slot_advance('" + w.pg.Slot + "', pg_current_wal_lsn())")
			w.d.Start()
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			pg := harness.SharedPostgres(t)
			w := captureItems(t, pg, nil)
			w.insert(4)
			w.want("r1 r2 r3 c4")
			w.d.WaitCaptured(pg, w.connector)
			c.lose(w)
			w.waitFailed("replication slot \"" + pg.Slot + "\"")
			w.waitFailed("slot.lost.policy=resnapshot")
			w.insert(5)
			if got := w.events(); got != "r1 r2 r3 c4" {
				t.Fatalf("connector without its slot has written %s", got)
			}
			w.d.Must(200, "PATCH", "/connectors/"+w.connector+"/config", map[string]string{"slot.lost.policy": "resnapshot"})
			want := "r1 r2 r3 c4 r1 r2 r3 r4 r5 c6"
			if c.name == "advanced manually" || c.name == "created again" {
				want = "r1 r2 r3 c4 r1 r2 r3 r4 r90 r5 c6"
			}
			w.want(strings.TrimSuffix(want, " c6"))
			w.insert(6)
			w.want(want)
			pg.WaitConfirmed(pg.LSN())
		})
	}
}

// secondDaemon starts another daemon with a connector that has the slot and the offset of the first one. It waits for the
// slot.
func secondDaemon(t *testing.T, first *itemsCapture, extra harness.Config) *itemsCapture {
	t.Helper()
	pg, d := first.pg, harness.Start(t, harness.Settings{})
	pid := pg.WaitWalsender(0)
	w := &itemsCapture{t: t, pg: pg, d: d, connector: first.connector, topic: first.topic}
	w.d.CreateTopic(w.topic, 1)
	first.put("pause", 202) // so that the slot does not pass the offset
	defer first.put("resume", 202)
	first.d.WaitTasks(first.connector, 1, "PAUSED")
	var stored struct{ Offsets json.RawMessage }
	if err := json.Unmarshal([]byte(first.d.Must(200, "GET", "/connectors/"+first.connector+"/offsets", nil)), &stored); err != nil {
		t.Fatal(err)
	}
	w.d.Must(201, "POST", "/connectors", map[string]any{"name": w.connector, "config": w.config(extra), "initial_offsets": stored.Offsets})
	w.d.Eventually("the second daemon reports who uses the slot", func() error {
		if text := fmt.Sprintf(`replication slot \"%s\" is active for PID %d`, pg.Slot, pid); !strings.Contains(w.d.Output(), text) {
			return fmt.Errorf("log does not contain %s", text)
		}
		return nil
	})
	w.d.WaitTasks(w.connector, 1, "RUNNING")
	if now := pg.Walsender(); now != pid {
		t.Errorf("slot was used by process %d and is now used by %d", pid, now)
	}
	return w
}

func TestCDCSecondDaemonTakesOverSlot(t *testing.T) {
	t.Parallel()
	pg := harness.SharedPostgres(t)
	stays := harness.Config{"lsn.flush.mode": "manual"} // the slot does not advance
	first := captureItems(t, pg, stays)
	second := secondDaemon(t, first, stays)
	first.insert(4)
	first.want("r1 r2 r3 c4")
	if got := second.events(); got != "" {
		t.Errorf("the second daemon has %s while the first uses the slot", got)
	}
	first.d.Kill()
	first.insert(5)
	second.want("c4 c5")
	second.d.WaitTasks(second.connector, 1, "RUNNING")
}

func TestCDCSecondDaemonDetectsMissedChanges(t *testing.T) {
	t.Parallel()
	pg := harness.OwnPostgres(t, pgtest.Options{}) // WAL of other tests would advance the slot
	first := captureItems(t, pg, nil)
	second := secondDaemon(t, first, nil)
	first.insert(4)
	first.want("r1 r2 r3 c4")
	pg.WaitConfirmed(pg.LSN())
	second.waitFailed("set another slot.name")
	first.insert(5)
	first.want("r1 r2 r3 c4 c5")
	if got := second.events(); got != "" {
		t.Errorf("the second daemon has %s, which may have gaps", got)
	}
}
