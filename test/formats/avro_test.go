// SPDX-License-Identifier: Apache-2.0

package formats

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/connectd/connectd/test/harness"
)

// saleSchema returns a schema version of the demo.
func saleSchema(t *testing.T, version int) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "config", "schemas", fmt.Sprintf("sale-%d.avsc", version)))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// appendLines appends lines to a file that a connector reads.
func appendLines(t *testing.T, path string, lines ...string) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteString(strings.Join(lines, "\n") + "\n"); err != nil {
		t.Fatal(err)
	}
}

// jsonSales returns sales as JSON lines. If deliveries is true, they have that field.
func jsonSales(from, to int, deliveries bool) []string {
	var lines []string
	for i := from; i < to; i++ {
		quantity := i % 5 // every fifth sale violates a rule
		line := fmt.Sprintf(`{"location":"L%d","product":"P%d","sales_date":"2026-07-%02d","quantity":%d`, i%3, i, 1+i%28, quantity)
		if deliveries && i%2 == 0 {
			line += fmt.Sprintf(`,"delivery_id":%d`, i)
		}
		lines = append(lines, line+"}")
	}
	return lines
}

// TestSalesAsAvroEvolve converts JSON lines to Avro, validates them into two topics, and adds a
// field to the schema while consumers with the old and the new schema are running. The daemon is
// killed once.
func TestSalesAsAvroEvolve(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	in, valid, invalid := d.Name("sales_input"), d.Name("sales_validated"), d.Name("sales_error")
	path := filepath.Join(d.Dir, "sales.json")
	appendLines(t, path, jsonSales(0, 50, false)...)
	d.Create(d.Name("input"), harness.Config{
		"connector.class": "FileStreamSource", "file": path, "format": "json", "topic": in, "key.converter": harness.StringConverter, "value.converter": harness.AvroConverter,
		"transforms": "schema,key", "transforms.schema.type": "ApplySchema", "transforms.schema.schema": saleSchema(t, 1),
		"transforms.key.type": "Map", "transforms.key.key": "value.location",
	})
	d.Create(d.Name("validate"), harness.Config{
		"connector.class": "KafkaSource", "topics": in, "topic": valid, "key.converter": harness.StringConverter, "value.converter": harness.AvroConverter,
		"transforms": "valid", "transforms.valid.type": "Validate", "transforms.valid.rules": "quantity: value.quantity > 0",
		"errors.tolerance": "all", "errors.deadletterqueue.topic.name": invalid, "errors.deadletterqueue.topic.replication.factor": "1",
	})
	for version := 1; version <= 2; version++ {
		d.Create(d.Name(fmt.Sprint("reader", version)), harness.Config{
			"connector.class": "FileStreamSink", "topics": valid, "file": readerFile(d, version), "exactly.once": "true",
			"key.converter": harness.StringConverter, "value.converter": harness.AvroConverter, "value.converter.reader.schema": saleSchema(t, version),
			"transforms": "line", "transforms.line.type": "Map", "transforms.line.value": "value.product + ' ' + string(value.delivery_id ?? 'none')",
		})
	}
	d.WaitCount(valid, 40)
	registered(t, d, in+"-value", "[1]")
	refusesAFieldWithoutDefault(t, d, in+"-value")

	d.Must(200, "PATCH", d.Connector("input")+"/config", map[string]string{"transforms.schema.schema": saleSchema(t, 2)})
	appendLines(t, path, jsonSales(50, 75, true)...)
	d.Kill()
	d.Start()
	appendLines(t, path, jsonSales(75, 100, true)...)
	d.WaitCount(valid, 80)
	registered(t, d, in+"-value", "[1,2]")
	checkErrorBytes(t, d.Read(in), d.WaitCount(invalid, 20))
	for version := 1; version <= 2; version++ {
		waitReader(t, d, version)
	}
}

// TestApplySchemaFromSubject uses a schema with references from the registry.
func TestApplySchemaFromSubject(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	for _, c := range []struct {
		subject string
		body    map[string]any
	}{
		{"city", map[string]any{"schema": `{"type":"enum","name":"City","symbols":["Rome","Oslo"]}`}},
		{"visit", map[string]any{"schema": `{"type":"record","name":"Visit","fields":[{"name":"at","type":"City"},{"name":"n","type":"int","default":7}]}`,
			"references": []map[string]any{{"name": "City", "subject": "city", "version": 1}}}},
	} {
		if code, answer := d.CallRegistry("POST", "/subjects/"+c.subject+"/versions", c.body); code != 200 {
			t.Fatalf("%s: %d %s", c.subject, code, answer)
		}
	}
	path := filepath.Join(d.Dir, "visits.json")
	appendLines(t, path, `{"at":"Rome"}`)
	d.Create(d.Name("visits"), harness.Config{
		"connector.class": "FileStreamSource", "file": path, "format": "json", "topic": d.Name("visits"), "key.converter": harness.StringConverter,
		"value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false",
		"transforms": "schema", "transforms.schema.type": "ApplySchema", "transforms.schema.schema.subject": "visit",
	})
	if got := d.WaitCount(d.Name("visits"), 1)[0].Value; got != `{"at":"Rome","n":7}` {
		t.Errorf("record is %s", got)
	}
}

func readerFile(d *harness.Daemon, version int) string {
	return filepath.Join(d.Dir, fmt.Sprintf("reader-%d.txt", version))
}

func registered(t *testing.T, d *harness.Daemon, subject, want string) {
	t.Helper()
	if code, answer := d.CallRegistry("GET", "/subjects/"+subject+"/versions", nil); code != 200 || answer != want {
		t.Errorf("versions of %s: %d %s, want %s", subject, code, answer, want)
	}
}

func refusesAFieldWithoutDefault(t *testing.T, d *harness.Daemon, subject string) {
	t.Helper()
	text := strings.Replace(saleSchema(t, 2), `"int", "default": 0`, `"int"`, 1)
	code, answer := d.CallRegistry("POST", "/subjects/"+subject+"/versions", map[string]string{"schema": text})
	if code != 409 || !strings.Contains(answer, "READER_FIELD_MISSING_DEFAULT_VALUE") || !strings.Contains(answer, "delivery_id") || !strings.Contains(answer, "BACKWARD") {
		t.Errorf("field without default: %d %s", code, answer)
	}
}

// checkErrorBytes checks that records in the dead letter queue have the key and value of the input.
func checkErrorBytes(t *testing.T, input, failed []harness.Record) {
	t.Helper()
	have := map[string]int{}
	for _, r := range input {
		have[r.Key+"\x00"+r.Value]++
	}
	for _, r := range failed {
		if have[r.Key+"\x00"+r.Value] == 0 {
			t.Errorf("dead letter queue has %q = %x, which is not in the input", r.Key, r.Value)
		}
		if rule, _ := r.Header("__connectd.validate.rule"); rule != "quantity" {
			t.Errorf("unexpected rule %q in the dead letter queue", rule)
		}
	}
}

// waitReader waits for the output of one consumer. The old one never sees deliveries; the new one
// sees the default in records that were written without the field.
func waitReader(t *testing.T, d *harness.Daemon, version int) {
	t.Helper()
	want := map[string]bool{}
	for i := range 100 {
		delivery := "none"
		if version == 2 {
			delivery = "0"
			if i >= 50 && i%2 == 0 {
				delivery = fmt.Sprint(i)
			}
		}
		if i%5 != 0 {
			want[fmt.Sprintf("P%d %s", i, delivery)] = true
		}
	}
	d.Eventually(fmt.Sprintf("reader %d has all sales", version), func() error {
		text, err := os.ReadFile(readerFile(d, version))
		if err != nil {
			return err
		}
		if len(text) == 0 {
			return errors.New("it has none")
		}
		lines := strings.Split(strings.TrimSpace(string(text)), "\n")
		for _, line := range lines {
			if !want[line] {
				t.Fatalf("consumer %d has the line %q", version, line)
			}
		}
		if len(lines) != len(want) {
			return fmt.Errorf("it has %d of %d", len(lines), len(want))
		}
		return nil
	})
}
