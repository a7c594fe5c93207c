// SPDX-License-Identifier: Apache-2.0

package grouped

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/expr"
	"github.com/connectd/connectd/internal/statecodec"
)

// lateStreamHeader is a header of late records on the error topic.
const lateStreamHeader = "__connectd.late.stream.time" // stream time when the late record came; on late records that a transform sends to the dead letter queue

// GroupReader reads the group of records for one step. It is for one goroutine.
type GroupReader struct {
	Group *Group
	// NullIsGroup makes a group of the records without a key, instead of dropping them.
	NullIsGroup bool

	// Key is that of the record that ReadGroup was called with last.
	Key connect.Value
	// ID is the group in state; see Group.AppendID. It is valid until the next ReadGroup.
	ID []byte

	step       string // type of the step, for errors
	refuseNull bool
	noKey      *connect.DropReason
}

// NewGroupReader makes a reader for g with the setting null.key. step is how errors name the step.
func NewGroupReader(c connect.Config, step string, g *Group) GroupReader {
	return GroupReader{
		Group: g, step: step, refuseNull: strings.EqualFold(c.String("null.key"), refuse),
		noKey: &connect.DropReason{Kind: "records_without_key",
			Message: "records without a key are dropped; set a key in a step before, choose another group.by, or set null.key=error to send them to the dead letter queue"},
	}
}

// ReadGroup reads the group of the record of e into Key and ID. It returns false if the record does not
// count: then it has been reported, or err is for the dead letter queue.
func (g *GroupReader) ReadGroup(c *connect.Context, e *expr.Env) (ok bool, err error) {
	if g.Key, err = g.Group.Of(e); err != nil {
		return false, fmt.Errorf("%s: group.by: %w", g.step, err)
	}
	if g.Key.IsNull() && !g.Group.Single() && !g.NullIsGroup {
		return false, g.NoKey(c)
	}
	g.ID = g.Group.AppendID(g.ID[:0], g.Key)
	return true, nil
}

// GroupedBy is connect.Declaration.GroupedBy for the steps that keep their state by nothing but the group.
func (g *GroupReader) GroupedBy() string {
	switch field := g.Group.Field(); {
	case field != "":
		return "value." + field
	case g.Group.Single():
		return "" // a Repartition by this leaves records where their keys belong
	}
	return g.Group.String()
}

// RefusesNull reports whether records without a key are errors.
func (g *GroupReader) RefusesNull() bool { return g.refuseNull }

// NoKey reports, or refuses, a record without a key.
func (g *GroupReader) NoKey(c *connect.Context) error {
	if g.refuseNull {
		return &connect.DataError{Rule: "null.key", Err: fmt.Errorf("%s: %w", g.step, errNoGroup)}
	}
	report(c, 1, g.noKey)
	return nil
}

// singleKey stands for the single group where nothing but the group is in the key.
var singleKey = statecodec.Append(nil, connect.Null())

// StateKey returns ID for steps whose keys in state consist of nothing else, so it is never empty.
func (g *GroupReader) StateKey() []byte {
	if g.Group.Single() {
		return singleKey
	}
	return g.ID
}

// Reader reads the group and the event time of records for one step. It is for one goroutine.
type Reader struct {
	GroupReader
	// Grace is grace.ms; without a limit it is longer than any time.
	Grace int64
	// CloseIdle is close.idle.ms, which the step sets and declares if it has one.
	CloseIdle int64
	// Time is that of the record that Read was called with last.
	Time int64

	clock      *Clock
	future     int64
	refuseLate bool

	late, ahead, stuck *connect.DropReason
}

// noGrace is the grace of steps that take records of any time.
const noGrace = math.MaxInt64 / 2

// NewReader makes a reader of the settings that Keys declares. step is how errors name the
// step.
func NewReader(t connect.TransformContext, step string) (*Reader, error) {
	c := t.Config
	group, err := ParseGroup(c.String("group.by"))
	if err != nil {
		return nil, fmt.Errorf("configure group.by: %w", err)
	}
	r := &Reader{
		GroupReader: NewGroupReader(c, step, group),
		future:      c.Int64("future.max.ms"), refuseLate: strings.EqualFold(c.String("late"), refuse), Grace: noGrace,
		late: &connect.DropReason{Kind: "late_records", Late: true,
			Message: "records came later than grace.ms allows and are dropped; raise it, or set late=error to send them to the dead letter queue"},
		ahead: &connect.DropReason{Kind: "future_records", Late: true,
			Message: "records are dated further ahead than future.max.ms and are dropped; correct the clock or the unit of their source, or set late=error to send them to the dead letter queue"},
		stuck: &connect.DropReason{Kind: "stream_time_ahead", Late: true,
			Message: "records are dropped as late, since an earlier record from the future has moved stream time ahead of the clock; stop the connector and run `connectd state reset " + t.Connector + "`"},
	}
	if !c.IsNull("grace.ms") {
		r.Grace = c.Int64("grace.ms")
	}
	if r.clock, err = NewClock(c.String("timestamp.field"), c.String("timestamp.format"), c.String("timestamp.zone")); err != nil {
		return nil, fmt.Errorf("configure timestamp.format: %w", err)
	}
	return r, nil
}

// Read reads the record of e into Key, ID and Time. Like ReadGroup, it returns false if the record does not
// count.
func (g *Reader) Read(c *connect.Context, e *expr.Env) (ok bool, err error) {
	if ok, err := g.ReadGroup(c, e); !ok {
		return false, err
	}
	if g.Time, err = g.clock.Read(e.Record); err != nil {
		return false, fmt.Errorf("%s: %w", g.step, err)
	}
	if now := g.present(c, e.Record); now > 0 && g.Time-g.future > now {
		return false, g.fromFuture(c, now)
	}
	return true, nil
}

// ReadInTime is Read for steps that take records of any time unless grace.ms is set: it also returns false
// for a record that is further behind stream time.
func (g *Reader) ReadInTime(c *connect.Context, e *expr.Env) (ok bool, err error) {
	if ok, err := g.Read(c, e); !ok {
		return false, err
	}
	if g.Time+g.Grace < c.State.StreamTime() {
		return false, g.Late(c)
	}
	return true, nil
}

// TimeOf returns the event time of a record.
func (g *Reader) TimeOf(r *connect.Record) (int64, error) { return g.clock.Read(r) }

// present is what the time of a record is compared with to find clocks that are ahead: the
// time at which it was read, 0 if unknown. Where the time comes from a field it is the
// record's own timestamp, so that a replay decides the same, unless that is ahead as well.
func (g *Reader) present(c *connect.Context, r *connect.Record) int64 {
	if g.clock.field != "" && r.Timestamp != connect.NoTimestamp {
		return min(r.Timestamp, c.ReadAt)
	}
	return c.ReadAt
}

func (g *Reader) fromFuture(c *connect.Context, now int64) error {
	if !g.refuseLate {
		report(c, 1, g.ahead)
		return nil
	}
	return &connect.DataError{
		Rule: "future.max.ms", Field: g.clock.field, Headers: lateHeaders(c.State.StreamTime()),
		Err: fmt.Errorf("%s: the record of %d is %d ms ahead of %d, and future.max.ms is %d: is the clock of its source right?", g.step, g.Time, g.Time-now, now, g.future),
	}
}

// Late reports, or refuses, the record that was read last, which is too late.
func (g *Reader) Late(c *connect.Context) error {
	if !g.refuseLate {
		g.ReportLate(c, 1)
		return nil
	}
	return g.LateError(c, fmt.Sprintf("grace.ms is %d", g.Grace))
}

// RefusesLate reports whether late records are errors.
func (g *Reader) RefusesLate() bool { return g.refuseLate }

// ReportLate reports n records, or parts of records, that are dropped as late.
func (g *Reader) ReportLate(c *connect.Context, n int) { report(c, n, g.reason(c)) }

// reason is why records are late: by themselves, or since stream time is further ahead than any
// record may move it. It was moved before future.max.ms was there, or was larger.
func (g *Reader) reason(c *connect.Context) *connect.DropReason {
	if c.ReadAt > 0 && c.State.StreamTime() > c.ReadAt+g.future {
		return g.stuck
	}
	return g.late
}

// LateError refuses the record that was read last. why is the rest of the sentence.
func (g *Reader) LateError(c *connect.Context, why string, headers ...connect.Header) error {
	stream := c.State.StreamTime()
	err := fmt.Errorf("%s: the record of %d is late: %s, and stream time is %d", g.step, g.Time, why, stream)
	if reason := g.reason(c); reason == g.stuck {
		err = fmt.Errorf("%w: %s", err, reason.Message)
	}
	return &connect.DataError{Rule: "late", Field: g.clock.field, Headers: append(headers, lateHeaders(stream)...), Err: err}
}

func report(c *connect.Context, n int, why *connect.DropReason) {
	if c.ReportDropped != nil {
		c.ReportDropped(n, why)
	}
}

func lateHeaders(stream int64) []connect.Header {
	return []connect.Header{{Key: lateStreamHeader, Schema: connect.StringSchema, Value: connect.String(strconv.FormatInt(stream, 10))}}
}
