// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// streamJob is a stream job over JSON with these transforms, of which each is a list of name and
// value pairs that begins with its alias.
func streamJob(in, out string, steps ...[]string) harness.Config {
	c := harness.Config{
		"connector.class": "KafkaSource", "topics": in, "topic": out, "tasks.max": "2",
		"source.key.converter": "org.apache.kafka.connect.storage.StringConverter",
		"key.converter":        "org.apache.kafka.connect.json.JsonConverter", "key.converter.schemas.enable": "false",
		"value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false",
	}
	var aliases []string
	for _, s := range steps {
		aliases = append(aliases, s[0])
		for i := 1; i+1 < len(s); i += 2 {
			c["transforms."+s[0]+"."+s[i]] = s[i+1]
		}
	}
	c["transforms"] = strings.Join(aliases, ",")
	return c
}

// A backlog of three partitions is replayed in no order of time between them. Windows over all of
// them are complete all the same, and come once, also across kills.
func TestWindowsOverARepartitionedReplayAreComplete(t *testing.T) {
	t.Parallel()
	r := jobs.Seeded(t)
	d := harness.Start(t, harness.Settings{})
	in, out, job := d.Name("payments"), d.Name("sums"), d.Name("job")
	d.CreateTopic(in, 3)
	d.CreateTopic(out, 1)
	const each, windows = 3000, 1000
	start := time.Now().Add(-2 * time.Hour).Truncate(3 * time.Second)
	want := map[int64]int{}
	var records []harness.Record
	for i := range each {
		for p := range 3 {
			at := start.Add(time.Duration(i) * time.Second)
			want[at.Truncate(3*time.Second).UnixMilli()]++
			records = append(records, harness.Record{Key: fmt.Sprintf("k%d", r.IntN(1000)), Timestamp: at, Value: fmt.Sprintf(`{"n":%d}`, p)})
		}
	}
	d.Produce(in, records...)
	d.Create(job, streamJob(in, out,
		[]string{"all", "type", "Repartition", "group.by", "none", "idle.ms", "1000"},
		[]string{"sum", "type", "Window", "size.ms", "3000", "grace.ms", "0", "group.by", "none", "emit", "final", "aggregates", "n=count()"}))
	for range testkit.Kills(t, 3) {
		n := len(d.Read(out))
		d.Eventually("more windows", func() error {
			if now := len(d.Read(out)); now <= n && now < windows-1 {
				return fmt.Errorf("%d windows", now)
			}
			return nil
		})
		d.Kill()
		d.Start()
	}
	for _, row := range d.WaitCount(out, windows-1) {
		var v struct {
			Start int64 `json:"window_start"`
			N     int
		}
		if err := json.Unmarshal([]byte(row.Value), &v); err != nil {
			t.Fatal(err)
		}
		if want[v.Start] != v.N {
			t.Fatalf("the window at %d has %d records, want %d", v.Start, v.N, want[v.Start])
		}
		delete(want, v.Start)
	}
	if len(want) != 1 { // the last one is still open
		t.Errorf("%d windows are missing", len(want)-1)
	}
}

// No step has to follow a Repartition: the records go from the internal topic to the output.
func TestRepartitionCanBeTheLastStep(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	in, out, job := d.Name("in"), d.Name("out"), d.Name("job")
	d.CreateTopic(in, 2)
	d.Produce(in, harness.Record{Key: "a", Value: `{"user":"Ann"}`})
	config := streamJob(in, out, []string{"users", "type", "Repartition", "group.by", "value.user"})
	d.Create(job, config)
	if got := d.WaitCount(out, 1)[0]; got.Key != `"Ann"` || got.Value != `{"user":"Ann"}` {
		t.Errorf("got %+v", got)
	}
	config["transforms.users.partitions"] = "7"
	d.Must(200, "PUT", "/connectors/"+job+"/config", config)
	status := d.WaitTasks(job, 2, "FAILED")
	if trace := status.Tasks[0].Trace; !strings.Contains(trace, "Invalid value 7 for configuration transforms.users.partitions") {
		t.Error(trace)
	}
}

// Orders refer to customers by a number, and the keys of customers are texts, spread over partitions by their producer.
func TestOrdersMeetCustomersByAField(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	orders, customers, out, job := d.Name("orders"), d.Name("customers"), d.Name("out"), d.Name("job")
	d.CreateTopic(orders, 2)
	d.CreateTopic(customers, 3)
	var want []string
	for i := range 9 {
		d.Produce(customers, harness.Record{Key: fmt.Sprint(i), Value: fmt.Sprintf(`{"name":"n%d"}`, i)})
		d.Produce(orders, harness.Record{Key: fmt.Sprint("order", i), Value: fmt.Sprintf(`{"customer":%d}`, i)})
		want = append(want, fmt.Sprintf(`"%dn%[1]d"`, i))
	}
	join := []string{"name", "type", "Join", "with", customers, "as", "table", "on", "customer", "value", "string(left.customer) + right.name"}
	if status, answer, err := d.Call("PUT", "/connectors/"+job+"/config", streamJob(orders, out, join)); err != nil || status != 400 || !strings.Contains(answer, "add a Repartition step with group.by=customer right before") {
		t.Errorf("got %d %s %v", status, answer, err)
	}
	by := []string{"by", "type", "Repartition", "group.by", "value.customer", "partitions", "3"}
	misspelt := slices.Clone(join)
	misspelt[4] = d.Name("customres")
	d.Create(job, streamJob(orders, out, by, misspelt))
	if trace := d.WaitTasks(job, 2, "FAILED").Tasks[0].Trace; !strings.Contains(trace, "transforms.name.with: the topic does not exist (create it, or did you mean "+customers+"?)") {
		t.Error(trace)
	}
	d.Must(200, "PUT", "/connectors/"+job+"/config", streamJob(orders, out, by, join))
	d.WaitCount(out, len(want))
	got := d.Values(out)
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestStreamMeetsTableAndStream(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	clicks, users, views, out, job := d.Name("clicks"), d.Name("users"), d.Name("views"), d.Name("out"), d.Name("job")
	for _, topic := range []string{clicks, users, views} {
		d.CreateTopic(topic, 2)
	}
	d.CreateTopic(out, 1)
	now := time.Now().Add(-time.Minute).Truncate(time.Second)
	at := func(s int) time.Time { return now.Add(time.Duration(s) * time.Second) }
	d.Produce(users, harness.Record{Key: "a", Timestamp: at(50), Value: `{"name":"Ann"}`}, harness.Record{Key: "b", Timestamp: at(50), Value: `{"name":"Bob"}`})
	d.Produce(clicks, harness.Record{Key: "a", Timestamp: at(1), Value: `{"c":1}`}, harness.Record{Key: "b", Timestamp: at(2), Value: `{"c":2}`})
	d.Create(job, streamJob(clicks, out,
		[]string{"user", "type", "Join", "with", users, "as", "table", "value", `merge(left, {"who": right.name})`},
		[]string{"view", "type", "Join", "with", views, "within.ms", "5000", "grace.ms", "60000", "value", `{"who": left.who, "c": left.c, "v": right.v}`}))
	d.Eventually("the job reads its topics", func() error {
		status, answer, err := d.Call("GET", "/connectors/"+job+"/offsets", nil)
		if err == nil && (status != 200 || !strings.Contains(answer, users)) {
			err = fmt.Errorf("%d %s", status, answer)
		}
		return err
	})
	d.Produce(views, harness.Record{Key: "a", Timestamp: at(3), Value: `{"v":1}`}, harness.Record{Key: "b", Timestamp: at(20), Value: `{"v":2}`})
	d.WaitCount(out, 1)
	d.Kill()
	d.Start()
	d.Produce(users, harness.Record{Key: "b", Timestamp: at(51), Value: `{"name":"Bert"}`})
	d.Eventually("the new name is committed", func() error {
		_, answer, err := d.Call("GET", "/connectors/"+job+"/state/user/b", nil)
		if err == nil && !strings.Contains(answer, "Bert") {
			err = fmt.Errorf("%s", answer)
		}
		return err
	})
	d.Produce(clicks, harness.Record{Key: "b", Timestamp: at(18), Value: `{"c":3}`})
	want := []string{`{"who":"Ann","c":1,"v":1}`, `{"who":"Bert","c":3,"v":2}`}
	d.WaitCount(out, 2)
	if got := d.Values(out); !slices.Equal(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}

// A job that begins again reads its tables again, and not what is left between its steps. One whose
// state alone is emptied has its tables back as well.
func TestResetOfAStreamJob(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	in, users, out, job := d.Name("in"), d.Name("users"), d.Name("out"), d.Name("job")
	d.CreateTopic(in, 2)
	d.CreateTopic(users, 2)
	d.CreateTopic(out, 1)
	now := time.Now().Add(-time.Minute)
	d.Produce(users, harness.Record{Key: "a", Timestamp: now, Value: `{"name":"Ann"}`}, harness.Record{Key: "b", Timestamp: now, Value: `{"name":"Bob"}`})
	feed := func(keys ...string) {
		for _, k := range keys {
			now = now.Add(time.Second)
			d.Produce(in, harness.Record{Key: k, Timestamp: now, Value: `{"n":1}`})
		}
	}
	feed("a", "b", "a")
	d.Create(job, streamJob(in, out,
		[]string{"user", "type", "Join", "with", users, "as", "table", "value", `{"n": left.n, "name": right.name}`},
		[]string{"all", "type", "Repartition", "group.by", "value.name", "partitions", "2"},
		[]string{"sum", "type", "StatefulMap", "initial", "0", "next", "state + value.n", "emit", `key + ":" + string(state)`}))
	expect := func(want ...string) {
		t.Helper()
		d.WaitCount(out, len(want))
		got := d.Values(out)
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	first := []string{`"Ann:1"`, `"Ann:2"`, `"Bob:1"`}
	expect(first...)
	change := func(method, path string) {
		t.Helper()
		d.Must(204, "PUT", "/connectors/"+job+"/stop", nil)
		d.Eventually("the connector is stopped", func() error {
			if status, answer, err := d.Call(method, "/connectors/"+job+path, nil); err != nil || status != 200 {
				return fmt.Errorf("%d %s %v", status, answer, err)
			}
			return nil
		})
		d.Must(202, "PUT", "/connectors/"+job+"/resume", nil)
	}
	change("DELETE", "/offsets")
	expect(slices.Concat(first, first)...)
	change("DELETE", "/state")
	feed("b")
	expect(slices.Concat(first, first, []string{`"Bob:1"`})...)
}

// When no topic has records any more, the last windows close as well, once, and what comes later for
// them is late.
func TestLastWindowsCloseInSilence(t *testing.T) {
	for name, repartition := range map[string][]string{"windows": nil, "repartitioned": {"by", "type", "Repartition", "group.by", "value.k", "idle.ms", "200"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := harness.Start(t, harness.Settings{})
			in, out, job := d.Name("payments"), d.Name("sums"), d.Name("job")
			d.CreateTopic(in, 2)
			d.CreateTopic(out, 1)
			start := time.Now().Add(-time.Hour).Truncate(time.Minute)
			at := func(s int) time.Time { return start.Add(time.Duration(s) * time.Second) }
			record := func(key string, s int) harness.Record {
				return harness.Record{Key: key, Timestamp: at(s), Value: `{"k":"` + key + `"}`}
			}
			rows := func(want ...string) {
				t.Helper()
				var got []string
				for _, r := range d.WaitCount(out, len(want)) {
					var v struct {
						Start int64 `json:"window_start"`
						N     int
					}
					if err := json.Unmarshal([]byte(r.Value), &v); err != nil {
						t.Fatal(err)
					}
					got = append(got, fmt.Sprintf("%d:%d", (v.Start-start.UnixMilli())/1000, v.N))
				}
				slices.Sort(got)
				if !slices.Equal(got, want) {
					t.Fatalf("the windows are %v, want %v", got, want)
				}
			}
			steps := [][]string{{"sum", "type", "Window", "size.ms", "10000", "grace.ms", "0", "emit", "final", "close.idle.ms", "1000", "aggregates", "n=count()"}}
			if repartition != nil {
				steps = append([][]string{repartition}, steps...)
			}
			d.Create(job, streamJob(in, out, steps...))
			var first []harness.Record
			for _, key := range []string{"a", "b", "c", "d"} {
				first = append(first, record(key, 1), record(key, 2))
			}
			d.ProduceAtOnce(in, first...)
			rows("0:2", "0:2", "0:2", "0:2")
			d.Kill()
			d.Start()
			d.Produce(in, record("a", 3) /* late */, record("a", 11))
			rows("0:2", "0:2", "0:2", "0:2", "10:1")
		})
	}
}
