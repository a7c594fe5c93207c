// SPDX-License-Identifier: Apache-2.0

package match

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/internal/testkit"
)

func build(t testing.TB, props map[string]string) connect.Transform {
	t.Helper()
	return connecttest.Configure(t, Plugin(), props)()
}

// letters makes conditions that hold for events with this letter in their value.
func letters(names string) string {
	var all []string
	for _, n := range strings.Split(names, "") {
		all = append(all, fmt.Sprintf("%s=value contains %q", n, n))
	}
	return strings.Join(all, "; ")
}

// run feeds events such as "a1 c b1", one a second, and returns the events of each match.
func run(t testing.TB, events string, props map[string]string) []string {
	t.Helper()
	step := connecttest.NewStep(build(t, props))
	var got []string
	for i, e := range strings.Fields(events) {
		out, err := step.Apply(connect.Record{Topic: "t", Timestamp: int64(i) * 1000, Key: connect.String("k"), Value: connect.String(e)})
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range out {
			got = append(got, eventsOf(&r))
		}
	}
	if len(step.TimerErrors) > 0 {
		t.Fatal(step.TimerErrors)
	}
	return got
}

// eventsOf lists the events of a match in the order of their conditions.
func eventsOf(r *connect.Record) string {
	var all []string
	for _, f := range r.Value.Map() {
		switch v := f.Value; {
		case f.Key.Str() == completeName && !v.Bool():
			all = append(all, "(incomplete)")
		case v.Kind() == connect.KindString:
			all = append(all, v.Str())
		case v.Kind() == connect.KindArray:
			for _, e := range v.Array() {
				all = append(all, e.Str())
			}
		}
	}
	return strings.Join(all, " ")
}

// The cases of contiguity and skip are those of Flink's documentation of CEP.
func TestContiguityAndSkip(t *testing.T) {
	for _, c := range []struct {
		events, names, pattern, contiguity, skip string
		want                                     []string
	}{
		{"a c b1 b2", "ab", "a b", "strict", "none", nil},
		{"a c b1 b2", "ab", "a b", "relaxed", "none", []string{"a b1"}},
		{"a c b1 b2", "ab", "a b", "any", "none", []string{"a b1", "a b2"}},
		{"b1 b2 b3 c", "bc", "b+ c", "relaxed", "none", []string{"b1 b2 b3 c", "b2 b3 c", "b3 c"}},
		{"b1 b2 b3 c", "bc", "b+ c", "relaxed", "next", []string{"b1 b2 b3 c", "b2 b3 c", "b3 c"}},
		{"b1 b2 b3 c", "bc", "b+ c", "relaxed", "past", []string{"b1 b2 b3 c"}},
		{"b1 b2 b3 c", "bc", "b+ c", "relaxed", "last b", []string{"b1 b2 b3 c", "b3 c"}},
		{"a b c d1 d2", "abcd", "a b? c d{2,}", "relaxed", "past", []string{"a b c d1 d2"}},
		{"a c e", "acde", "a c (d|e)", "strict", "past", []string{"a c e"}},
		{"a x f b a x b", "abf", "a !f b", "relaxed", "past", []string{"a b"}},
		{"a b a b c", "abc", "(a b)+ c", "strict", "past", []string{"a a b b c"}},
		{"a a a a", "a", "a{2}", "strict", "past", []string{"a a", "a a"}},
		{"a a a a", "a", "a{2}", "strict", "next", []string{"a a", "a a", "a a"}},
	} {
		t.Run(fmt.Sprint(c.pattern, " ", c.contiguity, " ", c.skip), func(t *testing.T) {
			got := run(t, c.events, map[string]string{
				"define": letters(c.names), "pattern": c.pattern, "within.ms": "3600000", "contiguity": c.contiguity, "skip": c.skip,
			})
			if !slices.Equal(got, c.want) {
				t.Errorf("%s in %s: got %q, want %q", c.pattern, c.events, got, c.want)
			}
		})
	}
}

// An event as late as within.ms is outside, as in Flink's library.
func TestWithin(t *testing.T) {
	props := map[string]string{"define": letters("ab"), "pattern": "a b", "within.ms": "2000", "timeout": "emit"}
	if got, want := run(t, "a x b a b", props), []string{"a (incomplete)", "a b"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAbsenceAtTheEnd(t *testing.T) {
	props := map[string]string{"define": letters("ab"), "pattern": "a !b", "within.ms": "2000"}
	if got, want := run(t, "a1 b a2 x x x", props), []string{"a2"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Conditions see the events that the match has taken so far.
func TestConditionsSeeEarlierEvents(t *testing.T) {
	step := connecttest.NewStep(build(t, map[string]string{
		"define": "rise = len(rise) == 0 || value > rise[-1]; fall = value < rise[0]", "pattern": "rise{2,} fall", "within.ms": "60000", "contiguity": "strict",
		"value": `{"from": rise[0], "top": rise[-1], "to": fall, "seconds": (end - start) / 1000, "who": key}`,
	}))
	var got []string
	for i, n := range []int64{5, 7, 9, 4, 3} {
		out, err := step.Apply(connect.Record{Timestamp: int64(i) * 1000, Key: connect.String("k"), Value: connect.Int64(n)})
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range out {
			got = append(got, connecttest.Text(r.Value))
		}
	}
	if want := []string{`{"from":5,"top":9,"to":4,"seconds":3,"who":"k"}`}; !slices.Equal(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestMistakesInPatterns(t *testing.T) {
	for pattern, want := range map[string]string{
		"a x":         "define has no condition x, it has a, b",
		"a b{3,2}":    "is not a range",
		"(a b":        "closing bracket",
		"a | ":        "an element is missing",
		"!a b":        "cannot begin",
		"a?":          "matches without any event",
		"a (!b)+":     "repeated by itself",
		"a{501}":      "is not a range",
		"(a{30}){30}": "more than 500 elements",
		"a b)":        "unexpected",
	} {
		c, errs := config.Parse(map[string]string{"define": letters("ab"), "pattern": pattern, "within.ms": "1"})
		if errs = append(errs, validate(c)...); len(errs) != 1 || errs[0].Key != "pattern" || !strings.Contains(errs[0].Error(), want) {
			t.Errorf("%s: %v, want %s", pattern, errs, want)
		}
	}
}

func TestTransformSuite(t *testing.T) {
	for _, grace := range []string{"0", "2000"} {
		t.Run("grace="+grace, func(t *testing.T) {
			var input []connect.Record
			random := rand.New(rand.NewPCG(1, 2))
			for i := range 200 {
				ts := int64(i)*1000 - random.Int64N(3000)
				input = append(input, connect.Record{
					Topic: "t", Timestamp: max(ts, 0), Key: connect.String(string("xy"[random.IntN(2)])), Value: connect.String(string("abc"[random.IntN(3)])),
				})
			}
			input = append(input, connect.Record{Timestamp: 300_000, Key: connect.String("x"), Value: connect.Int64(1)}) // has no letters: refused
			connecttest.Transform(t, connecttest.TransformCase{Input: input, New: func() connect.Transform {
				return build(t, map[string]string{
					"define": letters("abc"), "pattern": "a b+ !c a", "within.ms": "9000", "grace.ms": grace, "timeout": "emit", "skip": "none",
				})
			}})
		})
	}
}

// limited is the state of a step after a Repartition, whose time is limited by the slowest partition.
type limited struct {
	connect.State
	limit int64
}

func (s *limited) Advance(ts int64) { s.State.Advance(min(ts, s.limit)) }

// Events of partitions that are ahead wait until the others have caught up.
func TestEventsWaitForOtherPartitions(t *testing.T) {
	m := build(t, map[string]string{"define": letters("ab"), "pattern": "a b", "within.ms": "2000"}).(connect.Timed)
	var got []string
	emit := func(r *connect.Record) { got = append(got, fmt.Sprint(r.Timestamp)) }
	c := &connect.Context{Arena: new(connect.Arena)}
	state := &limited{limit: 0}
	state.State = connecttest.NewState(func(at int64, key []byte) {
		if err := m.OnTimer(c, at, key, emit); err != nil {
			t.Error(err)
		}
	})
	c.State = state
	for _, e := range []struct {
		name      string
		ts, limit int64
	}{{"a", 0, 0}, {"b", 9000, 0}, {"a", 4000, 4000}, {"b", 5000, 5000}, {"x", 10_000, 10_000}} {
		state.limit = e.limit
		if err := m.Apply(c, &connect.Record{Timestamp: e.ts, Key: connect.String("k"), Value: connect.String(e.name)}, emit); err != nil {
			t.Fatal(err)
		}
	}
	if !slices.Equal(got, []string{"5000"}) {
		t.Errorf("matches at %q, want one at 5000", got)
	}
}

// A record that no condition can be asked about is refused when it comes, not when its grace is over.
func TestBadRecordIsNotHeld(t *testing.T) {
	step := connecttest.NewStep(build(t, map[string]string{"define": letters("ab"), "pattern": "a b", "within.ms": "2000", "grace.ms": "100"}))
	for i, v := range []connect.Value{connect.String("a"), connect.Int64(5), connect.String("b"), connect.String("x")} {
		out, err := step.Apply(connect.Record{Timestamp: int64(i) * 500, Key: connect.String("k"), Value: v})
		if (err != nil) != (i == 1) || len(out) != i/3 {
			t.Errorf("record %d: %d rows, %v", i, len(out), err)
		}
	}
	if len(step.TimerErrors) > 0 {
		t.Error(step.TimerErrors)
	}
}

// Records that wait for earlier ones are matched before later windows close. A match that waits for the absence
// of an event is dated at the end of its time, and keeps waiting.
func TestHeldRecordsAreMatchedEarly(t *testing.T) {
	step := connecttest.NewStep(build(t, map[string]string{"define": letters("abc"), "pattern": "a b", "within.ms": "60000", "grace.ms": "5000", "timeout": "emit"}))
	for i, e := range []string{"b1", "a1", "a2"} {
		if out, err := step.Apply(connect.Record{Topic: "t", Timestamp: int64(3-i) * 1000, Key: connect.String("k"), Value: connect.String(e)}); err != nil || len(out) > 0 {
			t.Fatal(out, err)
		}
	}
	out, err := step.Release()
	if err != nil || len(out) != 1 || eventsOf(&out[0]) != "a2 b1" || out[0].Timestamp != 3000 {
		t.Fatalf("released %v, error %v", out, err)
	}
	if now := step.State.StreamTime(); now != 8000 {
		t.Errorf("stream time is %d, want that of the last record and the grace", now)
	}
}

func TestPatternsAreBounded(t *testing.T) {
	defer testkit.Bounded(t, testkit.Large)()
	for name, pattern := range map[string]string{
		"deep":     strings.Repeat("(", 3_000_000) + "a",
		"wide":     strings.Repeat("a ", 3_000_000),
		"repeated": "(((a?){0,20}){0,5}){0,4} a",
		"negated":  "(a?){400} " + strings.Repeat("!b ", 100_000) + "a",
	} {
		c, errs := config.Parse(map[string]string{"define": letters("ab"), "pattern": pattern, "within.ms": "1"})
		if errs = append(errs, validate(c)...); len(errs) != 1 || !strings.Contains(errs[0].Error(), "too complex") {
			t.Errorf("%s: %.200v", name, errs)
		}
	}
}

func FuzzPattern(f *testing.F) {
	f.Add("a (b|a){2,3} !b a? b+")
	f.Fuzz(func(t *testing.T, pattern string) {
		defer testkit.Bounded(t, testkit.Large)()
		if n, err := parsePattern(pattern, []string{"a", "b"}); err == nil {
			if m, err := compile(n); err == nil && len(m.first) == 0 {
				t.Error("nothing starts a match")
			}
		}
	})
}
