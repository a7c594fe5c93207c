// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// Two Repartition steps follow each other, and the first has partitions that no key leads to. They do
// not hold back the second one, although the input never rests.
func TestEmptyPartitionsBetweenTwoRepartitionSteps(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	in, out, job := d.Name("sales"), d.Name("totals"), d.Name("job")
	d.CreateTopic(in, 2)
	d.CreateTopic(out, 1)
	window := func(alias, group, aggregates string) []string {
		return []string{alias, "type", "Window", "size.ms", "1000", "grace.ms", "0", "group.by", group, "emit", "final", "aggregates", aggregates}
	}
	d.Create(job, streamJob(in, out,
		[]string{"region", "type", "Repartition", "group.by", "value.region", "partitions", "4", "idle.ms", "500"},
		window("perregion", "key", "n=count()"),
		[]string{"all", "type", "Repartition", "group.by", "none", "idle.ms", "500"},
		window("total", "none", "n=sum(n)")))
	start := time.Now().Add(-time.Hour).Truncate(time.Second)
	second := 0
	d.Eventually("windows over all regions", func() error {
		var records []harness.Record
		at := start.Add(time.Duration(second) * time.Second)
		for i := range 10 {
			records = append(records, harness.Record{Key: fmt.Sprint(i), Timestamp: at, Value: fmt.Sprintf(`{"region":"r%d"}`, i%2)})
		}
		second++
		d.Produce(in, records...)
		if n := len(d.Read(out)); n < 5 {
			return fmt.Errorf("%d windows after %d seconds of input", n, second)
		}
		return nil
	})
	for i, row := range d.Read(out) {
		var v struct {
			Start int64 `json:"window_start"`
			N     int
		}
		if err := json.Unmarshal([]byte(row.Value), &v); err != nil || v.N != 10 || v.Start != start.Add(time.Duration(i)*time.Second).UnixMilli() {
			t.Fatalf("window %d is %s", i, row.Value)
		}
	}
}

// All partitions rest for longer than idle.ms, and then get a backlog at the same time, of which the task
// reads one partition after the other. No record of it is late.
func TestBacklogAfterARestIsComplete(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	in, out, job := d.Name("payments"), d.Name("sums"), d.Name("job")
	d.CreateTopic(in, 3)
	d.CreateTopic(out, 1)
	d.Create(job, streamJob(in, out,
		[]string{"all", "type", "Repartition", "group.by", "none", "idle.ms", "5000"},
		[]string{"sum", "type", "Window", "size.ms", "1000", "grace.ms", "0", "group.by", "none", "emit", "final", "aggregates", "n=count()"}))
	at := time.Now().Add(-3 * time.Hour).Truncate(time.Second)
	const seconds = 1000
	windows := 0
	for round := range 2 {
		var records []harness.Record
		for range seconds {
			for key := range 30 {
				records = append(records, harness.Record{Key: fmt.Sprint(key), Timestamp: at, Value: `{}`})
			}
			at = at.Add(time.Second)
		}
		d.ProduceAtOnce(in, records...)
		windows += seconds
		for _, row := range d.WaitCount(out, windows-1) { // the last one is still open
			if !strings.Contains(row.Value, `"n":30`) {
				t.Fatalf("round %d: a window is %s", round, row.Value)
			}
		}
		d.Eventually("all partitions are idle", func() error {
			records := d.Read(d.Name("group") + "-" + job + "-all-repartition")
			idle := map[byte]bool{}
			for _, r := range records {
				idle[r.Value[1]] = r.Value[0] == 3
			}
			for p := range byte(3) {
				if !idle[p] {
					return fmt.Errorf("partition %d is not", p)
				}
			}
			return nil
		})
	}
}

// The table of a Join after a Repartition is read before the topic of the connector exists. The offsets of the table are no reason to
// expect state of the steps before it.
func TestTopicIsCreatedAfterTheTableOfALaterStep(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	orders, customers, out, name := d.Name("orders"), d.Name("customers"), d.Name("out"), d.Name("job")
	d.CreateTopic(customers, 2)
	d.Produce(customers, harness.Record{Key: "a", Value: `{"name":"Ann"}`}, harness.Record{Key: "b", Value: `{"name":"Bob"}`}, harness.Record{Key: "c", Value: `{"name":"Cem"}`})
	config := streamJob(orders, out,
		[]string{"customer", "type", "Repartition", "group.by", "value.customer", "partitions", "2"},
		[]string{"name", "type", "Join", "with", customers, "as", "table", "value", `{"name": right.name}`})
	config["refresh.topics.interval.ms"] = "200"
	d.Create(name, config)
	d.Eventually("the offsets of the table are committed", func() error {
		if offsets := d.Must(200, "GET", "/connectors/"+name+"/offsets", nil); !strings.Contains(offsets, customers) {
			return fmt.Errorf("the offsets are %s", offsets)
		}
		return nil
	})
	d.CreateTopic(orders, 2)
	d.Produce(orders, harness.Record{Key: "1", Value: `{"customer":"a"}`}, harness.Record{Key: "2", Value: `{"customer":"b"}`}, harness.Record{Key: "3", Value: `{"customer":"c"}`})
	d.WaitCount(out, 3)
}

// A Repartition step brings records to the partitions in which producers put the rows of a table. A record
// that the join refuses is in the dead letter queue, with its position in the topic between the steps.
func TestJoinAfterRepartition(t *testing.T) {
	t.Parallel()
	r := jobs.Seeded(t)
	d := harness.Start(t, harness.Settings{})
	orders, customers, out, errorTopic, name := d.Name("orders"), d.Name("customers"), d.Name("out"), d.Name("errors"), d.Name("job")
	d.CreateTopic(orders, 3)
	d.CreateTopic(customers, 2)
	d.CreateTopic(out, 1)
	var rows []harness.Record
	for i := range 20 {
		rows = append(rows, harness.Record{Key: fmt.Sprintf("c%d", i), Value: fmt.Sprintf(`{"name":"n%d"}`, i)})
	}
	d.Produce(customers, rows...)
	config := streamJob(orders, out,
		[]string{"customer", "type", "Repartition", "group.by", "value.customer", "partitions", "2"},
		[]string{"name", "type", "Join", "with", customers, "as", "table", "kind", "left", "value", `{"id": left.id, "customer": left.customer, "name": right.name, "part": 100 / left.of}`})
	config["errors.tolerance"], config["errors.deadletterqueue.topic.name"] = "all", errorTopic
	config["errors.deadletterqueue.topic.replication.factor"], config["errors.deadletterqueue.context.headers.enable"] = "1", "true"
	d.Create(name, config)
	id := 0
	feed := func(n int) {
		var records []harness.Record
		for range n { // of them 1 in 20 is of=0, by which the join cannot divide
			records = append(records, harness.Record{Key: fmt.Sprint(id), Value: fmt.Sprintf(`{"id":%d,"customer":"c%d","of":%d}`, id, r.IntN(20), r.IntN(20))})
			id++
		}
		if d.Running() {
			_ = d.TryProduce(orders, records...) // the daemon may have been killed in the meantime
		}
	}
	for range testkit.Kills(t, 3) {
		jobs.KillAt(t, d, jobs.Job{Feed: feed}, r, jobs.TaskPoints[r.IntN(len(jobs.TaskPoints))])
	}
	d.SetEnv()
	d.Start()
	feed(100)
	all, bad := d.Read(orders), 0
	for _, order := range all {
		if strings.HasSuffix(order.Value, `"of":0}`) {
			bad++
		}
	}
	seen := map[int]bool{}
	for _, row := range d.WaitCount(out, len(all)-bad) {
		var v struct {
			ID             int
			Customer, Name string
		}
		if err := json.Unmarshal([]byte(row.Value), &v); err != nil || seen[v.ID] || v.Name != "n"+strings.TrimPrefix(v.Customer, "c") {
			t.Fatalf("%s (%v, twice: %v)", row.Value, err, seen[v.ID])
		}
		seen[v.ID] = true
	}
	for _, e := range d.WaitCount(errorTopic, bad) {
		topic, _ := e.Header("__connect.errors.topic")
		partition, _ := e.Header("__connect.errors.partition")
		if !strings.HasSuffix(topic, "-customer-repartition") || partition == "-1" || !strings.Contains(e.Value, `"of":0`) {
			t.Errorf("the error record is %+v", e)
		}
	}
}
