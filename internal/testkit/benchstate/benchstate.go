// SPDX-License-Identifier: Apache-2.0

// Package benchstate is state for benchmarks of transforms. It costs as little as can be, so that
// they measure the transform: it has no savepoints, and does not allocate for keys it has.
package benchstate

import (
	"math"
	"slices"
	"sort"
	"testing"

	"github.com/connectd/connectd/connect"
)

// state implements connect.State. Keys are scanned in order; timers are fired in buckets.
type state struct {
	values map[string][]byte
	keys   []string // in order, if they are scanned
	scans  bool
	key    []byte
	timers map[int64][]string
	stream int64
	fire   func(at int64, key []byte)
}

// timerPace is the time for which timers are fired at once.
const timerPace = 1000

func (s *state) Get(key []byte) ([]byte, bool) { v, ok := s.values[string(key)]; return v, ok }

func (s *state) Put(key, value []byte) {
	old, ok := s.values[string(key)]
	if ok && cap(old) >= len(value) {
		old = old[:len(value)]
		copy(old, value)
		if len(old) != len(s.values[string(key)]) {
			s.values[string(key)] = old
		}
		return
	}
	if !ok && s.scans {
		i, _ := slices.BinarySearch(s.keys, string(key))
		s.keys = slices.Insert(s.keys, i, string(key))
	}
	s.values[string(key)] = slices.Clone(value)
}

func (s *state) Delete(key []byte) {
	if _, ok := s.values[string(key)]; ok && s.scans {
		i, _ := slices.BinarySearch(s.keys, string(key))
		s.keys = slices.Delete(s.keys, i, i+1)
	}
	delete(s.values, string(key))
}

func (s *state) Scan(from, to []byte, fn func(key, value []byte) bool) {
	i := sort.Search(len(s.keys), func(i int) bool { return s.keys[i] >= string(from) })
	for ; i < len(s.keys) && (to == nil || s.keys[i] < string(to)); i++ {
		s.key = append(s.key[:0], s.keys[i]...)
		if !fn(s.key, s.values[s.keys[i]]) {
			return
		}
	}
}

func (s *state) StreamTime() int64 { return s.stream }

func (s *state) SetTimer(at int64, key []byte) {
	at = at/timerPace + 1
	s.timers[at] = append(s.timers[at], string(key))
}

func (s *state) DeleteTimer(int64, []byte) {}

func (s *state) Advance(ts int64) {
	for s.stream/timerPace < ts/timerPace {
		s.stream = (s.stream/timerPace + 1) * timerPace
		due := s.timers[s.stream/timerPace]
		delete(s.timers, s.stream/timerPace)
		for _, k := range due {
			s.fire(s.stream, []byte(k))
		}
	}
	s.stream = max(s.stream, ts)
}

// Run measures Apply of a transform, with one millisecond between records that are taken in turn. A
// record whose topic is "right" is for the side input.
func Run(b *testing.B, t connect.Timed, records []connect.Record) {
	b.Helper()
	s := &state{values: map[string][]byte{}, timers: map[int64][]string{}, scans: t.StateSpec().Ordered}
	c := &connect.Context{Arena: new(connect.Arena), State: s}
	emitted := 0
	emit := func(*connect.Record) { emitted++ }
	s.fire = func(at int64, key []byte) {
		if err := t.OnTimer(c, at, key, emit); err != nil {
			b.Fatal(err)
		}
	}
	sides := connect.DeclarationOf(t).SideInputs
	b.ReportAllocs()
	b.ResetTimer()
	var r connect.Record
	for i := range b.N {
		if i%1024 == 0 {
			c.Arena.Reset()
		}
		r = records[i%len(records)]
		r.Timestamp = int64(i)
		var err error
		if r.Topic == "right" {
			err = sides[0].Apply(c, &r, emit)
		} else {
			err = t.Apply(c, &r, emit)
		}
		if err != nil {
			b.Fatal(err)
		}
	}
	if emitted == 0 && b.N > 100_000 {
		b.Fatal("no row")
	}
	if len(s.values) > math.MaxInt16 {
		b.Fatalf("%d keys are left in state", len(s.values))
	}
}
