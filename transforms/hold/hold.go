// SPDX-License-Identifier: Apache-2.0

// Package hold is the transform Hold, which emits only the newest record of each key, some time after the first.
package hold

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/expr"
	"github.com/connectd/connectd/internal/statecodec"
	"github.com/connectd/connectd/transforms/internal/grouped"
)

// version names the encoding of what Hold stores.
const version = 1

// The first bytes of keys in the state.
const (
	stateRecord byte = iota
	stateSchema
	stateOrder
	stateCount
)

// Plugin returns Hold.
func Plugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class: "Hold",
			Doc:   "Emits only the newest record of each key, some time after the first: fewer updates for those who need only the latest.",
			Config: connect.Define(grouped.Keys(
				connect.DurationKey("for.ms", 0, "How long a key is held, in stream time from its first record that was not emitted.").
					Require().Validate(connect.Between(1, grouped.MaxMillis)).High(),
				connect.LongKey("max.records", 0, "How many keys are held at most. The one that is held longest is emitted early. Not set, there is no limit.").
					Nullable().Validate(connect.AtLeast(1)),
				grouped.CloseIdle("Emits what is held once no input of the task has had records for this long."),
			)...),
			Validate: func(c connect.Config) connect.ConfigErrors {
				return append(grouped.Validate(c), grouped.CheckIdle(c, c.Int64("for.ms"), "for.ms")...)
			},
		},
		New: newHold,
	}
}

// hold is Hold: suppress(untilTimeLimit) of Kafka Streams.
type hold struct {
	*grouped.Reader
	delay   int64
	most    int64 // 0 for no limit
	records statecodec.Records

	env   expr.Env
	key   []byte
	buf   []byte
	order []byte
}

var _ connect.Timed = (*hold)(nil)

var errHold = errors.New("hold: the stored record is corrupt")

func newHold(t connect.TransformContext) (connect.Transform, error) {
	h := &hold{delay: t.Config.Int64("for.ms"), most: t.Config.Int64("max.records"), records: statecodec.Records{Prefix: []byte{stateSchema}}}
	var err error
	if h.Reader, err = grouped.NewReader(t, "hold"); err != nil {
		return nil, err
	}
	h.CloseIdle = t.Config.Int64("close.idle.ms")
	return h, nil
}

// StateSpec lets for.ms and max.records change over the same state, unless there was no limit.
func (h *hold) StateSpec() connect.StateSpec {
	return connect.StateSpec{
		Version: fmt.Sprintf("hold/%d group.by=%s limited=%t", version, h.Group, h.most > 0), Ordered: h.most > 0, ByRecordKey: h.Group.ByRecordKey(),
	}
}

// Declare implements connect.Declarer.
func (h *hold) Declare() connect.Declaration {
	return connect.Declaration{
		GroupedBy:     h.GroupedBy(),
		CloseAfter:    h.CloseIdle,
		Release:       h.releaseEarly,
		Explanation:   h.explain(),
		DescribeState: h.describeState,
		StateKeys:     h.stateKeys,
	}
}

func (h *hold) explain() string {
	return "emit only the newest record " + h.Group.Each() + ", " + grouped.Span(h.delay) + " after the first"
}

// Apply replaces the record that is held of the key, and emits what is due.
func (h *hold) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	h.env.Record, h.env.Arena = r, c.Arena
	if ok, err := h.ReadInTime(c, &h.env); !ok {
		return err
	}
	h.key = append(append(h.key[:0], stateRecord), h.ID...)
	since := h.Time
	if b, held := c.State.Get(h.key); held {
		var n int
		if since, n = binary.Varint(b); n <= 0 {
			return errHold
		}
	} else {
		c.State.SetTimer(since+h.delay, h.key)
		if h.most > 0 {
			c.State.Put(h.orderKey(since, h.key), nil)
			h.count(c, 1)
		}
	}
	h.buf = h.records.Append(binary.AppendVarint(h.buf[:0], since), c.State, r)
	c.State.Put(h.key, h.buf)
	c.State.Advance(h.Time)
	if h.most > 0 && h.held(c) > h.most {
		return h.emitOldest(c, emit)
	}
	return nil
}

// OnTimer emits a record that was held long enough. A timer may be that of an earlier record of the
// key, which was emitted early after for.ms had changed.
func (h *hold) OnTimer(c *connect.Context, at int64, key []byte, emit connect.Emit) error {
	b, _ := c.State.Get(key)
	if since, n := binary.Varint(b); n > 0 && since+h.delay > at {
		c.State.SetTimer(since+h.delay, key)
		return nil
	}
	return h.release(c, append([]byte(nil), key...), emit)
}

// releaseEarly emits a record before its timer is due.
func (h *hold) releaseEarly(c *connect.Context, at int64, key []byte, emit connect.Emit) (bool, error) {
	c.State.DeleteTimer(at, key)
	return false, h.release(c, key, emit)
}

// release emits the record under key, if it is still held.
func (h *hold) release(c *connect.Context, key []byte, emit connect.Emit) error {
	b, held := c.State.Get(key)
	if !held {
		return nil // emitted early
	}
	since, n := binary.Varint(b)
	if n <= 0 {
		return errHold
	}
	r, err := h.records.Read(c.Arena, c.State, b[n:])
	if err != nil {
		return fmt.Errorf("hold: %w", err)
	}
	c.State.Delete(key)
	if h.most > 0 {
		c.State.Delete(h.orderKey(since, key))
		h.count(c, -1)
	}
	emit(&r)
	return nil
}

// emitOldest makes room for a key by emitting the one that is held longest.
func (h *hold) emitOldest(c *connect.Context, emit connect.Emit) error {
	var key []byte
	var since int64
	c.State.Scan([]byte{stateOrder}, []byte{stateOrder + 1}, func(k, _ []byte) bool {
		since = int64(binary.BigEndian.Uint64(k[1:]) ^ 1<<63)
		key = append(key, k[9:]...)
		return false
	})
	if key == nil {
		return errHold
	}
	c.State.DeleteTimer(since+h.delay, key)
	return h.release(c, key, emit)
}

// orderKey sorts what is held by the time since when it is.
func (h *hold) orderKey(since int64, key []byte) []byte {
	h.order = binary.BigEndian.AppendUint64(append(h.order[:0], stateOrder), uint64(since)^1<<63)
	h.order = append(h.order, key...)
	return h.order
}

// held returns how many keys are held.
func (h *hold) held(c *connect.Context) int64 {
	b, _ := c.State.Get([]byte{stateCount})
	n, _ := binary.Varint(b)
	return n
}

func (h *hold) count(c *connect.Context, more int64) {
	c.State.Put([]byte{stateCount}, binary.AppendVarint(nil, h.held(c)+more))
}

func (h *hold) stateKeys(key connect.Value) []connect.StateKey {
	return []connect.StateKey{{Key: h.Group.AppendID([]byte{stateRecord}, key)}}
}

// describeState returns a held record, and the stream time at which it is emitted.
func (h *hold) describeState(c *connect.Context, key, value []byte) (e connect.StateEntry, ok bool, err error) {
	if key[0] != stateRecord {
		return e, false, nil
	}
	if e.Key, err = h.Group.KeyOf(c.Arena, key[1:]); err != nil {
		return e, false, errHold
	}
	since, n := binary.Varint(value)
	if n <= 0 {
		return e, false, errHold
	}
	r, err := h.records.Read(c.Arena, c.State, value[n:])
	if err != nil {
		return e, false, errHold
	}
	e.Start, e.End = since, since+h.delay
	e.Members = []connect.MapEntry{
		connect.Member("timestamp", connect.Int64(r.Timestamp)), connect.Member("until", connect.Int64(e.End)), connect.Member("value", r.Value),
	}
	return e, true, nil
}
