// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/engine/live"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/testkit"
)

// readState returns the entries of a query, one in each line.
func readState(t *testing.T, w *Herder, name string, q live.StateQuery) (string, error) {
	var lines []string
	err := w.Tasks.ReadState(testkit.Deadline(t), name, q, func(e live.StateEntry) bool {
		lines = append(lines, string(e.JSON))
		return true
	})
	return strings.Join(lines, "\n"), err
}

func TestState(t *testing.T) {
	s := newSetting(t)
	w := s.start(t)
	create(t, w, "c", source("tasks.max", "2"))
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING 1:RUNNING")
	key := func(k string) *string { return &k }
	closed := func(when string) {
		t.Helper()
		if _, err := w.Tasks.StateStores("c"); code(err) != 409 {
			t.Errorf("stores %s: %v", when, err)
		}
		for _, k := range []*string{nil, key("k")} {
			if _, err := readState(t, w, "c", live.StateQuery{Step: "sum", Key: k}); code(err) != 409 {
				t.Errorf("entries %s: %v", when, err)
			}
		}
	}
	closed("before the state is open")
	s.world.set(func() { s.world.states = map[string]string{"c-1 k": "3", "c-0 k2": "4", "c-1 a": "5"} })
	stores, err := w.Tasks.StateStores("c")
	testkit.Must(t, err)
	text, err := json.Marshal(stores)
	testkit.Must(t, err)
	if want := `[{"step":"sum","type":"Sum","changelog":"log","partitions":[{"partition":0,"task":0,"entries":null,"bytes":0,"stream_time":5},` +
		`{"partition":1,"task":1,"entries":null,"bytes":0,"stream_time":5}]}]`; string(text) != want {
		t.Errorf("the stores are %s, want %s", text, want)
	}
	for _, c := range []struct {
		name string
		q    live.StateQuery
		want string
	}{
		{"all", live.StateQuery{Step: "sum"}, `{"step":"sum","partition":0,"key":"k2","value":"4"}
{"step":"sum","partition":1,"key":"a","value":"5"}
{"step":"sum","partition":1,"key":"k","value":"3"}`},
		{"the next page", live.StateQuery{Step: "total", After: &live.StateCursor{1, []byte("a")}}, `{"step":"sum","partition":1,"key":"k","value":"3"}`},
		{"one key", live.StateQuery{Step: "sum", Key: key("k")}, `{"step":"sum","task":1,"partition":1,"key":"k","value":"3"}`},
		{"an unknown key", live.StateQuery{Step: "sum", Key: key("other")}, ""},
	} {
		if got, err := readState(t, w, "c", c.q); err != nil || got != c.want {
			t.Errorf("%s: got %s, %v, want %s", c.name, got, err, c.want)
		}
	}
	for _, c := range []struct{ connector, step, says string }{
		{"d", "sum", "Connector d not found"},
		{"c", "smu", "did you mean sum?"},
		{"c", "entirely else", "[sum total]"},
	} {
		if _, err := readState(t, w, c.connector, live.StateQuery{Step: c.step}); code(err) != 404 || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s %s: %v, want %s", c.connector, c.step, err, c.says)
		}
	}
	testkit.Must(t, w.Connectors.SetTarget(testkit.Deadline(t), "c", topics.Stopped))
	eventuallyStates(t, w, "c", "STOPPED")
	closed("of a stopped connector")
}
