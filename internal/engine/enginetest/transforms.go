// SPDX-License-Identifier: Apache-2.0

package enginetest

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
)

// Function is a transform without state.
type Function func(c *connect.Context, r *connect.Record, emit connect.Emit) error

// Apply implements connect.Transform.
func (f Function) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	return f(c, r, emit)
}

// Stateful is a transform with state.
type Stateful struct {
	Function
	Spec connect.StateSpec
}

// StateSpec implements connect.Stateful.
func (s Stateful) StateSpec() connect.StateSpec { return s.Spec }

// Timed is a transform with state and timers.
type Timed struct {
	Stateful
	Fire func(c *connect.Context, at int64, key []byte, emit connect.Emit) error
}

// OnTimer implements connect.Timed.
func (t Timed) OnTimer(c *connect.Context, at int64, key []byte, emit connect.Emit) error {
	return t.Fire(c, at, key, emit)
}

// Joining is a transform with a side input.
type Joining struct {
	Stateful
	Side      connect.SideInput
	ApplySide Function
}

// Declare declares the side input.
func (j Joining) Declare() connect.Declaration {
	j.Side.Apply = j.ApplySide
	return connect.Declaration{SideInputs: []connect.SideInput{j.Side}}
}

// Transform returns the constructor of a transform without state.
func Transform(f Function) func() connect.Transform {
	return func() connect.Transform { return f }
}

// WithTransform returns a harness with one transform.
func WithTransform(t *testing.T, config map[string]string, make func() connect.Transform) *Harness {
	t.Helper()
	h := New(t, map[string]string{"transforms": "x", "transforms.x.type": "X"})
	for k, v := range config {
		h.Config[k] = v
	}
	h.Transforms = map[string]func() connect.Transform{"X": make}
	return h
}

// Sum adds up numbers by key: "k=3" becomes "k=<current sum>". "k=drop" is filtered out. Anything that is not a
// number is refused after a change of the state.
func Sum() connect.Transform {
	apply := func(c *connect.Context, r *connect.Record, emit connect.Emit) error {
		key, text, _ := strings.Cut(r.Value.Str(), "=")
		if text == "drop" {
			return nil
		}
		var total int64
		if b, ok := c.State.Get([]byte(key)); ok {
			total = int64(binary.BigEndian.Uint64(b))
		}
		n, err := strconv.ParseInt(text, 10, 64)
		total += n
		c.State.Put([]byte(key), binary.BigEndian.AppendUint64(nil, uint64(total)))
		if err != nil {
			c.State.Put([]byte(key), []byte("garbage that must be undone"))
			return connect.DataErrorf("%q is not a number", text)
		}
		r.Value = c.Arena.CopyString(fmt.Appendf(nil, "%s=%d", key, total))
		emit(r)
		return nil
	}
	return Stateful{Function: apply, Spec: connect.StateSpec{Version: "sum/1", ByRecordKey: true}}
}

// Sums returns the expected results of Sum.
func Sums(inputs []string) (outputs, errs []string) {
	totals := map[string]int64{}
	for _, in := range inputs {
		key, text, _ := strings.Cut(in, "=")
		n, err := strconv.ParseInt(text, 10, 64)
		switch {
		case text == "drop":
		case err != nil:
			errs = append(errs, in)
		default:
			totals[key] += n
			outputs = append(outputs, fmt.Sprintf("%s=%d", key, totals[key]))
		}
	}
	return outputs, errs
}

// NewSumHarness returns a harness with the transform Sum. more is added to its configuration.
func NewSumHarness(t testing.TB, more map[string]string) *Harness {
	h := New(t, map[string]string{"transforms": "sum", "transforms.sum.type": "Sum"})
	for k, v := range more {
		h.Config[k] = v
	}
	h.Transforms = map[string]func() connect.Transform{"Sum": Sum}
	h.StateDir = t.TempDir()
	return h
}

// ReleaseAt is a transform that delays records with timers. A record "at=v" advances stream time to at and sets a
// timer for it; the timer emits its key.
func ReleaseAt(emitted func(string)) func() connect.Transform {
	return func() connect.Transform {
		apply := func(c *connect.Context, r *connect.Record, _ connect.Emit) error {
			var at int64
			if _, err := fmt.Sscan(r.Value.Str(), &at); err != nil {
				return connect.DataErrorf("not a time: %q", r.Value.Str())
			}
			c.State.SetTimer(at+10, []byte(r.Value.Str()))
			c.State.Advance(at)
			return nil
		}
		onTimer := func(c *connect.Context, at int64, key []byte, emit connect.Emit) error {
			if emitted != nil {
				emitted(string(key))
			}
			emit(&connect.Record{Topic: pacedTopic, Partition: connect.NoPartition, Timestamp: at, Value: c.Arena.CopyString(key)})
			return nil
		}
		return Timed{Stateful: Stateful{Function: apply, Spec: connect.StateSpec{Version: "pace/1", ByRecordKey: true}}, Fire: onTimer}
	}
}

const pacedTopic = "paced"

// NewReleaseHarness returns a harness with ReleaseAt, followed by a transform that refuses the values in bad and
// sends the others to the topic "out".
func NewReleaseHarness(t *testing.T, config map[string]string, bad ...string) *Harness {
	t.Helper()
	h := New(t, map[string]string{"transforms": "pace,check", "transforms.pace.type": "Pace", "transforms.check.type": "Check"})
	for k, v := range config {
		h.Config[k] = v
	}
	out := h.Topic("out")
	h.Transforms = map[string]func() connect.Transform{"Pace": ReleaseAt(nil), "Check": Transform(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
		if slices.Contains(bad, r.Value.Str()) {
			return connect.DataErrorf("%s is refused", r.Value.Str())
		}
		r.Topic = out
		emit(r)
		return nil
	})}
	return h
}

// Overdue is a transform that advances stream time to 100 with each record, and then sets a timer for 50. That time
// has passed, so that the timer fires with the next record or at the next start.
func Overdue(out string) func() connect.Transform {
	return func() connect.Transform {
		apply := func(c *connect.Context, r *connect.Record, _ connect.Emit) error {
			c.State.Advance(100)
			c.State.SetTimer(50, append([]byte(nil), textOf(r.Value)...))
			return nil
		}
		onTimer := func(c *connect.Context, at int64, key []byte, emit connect.Emit) error {
			emit(&connect.Record{Topic: out, Partition: connect.NoPartition, Timestamp: at, Value: c.Arena.CopyString(key)})
			return nil
		}
		return Timed{Stateful: Stateful{Function: apply, Spec: connect.StateSpec{Version: "overdue/1", ByRecordKey: true}}, Fire: onTimer}
	}
}

// textOf returns a string or bytes as a string.
func textOf(v connect.Value) string {
	if v.Kind() == connect.KindString {
		return v.Str()
	}
	return string(v.Bytes())
}

// WithSideInput returns a harness with a transform that passes records of both inputs on, those of the
// topic "side" with the prefix "side-". It stores the rows of a table, and emits nothing for them.
func WithSideInput(t *testing.T, config map[string]string, table bool) (h *Harness, side, out string) {
	t.Helper()
	h = New(t, config)
	h.Worker.RefreshInterval = 200 * time.Millisecond
	side, out = h.Create("side", 1, nil), h.Topic("out")
	pass := func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
		emit(r)
		return nil
	}
	h.Transforms = map[string]func() connect.Transform{"Both": func() connect.Transform {
		return Joining{Stateful: Stateful{Function: pass, Spec: connect.StateSpec{Version: "both/1", ByRecordKey: true}}, Side: connect.SideInput{Topic: side, Table: table},
			ApplySide: func(c *connect.Context, r *connect.Record, emit connect.Emit) error {
				if table {
					c.State.Put([]byte("row"), r.Value.Bytes())
					return nil
				}
				r.Topic, r.Partition = out, connect.NoPartition
				r.Value = c.Arena.CopyString([]byte("side-" + r.Value.Str()))
				emit(r)
				return nil
			}}
	}}
	h.Config["transforms"], h.Config["transforms.both.type"] = "both", "Both"
	return h, side, out
}

// System is unavailable until Up is set.
type System struct{ Up atomic.Bool }

// Call returns a retriable error unless the system is up.
func (s *System) Call() error {
	if s.Up.Load() {
		return nil
	}
	return connect.Retriable(errors.New("connection refused"))
}

// Needs returns a transform that calls the system for records with this value.
func (s *System) Needs(value, topic string) func() connect.Transform {
	return Transform(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
		if textOf(r.Value) == value {
			if err := s.Call(); err != nil {
				return err
			}
		}
		r.Topic = topic
		emit(r)
		return nil
	})
}

// Hooked is a converter of strings and a predicate that calls a hook for each value.
type Hooked func(where string, a *connect.Arena, value string)

// ToConnect implements connect.Converter.
func (h Hooked) ToConnect(a *connect.Arena, _ string, data []byte) (*connect.Schema, connect.Value, error) {
	h("decode", a, string(data))
	return nil, a.CopyString(data), nil
}

// FromConnect implements connect.Converter.
func (h Hooked) FromConnect(dst []byte, _ string, _ *connect.Schema, v connect.Value) ([]byte, bool, error) {
	h("encode", nil, v.Str())
	return append(dst, v.Bytes()...), false, nil
}

// Test implements connect.Predicate.
func (h Hooked) Test(c *connect.Context, r *connect.Record) (bool, error) {
	h("predicate", c.Arena, r.Value.Str())
	return true, nil
}

// Install makes the hook the value converter, and the predicate of a transform that numbers the values in its state.
func (h Hooked) Install(to *Harness) {
	to.Decodes, to.StateDir = true, to.T.TempDir()
	to.Converters = []connect.ConverterPlugin{{
		PluginInfo: connect.PluginInfo{Class: "Hooked", Config: connect.Define()},
		New:        func(connect.ConverterContext) (connect.Converter, error) { return h, nil },
	}}
	to.Predicates = map[string]func() connect.Predicate{"Holds": func() connect.Predicate { return h }}
	to.Transforms = map[string]func() connect.Transform{"Number": func() connect.Transform {
		return Stateful{Function: func(c *connect.Context, r *connect.Record, emit connect.Emit) error {
			seen, _ := c.State.Get([]byte("seen"))
			seen = append(slices.Clone(seen), '.')
			c.State.Put([]byte("seen"), seen)
			value := r.Value.Str()
			r.Value = connect.String(value + strconv.Itoa(len(seen)))
			emit(r)
			h("transform", c.Arena, value)
			return nil
		}, Spec: connect.StateSpec{Version: "number/1"}}
	}}
	for key, value := range map[string]string{
		"value.converter": "Hooked", "errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}errors", "errors.deadletterqueue.context.headers.enable": "true",
		"transforms": "x", "transforms.x.type": "Number", "transforms.x.predicate": "p", "predicates": "p", "predicates.p.type": "Holds",
	} {
		to.Config[key] = value
	}
}
