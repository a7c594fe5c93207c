// SPDX-License-Identifier: Apache-2.0

// Package distinct is the transform Distinct, which drops records that repeat an id within a span of time.
package distinct

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/expr"
	"github.com/connectd/connectd/internal/statecodec"
	"github.com/connectd/connectd/transforms/internal/grouped"
)

// version names the encoding of what Distinct stores.
const version = 1

// The first bytes of keys in the state.
const (
	stateRecord byte = iota
	stateSchema
)

// Plugin returns Distinct.
func Plugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class: "Distinct",
			Doc:   "Drops records that repeat an id within a span of time.",
			Config: connect.Define(grouped.Keys(
				connect.StringKey("id", "", "Expression for what duplicates have in common, such as event_id. Records for which it is null pass.").
					Require().Validate(expr.Check()).High(),
				connect.DurationKey("within.ms", 0, "How far duplicates are apart at most, earlier or later. A record that is further away counts as new.").
					Require().Validate(connect.Between(0, grouped.MaxMillis)).High(),
				connect.StringKey("keep", "first",
					"first: the first record is emitted at once. last: the one with the latest time is emitted when no duplicate can follow.").
					Validate(connect.OneOf("first", "last")).High(),
				connect.DurationKey("grace.ms", 0, "How far behind stream time a record may be and still be compared. Not set, it is within.ms.").
					Nullable().Validate(connect.Between(0, grouped.MaxMillis)),
				grouped.CloseIdle("Emits the records of keep=last, and forgets all ids, once no input of the task has had records for this long."),
				grouped.NullKey("", "What happens to records whose group is null. Not set, they are one group. drop: they are counted and reported. error: they are record errors."),
			)...),
			Validate: func(c connect.Config) connect.ConfigErrors {
				return append(grouped.Validate(c), grouped.CheckIdle(c, c.Int64("within.ms")+distinctGrace(c), "within.ms and grace.ms together")...)
			},
		},
		NeedsFields: true,
		New:         newDistinct,
	}
}

// distinct is Distinct. State has a list of spans for each id; there are several only where
// records come out of order.
type distinct struct {
	*grouped.Reader
	id      *expr.Program
	within  int64
	last    bool
	records statecodec.Records

	directGroup, directID grouped.Direct

	env  expr.Env
	key  []byte
	buf  []byte
	list []span
}

// span begins with a record, and covers its duplicates.
type span struct {
	start  int64
	record []byte // what is emitted at the end, for keep=last; empty once it was released
}

var _ connect.Timed = (*distinct)(nil)

func newDistinct(t connect.TransformContext) (connect.Transform, error) {
	c := t.Config
	d := &distinct{within: c.Int64("within.ms"), last: strings.EqualFold(c.String("keep"), "last"), records: statecodec.Records{Prefix: []byte{stateSchema}}}
	var err error
	if d.id, err = expr.Compile(c.String("id")); err != nil {
		return nil, fmt.Errorf("configure id: %w", err)
	}
	if d.Reader, err = grouped.NewReader(t, "distinct"); err != nil {
		return nil, err
	}
	d.Grace, d.CloseIdle, d.NullIsGroup = distinctGrace(c), c.Int64("close.idle.ms"), c.IsNull("null.key")
	d.directGroup, d.directID = d.Group.Direct(), grouped.ProgramGroup(d.id).Direct()
	return d, nil
}

// distinctGrace returns grace.ms, or within.ms if it is not set.
func distinctGrace(c connect.Config) int64 {
	if c.IsNull("grace.ms") {
		return c.Int64("within.ms")
	}
	return c.Int64("grace.ms")
}

// StateSpec depends on what is a duplicate.
func (d *distinct) StateSpec() connect.StateSpec {
	return connect.StateSpec{
		Version:     fmt.Sprintf("distinct/%d group.by=%s id=%s within=%d grace=%d last=%t", version, d.Group, d.id.Source(), d.within, d.Grace, d.last),
		ByRecordKey: d.Group.ByRecordKey(),
	}
}

// Declare implements connect.Declarer.
func (d *distinct) Declare() connect.Declaration {
	declared := connect.Declaration{
		GroupedBy:      d.GroupedBy(),
		AppendStateKey: d.appendStateKey,
		CloseAfter:     d.CloseIdle,
		Explanation:    d.explain(),
		DescribeState:  d.describeState,
		StateKeys:      d.stateKeys,
	}
	if d.last {
		declared.Release = d.release
	}
	return declared
}

func (d *distinct) appendStateKey(dst []byte, r *connect.Record) []byte {
	group := d.directGroup.AppendID(append(dst, stateRecord), r)
	key := d.directID.AppendID(group, r)
	if len(group) == len(dst)+1 || len(key) == len(group) {
		return dst
	}
	return key
}

func (d *distinct) explain() string {
	which := "the first"
	if d.last {
		which = "the last"
	}
	return fmt.Sprintf("keep %s record of each %s within %s", which, d.id.Source(), grouped.Span(d.within))
}

// Apply emits the record if it is the first of its id, or keeps it for later.
func (d *distinct) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	d.env.Record, d.env.Arena = r, c.Arena
	id, err := d.id.Eval(&d.env)
	if err != nil {
		return fmt.Errorf("distinct: id: %w", err)
	}
	if id.IsNull() {
		emit(r)
		return nil
	}
	if ok, err := d.Read(c, &d.env); !ok {
		return err
	}
	if d.Time+d.Grace < c.State.StreamTime() {
		return d.Late(c)
	}
	c.State.Advance(d.Time)
	d.key = statecodec.Append(append(append(d.key[:0], stateRecord), d.ID...), id)
	if err := d.load(c); err != nil {
		return err
	}
	at := d.find()
	if at < 0 {
		at = len(d.list)
		d.list = append(d.list, span{start: d.Time})
		c.State.SetTimer(d.Time+d.within+d.Grace+1, d.key)
		if !d.last {
			emit(r)
		}
	} else if !d.last {
		return nil
	} else if len(d.list[at].record) == 0 {
		return d.Late(c)
	}
	if d.last {
		if err := d.replace(c, at, r); err != nil {
			return err
		}
	}
	d.store(c)
	return nil
}

// find returns the span that the record is a duplicate in; -1 for none.
func (d *distinct) find() int {
	for i, s := range d.list {
		if s.start-d.within <= d.Time && d.Time <= s.start+d.within {
			return i
		}
	}
	return -1
}

// replace makes r the record of a span, unless that has a later one.
func (d *distinct) replace(c *connect.Context, at int, r *connect.Record) error {
	s := &d.list[at]
	if len(s.record) > 0 {
		if latest, _ := binary.Varint(s.record); latest > d.Time {
			return nil
		}
	}
	s.record = d.records.Append(binary.AppendVarint(nil, d.Time), c.State, r)
	return nil
}

// OnTimer ends the spans that no duplicate can follow.
func (d *distinct) OnTimer(c *connect.Context, at int64, key []byte, emit connect.Emit) error {
	d.key = append(d.key[:0], key...)
	if err := d.load(c); err != nil {
		return err
	}
	kept := d.list[:0]
	for _, s := range d.list {
		if s.start+d.within+d.Grace >= at {
			kept = append(kept, s)
			continue
		}
		if err := d.emit(c, s, emit); err != nil {
			return err
		}
	}
	d.list = kept
	d.store(c)
	return nil
}

// emit emits the record of a span, if it has one.
func (d *distinct) emit(c *connect.Context, s span, emit connect.Emit) error {
	if len(s.record) == 0 {
		return nil
	}
	_, n := binary.Varint(s.record)
	r, err := d.records.Read(c.Arena, c.State, s.record[max(n, 0):])
	if err != nil {
		return fmt.Errorf("distinct: %w", err)
	}
	emit(&r)
	return nil
}

// release emits the records of keep=last. The spans stay, so that no duplicate of their records is emitted.
func (d *distinct) release(c *connect.Context, _ int64, key []byte, emit connect.Emit) (bool, error) {
	d.key = append(d.key[:0], key...)
	if err := d.load(c); err != nil {
		return false, err
	}
	for i := range d.list {
		if err := d.emit(c, d.list[i], emit); err != nil {
			return false, err
		}
		d.list[i].record = nil
	}
	d.store(c)
	return false, nil
}

// load reads the spans of an id; their records alias the state.
func (d *distinct) load(c *connect.Context) error {
	d.list = d.list[:0]
	b, _ := c.State.Get(d.key)
	for len(b) > 0 {
		start, n := binary.Varint(b)
		if n <= 0 {
			return errDistinct
		}
		size, m := binary.Uvarint(b[n:])
		if m <= 0 || size > uint64(len(b)-n-m) {
			return errDistinct
		}
		b = b[n+m:]
		d.list = append(d.list, span{start, b[:size]})
		b = b[size:]
	}
	return nil
}

var errDistinct = fmt.Errorf("distinct: the stored state is corrupt")

func (d *distinct) store(c *connect.Context) {
	if len(d.list) == 0 {
		c.State.Delete(d.key)
		return
	}
	d.buf = d.buf[:0]
	for _, s := range d.list {
		d.buf = binary.AppendVarint(d.buf, s.start)
		d.buf = append(binary.AppendUvarint(d.buf, uint64(len(s.record))), s.record...)
	}
	c.State.Put(d.key, d.buf)
}

// stateKeys returns the ids of a key. If all records are in one group, the key is the id.
func (d *distinct) stateKeys(key connect.Value) []connect.StateKey {
	return []connect.StateKey{{Key: statecodec.Append([]byte{stateRecord}, key), Prefix: !d.Group.Single()}}
}

// describeState returns an id, the times of its records that are not duplicates of another one, and the stream time
// until which duplicates are dropped. With keep=last, it adds the values of the records that are emitted then.
func (d *distinct) describeState(c *connect.Context, key, _ []byte) (e connect.StateEntry, ok bool, err error) {
	if key[0] != stateRecord {
		return e, false, nil
	}
	rest := key[1:]
	if !d.Group.Single() {
		if e.Key, rest, err = statecodec.Read(c.Arena, rest); err != nil {
			return e, false, errDistinct
		}
	}
	id, _, err := statecodec.Read(c.Arena, rest)
	if err != nil {
		return e, false, errDistinct
	}
	d.key = append(d.key[:0], key...)
	if err := d.load(c); err != nil {
		return e, false, err
	}
	e.Start, e.End = math.MaxInt64, math.MinInt64
	var times, values []connect.Value
	for _, s := range d.list {
		e.Start, e.End = min(e.Start, s.start), max(e.End, s.start+d.within+d.Grace+1)
		times = append(times, connect.Int64(s.start))
		if !d.last {
			continue
		}
		_, n := binary.Varint(s.record)
		r, err := d.records.Read(c.Arena, c.State, s.record[max(n, 0):])
		if err != nil {
			return e, false, errDistinct
		}
		values = append(values, r.Value)
	}
	e.Members = []connect.MapEntry{connect.Member("id", id), connect.Member("timestamps", connect.Array(times)), connect.Member("until", connect.Int64(e.End-1))}
	if d.last {
		e.Members = append(e.Members, connect.Member("values", connect.Array(values)))
	}
	return e, true, nil
}
