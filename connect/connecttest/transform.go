// SPDX-License-Identifier: Apache-2.0

package connecttest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
)

// Step runs a transform like the engine does: with state, rollback of failed records, and timers.
// It must not be used by two goroutines at once.
type Step struct {
	State *State
	Arena connect.Arena
	// Late is the number of records that the transform has dropped because they were late. Dropped
	// counts all records that it has dropped, by DropReason.Kind.
	Late    int
	Dropped map[string]int
	// ReadAt is passed to the transform in connect.Context.
	ReadAt int64
	// TimerErrors are the errors that OnTimer has returned, in order.
	TimerErrors []error

	transform connect.Transform
	declared  connect.Declaration
	out       []connect.Record
}

// NewStep returns a Step for transform t with empty state. It panics if the engine would refuse what t declares.
func NewStep(t connect.Transform) *Step {
	s := &Step{Dropped: map[string]int{}}
	s.use(t)
	s.State = NewState(s.onTimer)
	return s
}

func (s *Step) use(t connect.Transform) {
	s.transform, s.declared = t, connect.DeclarationOf(t)
	if err := s.declared.Check(t); err != nil {
		panic(err)
	}
}

// Apply processes one record and returns copies of the emitted records, including those of timers,
// in order. If the transform fails, its state is rolled back and only the error is returned.
func (s *Step) Apply(r connect.Record) ([]connect.Record, error) {
	return s.apply(func() error { return s.transform.Apply(s.context(), &r, s.emit) })
}

// ApplySide is Apply for a record of a side input; see [connect.Declaration.SideInputs].
func (s *Step) ApplySide(input int, r connect.Record) ([]connect.Record, error) {
	return s.apply(func() error { return s.declared.SideInputs[input].Apply(s.context(), &r, s.emit) })
}

// Release makes the transform emit the records that it holds back; see [connect.Declaration.Release].
func (s *Step) Release() ([]connect.Record, error) {
	if s.declared.Release == nil {
		return nil, nil
	}
	return s.apply(func() error {
		for t, ok := s.State.after(timer{at: math.MinInt64}); ok; t, ok = s.State.after(t) {
			fire, err := s.declared.Release(s.context(), t.at, []byte(t.key), s.emit)
			if err != nil {
				return err
			}
			if fire {
				s.State.Advance(t.at)
			}
		}
		return nil
	})
}

func (s *Step) apply(run func() error) ([]connect.Record, error) {
	savepoint, late, dropped := s.State.Savepoint(), s.Late, maps.Clone(s.Dropped)
	s.out = nil
	if err := run(); err != nil {
		s.State.Rollback(savepoint)
		s.Late, s.Dropped = late, dropped
		return nil, err
	}
	return s.out, nil
}

// Restart replaces the transform by t and keeps the state, like a restart of the task.
func (s *Step) Restart(t connect.Transform) {
	s.use(t)
	s.State = s.State.Restarted(s.onTimer)
}

func (s *Step) context() *connect.Context {
	c := &connect.Context{Arena: &s.Arena, ReadAt: s.ReadAt, ReportDropped: func(n int, reason *connect.DropReason) {
		s.Dropped[reason.Kind] += n
		if reason.Late {
			s.Late += n
		}
	}}
	if _, stateful := s.transform.(connect.Stateful); stateful {
		c.State = s.State
	}
	return c
}

func (s *Step) emit(r *connect.Record) { s.out = append(s.out, CloneRecord(r)) }

func (s *Step) onTimer(at int64, key []byte) {
	timed, ok := s.transform.(connect.Timed)
	if !ok {
		panic("a transform that does not implement connect.Timed has set a timer")
	}
	if err := timed.OnTimer(s.context(), at, key, s.emit); err != nil {
		s.TimerErrors = append(s.TimerErrors, err)
	}
}

// CloneRecord returns a copy of a record that shares no memory with it.
func CloneRecord(r *connect.Record) connect.Record {
	out := *r
	out.Topic = strings.Clone(r.Topic)
	out.Key, out.Value = connect.Clone(r.Key), connect.Clone(r.Value)
	out.RawKey, out.RawValue = bytes.Clone(r.RawKey), bytes.Clone(r.RawValue)
	out.Headers = nil
	for _, h := range r.Headers {
		h.Key, h.Value = strings.Clone(h.Key), connect.Clone(h.Value)
		out.Headers = append(out.Headers, h)
	}
	return out
}

// DiffRecords describes the first difference between two records, or returns "" if they are equal.
func DiffRecords(a, b *connect.Record) string {
	switch {
	case a.Topic != b.Topic || a.Partition != b.Partition:
		return fmt.Sprintf("topic partition %s-%d != %s-%d", a.Topic, a.Partition, b.Topic, b.Partition)
	case a.Timestamp != b.Timestamp:
		return fmt.Sprintf("timestamp %d != %d", a.Timestamp, b.Timestamp)
	case !a.KeySchema.Equal(b.KeySchema) || !a.ValueSchema.Equal(b.ValueSchema):
		return "schemas differ"
	case !connect.Equal(a.Key, b.Key):
		return fmt.Sprintf("key %s != %s", Text(a.Key), Text(b.Key))
	case !connect.Equal(a.Value, b.Value):
		return fmt.Sprintf("value %s != %s", Text(a.Value), Text(b.Value))
	case len(a.Headers) != len(b.Headers):
		return fmt.Sprintf("%d headers != %d", len(a.Headers), len(b.Headers))
	}
	for i, h := range a.Headers {
		if g := b.Headers[i]; h.Key != g.Key || !connect.Equal(h.Value, g.Value) {
			return fmt.Sprintf("header %s=%s != %s=%s", h.Key, Text(h.Value), g.Key, Text(g.Value))
		}
	}
	return ""
}

// Text formats a value for comparisons and error messages in tests. The format is JSON for the
// kinds that JSON has.
func Text(v connect.Value) string {
	switch v.Kind() {
	case connect.KindNull:
		return "null"
	case connect.KindBool:
		return fmt.Sprint(v.Bool())
	case connect.KindFloat32, connect.KindFloat64:
		return fmt.Sprint(v.Float())
	case connect.KindString:
		return fmt.Sprintf("%q", v.Str())
	case connect.KindBytes:
		return fmt.Sprintf("0x%x", v.Bytes())
	case connect.KindDecimal:
		return v.Decimal().String()
	case connect.KindArray:
		parts := make([]string, v.Len())
		for i, e := range v.Array() {
			parts[i] = Text(e)
		}
		return "[" + strings.Join(parts, ",") + "]"
	case connect.KindMap:
		parts := make([]string, v.Len())
		for i, e := range v.Map() {
			parts[i] = Text(e.Key) + ":" + Text(e.Value)
		}
		return "{" + strings.Join(parts, ",") + "}"
	case connect.KindStruct:
		st := v.Struct()
		parts := make([]string, len(st.Values))
		for i, f := range st.Schema.Fields() {
			parts[i] = fmt.Sprintf("%q:%s", f.Name, Text(st.Values[i]))
		}
		return "{" + strings.Join(parts, ",") + "}"
	default:
		return fmt.Sprint(v.Int())
	}
}

// Parse returns the value of a JSON text. Objects become maps in the order of the text, integers
// int64, and other numbers float64.
func Parse(t testing.TB, text string) connect.Value {
	t.Helper()
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	v, err := parseNext(d)
	if err != nil {
		t.Fatalf("parse %s: %v", text, err)
	}
	return v
}

func parseNext(d *json.Decoder) (connect.Value, error) {
	token, err := d.Token()
	if err != nil {
		return connect.Value{}, err
	}
	switch x := token.(type) {
	case string:
		return connect.String(x), nil
	case bool:
		return connect.Bool(x), nil
	case json.Number:
		if n, err := x.Int64(); err == nil {
			return connect.Int64(n), nil
		}
		f, err := x.Float64()
		return connect.Float64(f), err
	case json.Delim:
		return parseOpen(d, x)
	}
	return connect.Null(), nil
}

func parseOpen(d *json.Decoder, open json.Delim) (connect.Value, error) {
	list, entries := []connect.Value{}, []connect.MapEntry{}
	for d.More() {
		v, err := parseNext(d)
		if err != nil {
			return v, err
		}
		if open == '[' {
			list = append(list, v)
			continue
		}
		member, err := parseNext(d)
		if err != nil {
			return v, err
		}
		entries = append(entries, connect.MapEntry{Key: v, Value: member})
	}
	if _, err := d.Token(); err != nil {
		return connect.Value{}, err
	}
	if open == '[' {
		return connect.Array(list), nil
	}
	return connect.Map(entries), nil
}

// Configure checks the settings of a transform as a worker does, and returns a function that creates
// instances with them, for TransformCase.New.
func Configure(t testing.TB, p connect.TransformPlugin, props map[string]string) func() connect.Transform {
	t.Helper()
	c, errs := p.Config.Parse(props)
	if p.Validate != nil {
		errs = append(errs, p.Validate(c)...)
	}
	if err := errs.OrNil(); err != nil {
		t.Fatal(err)
	}
	return func() connect.Transform {
		t.Helper()
		step, err := p.New(connect.TransformContext{Config: c, Log: Log(t), Warnings: Warnings()})
		if err != nil {
			t.Fatal(err)
		}
		return step
	}
}

// TransformCase is the input of the acceptance suite for transforms.
type TransformCase struct {
	// New creates an instance. It is called for each run and restart.
	New func() connect.Transform
	// Input are the records to process. The transform may reject some of them.
	Input []connect.Record
}

// Transform runs the acceptance suite for transforms. The output must depend only on the input,
// whatever the batches and restarts are. Records that fail or are rolled back must not affect later
// ones, and the input must not be modified in place.
func Transform(t *testing.T, c TransformCase) {
	t.Helper()
	first := c.New()
	declared := connect.DeclarationOf(first)
	if err := declared.Check(first); err != nil {
		t.Fatal(err)
	}
	want := c.run(t, len(c.Input), plainRun)
	if len(want) == 0 {
		t.Fatal("the input produces neither output nor errors, so the suite would test nothing")
	}
	for _, run := range []struct {
		name  string
		batch int
		how   runKind
	}{
		{"same input twice", len(c.Input), plainRun},
		{"batches of one", 1, plainRun},
		{"batches of three", 3, plainRun},
		{"restart after each record", 1, restartRun},
		{"roll back and retry each record", len(c.Input), retryRun},
		{"without rejected records", len(c.Input), acceptedOnlyRun},
	} {
		t.Run(run.name, func(t *testing.T) {
			expect := want
			if run.how == acceptedOnlyRun {
				expect = slices.DeleteFunc(slices.Clone(want), func(r result) bool { return r.err != "" })
			}
			if diff := diffResults(expect, c.run(t, run.batch, run.how)); diff != "" {
				t.Fatal(diff)
			}
		})
	}
}

type runKind int

const (
	plainRun runKind = iota
	restartRun
	retryRun
	acceptedOnlyRun
)

// result is an output or an error of input record from, or an error of a timer if from is -1.
type result struct {
	from int
	out  connect.Record
	err  string
}

func (c *TransformCase) run(t *testing.T, batch int, how runKind) []result {
	t.Helper()
	step := NewStep(c.New())
	var rejected map[int]bool
	if how == acceptedOnlyRun {
		rejected = c.rejected()
	}
	var all []result
	for i := range c.Input {
		if rejected[i] {
			continue
		}
		if i%max(batch, 1) == 0 {
			step.Arena.Reset() // exposes transforms that have kept a value of the last batch
		}
		if how == retryRun {
			savepoint := step.State.Savepoint()
			before := step.State.Restarted(nil)
			_, _ = step.Apply(CloneRecord(&c.Input[i])) // the result is checked below, when the record is retried
			step.State.Rollback(savepoint)
			if !step.State.Equal(before) {
				t.Fatalf("record %d: rollback has not restored the state", i)
			}
		}
		all = append(all, applyOne(t, step, i, &c.Input[i])...)
		if how == restartRun {
			step.Restart(c.New())
		}
	}
	for _, err := range step.TimerErrors {
		all = append(all, result{from: -1, err: err.Error()})
	}
	return all
}

func (c *TransformCase) rejected() map[int]bool {
	step, rejected := NewStep(c.New()), map[int]bool{}
	for i := range c.Input {
		if _, err := step.Apply(CloneRecord(&c.Input[i])); err != nil {
			rejected[i] = true
		}
	}
	return rejected
}

func applyOne(t *testing.T, step *Step, i int, r *connect.Record) []result {
	t.Helper()
	in := CloneRecord(r)
	key, value := in.Key, in.Value
	out, err := step.Apply(in)
	if !connect.Equal(key, r.Key) || !connect.Equal(value, r.Value) {
		t.Errorf("record %d: key or value was modified in place", i)
	}
	if err != nil {
		return []result{{from: i, err: err.Error()}}
	}
	results := make([]result, len(out))
	for j := range out {
		results[j] = result{from: i, out: out[j]}
	}
	return results
}

// diffResults describes the first difference, or returns "".
func diffResults(want, got []result) string {
	for i := range min(len(want), len(got)) {
		if want[i].from != got[i].from || want[i].err != got[i].err {
			return fmt.Sprintf("result %d: record %d %q, want record %d %q", i, got[i].from, got[i].err, want[i].from, want[i].err)
		}
		if diff := DiffRecords(&got[i].out, &want[i].out); diff != "" {
			return fmt.Sprintf("result %d of record %d: %s", i, want[i].from, diff)
		}
	}
	if len(want) != len(got) {
		return fmt.Sprintf("%d results, want %d", len(got), len(want))
	}
	return ""
}
