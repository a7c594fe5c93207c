// SPDX-License-Identifier: Apache-2.0

package live

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/engine/state/taskstate"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker/catalog/catalogtest"
	"github.com/connectd/connectd/internal/testkit"
)

// readState returns the entries of a query, one in each line.
func readState(t *testing.T, tasks *Tasks, name string, q StateQuery) (string, error) {
	var lines []string
	err := tasks.ReadState(testkit.Deadline(t), name, q, func(e StateEntry) bool {
		lines = append(lines, string(e.JSON))
		return true
	})
	return strings.Join(lines, "\n"), err
}

func TestState(t *testing.T) {
	s := catalogtest.Open(t)
	s.Put(t, "c", catalogtest.Source(), topics.Started)
	testkit.Must(t, s.Catalog.PutTasks(testkit.Deadline(t), "c", []map[string]string{{}, {}}))
	var states map[string]string
	running := Connector{Tasks: map[int]any{0: &fakeTask{0, &states}, 1: &fakeTask{1, &states}}}
	tasks := &Tasks{Catalog: s.Catalog, Running: func(string) Connector { return running }}
	key := func(k string) *string { return &k }
	closed := func(when string) {
		t.Helper()
		if _, err := tasks.StateStores("c"); catalogtest.Code(err) != 409 {
			t.Errorf("stores %s: %v", when, err)
		}
		for _, k := range []*string{nil, key("k")} {
			if _, err := readState(t, tasks, "c", StateQuery{Step: "sum", Key: k}); catalogtest.Code(err) != 409 {
				t.Errorf("entries %s: %v", when, err)
			}
		}
	}
	closed("before the state is open")
	states = map[string]string{"c-1 k": "3", "c-0 k2": "4", "c-1 a": "5"}
	stores, err := tasks.StateStores("c")
	testkit.Must(t, err)
	text, err := json.Marshal(stores)
	testkit.Must(t, err)
	if want := `[{"step":"sum","type":"Sum","changelog":"log","partitions":[{"partition":0,"task":0,"entries":null,"bytes":0,"stream_time":5},` +
		`{"partition":1,"task":1,"entries":null,"bytes":0,"stream_time":5}]}]`; string(text) != want {
		t.Errorf("the stores are %s, want %s", text, want)
	}
	for _, c := range []struct {
		name string
		q    StateQuery
		want string
	}{
		{"all", StateQuery{Step: "sum"}, `{"step":"sum","partition":0,"key":"k2","value":"4"}
{"step":"sum","partition":1,"key":"a","value":"5"}
{"step":"sum","partition":1,"key":"k","value":"3"}`},
		{"the next page", StateQuery{Step: "total", After: &StateCursor{1, []byte("a")}}, `{"step":"sum","partition":1,"key":"k","value":"3"}`},
		{"one key", StateQuery{Step: "sum", Key: key("k")}, `{"step":"sum","task":1,"partition":1,"key":"k","value":"3"}`},
		{"an unknown key", StateQuery{Step: "sum", Key: key("other")}, ""},
	} {
		if got, err := readState(t, tasks, "c", c.q); err != nil || got != c.want {
			t.Errorf("%s: got %s, %v, want %s", c.name, got, err, c.want)
		}
	}
	for _, c := range []struct{ connector, step, says string }{
		{"d", "sum", "Connector d not found"},
		{"c", "smu", "did you mean sum?"},
		{"c", "entirely else", "[sum total]"},
	} {
		if _, err := readState(t, tasks, c.connector, StateQuery{Step: c.step}); catalogtest.Code(err) != 404 || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s %s: %v, want %s", c.connector, c.step, err, c.says)
		}
	}
	running = Connector{}
	closed("of a stopped connector")
}

// fakeTask is a task of the connector c. states is the state of all tasks, by task and key; nil if it is not open.
type fakeTask struct {
	id     int
	states *map[string]string
}

func (t *fakeTask) StateSteps() []string { return []string{"sum", "total"} }

// StateTables returns the task partition with the number of the task.
func (t *fakeTask) StateTables() ([]taskstate.Table, error) {
	if *t.states == nil {
		return nil, taskstate.ErrClosed
	}
	return []taskstate.Table{{Stats: state.Stats{Step: "sum", Topic: "log", Partition: int32(t.id), Entries: -1, StreamTime: 5}, Name: "total", Class: "a.b.Sum"}}, nil
}

func (t *fakeTask) ReadState(_ context.Context, q taskstate.Query, fn func(taskstate.Entry) bool) error {
	for _, id := range slices.Sorted(maps.Keys(*t.states)) {
		task, key, _ := strings.Cut(id, " ")
		if task != fmt.Sprint("c-", t.id) || q.Key != nil && *q.Key != key || string(q.After) >= key {
			continue
		}
		e := connect.StateEntry{Key: connect.String(key), Members: []connect.MapEntry{connect.Member("value", connect.String((*t.states)[id]))}}
		if !fn(taskstate.Entry{StateEntry: e, Cursor: []byte(key), Only: q.Key != nil}) {
			break
		}
	}
	return nil
}
