// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"slices"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// cdcKills returns the number of kills per crash point for change data capture. It is lower than
// elsewhere because each kill takes longer.
func cdcKills(t *testing.T) int { return testkit.Kills(t, 2) }

func avroSource(pg *harness.Postgres, prefix string) harness.Config {
	c := pg.Source(prefix)
	c["table.include.list"] = "public.orders"
	c["schema.name.adjustment.mode"] = "avro"
	for _, of := range []string{"key", "value"} {
		delete(c, of+".converter.schemas.enable")
		delete(c, of+".converter.replace.null.with.default")
		c[of+".converter"] = "io.confluent.connect.avro.AvroConverter"
	}
	return c
}

// avroEvents decodes the records of the orders table. It checks their keys, and that each delete is
// followed by a tombstone.
func avroEvents(t *testing.T, s *schemas, records []harness.Record) []jobs.OrderEvent {
	t.Helper()
	var out []jobs.OrderEvent
	for i, r := range records {
		key := s.key(r.Key)
		if r.NullValue {
			if i == 0 || records[i-1].NullValue || out[len(out)-1].Op != "d" || out[len(out)-1].Before.ID != key {
				t.Errorf("record %d is a tombstone for %d without a delete before it", i, key)
			}
			continue
		}
		if len(out) > 0 && out[len(out)-1].Op == "d" && !records[i-1].NullValue {
			t.Errorf("delete before record %d has no tombstone", i)
		}
		e := s.event(r.Value)
		row := e.After
		if e.Op == "d" {
			row = e.Before
		}
		if row == nil || row.ID != key {
			t.Errorf("record %d has the key %d: %s", i, key, e.Change())
		}
		out = append(out, e)
	}
	return out
}

func TestCDCOrdersAsAvro(t *testing.T) {
	t.Parallel()
	rnd := jobs.Seeded(t)
	pg := harness.SharedPostgres(t)
	w := jobs.WriteOrders(t, pg, rnd)
	d := harness.Start(t, harness.Settings{})
	topic := d.Name("shop") + ".public.orders"
	d.Create(d.Name("shop"), avroSource(pg, d.Name("shop")))
	d.WaitCaptured(pg, d.Name("shop"))
	d.WaitCount(topic, len(w.Initial))

	w.Feed(t, 30)
	d.WaitCaptured(pg, d.Name("shop"))
	before := len(d.Read(topic))
	alterWhileWriting(t, pg, w)
	d.WaitCaptured(pg, d.Name("shop"))
	w.Conn.Close(t.Context())

	s := schemasOf(t, d)
	records := d.Read(topic)
	events := avroEvents(t, s, records)
	w.Check(t, events)

	subject := topic + "-value"
	if v := s.versions(subject); !slices.Equal(v, []int{1, 2}) {
		t.Fatalf("versions of %s are %v, want 1 and 2", subject, v)
	}
	var level struct{ CompatibilityLevel string }
	if s.get("/config", &level); level.CompatibilityLevel != "BACKWARD" {
		t.Errorf("compatibility is %s", level.CompatibilityLevel)
	}
	second := s.version(subject, 2)
	old := 0
	for i, r := range records {
		if r.NullValue {
			continue
		}
		e, again := s.event(r.Value), s.eventAs(second, r.Value)
		if again.After == nil {
			continue
		}
		if e.After.Delivery == nil {
			old++
			if again.After.Delivery != 0 {
				t.Errorf("record %d decoded with the second version is %s, want delivery 0", i, again.After)
			}
			again.After.Delivery = nil
		}
		if e.Change() != again.Change() {
			t.Errorf("record %d is %s, but %s with the second version", i, e.Change(), again.Change())
		}
	}
	if old < before/2 || old == len(records) {
		t.Errorf("%d of %d records have the first version", old, len(records))
	}
}

// alterWhileWriting adds a column between two changes while the writer is active.
func alterWhileWriting(t *testing.T, pg *harness.Postgres, w *jobs.OrdersWriter) {
	t.Helper()
	altered := make(chan error, 1)
	go func() {
		altered <- pg.Exec(t.Context(), pg.DB, "ALTER TABLE orders ADD COLUMN delivery_id int NOT NULL DEFAULT 0")
	}()
	for writing := true; writing; {
		w.Feed(t, 1)
		select {
		case err := <-altered:
			if err != nil {
				t.Fatal(err)
			}
			writing = false
		default:
		}
	}
	w.Feed(t, 30)
}

// ordersJob captures the orders table as Avro.
func ordersJob(t *testing.T, d *harness.Daemon, pg *harness.Postgres, w *jobs.OrdersWriter) jobs.Job {
	connector := d.Name("shop")
	topic := connector + ".public.orders"
	d.CreateTopic(topic, 1)
	d.Create(connector, avroSource(pg, connector))
	return jobs.Job{
		Feed: func(n int) { w.Feed(t, n) },
		Check: func() {
			t.Helper()
			d.WaitCaptured(pg, connector)
			w.Check(t, avroEvents(t, schemasOf(t, d), d.Read(topic)))
		},
	}
}

func TestCDCKilledAtNamedPoints(t *testing.T) {
	for _, point := range jobs.CrashPoints {
		if point == "in-apply" || point == "during-restore" {
			continue // reached by stateful transforms only; see TestCDCKilledWithState
		}
		t.Run(point, func(t *testing.T) {
			t.Parallel()
			rnd := jobs.Seeded(t)
			pg := harness.SharedPostgres(t)
			w := jobs.WriteOrders(t, pg, rnd)
			d := harness.Start(t, harness.Settings{})
			jobs.KillAndCheck(t, d, ordersJob(t, d, pg, w), rnd, point, cdcKills(t))
		})
	}
}

func TestCDCKilledWithState(t *testing.T) {
	for _, point := range []string{"in-apply", "during-restore", "after-commit"} {
		t.Run(point, func(t *testing.T) {
			t.Parallel()
			rnd := jobs.Seeded(t)
			pg := harness.SharedPostgres(t)
			w := jobs.WriteOrders(t, pg, rnd)
			d := harness.Start(t, harness.Settings{})
			jobs.KillAndCheck(t, d, jobs.CountedOrders(t, d, pg, w), rnd, point, cdcKills(t))
		})
	}
}
