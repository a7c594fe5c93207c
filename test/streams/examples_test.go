// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/test/harness"
)

// event is a record of an example: its topic, key, age and value.
type event struct {
	topic, key string
	ago        time.Duration
	value      string
}

// The files of config/streams are posted as they are, but for the names of connector and topics.
func TestExamplesOfStreams(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	const m, h = time.Minute, time.Hour
	for i, c := range []struct {
		files, out string // the files are separated by spaces
		topics     []string
		in         []event
		want       []string
	}{
		{"paid", "transactions_aggregate", []string{"transactions"}, []event{
			{"transactions", "a", 60 * time.Second, `{"status":"Paid","total_paid":3}`},
			{"transactions", "b", 60 * time.Second, `{"status":"Paid","total_paid":6}`},
			{"transactions", "b", 60 * time.Second, `{"status":"Open","total_paid":100}`},
			{"transactions", "c", 30 * time.Second, `{"status":"Paid","total_paid":1}`},
		}, []string{`{"total":9,"n":2,"mean":4.5}`}},
		{"click-through", "click_through", []string{"searches", "clicks"}, []event{
			{"searches", "a", 40 * h, `{"id":1}`},
			{"clicks", "a", 40*h - m, `{}`},
			{"searches", "b", 40*h - m, `{"id":2}`},
			{"searches", "b", 40*h - 2*m, `{"id":3}`},
			{"searches", "a", 20 * h, `{"id":4}`},
			{"clicks", "a", 20 * h, `{}`},
		}, []string{`{"searches":1,"clicks":1,"rate":1.0}`, `{"searches":2,"clicks":0,"rate":0.0}`}},
		{"enrichment", "orders_with_names", []string{"profiles", "orders"}, []event{
			{"profiles", "a", 2 * m, `{"name":"Ann"}`},
			{"orders", "a", m, `{"order":1}`},
			{"orders", "b", m, `{"order":2}`},
		}, []string{`{"order":1,"name":"Ann"}`, `{"order":2,"name":null}`}},
		{"deduplicate", "events_once", []string{"events"}, []event{
			{"events", "a", m, `{"event_id":1}`},
			{"events", "a", m, `{"event_id":1}`},
			{"events", "a", m, `{"event_id":2}`},
		}, []string{`{"event_id":1}`, `{"event_id":2}`}},
		{"logins", "suspicious_logins", []string{"logins"}, []event{
			{"logins", "a", 4 * m, `{"ok":false}`},
			{"logins", "a", 3 * m, `{"ok":false}`},
			{"logins", "b", 3 * m, `{"ok":false}`},
			{"logins", "a", 2 * m, `{"ok":false}`},
			{"logins", "a", m, `{"ok":true}`},
			{"logins", "b", m, `{"ok":true}`},
		}, []string{`{"user":"a"}`}},
		{"order-events order-state", "orders_latest", []string{"order_commands", "order_events"}, []event{
			{"order_commands", "1", m, `{"command":"create","total":5}`},
			{"order_commands", "1", m, `{"command":"ship"}`},
			{"order_commands", "1", m, `{"command":"pay"}`},
		}, []string{`{"status":"created","version":1,"total":5}`, `{"status":"paid","version":2,"total":5}`}},
		{"readings readings-per-minute", "readings_per_minute", []string{"readings_raw", "readings", "readings_invalid"}, []event{
			{"readings_raw", "a", h, `{"id":1,"fahrenheit":50}`},
			{"readings_raw", "a", h, `{"id":1,"fahrenheit":50}`},
			{"readings_raw", "a", h, `{"id":2}`},
			{"readings_raw", "a", h, `{"id":3,"fahrenheit":212}`},
		}, []string{`{"mean":55.0,"highest":100.0}`}},
		{"readings readings-alerts", "readings_alerts", []string{"readings_raw", "readings", "readings_invalid"}, []event{
			{"readings_raw", "a", h, `{"id":1,"fahrenheit":212}`},
			{"readings_raw", "a", h, `{"id":2,"fahrenheit":230}`},
			{"readings_raw", "b", h, `{"id":3,"fahrenheit":50}`},
			{"readings_raw", "b", h, `{"id":4,"fahrenheit":212}`},
		}, []string{`{"id":1,"celsius":100.0}`, `{"id":4,"celsius":100.0}`}},
	} {
		t.Run(c.files, func(t *testing.T) {
			name := func(n string) string { return d.Name(strconv.Itoa(i) + n) }
			for _, topic := range append(c.topics, c.out) {
				d.CreateTopic(name(topic), 1)
			}
			now := time.Now()
			for _, e := range c.in {
				d.Produce(name(e.topic), harness.Record{Key: e.key, Timestamp: now.Add(-e.ago), Value: e.value})
			}
			files := strings.Fields(c.files)
			for _, file := range files {
				d.Must(201, "POST", "/connectors", exampleOfStreams(t, name, file, append(append(files, c.out), c.topics...)))
			}
			d.WaitCount(name(c.out), len(c.want))
			var got []string
			times := regexp.MustCompile(`"window_(start|end)":\d+,|,"since":\d+`)
			for _, r := range d.Read(name(c.out)) {
				got = append(got, times.ReplaceAllString(r.Value, ""))
				// A job that reads this topic next to the input finds equal keys.
				if strings.HasPrefix(r.Key, `"`) {
					t.Errorf("the key %s has quotes, which the keys of the input have not", r.Key)
				}
			}
			slices.Sort(got)
			if !slices.Equal(got, c.want) {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

// exampleOfStreams returns a file of config/streams with other names for connectors and topics.
func exampleOfStreams(t *testing.T, rename func(string) string, file string, names []string) string {
	t.Helper()
	body, err := os.ReadFile("../../config/streams/" + file + ".json")
	if err != nil {
		t.Fatal(err)
	}
	text := string(body)
	for _, name := range names {
		text = regexp.MustCompile(`("([a-z.]*name|topics?|with)": )"`+name+`"`).ReplaceAllString(text, `$1"`+rename(name)+`"`)
	}
	return text
}

// Orders of PostgreSQL meet the payments of a topic.
func TestExampleOfPostgresAndStream(t *testing.T) {
	t.Parallel()
	d, pg := harness.Start(t, harness.Settings{}), harness.SharedPostgres(t)
	pg.Do("CREATE TABLE orders (order_id int PRIMARY KEY, item text)")
	d.CreateTopic(d.Name("payments"), 3)
	var body struct {
		Name   string
		Config map[string]any
	}
	text := exampleOfStreams(t, d.Name, "orders-paid", []string{"orders-paid", "payments"})
	if err := json.Unmarshal([]byte(text), &body); err != nil {
		t.Fatal(err)
	}
	for k, v := range pg.Source(d.Name("shop")) {
		if _, set := body.Config[k]; set || strings.HasPrefix(k, "slot.") || strings.HasPrefix(k, "publication.") || k == "database.port" {
			body.Config[k] = v
		}
	}
	delete(body.Config, "database.password")
	d.Must(201, "POST", "/connectors", body)
	pg.Do("INSERT INTO orders VALUES (1, 'tea'), (2, 'milk')")
	d.Produce(d.Name("payments"), harness.Record{Key: `{}`, Timestamp: time.Now(), Value: `{"order_id":2,"amount":3}`})
	out := d.Name("shop") + ".public.orders"
	d.WaitCount(out, 1)
	if got, want := d.Values(out), []string{`{"order_id":2,"item":"milk","paid":3}`}; !slices.Equal(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}
