// SPDX-License-Identifier: Apache-2.0

package source_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/commit"
	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/engine/state/taskstate"
	connectjson "github.com/connectd/connectd/internal/format/json"
)

// readable is sum with a state that can describe itself. The time of an entry is its sum.
type readable struct{ enginetest.Stateful }

func (r readable) Declare() connect.Declaration {
	return connect.Declaration{DescribeState: r.DescribeState, StateKeys: r.StateKeys}
}

func (readable) StateKeys(key connect.Value) []connect.StateKey {
	if text, found := strings.CutSuffix(key.Str(), "*"); found {
		return []connect.StateKey{{Key: []byte(text), Prefix: true}}
	}
	if key.Kind() != connect.KindString {
		return nil
	}
	return []connect.StateKey{{Key: key.Bytes()}}
}

func (readable) DescribeState(_ *connect.Context, key, value []byte) (connect.StateEntry, bool, error) {
	n := int64(binary.BigEndian.Uint64(value))
	e := connect.StateEntry{Key: connect.String(string(key)), Members: []connect.MapEntry{connect.Member("value", connect.Int64(n))}, Start: n, End: n + 1}
	if string(key) == "broken" {
		return e, false, errors.New("the entry is corrupt")
	}
	return e, string(key) != "internal", nil
}

// stateEntries returns what a query selects in all partitions, as key=value.
func stateEntries(r *enginetest.Loop, q taskstate.Query, most int) ([]string, []byte, error) {
	tables, err := r.State.StateTables()
	if err != nil {
		return nil, nil, err
	}
	var out []string
	var cursor []byte
	for _, table := range tables {
		if table.Step != q.Step && table.Name != q.Step {
			continue
		}
		q.Partition = table.Partition
		err := r.State.ReadState(r.T.Context(), q, func(e taskstate.Entry) bool {
			out = append(out, string(connectjson.Append(nil, e.Key))+"="+string(connectjson.Append(nil, e.Members[len(e.Members)-1].Value)))
			cursor = e.Cursor
			return len(out) != most
		})
		if err != nil || most > 0 && len(out) == most {
			return out, cursor, err
		}
	}
	return out, nil, nil
}

func readableSums() map[string]func() connect.Transform {
	return map[string]func() connect.Transform{"Sum": func() connect.Transform { return readable{Stateful: enginetest.Sum().(enginetest.Stateful)} }}
}

func TestReadState(t *testing.T) {
	h := enginetest.New(t, map[string]string{"transforms": "sum,other", "transforms.sum.type": "Sum", "transforms.sum.state.name": "total", "transforms.other.type": "Plain"})
	h.Transforms = readableSums()
	h.Transforms["Plain"] = enginetest.Sum
	out := h.Topic("out")
	for i := range 4 {
		r := enginetest.Text(out, fmt.Sprintf("k%d=%d", i, i+5))
		r.TaskPartition = int32(i)
		h.Source.Add(r)
	}
	h.Source.Add(enginetest.Text(out, "internal=1"))
	r := run(h)
	h.Await(out, 5)
	h.Until("the state is committed", func() bool {
		got, _, err := stateEntries(r, taskstate.Query{Step: "sum"}, 0)
		return len(got) == 4 && err == nil
	})
	text := func(s string) *string { return &s }
	number := func(n int64) *int64 { return &n }
	all := []string{`"k0"=5`, `"k1"=6`, `"k2"=7`, `"k3"=8`}
	for _, c := range []struct {
		name string
		q    taskstate.Query
		want []string
		err  error
	}{
		{"all", taskstate.Query{Step: "sum"}, all, nil},
		{"text", taskstate.Query{Step: "sum", Key: text("k0")}, all[:1], nil},
		{"in another partition, by the state's name", taskstate.Query{Step: "total", Key: text("k2")}, all[2:3], nil},
		{"JSON", taskstate.Query{Step: "sum", Key: text(`"k1"`)}, all[1:2], nil},
		{"several", taskstate.Query{Step: "sum", Key: text("k*")}, all, nil},
		{"no value", taskstate.Query{Step: "sum", Key: text("k9")}, nil, nil},
		{"a number, which is not a key here", taskstate.Query{Step: "sum", Key: text("17")}, nil, nil},
		{"a time", taskstate.Query{Step: "sum", From: number(6), To: number(8)}, all[1:3], nil},
		{"no such transform", taskstate.Query{Step: "smu"}, nil, taskstate.ErrNoStep},
		{"bytes", taskstate.Query{Step: "other", Key: text("k0")}, []string{`"azA="="AAAAAAAAAAU="`}, nil},
		{"bytes without a time", taskstate.Query{Step: "other", From: number(1)}, nil, taskstate.ErrNoTime},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, _, err := stateEntries(r, c.q, 0)
			if c.q.Step == "smu" {
				err = r.State.ReadState(t.Context(), c.q, nil)
			}
			if !slices.Equal(got, c.want) || !errors.Is(err, c.err) {
				t.Errorf("got %q, %v, want %q", got, err, c.want)
			}
		})
	}
	if got := r.State.StateSteps(); !slices.Equal(got, []string{"sum", "total", "other"}) {
		t.Errorf("the steps are %q", got)
	}
	r.Stop()
	if _, err := r.State.StateTables(); !errors.Is(err, taskstate.ErrClosed) {
		t.Errorf("after the end: %v", err)
	}
	if err := r.State.ReadState(t.Context(), taskstate.Query{Step: "sum"}, nil); !errors.Is(err, taskstate.ErrClosed) {
		t.Errorf("after the end: %v", err)
	}
}

func TestReadStateInPages(t *testing.T) {
	h := enginetest.New(t, map[string]string{"transforms": "sum", "transforms.sum.type": "Sum"})
	h.Transforms = readableSums()
	out := h.Topic("out")
	const n = 50
	for i := range n {
		h.Source.Add(enginetest.Text(out, fmt.Sprintf("k%d=1", i)))
	}
	r := run(h)
	h.Until("the state is committed", func() bool {
		got, _, err := stateEntries(r, taskstate.Query{Step: "sum"}, 0)
		return len(got) == n && err == nil
	})
	for _, key := range []*string{nil, new(string)} {
		if key != nil {
			*key = "k*"
		}
		var all []string
		q := taskstate.Query{Step: "sum", Key: key}
		for {
			page, cursor, err := stateEntries(r, q, 7)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, page...)
			if q.After = cursor; cursor == nil {
				break
			}
		}
		slices.Sort(all)
		if len(slices.Compact(all)) != n {
			t.Errorf("the pages have %d entries, want %d", len(all), n)
		}
	}
	h.Source.Add(enginetest.Text(out, "broken=1"))
	h.Until("the damaged entry is an error", func() bool {
		_, _, err := stateEntries(r, taskstate.Query{Step: "sum"}, 0)
		return err != nil && strings.Contains(err.Error(), "the entry is corrupt")
	})
}

// TestReadsShowCommittedStateOnly stops a task between the last record of a transaction and its end. Readers must not
// see the state of the open transaction, nor that of the aborted one after another instance has taken over.
func TestReadsShowCommittedStateOnly(t *testing.T) {
	for _, kind := range []string{"memory", "disk"} {
		t.Run(kind, func(t *testing.T) {
			h := enginetest.NewSumHarness(t, map[string]string{"state.store": kind})
			h.Transforms = readableSums()
			var armed atomic.Bool
			reached, release := make(chan struct{}, 2), make(chan struct{})
			h.Crash = func(point string) {
				if point == "before-endtxn" && armed.Load() {
					reached <- struct{}{}
					<-release
				}
			}
			out := h.Topic("out")
			want := func(r *enginetest.Loop, when string, want ...string) {
				t.Helper()
				got, _, err := stateEntries(r, taskstate.Query{Step: "sum"}, 0)
				slices.Sort(got)
				if err != nil || !slices.Equal(got, want) {
					t.Errorf("%s: %q, %v, want %q", when, got, err, want)
				}
			}
			h.Source.Add(enginetest.Text(out, "a=1"))
			first := run(h)
			h.Until("the state is committed", func() bool {
				got, _, err := stateEntries(first, taskstate.Query{Step: "sum"}, 0)
				return len(got) == 1 && err == nil
			})
			armed.Store(true)
			h.Source.Add(enginetest.Text(out, "a=2"), enginetest.Text(out, "b=5"))
			<-reached
			want(first, "in an open transaction", `"a"=1`)
			h.StateDir = t.TempDir()
			second := run(h)
			<-reached
			want(second, "after an aborted transaction", `"a"=1`)
			armed.Store(false)
			close(release)
			h.Until("the new transaction is committed", func() bool {
				got, _, err := stateEntries(second, taskstate.Query{Step: "sum"}, 0)
				return len(got) == 2 && err == nil
			})
			want(second, "after the commit", `"a"=3`, `"b"=5`)
			if err := first.Wait(); !errors.Is(err, commit.ErrFenced) {
				t.Errorf("the first instance ended with %v", err)
			}
		})
	}
}
