// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// bigRow is a row of the table in TestCDCKilledInALargeSnapshot.
type bigRow struct {
	ID int64
	V  string
}

// bigEvents is the result of applying all records of the table, with the number of rows from the
// first snapshot and of those that were read by key.
type bigEvents struct {
	state         map[int64]string
	first, chunks int
}

func bigEventsOf(t *testing.T, records []harness.Record) bigEvents {
	t.Helper()
	out := bigEvents{state: map[int64]string{}}
	for _, r := range records {
		var key struct{ ID int64 }
		var v struct {
			Op     string
			After  *bigRow
			Source struct{ Snapshot string }
		}
		if err := json.Unmarshal([]byte(r.Key), &key); err != nil {
			t.Fatalf("%v: %s", err, r.Key)
		}
		if err := json.Unmarshal([]byte(r.Value), &v); err != nil {
			t.Fatalf("%v: %s", err, r.Value)
		}
		switch {
		case v.Op == "r" && v.Source.Snapshot == "incremental":
			out.chunks++
		case v.Op == "r":
			out.first++
		}
		if v.After == nil {
			delete(out.state, key.ID)
			continue
		}
		out.state[key.ID] = v.After.V
	}
	return out
}

// changeBig updates and deletes rows, moves some to the end of the table, and adds new ones.
func changeBig(pg *harness.Postgres, rnd *rand.Rand, rows int) {
	for range 20 {
		id := rnd.IntN(rows)
		pg.Do(fmt.Sprintf("UPDATE big SET v = v || '+' WHERE id %% 500 = %d; DELETE FROM big WHERE id = %d; UPDATE big SET id = %d + (SELECT max(id) FROM big) WHERE id = %d; INSERT INTO big VALUES (%d, 'new') ON CONFLICT DO NOTHING",
			id%500, id, 1+rnd.IntN(1000), rnd.IntN(rows), rnd.IntN(rows)))
	}
}

// TestCDCKilledInALargeSnapshot kills the daemon several times during a snapshot, and changes rows
// before each restart. In the end, the records must result in the table. Each row may be read at
// most once in the first snapshot and once by key, except for one chunk per kill. Without transactions,
// more rows are repeated.
func TestCDCKilledInALargeSnapshot(t *testing.T) {
	t.Parallel()
	for _, delivery := range []string{"exactly-once", "at-least-once"} {
		t.Run(delivery, func(t *testing.T) {
			t.Parallel()
			killInALargeSnapshot(t, delivery)
		})
	}
}

func killInALargeSnapshot(t *testing.T, delivery string) {
	t.Helper()
	const rows, part = 20_000, 500
	rnd := jobs.Seeded(t)
	pg := harness.SharedPostgres(t)
	pg.Do(fmt.Sprintf("CREATE TABLE big (id bigint PRIMARY KEY, v text); INSERT INTO big SELECT i, 'v' || i FROM generate_series(0, %d) i", rows-1))
	d := harness.Start(t, harness.Settings{})
	connector := d.Name("big")
	topic := connector + ".public.big"
	d.CreateTopic(topic, 1)
	c := pg.Source(connector)
	c["table.include.list"], c["tombstones.on.delete"], c["incremental.snapshot.chunk.size"] = "public.big", "false", fmt.Sprint(part)
	c["delivery"] = delivery
	d.Must(201, "POST", "/connectors", map[string]any{"name": connector, "config": c, "initial_state": "STOPPED"})
	d.Kill()
	d.Set("task.transaction.max.bytes", "65536") // a few hundred rows
	points := slices.DeleteFunc(slices.Clone(jobs.TaskPoints), func(point string) bool { return point == "during-endtxn" && delivery == "at-least-once" })
	kills := cdcKills(t)
	for n := range kills {
		d.SetCrash(points[rnd.IntN(len(points))], 2+rnd.IntN(3))
		d.Launch()
		if n == 0 {
			d.WaitReady()
			d.Must(202, "PUT", "/connectors/"+connector+"/resume", nil)
		}
		d.WaitExit()
		changeBig(pg, rnd, rows)
	}
	d.SetEnv()
	d.Start()
	d.WaitCaptured(pg, connector)
	got := bigEventsOf(t, d.Read(topic))
	t.Logf("%d rows in the first snapshot, %d by key", got.first, got.chunks)
	if delivery == "at-least-once" {
		checkBig(t, pg, got.state)
		return
	}
	if got.first >= rows || got.chunks == 0 {
		t.Fatalf("no kill during the first snapshot, which has %d rows; %d were read by key", got.first, got.chunks)
	}
	if most := rows + kills*(part+20*4); got.chunks > most {
		t.Errorf("%d rows read by key, want at most %d", got.chunks, most)
	}
	checkBig(t, pg, got.state)
}

func checkBig(t *testing.T, pg *harness.Postgres, state map[int64]string) {
	t.Helper()
	wrong := 0
	table := pg.Rows("SELECT id, v FROM big")
	for _, row := range table {
		var id int64
		if _, err := fmt.Sscan(row[0], &id); err != nil {
			t.Fatal(err)
		}
		if v, ok := state[id]; !ok || v != row[1] {
			wrong++
			t.Logf("row %d is %q, but %q (%t) according to the records", id, row[1], v, ok)
		}
	}
	if wrong > 0 || len(state) != len(table) {
		t.Errorf("%d rows differ; table has %d rows, records result in %d", wrong, len(table), len(state))
	}
}
