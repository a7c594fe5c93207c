// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/dryrun"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/exit"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/server"
	"github.com/connectd/connectd/internal/textfile"
)

const testHelp = `Runs the transforms of a connector on given records, without a worker, and compares the
result. FILE is JSON:

  {"connector": "paid.json",
   "records": [{"key": "a", "value": {"n": 1}, "timestamp": "2026-01-01T00:00:00Z"}],
   "expected": [{"key": "a", "value": {"sum": 1}}]}

connector is a connector file, relative to FILE. A record can have topic, key, value and
timestamp, in RFC 3339 or as milliseconds; records of a topic that a Join reads go there. A record
without a timestamp has that of the record before it. Of what is expected, only the members that are
given are compared. Without expected, the result is printed.`

func newTest(plugins server.Plugins) *cobra.Command {
	return &cobra.Command{
		Use:   "test FILE…",
		Short: "Test the transforms of a connector with given records",
		Long:  testHelp,
		Args:  cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, files []string) error {
			failed := 0
			for _, f := range files {
				ok, err := testFile(cmd.Context(), cmd.OutOrStdout(), plugins, f)
				if err != nil {
					return exit.Invalidf("%s: %v", f, err)
				}
				if !ok {
					failed++
				}
			}
			if failed > 0 {
				return fmt.Errorf("%d of %d tests failed", failed, len(files))
			}
			return nil
		},
	}
}

// chainTest is a file of connectd test.
type chainTest struct {
	Connector string       `json:"connector"`
	Records   []testRecord `json:"records"`
	Expected  []testRecord `json:"expected"`
}

// testRecord is a record in such a file. What is not given is nil.
type testRecord struct {
	Topic     *string         `json:"topic"`
	Key       json.RawMessage `json:"key"`
	Value     json.RawMessage `json:"value"`
	Timestamp json.RawMessage `json:"timestamp"`
}

func testFile(ctx context.Context, w io.Writer, plugins server.Plugins, path string) (ok bool, err error) {
	text, err := textfile.Read(path)
	if err != nil {
		return false, err
	}
	var test chainTest
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&test); err != nil {
		return false, err
	}
	if test.Connector == "" {
		return false, fmt.Errorf("connector is missing: the path of a connector file")
	}
	connector := test.Connector
	if !filepath.IsAbs(connector) {
		connector = filepath.Join(filepath.Dir(path), connector)
	}
	o, err := server.OfflineTask(plugins, connector)
	if err != nil {
		return false, err
	}
	out, err := rehearse(ctx, o.Options, test.Records)
	if err != nil {
		return false, errors.New(o.Hide(err.Error()))
	}
	if test.Expected == nil {
		for _, r := range out {
			fmt.Fprintln(w, describeRecord(&r))
		}
		return true, nil
	}
	return compareRecords(w, path, test.Expected, out)
}

// rehearse passes the records through the transforms.
func rehearse(ctx context.Context, o plan.Options, records []testRecord) ([]connect.Record, error) {
	r, err := dryrun.NewRehearsal(ctx, o)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	var all []connect.Record
	topics := newTestTopics(o, r.SideTopics())
	for i, t := range records {
		in, err := t.record()
		if err == nil {
			err = topics.complete(&in)
		}
		if err != nil {
			return nil, fmt.Errorf("record %d: %w", i+1, err)
		}
		out, err := r.Process(in)
		if err != nil {
			return nil, fmt.Errorf("record %d: %w", i+1, err)
		}
		all = append(all, out...)
	}
	return all, nil
}

// testTopics are the topics that the records of a test can come from.
type testTopics struct {
	own   []string // of the connector; nil if it reads none, or those that match a pattern
	sides []string // of its transforms
	kafka bool     // the connector reads topics
	last  int64    // time of the record before
}

func newTestTopics(o plan.Options, sides []string) *testTopics {
	source := o.Plugins.Source(o.Config["connector.class"])
	t := &testTopics{sides: sides, kafka: source == nil || source.InputTopics != nil}
	if names := o.Config["topics"]; t.kafka && names != "" {
		for _, name := range strings.Split(names, ",") {
			t.own = append(t.own, strings.TrimSpace(name))
		}
	}
	return t
}

// complete adds what every record of a topic has, and refuses a topic that nothing reads. A record without a time
// has that of the record before it.
func (t *testTopics) complete(r *connect.Record) error {
	isSide := slices.Contains(t.sides, r.Topic)
	switch {
	case r.Topic == "" && len(t.own) == 1:
		r.Topic = t.own[0]
	case r.Topic != "" && len(t.own) > 0 && !isSide && !slices.Contains(t.own, r.Topic):
		return fmt.Errorf("the connector does not read topic %s, but %s", r.Topic, strings.Join(append(slices.Clone(t.own), t.sides...), ", "))
	}
	if r.Timestamp == connect.NoTimestamp && (t.kafka || isSide) {
		r.Timestamp = t.last
	}
	if r.Timestamp != connect.NoTimestamp {
		t.last = r.Timestamp
	}
	return nil
}

func (t *testRecord) record() (connect.Record, error) {
	r := connect.Record{Partition: connect.NoPartition, Timestamp: connect.NoTimestamp}
	if t.Topic != nil {
		r.Topic = *t.Topic
	}
	var err error
	if r.Key, err = connectjson.Parse(new(connect.Arena), t.Key); err != nil {
		return r, err
	}
	if r.Value, err = connectjson.Parse(new(connect.Arena), t.Value); err != nil {
		return r, err
	}
	if t.Timestamp != nil {
		r.Timestamp, err = parseTestTime(t.Timestamp)
	}
	return r, err
}

// parseTestTime reads milliseconds, or a time in RFC 3339.
func parseTestTime(raw json.RawMessage) (int64, error) {
	var ms int64
	if json.Unmarshal(raw, &ms) == nil {
		return ms, nil
	}
	var at time.Time
	if err := json.Unmarshal(raw, &at); err != nil {
		return 0, fmt.Errorf("timestamp %s: want milliseconds, or a time such as \"2026-01-01T00:00:00Z\"", raw)
	}
	return at.UnixMilli(), nil
}

// compareRecords prints the first difference, and reports whether there is none.
func compareRecords(w io.Writer, path string, expected []testRecord, out []connect.Record) (bool, error) {
	for i := range max(len(expected), len(out)) {
		switch {
		case i == len(out):
			fmt.Fprintf(w, "%s: record %d is missing: %s\n", path, i+1, expected[i].Value)
			return false, nil
		case i == len(expected):
			fmt.Fprintf(w, "%s: record %d is not expected: %s\n", path, i+1, describeRecord(&out[i]))
			return false, nil
		}
		diff, err := expected[i].diff(&out[i])
		if err != nil {
			return false, fmt.Errorf("expected record %d: %w", i+1, err)
		}
		if diff != "" {
			fmt.Fprintf(w, "%s: record %d: %s\n", path, i+1, diff)
			return false, nil
		}
	}
	fmt.Fprintf(w, "%s: ok, %d records\n", path, len(out))
	return true, nil
}

// diff compares the members that are given.
func (t *testRecord) diff(r *connect.Record) (string, error) {
	want, err := t.record()
	if err != nil {
		return "", err
	}
	same := func(a, b connect.Value) bool {
		return bytes.Equal(connectjson.Append(nil, a), connectjson.Append(nil, b))
	}
	switch {
	case t.Topic != nil && *t.Topic != r.Topic:
		return fmt.Sprintf("topic is %s, want %s", r.Topic, *t.Topic), nil
	case t.Key != nil && !same(want.Key, r.Key):
		return fmt.Sprintf("key is %s, want %s", connectjson.Append(nil, r.Key), t.Key), nil
	case t.Value != nil && !same(want.Value, r.Value):
		return fmt.Sprintf("value is %s, want %s", connectjson.Append(nil, r.Value), connectjson.Append(nil, want.Value)), nil
	case t.Timestamp != nil && want.Timestamp != r.Timestamp:
		return fmt.Sprintf("timestamp is %d, want %d", r.Timestamp, want.Timestamp), nil
	}
	return "", nil
}

func describeRecord(r *connect.Record) string {
	return fmt.Sprintf(`{"topic":%q,"key":%s,"value":%s,"timestamp":%d}`, r.Topic, connectjson.Append(nil, r.Key), connectjson.Append(nil, r.Value), r.Timestamp)
}
