// SPDX-License-Identifier: Apache-2.0

package format

import (
	"bufio"
	"cmp"
	"encoding/json"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/test/differences"
)

// recorded is one result of Kafka Connect; see testdata/Record.java.
type recorded struct {
	Settings string  `json:"settings"`
	In       string  `json:"in"`
	Out      *string `json:"out"`
	Text     *string `json:"text"`
	Type     string  `json:"type"`
	Error    string  `json:"error"`
}

func readRecorded(t *testing.T, file string) []recorded {
	t.Helper()
	f, err := os.Open("testdata/" + file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var all []recorded
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		var r recorded
		if err := json.Unmarshal(lines.Bytes(), &r); err != nil {
			t.Fatal(err)
		}
		all = append(all, r)
	}
	if len(all) == 0 {
		t.Fatalf("%s is empty", file)
	}
	return all
}

func settings(text string) map[string]string {
	props := make(map[string]string)
	for _, s := range strings.Split(text, ";") {
		if key, value, ok := strings.Cut(s, "="); ok {
			props[key] = value
		}
	}
	return props
}

func newJSON(t testing.TB, props map[string]string) *connectjson.Converter {
	t.Helper()
	c, errs := connectjson.Keys.Parse(props)
	if errs != nil {
		t.Fatal(errs)
	}
	j, err := connectjson.NewConverter(c)
	if err != nil {
		t.Fatal(err)
	}
	return j
}

// better lists the documents for which this converter differs from Kafka Connect, with
// what it writes, or the error, by the row of docs/reference/differences.md.
var better = map[string]map[string]string{
	"JSON numbers that no 64 bits hold": {
		`123456789012345678901234567890`: `123456789012345678901234567890`,
		`1e400`:                          `1E+400`,
	},
	"Half of a surrogate pair in JSON": {
		`"\ud800"`: `error: half of a surrogate pair is not a character`,
	},
	"JSON values that do not match their schema": {
		`{"schema":{"type":"int8","optional":false},"payload":300}`:                             `error: Invalid value for INT8: "300" is not an integer of its range`,
		`{"schema":{"type":"int32","optional":false},"payload":"x"}`:                            `error: Invalid type for INT32, found STRING`,
		`{"schema":{"type":"int32","optional":false},"payload":1.5}`:                            `error: Invalid value for INT32: "1.5" is not an integer of its range`,
		`{"schema":{"type":"int64","optional":false},"payload":123456789012345678901234567890}`: `error: Invalid value for INT64: "123456789012345678901234567890" is not an integer of its range`,
		`{"schema":{"type":"boolean","optional":false},"payload":1}`:                            `error: Invalid type for BOOLEAN, found NUMBER`,
		`{"schema":{"type":"string","optional":false},"payload":5}`:                             `error: Invalid type for STRING, found NUMBER`,
		`{"schema":{"type":"double","optional":false},"payload":"NaN"}`:                         `{"schema":{"type":"double","optional":false},"payload":"NaN"}`,
		`{"schema":{"type":"array","items":{"type":"int32"}},"payload":5}`:                      `error: Invalid type for ARRAY, found NUMBER`,
	},
}

func TestJSONAgreesWithRecordings(t *testing.T) {
	expected := map[string]string{}
	for row, documents := range better {
		differences.Require(t, row)
		maps.Copy(expected, documents)
	}
	for _, r := range readRecorded(t, "json.jsonl") {
		t.Run(r.Settings+" "+r.In, func(t *testing.T) {
			j := newJSON(t, settings(r.Settings))
			var a connect.Arena
			s, v, err := j.ToConnect(&a, "t", []byte(r.In))
			var out []byte
			var null bool
			if err == nil {
				out, null, err = j.FromConnect(nil, "t", s, v)
			}
			if want, ok := expected[r.In]; ok {
				checkBetter(t, want, string(out), err)
				return
			}
			switch {
			case r.Error != "" && err == nil:
				t.Fatalf("got %s, Kafka Connect rejects: %s", out, r.Error)
			case r.Error != "" && !strings.HasPrefix(err.Error(), r.Error):
				t.Fatalf("error %q does not begin with Kafka Connect's %q", err, r.Error)
			case r.Error != "":
				return
			case err != nil:
				t.Fatalf("error %v, Kafka Connect returns %s", err, text(r.Out))
			case null != (r.Out == nil) || !null && string(out) != *r.Out:
				t.Fatalf("got %s, Kafka Connect returns %s", out, text(r.Out))
			}
			if asText, null, _ := (&String{}).FromConnect(nil, "t", s, v); !null && v.Kind() != connect.KindBytes && string(asText) != text(r.Text) {
				t.Errorf("as text %s, Kafka Connect returns %s", asText, text(r.Text))
			}
		})
	}
}

func checkBetter(t *testing.T, want, out string, err error) {
	t.Helper()
	if rule, ok := strings.CutPrefix(want, "error: "); ok {
		if err == nil || !strings.HasSuffix(err.Error(), rule) {
			t.Fatalf("got %s and error %v, want %s", out, err, want)
		}
		return
	}
	if err != nil || out != want {
		t.Fatalf("got %s and error %v, want %s", out, err, want)
	}
}

func text(s *string) string {
	if s == nil {
		return "no bytes"
	}
	return *s
}

// keptNumbers are texts that Kafka Connect 4.3 takes for another number, and that have a
// type here which holds all of them.
var keptNumbers = map[string]string{"1.0": "FLOAT32", "0.0": "FLOAT32", "3.14159265358979": "FLOAT64"}

// Kafka Connect changes some texts when it reads and writes them, as 00012 to 12 and 1,2 to
// 1. They stay texts here, or have a type that keeps them.
func TestHeadersAgreeWithRecordingsOrKeepTheirText(t *testing.T) {
	differences.Require(t, "Header texts that look like numbers, dates or lists")
	kept := 0
	for _, r := range readRecorded(t, "headers.jsonl") {
		t.Run(r.In, func(t *testing.T) {
			var a connect.Arena
			var c SimpleHeader
			s, v, err := c.ToConnectHeader(&a, "t", "h", []byte(r.In))
			if err != nil {
				t.Fatal(err)
			}
			got := typeText(s)
			if v.IsNull() {
				got = "null"
			}
			want, written := r.Type, r.Out
			switch composite := strings.HasPrefix(want, "array") || strings.HasPrefix(want, "map"); {
			case strings.Contains(want, "none"):
				want = "none" // a list of what has no type has no schema here
			case !composite && r.In != "null" && (r.Out == nil || *r.Out != r.In):
				want, written = cmp.Or(keptNumbers[r.In], "STRING"), &r.In
				kept++
			}
			if got != want {
				t.Errorf("type %s, want %s; Kafka Connect guesses %s", got, want, r.Type)
			}
			out, null, err := c.FromConnectHeader(nil, "t", "h", s, v)
			if err != nil || null != (written == nil) || !null && string(out) != *written {
				t.Errorf("written again %q, %v, want %q; Kafka Connect writes %q", out, err, text(written), text(r.Out))
			}
		})
	}
	if kept < 30 {
		t.Errorf("only %d texts are kept that Kafka Connect changes", kept)
	}
}

func typeText(s *connect.Schema) string {
	switch {
	case s == nil:
		return "none"
	case s.Type() == connect.TypeArray:
		return "array(" + typeText(s.Elem()) + ")"
	case s.Type() == connect.TypeMap:
		return "map(" + typeText(s.Key()) + "," + typeText(s.Elem()) + ")"
	case s.Name() != "":
		return connect.SimpleName(s.Name())
	default:
		return s.Type().String()
	}
}
