// SPDX-License-Identifier: Apache-2.0

package test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/internal/postgres/pgtest"
	"github.com/connectd/connectd/test/harness"
)

// itemsCapture is a daemon that captures a table with the columns of a test, by default only
// integers.
type itemsCapture struct {
	t         *testing.T
	pg        *harness.Postgres
	d         *harness.Daemon
	connector string
	topic     string
}

const itemsDDL = `CREATE TABLE items (id int PRIMARY KEY); CREATE TABLE other (id int, v text);
INSERT INTO items VALUES (1), (2), (3)`

// captureItems creates the connector and waits until the initial snapshot is complete.
func captureItems(t *testing.T, pg *harness.Postgres, extra harness.Config) *itemsCapture {
	t.Helper()
	return captureItemsWith(t, pg, harness.Settings{}, extra)
}

func captureItemsWith(t *testing.T, pg *harness.Postgres, s harness.Settings, extra harness.Config) *itemsCapture {
	t.Helper()
	pg.Do(itemsDDL)
	w := prepareItems(t, pg, s, extra)
	waitCaptured(t, w.d, pg, w.connector)
	return w
}

func (w *itemsCapture) config(extra harness.Config) harness.Config {
	c := w.pg.Source(w.connector)
	c["table.include.list"] = "public.items"
	maps.Copy(c, extra)
	return c
}

func (w *itemsCapture) insert(ids ...int) {
	w.t.Helper()
	for _, id := range ids {
		w.pg.Do(fmt.Sprintf("INSERT INTO items VALUES (%d)", id))
	}
}

// events returns the operation and id of each record.
func (w *itemsCapture) events() string {
	w.t.Helper()
	var out []string
	for _, r := range w.d.Read(w.topic) {
		var v struct {
			Op    string
			After struct{ ID int }
		}
		if err := json.Unmarshal([]byte(r.Value), &v); err != nil {
			w.t.Fatalf("%v: %s", err, r.Value)
		}
		out = append(out, fmt.Sprintf("%s%d", v.Op, v.After.ID))
	}
	return strings.Join(out, " ")
}

// want waits until the topic contains exactly these events.
func (w *itemsCapture) want(events string) {
	w.t.Helper()
	w.d.WaitCount(w.topic, len(strings.Fields(events)))
	if got := w.events(); got != events {
		w.t.Fatalf("got records %s, want %s", got, events)
	}
}

func (w *itemsCapture) put(action string, status int) {
	w.t.Helper()
	w.d.Must(status, "PUT", "/connectors/"+w.connector+"/"+action, nil)
}

// stop stops the connector and waits until its database connections are closed.
func (w *itemsCapture) stop() {
	w.t.Helper()
	w.put("stop", 204)
	waitState(w.d, w.connector, "STOPPED")
	w.d.WaitTasks(w.connector, 0, "")
	// The server needs a moment to end a session after the client has disconnected.
	w.d.Eventually("the connector has no connections", func() error {
		if n := w.pg.One("SELECT count(*) FROM pg_stat_activity WHERE application_name LIKE 'connectd %' AND datname = '" + w.pg.DB + "'"); n != "0" {
			return fmt.Errorf("the connector is stopped but has %s connections", n)
		}
		return nil
	})
}

// waitFailed waits until the task has failed with this reason.
func (w *itemsCapture) waitFailed(reason string) {
	w.t.Helper()
	w.d.Eventually("the task fails: "+reason, func() error {
		s, err := w.d.Status(w.connector)
		if err != nil || len(s.Tasks) != 1 {
			return fmt.Errorf("status %+v: %v", s, err)
		}
		if t := s.Tasks[0]; t.State != "FAILED" || !strings.Contains(t.Trace, reason) {
			return fmt.Errorf("task is %s: %s", t.State, t.Trace)
		}
		return nil
	})
}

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
	end, err := committedEnd(w.d, w.connector)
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

// wantUpTo waits for n records with the ids 1 to n in order.
func (w *itemsCapture) wantUpTo(n int) {
	w.t.Helper()
	for i, r := range w.d.WaitCount(w.topic, n) {
		if key := fmt.Sprintf(`{"id":%d}`, i+1); r.Key != key {
			w.t.Fatalf("record %d has key %s, want %s", i, r.Key, key)
		}
	}
}

// killedInLargeTransactions kills the daemon at random crash points, each time during a transaction
// that is written in many Kafka transactions. Each row must be captured once and in order.
func (w *itemsCapture) killedInLargeTransactions(rnd *rand.Rand) {
	w.t.Helper()
	const step = 10_000
	w.d.Kill()
	w.d.Set("task.transaction.max.bytes", "65536") // a few hundred rows
	rows := 3
	for range cdcKills(w.t) {
		w.pg.Do(fmt.Sprintf("INSERT INTO items SELECT generate_series(%d, %d)", rows+1, rows+step))
		rows += step
		point, nth := taskPoints[rnd.IntN(len(taskPoints))], 1+rnd.IntN(2)
		w.t.Logf("killed at %s:%d", point, nth)
		w.d.SetCrash(point, nth)
		w.d.Launch()
		w.d.WaitExit()
	}
	w.d.SetEnv()
	w.d.Start()
	waitCaptured(w.t, w.d, w.pg, w.connector)
	w.wantUpTo(rows)
}

func TestCDCKilledInALargeTransaction(t *testing.T) {
	t.Parallel()
	rnd := seeded(t)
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

// waitSnapshot waits for the rows of a snapshot or, in modes without one, until the connector is
// streaming.
func (w *itemsCapture) waitSnapshot(mode, events string) {
	w.t.Helper()
	if mode == "no_data" || mode == "configuration_based" {
		// A slot is in use while it is being made, too: only a started task has it.
		w.d.WaitTasks(w.connector, 1, "RUNNING")
		w.pg.WaitWalsender(0)
		return
	}
	w.want(events)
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
			waitCaptured(t, w.d, pg, w.connector)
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

// freeSlot terminates the connection that uses the slot and waits until the slot is inactive.
func (w *itemsCapture) freeSlot() {
	w.t.Helper()
	w.d.Eventually("the slot is free", func() error {
		if rows := w.pg.Rows("SELECT active_pid, pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE slot_name = '" + w.pg.Slot + "' AND active"); len(rows) > 0 {
			return fmt.Errorf("used by process %s", rows[0][0])
		}
		return nil
	})
}

// dropSlot drops the slot even if it is active.
func (w *itemsCapture) dropSlot() {
	w.t.Helper()
	w.d.Eventually("the slot is dropped", func() error {
		w.freeSlot()
		return w.pg.Exec(w.t.Context(), w.pg.DB, "SELECT pg_drop_replication_slot('"+w.pg.Slot+"')")
	})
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
