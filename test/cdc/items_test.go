// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hamba/avro/v2"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// sessions returns the database sessions of the connector and what they wait for.
func (w *itemsCapture) sessions() string {
	w.t.Helper()
	var out []string
	for _, row := range w.pg.Rows(`SELECT concat_ws(' ', application_name, state, wait_event_type, wait_event) FROM pg_stat_activity
 WHERE application_name LIKE 'connectd %' AND datname = '` + w.pg.DB + "' ORDER BY 1") {
		out = append(out, strings.TrimPrefix(row[0], "connectd "+w.connector+" "))
	}
	return strings.Join(out, ", ")
}

// onceEach compares the keys in the topic with those in the table. If a snapshot was interrupted
// after some of its rows were committed, the rest is read by key.
func (w *itemsCapture) onceEach() error {
	most := 1
	if strings.Contains(w.d.Output(), "by key, concurrently with the stream") {
		most = 2
	}
	got := map[string]int{}
	for _, r := range w.d.Read(w.topic) {
		got[r.Key]++
	}
	for key, n := range got {
		if n > most {
			return fmt.Errorf("key %s occurs %d times", key, n)
		}
	}
	if want := w.pg.One("SELECT count(*) FROM items"); fmt.Sprint(len(got)) != want {
		return fmt.Errorf("got %d keys, want %s", len(got), want)
	}
	return nil
}

// consume reads n items, which must be in order, and returns when the fourth and the last one
// arrived.
func (w *itemsCapture) consume(n int) (first, last time.Time) {
	w.t.Helper()
	// The embedded broker builds responses in memory, so small ones are sufficient.
	cl, err := kgo.NewClient(kgo.SeedBrokers(w.d.Kafka), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(50*time.Millisecond),
		kgo.FetchMaxBytes(1<<20), kgo.FetchMaxPartitionBytes(1<<20),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{w.topic: {0: kgo.NewOffset().AtStart()}}))
	if err != nil {
		w.t.Fatal(err)
	}
	defer cl.Close()
	for got := 0; got < n; {
		ctx, cancel := context.WithTimeout(context.Background(), 2*harness.Patience)
		fetches := cl.PollFetches(ctx)
		late := ctx.Err()
		cancel()
		if late != nil {
			w.t.Fatalf("got %d of %d records: %v", got, n, late)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			got++
			if key := `{"id":` + strconv.Itoa(got) + `}`; string(r.Key) != key {
				w.t.Fatalf("record %d has key %s, want %s", got, r.Key, key)
			}
			if got == 4 {
				first = time.Now()
			}
		})
	}
	return first, time.Now()
}

// itemsCapture is a daemon that captures a table with the columns of a test, by default only
// integers.
type itemsCapture struct {
	t         *testing.T
	pg        *harness.Postgres
	d         *harness.Daemon
	connector string
	topic     string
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
	w.d.WaitState(w.connector, "STOPPED")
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
		point, nth := jobs.TaskPoints[rnd.IntN(len(jobs.TaskPoints))], 1+rnd.IntN(2)
		w.t.Logf("killed at %s:%d", point, nth)
		w.d.SetCrash(point, nth)
		w.d.Launch()
		w.d.WaitExit()
	}
	w.d.SetEnv()
	w.d.Start()
	w.d.WaitCaptured(w.pg, w.connector)
	w.wantUpTo(rows)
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

// rows returns the operation and row of all records, decoded with the schemas that they were
// written with.
func (w *itemsCapture) rows(s *schemas, column string) []string {
	w.t.Helper()
	var out []string
	for _, r := range w.d.Read(w.topic) {
		if r.NullValue {
			continue
		}
		var e struct {
			Op    string         `avro:"op"`
			After map[string]any `avro:"after"`
		}
		schema, data := s.split(r.Value)
		if err := avro.Unmarshal(schema, data, &e); err != nil {
			w.t.Fatalf("decode %q: %v", r.Value, err)
		}
		for _, row := range e.After { // the union contains the name of the record
			e.After, _ = row.(map[string]any)
		}
		out = append(out, e.Op+" "+text(e.After["id"])+" "+text(e.After[column]))
	}
	return out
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
	w.d.WaitCaptured(pg, w.connector)
	return w
}

// prepareItems creates the daemon and connector of captureItems without waiting for anything.
func prepareItems(t *testing.T, pg *harness.Postgres, s harness.Settings, extra harness.Config) *itemsCapture {
	t.Helper()
	w := &itemsCapture{t: t, pg: pg, d: harness.Start(t, s)}
	w.connector = w.d.Name("items")
	w.topic = w.connector + ".public.items"
	w.d.CreateTopic(w.topic, 1)
	w.d.Create(w.connector, w.config(extra))
	return w
}
