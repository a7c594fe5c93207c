// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/test/harness"
)

// A job over two topics counts all records of both backlogs, although it reads one topic faster than the other.
func TestWindowsOverTwoTopicsAreComplete(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	web, shop, out, job := d.Name("web"), d.Name("shop"), d.Name("sums"), d.Name("job")
	d.CreateTopic(web, 2)
	d.CreateTopic(shop, 2)
	d.CreateTopic(out, 1)
	const each, size = 3000, 10
	start := time.Now().Add(-2 * time.Hour).Truncate(time.Minute)
	for _, topic := range []string{web, shop} {
		var records []harness.Record
		for i := range each {
			records = append(records, harness.Record{Key: fmt.Sprint(i % 2), Timestamp: start.Add(time.Duration(i) * time.Second), Value: `{}`})
		}
		d.Produce(topic, records...)
	}
	c := streamJob(web+","+shop, out, []string{"sum", "type", "Window", "size.ms", fmt.Sprint(size * 1000), "grace.ms", "0", "emit", "final", "aggregates", "n=count()"})
	d.Create(job, c)
	const windows = 2 * (each/size - 1) // without the last one of each key
	for _, row := range d.WaitCount(out, windows) {
		var v struct {
			Start int64 `json:"window_start"`
			N     int
		}
		if err := json.Unmarshal([]byte(row.Value), &v); err != nil {
			t.Fatal(err)
		}
		if v.N != size {
			t.Fatalf("the window %s has %d records, want %d", row.Key, v.N, size)
		}
	}
}

// With fewer or more tasks, partitions move with the state and the positions of all their topics: each record
// meets the rows and records that another task has read, once.
func TestJoinsAfterAChangeOfTasks(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	orders, payments, users, out, job := d.Name("orders"), d.Name("payments"), d.Name("users"), d.Name("out"), d.Name("job")
	for _, topic := range []string{orders, payments, users} {
		d.CreateTopic(topic, 3)
	}
	d.CreateTopic(out, 1)
	start := time.Now().Add(-30 * time.Minute)
	const each = 30
	n := 0
	feed := func(topic string, from int) {
		var records []harness.Record
		for i := range each {
			n++
			records = append(records, harness.Record{Key: fmt.Sprint("k", i), Timestamp: start.Add(time.Duration(n) * time.Second), Value: fmt.Sprintf(`{"n":%d}`, from+i)})
		}
		d.Produce(topic, records...)
	}
	feed(users, 0)
	feed(payments, 0)
	c := streamJob(orders, out,
		[]string{"user", "type", "Join", "with", users, "as", "table", "value", `{"order": left.n, "user": right.n}`},
		[]string{"paid", "type", "Join", "with", payments, "within.ms", "3600000", "value", `[left.user, left.order, right.n]`})
	c["tasks.max"] = "3"
	d.Create(job, c)
	want := map[string]bool{}
	for round, tasks := range []string{"3", "1", "2", "3"} {
		if round > 0 {
			c["tasks.max"] = tasks
			d.Must(200, "PUT", "/connectors/"+job+"/config", c)
		}
		feed(orders, round*each)
		for i := range each {
			for paid := range round + 1 { // with each payment so far
				want[fmt.Sprintf("[%d,%d,%d]", i, round*each+i, paid*each+i)] = true
			}
		}
		d.WaitCount(out, len(want))
		if round < 3 {
			feed(payments, (round+1)*each)
			for i := range each {
				for order := range round + 1 {
					want[fmt.Sprintf("[%d,%d,%d]", i, order*each+i, (round+1)*each+i)] = true
				}
			}
		}
	}
	for _, v := range d.Values(out) {
		if !want[v] {
			t.Fatalf("%s is there twice, or should not be", v)
		}
		delete(want, v)
	}
	if len(want) > 0 {
		t.Errorf("%d results are missing", len(want))
	}
}

// Rows of a global table reach all task partitions, also those without records, and from a topic of which one
// partition is empty. If a topic of a join gets more partitions than the others, the job says what to do.
func TestGlobalTableAndAJoinedTopicThatGrows(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	orders, rates, payments, out, job := d.Name("orders"), d.Name("rates"), d.Name("payments"), d.Name("out"), d.Name("job")
	d.CreateTopic(orders, 3)
	d.CreateTopic(payments, 3)
	d.CreateTopic(rates, 2)
	d.CreateTopic(out, 1)
	now := time.Now().Add(-10 * time.Minute)
	row := func(topic, key, value string) {
		now = now.Add(time.Second)
		d.Produce(topic, harness.Record{Key: key, Timestamp: now, Value: value})
	}
	row(rates, "eur", `{"rate":1}`)
	row(orders, "a", `{"in":"eur"}`)
	c := streamJob(orders, out,
		[]string{"rate", "type", "Join", "with", rates, "as", "global", "on", "value.in", "value", `{"rate": right.rate}`},
		[]string{"paid", "type", "Join", "with", payments, "kind", "outer", "within", "1m", "value", `right.n ?? left.rate`, "close.idle", "500ms"})
	d.Create(job, c)
	d.WaitCount(out, 1)
	row(rates, "eur", `{"rate":2}`)
	d.Eventually("the new rate is committed everywhere", func() error {
		_, answer, err := d.Call("GET", "/connectors/"+job+"/state/rate/eur", nil)
		if err == nil && !strings.Contains(answer, "2") {
			err = fmt.Errorf("%s", answer)
		}
		return err
	})
	for _, key := range []string{"b", "c", "d", "e"} {
		row(orders, key, `{"in":"eur"}`)
	}
	d.WaitCount(out, 5)
	if got, want := d.Values(out), []string{"1", "2", "2", "2", "2"}; !slices.Equal(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
	harness.SetTopicPartitions(t, d.Kafka, payments, 4)
	d.Eventually("the task names the way out", func() error {
		_, answer, err := d.Call("GET", "/connectors/"+job+"/status", nil)
		if err == nil && !strings.Contains(answer, "partitions=4") {
			err = fmt.Errorf("%s", answer)
		}
		return err
	})
}
