// SPDX-License-Identifier: Apache-2.0

package statefulmap

import (
	"encoding/binary"
	"fmt"
	"math"
	"sync"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/expr"
	"github.com/connectd/connectd/internal/statecodec"
	"github.com/connectd/connectd/transforms/internal/exprstep"
)

// tagTimes begins the keys of times in the state of StatefulMap. No encoded key begins so.
const tagTimes = 0xff

// noWake stands for no time.
const noWake = math.MinInt64

// mapTimes are the times of one key.
type mapTimes struct {
	last  int64 // of its newest record
	wake  int64 // when it emits again; noWake for never
	topic string
}

// isTimed reports whether keys expire or wake.
func (m *statefulMap) isTimed() bool { return m.ttl > 0 || m.wake != nil }

// dates says whether StatefulMap needs the times of records.
type dates struct {
	needed   bool
	required bool // a record without a time is an error
	field    bool // it is in a field
	warn     func()
}

// newDates reads the settings. timed is isTimed: connectors that only have ttl.ms or wake keep processing
// records without a timestamp, since those were the first settings.
func newDates(t connect.TransformContext, timed bool) dates {
	d := dates{field: t.Config.Has("timestamp.field")}
	for _, key := range []string{"timestamp.field", "grace.ms", "late", "future.max.ms"} {
		d.required = d.required || t.Config.Has(key)
	}
	d.needed = timed || d.required
	d.warn = sync.OnceFunc(func() {
		t.Warnings.Add("records_without_timestamp", t.Alias, "records have no timestamp, so time does not pass for ttl.ms and wake; set timestamp.field, or add a Map step with timestamp", 1)
	})
	return d
}

// read reads the group and, if it is needed, the time of the record, and advances stream time.
func (m *statefulMap) read(c *connect.Context, r *connect.Record) (ok bool, err error) {
	if !m.dates.needed {
		return m.ReadGroup(c, &m.env)
	}
	if r.Timestamp == connect.NoTimestamp && !m.dates.required {
		m.dates.warn()
		m.Time = max(c.State.StreamTime(), connect.NoTimestamp)
		return m.ReadGroup(c, &m.env)
	}
	if ok, err := m.ReadInTime(c, &m.env); !ok {
		return false, err
	}
	c.State.Advance(m.Time)
	return true, nil
}

// setTimes sets the timers of the current key after it got a new state.
func (m *statefulMap) setTimes(c *connect.Context, r *connect.Record, state connect.Value) error {
	key := append([]byte{tagTimes}, m.id...)
	old, known, err := m.loadTimes(c, key)
	if err != nil {
		return err
	}
	if state.IsNull() {
		c.State.Delete(key)
		return nil
	}
	now := mapTimes{last: max(old.last, m.Time), wake: noWake, topic: r.Topic}
	if m.wake != nil {
		at, err := m.wake.Eval(&m.env)
		if err != nil {
			return fmt.Errorf("stateful map: wake: %w", err)
		}
		if !at.IsNull() {
			if now.wake, err = exprstep.Millis(at); err != nil {
				return fmt.Errorf("stateful map: wake: %w", err)
			}
			c.State.SetTimer(now.wake, key)
		}
	}
	if m.ttl > 0 && !known {
		c.State.SetTimer(now.last+m.ttl, key)
	}
	b := binary.AppendVarint(binary.AppendVarint(nil, now.last), now.wake)
	c.State.Put(key, append(b, now.topic...))
	return nil
}

// loadTimes returns the times of a key; known is false if it has none.
func (m *statefulMap) loadTimes(c *connect.Context, key []byte) (t mapTimes, known bool, err error) {
	b, ok := c.State.Get(key)
	if !ok {
		return mapTimes{last: math.MinInt64, wake: noWake}, false, nil
	}
	last, n := binary.Varint(b)
	if n <= 0 {
		return t, false, errState
	}
	wake, k := binary.Varint(b[n:])
	if k <= 0 {
		return t, false, errState
	}
	return mapTimes{last, wake, string(b[n+k:])}, true, nil
}

// OnTimer emits what a key does when it wakes, and deletes the state of one that has expired. Timers
// that newer records have replaced do nothing.
func (m *statefulMap) OnTimer(c *connect.Context, at int64, key []byte, emit connect.Emit) error {
	key = append([]byte(nil), key...)
	t, known, err := m.loadTimes(c, key)
	if err != nil || !known {
		return err
	}
	if t.wake == at {
		t.wake = noWake
		if err := m.emitWoken(c, at, key[1:], t.topic, emit); err != nil {
			return err
		}
		b := binary.AppendVarint(binary.AppendVarint(nil, t.last), t.wake)
		c.State.Put(key, append(b, t.topic...))
	}
	switch {
	case m.ttl == 0:
	case t.last+m.ttl <= at:
		c.State.Delete(key)
		c.State.Delete(key[1:])
	default:
		c.State.SetTimer(t.last+m.ttl, key)
	}
	return nil
}

func (m *statefulMap) emitWoken(c *connect.Context, at int64, id []byte, topic string, emit connect.Emit) error {
	b, ok := c.State.Get(id)
	if !ok {
		return nil
	}
	state, err := unpack(c.Arena, b)
	if err != nil {
		return err
	}
	key, _, err := statecodec.Read(c.Arena, id)
	if err != nil {
		return errState
	}
	r := connect.Record{Topic: topic, Partition: connect.NoPartition, Timestamp: at, Key: key}
	m.vars = [2]connect.Value{state, state}
	m.env.Record, m.env.Arena, m.env.Extra = &r, c.Arena, m.vars[:]
	out, err := m.woken.Eval(&m.env)
	if err != nil {
		return fmt.Errorf("stateful map: woken: %w", err)
	}
	if out.IsNull() {
		return nil
	}
	if m.each {
		return exprstep.EmitEach(c.Arena, &r, out, emit)
	}
	r.Value, r.ValueSchema = expr.Schemaless(c.Arena, out), expr.SchemaOf(out)
	emit(&r)
	return nil
}
