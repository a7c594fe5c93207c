// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/kafka"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/server"
	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/transforms"
)

const paidJob = `{"name": "paid", "config": {
	"connector.class": "KafkaSource", "topics": "transactions", "topic": "sums", "transforms": "user,all,sum",
	"transforms.user.type": "Join", "transforms.user.with": "users", "transforms.user.as": "table", "transforms.user.value": "merge(left, {\"who\": right.name})",
	"transforms.all.type": "Repartition", "transforms.all.group.by": "who",
	"transforms.sum.type": "Window", "transforms.sum.size.ms": "3000", "transforms.sum.grace.ms": "1000", "transforms.sum.emit": "final",
	"transforms.sum.aggregates": "total=sum(n)"}}`

// runIn runs connectd in a directory with these files, and returns what it prints.
func runIn(t *testing.T, files map[string]string, args ...string) (string, error) {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		testkit.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	args[1] = filepath.Join(dir, args[1])
	root := New(func(s server.Shared) *connect.Plugins {
		return &connect.Plugins{Sources: []connect.SourcePlugin{kafka.Source(s.Clusters)}, Converters: format.Plugins(), Transforms: transforms.Plugins(), Predicates: transforms.Predicates()}
	})
	var out bytes.Buffer
	root.SetOut(&out)
	root.SetArgs(args)
	err := root.ExecuteContext(t.Context())
	return out.String(), err
}

func TestTestCommand(t *testing.T) {
	const records = `"connector": "paid.json", "records": [
		{"topic": "users", "key": "a", "value": {"name": "Ann"}, "timestamp": 1000},
		{"key": "a", "value": {"n": 1}, "timestamp": 1000}, {"key": "a", "value": {"n": 2}, "timestamp": 2500},
		{"key": "a", "value": {"n": 5}, "timestamp": "1970-01-01T00:00:09Z"}]`
	for _, c := range []struct{ name, expected, want string }{
		{"right", `, "expected": [{"key": {"key": "Ann", "window_start": 0}, "value": {"window_start": 0, "window_end": 3000, "total": 3}}]`, "ok, 1 records"},
		{"wrong", `, "expected": [{"value": {"total": 4}}]`, `record 1: value is {"window_start":0,"window_end":3000,"total":3}, want {"total":4}`},
		{"missing", `, "expected": [{}, {"value": 1}]`, "record 2 is missing: 1"},
		{"too many", `, "expected": []`, "record 1 is not expected"},
		{"printed", ``, `"total":3`},
	} {
		out, err := runIn(t, map[string]string{"paid.json": paidJob, "test.json": "{" + records + c.expected + "}"}, "test", "test.json")
		if !strings.Contains(out, c.want) || (err == nil) != (c.name == "right" || c.name == "printed") {
			t.Errorf("%s: %s, %v, want %s", c.name, out, err, c.want)
		}
	}
	out, err := runIn(t, map[string]string{"paid.json": paidJob, "test.json": `{"connector": "paid.json", "records": [
		{"topic": "users", "key": "a", "value": {"name": "Ann"}}, {"key": "a", "value": {"n": 1}}, {"key": "a", "value": {"n": 2}, "timestamp": 9000}]}`}, "test", "test.json")
	if want := `{"topic":"sums","key":{"key":"Ann","window_start":0},"value":{"window_start":0,"window_end":3000,"total":1},"timestamp":0}`; err != nil || strings.TrimSpace(out) != want {
		t.Errorf("records without a time: got %s, %v, want %s", out, err, want)
	}
	_, err = runIn(t, map[string]string{"paid.json": paidJob, "test.json": `{"connector": "paid.json", "records": [{"topic": "uses"}]}`}, "test", "test.json")
	if err == nil || !strings.Contains(err.Error(), "record 1: the connector does not read topic uses, but transactions, users") {
		t.Errorf("a misspelt topic: %v", err)
	}
	_, err = runIn(t, map[string]string{"test.json": `{"records": [], "expect": []}`}, "test", "test.json")
	if err == nil || !strings.Contains(err.Error(), `"expect"`) {
		t.Errorf("a misspelt member: %v", err)
	}
}

func TestExplainCommand(t *testing.T) {
	out, err := runIn(t, map[string]string{"paid.json": paidJob}, "explain", "paid.json")
	testkit.Must(t, err)
	for _, want := range []string{
		"1. user: inner join with table users on key; emit merge(left, {\"who\": right.name}).\n      reads the table users\n      state in connectd-paid-user-changelog\n",
		"2. all: bring the records of each who together, in 4 partitions.\n",
		"3. sum: compute total = sum(n) for each key in windows of 3s, with 1s for late records; emit the final row.\n",
		"flowchart LR\n  in([\"KafkaSource transactions\"])\n  in --> s1[",
		"s2t --> s3[",
		"s3 --> out([\"topic sums\"])",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing in\n%s", want, out)
		}
	}
}
