// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/test/harness"
)

// Windows over the rows of other windows close after those, so that they have all rows.
func TestWindowsOverWindowsCloseLast(t *testing.T) {
	for name, between := range map[string][][]string{"chain": nil, "repartitioned": {{"all", "type", "Repartition", "group.by", "none", "idle.ms", "200"}}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := harness.Start(t, harness.Settings{})
			in, out, job := d.Name("payments"), d.Name("sums"), d.Name("job")
			d.CreateTopic(in, 1)
			d.CreateTopic(out, 1)
			window := func(alias, size, idle, group, aggregates string) []string {
				return []string{alias, "type", "Window", "size.ms", size, "grace.ms", "0", "emit", "final", "close.idle.ms", idle, "group.by", group, "aggregates", aggregates}
			}
			group := "value.all"
			if between != nil {
				group = "none"
			}
			steps := append([][]string{window("perkey", "10000", "1500", "key", "n=count(),all=max(1)")}, between...)
			steps = append(steps, window("total", "60000", "500", group, "n=sum(n)"))
			start := time.Now().Add(-time.Hour).Truncate(time.Minute)
			var records []harness.Record
			for i := range 20 {
				records = append(records, harness.Record{Key: fmt.Sprint(i % 4), Timestamp: start.Add(time.Duration(i) * time.Second), Value: `{}`})
			}
			d.Produce(in, records...)
			d.Create(job, streamJob(in, out, steps...))
			if row := d.WaitCount(out, 1)[0]; !strings.Contains(row.Value, `"n":20`) {
				t.Errorf("the window over all rows is %s", row.Value)
			}
		})
	}
}

// Heartbeats of the connector are no records for the windows.
func TestWindowsOverATableCloseBetweenHeartbeats(t *testing.T) {
	t.Parallel()
	pg := harness.SharedPostgres(t)
	pg.Do(`CREATE TABLE orders (id int PRIMARY KEY, amount int); INSERT INTO orders VALUES (1, 5), (2, 7)`)
	d := harness.Start(t, harness.Settings{})
	c := pg.Source(d.Name("shop"))
	for k, v := range map[string]string{
		"table.include.list": "public.orders", "heartbeat.interval.ms": "300", "transforms": "changes,time,row,sum",
		"transforms.changes.type": "Filter", "transforms.changes.condition": "value.op != null",
		"transforms.time.type": "Map", "transforms.time.timestamp": "value.ts_ms",
		"transforms.row.type": "io.debezium.transforms.ExtractNewRecordState",
		"transforms.sum.type": "Window", "transforms.sum.size.ms": "86400000", "transforms.sum.grace.ms": "0", "transforms.sum.group.by": "none",
		"transforms.sum.emit": "final", "transforms.sum.close.idle.ms": "1500", "transforms.sum.aggregates": "total=sum(amount)",
	} {
		c[k] = v
	}
	d.Create(d.Name("job"), c)
	if row := d.WaitCount(d.Name("shop")+".public.orders", 1)[0]; !strings.Contains(row.Value, `"total":12`) {
		t.Errorf("the window is %s", row.Value)
	}
}

// What a StatefulMap waits for is emitted when no records come any more, and after that what the Hold after it has.
func TestStepsEndTheirWaitInSilence(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	in, out, job := d.Name("clicks"), d.Name("baskets"), d.Name("job")
	d.CreateTopic(in, 2)
	d.CreateTopic(out, 1)
	start := time.Now().Add(-time.Hour)
	for i := range 6 {
		user := fmt.Sprint("u", i%3)
		d.Produce(in, harness.Record{Key: user, Timestamp: start.Add(time.Duration(i) * time.Millisecond), Value: `{"user":"` + user + `"}`})
	}
	d.Create(job, streamJob(in, out,
		[]string{"user", "type", "Repartition", "group.by", "user", "partitions", "2", "idle", "200ms"},
		[]string{"basket", "type", "StatefulMap", "group.by", "user", "initial", "0", "next", "state + 1", "emit", "nil", "wake", "timestamp + 600000", "woken", "{'left': state}", "close.idle", "1s"},
		[]string{"latest", "type", "Hold", "for", "1s", "close.idle", "1s"}))
	users := map[string]bool{}
	for _, r := range d.WaitCount(out, 3) {
		users[r.Key] = true
		if r.Value != `{"left":2}` {
			t.Errorf("%s has %s", r.Key, r.Value)
		}
	}
	if len(users) != 3 {
		t.Errorf("rows of %v", users)
	}
}

// What earlier steps hold back is in the windows that close in silence, however long it would be held otherwise.
// What these steps remember beyond that stays: later records are not late.
func TestHeldRecordsAreInWindowsThatCloseInSilence(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	start := time.Now().Add(-30 * time.Minute).Truncate(time.Minute)
	count := []string{"sum", "type", "Window", "size.ms", "60000", "grace.ms", "3600000", "group.by", "none", "emit", "final", "close.idle.ms", "1000", "aggregates", "n=count()"}
	for name, steps := range map[string][][]string{
		"join":        {{"held", "type", "Join", "left", "value.n < 9", "right", "value.n == 9", "kind", "left", "within.ms", "3600000"}},
		"hold":        {{"held", "type", "Hold", "for.ms", "3600000", "group.by", "value.n"}},
		"distinct":    {{"held", "type", "Distinct", "id", "value.n", "within.ms", "3600000", "keep", "last"}},
		"match":       {{"held", "type", "Match", "define", "any=true", "pattern", "any", "within.ms", "60000", "grace.ms", "3600000"}},
		"window":      {{"held", "type", "Window", "size.ms", "1000", "grace.ms", "3600000", "emit", "final", "aggregates", "n=count()"}},
		"repartition": {{"held", "type", "Hold", "for.ms", "3600000", "group.by", "value.n"}, {"all", "type", "Repartition", "group.by", "none", "idle.ms", "200"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in, out := d.Name(name), d.Name(name+"-sums")
			d.CreateTopic(in, 1)
			d.CreateTopic(out, 1)
			feed := func(from time.Time) {
				var records []harness.Record
				for i := range 5 {
					records = append(records, harness.Record{Key: "k", Timestamp: from.Add(time.Duration(i) * time.Second), Value: fmt.Sprintf(`{"n":%d}`, i)})
				}
				d.Produce(in, records...)
			}
			feed(start)
			d.Create(d.Name(name+"-job"), streamJob(in, out, append(steps, count)...))
			if row := d.WaitCount(out, 1)[0]; !strings.Contains(row.Value, `"n":5`) {
				t.Errorf("the first window is %s", row.Value)
			}
			if name == "distinct" {
				return // the same ids are duplicates
			}
			feed(start.Add(time.Minute))
			if row := d.WaitCount(out, 2)[1]; !strings.Contains(row.Value, `"n":5`) {
				t.Errorf("the second window is %s", row.Value)
			}
		})
	}
}
