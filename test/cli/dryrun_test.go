// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
)

// TestDryRunShowsRecordsAndWritesNothing reads topics of a running worker, for a source with a table and for a sink.
func TestDryRunShowsRecordsAndWritesNothing(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	c := harness.NewShell(t, d)
	people, orders, out := d.Name("people"), d.Name("orders"), d.Name("out")
	for _, topic := range []string{people, orders} {
		d.CreateTopic(topic, 1)
	}
	d.Produce(people, harness.Record{Key: "a", Value: `{"name":"Ann"}`})
	d.Produce(orders, harness.Record{Key: "a", Value: `{"n":1}`}, harness.Record{Key: "b", Value: `{"n":2}`}, harness.Record{Key: "c", Value: `{"n":3}`})
	write := func(name string, config map[string]any) {
		config["name"] = name
		text, err := json.Marshal(config)
		if err != nil {
			t.Fatal(err)
		}
		harness.WriteFile(t, filepath.Join(c.Dir, name+".json"), string(text))
	}
	const text = "org.apache.kafka.connect.storage.StringConverter"
	join := map[string]any{"type": "Join", "with": people, "as": "table", "kind": "left", "value": "merge(left, {'name': right.name})"}
	write("names", map[string]any{"connector.class": "KafkaSource", "topics": orders, "topic": out, "transforms": []any{join}})
	write("archive", map[string]any{"connector.class": "FileStreamSink", "topics": orders, "file": filepath.Join(c.Dir, "archive"), "key.converter": text, "value.converter": text})
	write("broken", map[string]any{"connector.class": "KafkaSource", "topics": orders, "topic": out, "transforms": []any{map[string]any{"type": "Filter", "condition": "value.n.x > 1"}}})
	write("misspelled", map[string]any{"connector.class": "KafkaSource", "topics": orders, "topic": out, "transforms": []any{map[string]any{"type": "Filter", "conditon": "value.n > 1"}}})
	write("pipe", map[string]any{"connector.class": "FileStreamSource", "file": filepath.Join(c.Dir, "lines"), "topic": out})
	shared := os.Getenv("CONNECTD_TEST_KAFKA") != "" // other tests create topics at the same time
	topics := func() []string {
		all, err := harness.ClusterAt(t, d.Kafka).Topics(t.Context())
		testkit.Must(t, err)
		all = slices.DeleteFunc(all, func(topic string) bool { return shared && !strings.HasPrefix(topic, d.Name("")) })
		return slices.Sorted(slices.Values(all))
	}
	before := topics()

	run := "connectd run --data-dir " + filepath.Join(d.Dir, "data") + " --dry-run "
	c.Want(0, run+"2 names.json", orders+"-0@0", `input a {"n":1}`, `join a {"n":1,"name":"Ann"}`, "output "+out, orders+"-0@1", `join b {"n":2,"name":null}`, "2 records of names were read")
	c.Want(0, run+"1 -o json archive.json", `"step":"output"`, `{\"n\":1}`)
	c.Want(1, run+"9 broken.json", "filter failed: ", "3 of 3 records failed")
	c.Want(0, run+"1 misspelled.json", `misspelled.json: warning: Unknown configuration "transforms.filter.conditon" (did you mean transforms.filter.condition?)`, "filter nothing")
	c.Want(2, "mkfifo lines && "+run+"1 pipe.json", "lines is a pipe")
	c.Want(2, run+"0 names.json", "must be the number of records")

	if after := topics(); !slices.Equal(after, before) {
		t.Errorf("the topics are %q, and were %q", after, before)
	}
	if all := d.Must(200, "GET", "/connectors", nil); all != "[]\n" {
		t.Errorf("the connectors are %s", all)
	}
	if _, err := os.Stat(filepath.Join(c.Dir, "archive")); !os.IsNotExist(err) {
		t.Errorf("the sink has written its file: %v", err)
	}
}
