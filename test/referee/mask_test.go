// SPDX-License-Identifier: Apache-2.0

//go:build referee

package referee

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/format/avro/avroschema"
	"github.com/connectd/connectd/test/harness"
)

const masked = "masked"

// always are fields of change events that depend on the clock or on what the connector has
// processed before.
var always = []string{"ts_ms", "ts_us", "ts_ns"}

// ofSnapshots are fields of the source block that depend on when the snapshot was taken.
var ofSnapshots = []string{"ts_ms", "ts_us", "ts_ns", "lsn", "txId", "xmin"}

// mask replaces everything in a JSON text that necessarily differs between two runs.
func mask(text string) string {
	v, err := avroschema.ParseJSON([]byte(text))
	if err != nil {
		return text
	}
	event := v
	if p := v.Get("payload"); p != nil && v.Get("schema") != nil {
		event = p
	}
	if event.Kind != avroschema.JSONObject {
		return v.String()
	}
	source := event.Get("source")
	if source != nil {
		hide(event, always...)
		hide(source, "sequence")
		if s := source.Get("snapshot"); s != nil && s.Text != "false" {
			hide(source, ofSnapshots...)
		}
		if s := source.Get("table"); s != nil && strings.HasPrefix(s.Text, "signal_") {
			hide(source, ofSnapshots...)
		}
	}
	if event.Get("status") != nil && event.Get("event_count") != nil {
		hide(event, "ts_ms")
	}
	if len(event.Members) == 1 && event.Members[0].Name == "ts_ms" {
		hide(event, "ts_ms")
	}
	if strings.Contains(text, "io.debezium.connector.common.Notification") {
		hideNotification(event)
	}
	return v.String()
}

var uuidText = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

// hideNotification removes the timestamp of a notification, its id unless a signal has set it, and
// the numbers that Debezium gives to the chunks of incremental snapshots. Java's sets and maps are
// unordered, so lists of tables and similar data are sorted.
func hideNotification(event *avroschema.JSON) {
	if id := event.Get("id"); id != nil && uuidText.MatchString(id.Text) {
		hide(event, "id")
	}
	hide(event, "timestamp")
	data := event.Get("additional_data")
	if data == nil { // this is the key
		return
	}
	if kind := event.Get("aggregate_type"); kind != nil && kind.Text == "Incremental Snapshot" {
		data.Members = slices.DeleteFunc(data.Members, func(m avroschema.Member) bool {
			return slices.Contains([]string{"maximum_key", "total_rows", "total_chunks", "chunk_index"}, m.Name)
		})
	}
	slices.SortFunc(data.Members, func(a, b avroschema.Member) int { return strings.Compare(a.Name, b.Name) })
	for i := range data.Members {
		if m := &data.Members[i]; m.Name == "data_collections" {
			tables := strings.Split(m.Value.Text, ",")
			slices.Sort(tables)
			m.Value = avroschema.StringJSON(strings.Join(tables, ","))
		}
	}
}

func hide(v *avroschema.JSON, names ...string) {
	for i := range v.Members {
		for _, name := range names {
			if m := &v.Members[i]; m.Name == name && m.Value.Kind != avroschema.JSONNull {
				m.Value = avroschema.StringJSON(masked)
			}
		}
	}
}

// line formats a record.
func line(r harness.Record) string {
	part := func(text string, null bool) string {
		if null {
			return "null"
		}
		return mask(text)
	}
	var headers []string
	for _, h := range r.Headers {
		// Debezium does not report which columns are unavailable.
		if h[0] == "__connectd.unavailable.columns" {
			continue
		}
		text := mask(h[1])
		if h[0] == "__debezium.context.runId" {
			text = masked
		}
		headers = append(headers, h[0]+"="+text)
	}
	return fmt.Sprintf("%d key %s\n    value %s\n    headers %s", r.Partition, part(r.Key, r.NullKey), part(r.Value, r.NullValue), strings.Join(headers, " "))
}

// ofSignals replaces the names of the two signaling tables by a common one.
var ofSignals = strings.NewReplacer("signal_theirs", "signal_SIDE", "signal_ours", "signal_SIDE")

// isWatermark reports whether a record is for a row that Debezium inserts into the signaling table
// to mark a chunk of an incremental snapshot.
func isWatermark(topic string, r harness.Record) bool {
	key := string(r.Key)
	return strings.Contains(topic, ".signal_") && (strings.Contains(key, "-open\"") || strings.Contains(key, "-close\""))
}

// lines formats the records of each topic. Of consecutive heartbeats, only one is kept, because
// their number depends on time. Each side has its own signaling table, whose rows are compared
// regardless of their position.
func lines(topics map[string][]harness.Record) map[string][]string {
	out := map[string][]string{}
	for topic, records := range topics {
		all := make([]string, 0, len(records))
		for _, r := range records {
			if isWatermark(topic, r) {
				continue
			}
			l := ofSignals.Replace(line(r))
			if n := len(all); n > 0 && all[n-1] == l && strings.Contains(l, "Heartbeat") {
				continue
			}
			all = append(all, l)
		}
		out[ofSignals.Replace(topic)] = all
	}
	return out
}

// difference is a deliberate difference from Debezium.
type difference struct {
	// row is the first cell of the row in docs/reference/differences.md that explains it.
	row string
	// replace contains pairs of regular expressions and replacements, as for
	// Regexp.ReplaceAllString. They turn each line of Debezium's output into the one expected from
	// connectd. An empty line is removed.
	replace []string
}

// translate returns the output that is expected from connectd for Debezium's output, and whether
// they differ.
func (d *difference) translate(theirs map[string][]harness.Record) (want map[string][]string, translated bool) {
	want = lines(theirs)
	if d == nil {
		return want, false
	}
	for topic, all := range want {
		kept := make([]string, 0, len(all))
		for _, l := range all {
			was := l
			for i := 0; i < len(d.replace); i += 2 {
				l = regexp.MustCompile(d.replace[i]).ReplaceAllString(l, d.replace[i+1])
			}
			translated = translated || l != was
			if l != "" {
				kept = append(kept, l)
			}
		}
		if want[topic] = kept; len(kept) == 0 && len(all) > 0 {
			delete(want, topic)
		}
	}
	return want, translated
}

// deviations returns the first difference of each topic.
func deviations(want, got map[string][]string) []string {
	var out []string
	for topic, w := range want {
		g := got[topic]
		if len(g) != len(w) {
			out = append(out, fmt.Sprintf("%s: %d records, want %d\n  want     %s\n  connectd %s", topic, len(g), len(w), outline(w), outline(g)))
		}
		for i := range min(len(g), len(w)) {
			if w[i] != g[i] {
				out = append(out, fmt.Sprintf("%s, record %d: %s", topic, i, around(w[i], g[i])))
				break
			}
		}
	}
	for topic, g := range got {
		if _, ok := want[topic]; !ok {
			out = append(out, fmt.Sprintf("%s has %d records, there must be no such topic", topic, len(g)))
		}
	}
	slices.Sort(out)
	return out
}

var (
	keyOf = regexp.MustCompile(`"payload":(\{[^}]*\})\}\n    value`)
	opOf  = regexp.MustCompile(`"op":"(\w)"`)
)

// outline summarizes records: the operation and key of each.
func outline(lines []string) string {
	var b strings.Builder
	for i, l := range lines {
		if i == 40 {
			return b.String() + "…"
		}
		op, key := "-", ""
		if m := opOf.FindStringSubmatch(l); m != nil {
			op = m[1]
		}
		if m := keyOf.FindStringSubmatch(l); m != nil {
			key = m[1]
		}
		b.WriteString(op + key + " ")
	}
	return b.String()
}

// around returns both texts around the first difference.
func around(a, b string) string {
	i := 0
	for i < len(a) && i < len(b) && a[i] == b[i] {
		i++
	}
	cut := func(s string) string { return s[max(0, min(i-160, len(s))):min(len(s), i+160)] }
	return fmt.Sprintf("\n    want     …%s…\n    connectd …%s…", cut(a), cut(b))
}

func TestMasking(t *testing.T) {
	for name, c := range map[string]struct{ in, want string }{
		"a row":            {`{"before":null,"source":{"lsn":7,"snapshot":"false","sequence":"[]"},"ts_ms":5}`, `{"before":null,"source":{"lsn":7,"snapshot":"false","sequence":"masked"},"ts_ms":"masked"}`},
		"a snapshot's row": {`{"source":{"lsn":7,"snapshot":"true","xmin":null},"ts_ms":5}`, `{"source":{"lsn":"masked","snapshot":"true","xmin":null},"ts_ms":"masked"}`},
		"with a schema":    {`{"schema":{"ts_ms":1},"payload":{"source":{"snapshot":"false"},"ts_us":1}}`, `{"schema":{"ts_ms":1},"payload":{"source":{"snapshot":"false"},"ts_us":"masked"}}`},
		"no envelope":      {`{"id":1,"ts_ms":5}`, `{"id":1,"ts_ms":5}`},
		"no JSON":          {`text`, `text`},
	} {
		if got := mask(c.in); got != c.want {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestDifferences(t *testing.T) {
	want, got := map[string][]string{"a": {"1", "2"}, "b": {"1"}}, map[string][]string{"a": {"1", "3"}, "c": {"1"}}
	found := strings.Join(deviations(want, got), "|")
	for _, part := range []string{"a, record 1:", "b: 0 records, want 1", "c has 1 records, there must be no such topic"} {
		if !strings.Contains(found, part) {
			t.Errorf("%q is not in %s", part, found)
		}
	}
	if d := deviations(want, want); len(d) > 0 {
		t.Errorf("equal texts differ: %v", d)
	}
}
