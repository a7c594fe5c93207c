// SPDX-License-Identifier: Apache-2.0

package grouped

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/expr"
	"github.com/connectd/connectd/internal/java/javatime"
)

// Formats of the time field that are not patterns.
const (
	epochMillis  = "epoch_ms"
	epochSeconds = "epoch_s"
)

// The years 1 and 9999 bound what is taken for a time: a number in micro- or
// nanoseconds would close every window of this age at once.
const (
	earliest = -62135596800000
	latest   = 253402300799999
)

// Clock reads the time of a record: its timestamp, or a field.
type Clock struct {
	field   string // "" is the record's timestamp
	path    []string
	seconds bool
	format  *javatime.Format // nil for numbers
}

// NewClock makes a clock of the settings timestamp.field, .format and .zone.
func NewClock(field, format, zone string) (*Clock, error) {
	c := &Clock{field: field, path: strings.Split(field, ".")}
	switch format {
	case epochMillis:
	case epochSeconds:
		c.seconds = true
	default:
		var err error
		if c.format, err = javatime.CompileStrict(format, zone); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// Read returns the event time of a record in milliseconds since the epoch.
func (c *Clock) Read(r *connect.Record) (int64, error) {
	if c.field == "" {
		if r.Timestamp == connect.NoTimestamp {
			return 0, c.refuse(errors.New("the record has no timestamp; set timestamp.field, or add a Map step with timestamp"))
		}
		return c.within(r.Timestamp)
	}
	v, ok := c.find(r.Value)
	if !ok || v.IsNull() {
		return 0, c.refuse(errors.New("the field is null or missing"))
	}
	ts, err := c.millis(v)
	if err != nil {
		return 0, c.refuse(err)
	}
	return c.within(ts)
}

// find takes the field by its whole name, or by the steps of its path.
func (c *Clock) find(v connect.Value) (connect.Value, bool) {
	if f, ok := v.Get(c.field); ok || len(c.path) == 1 {
		return f, ok
	}
	for _, step := range c.path {
		var ok bool
		if v, ok = v.Get(step); !ok {
			return v, false
		}
	}
	return v, true
}

func (c *Clock) millis(v connect.Value) (int64, error) {
	switch {
	case v.Kind() == connect.KindTimestamp || v.Kind() == connect.KindDate:
		return v.GoTime().UnixMilli(), nil
	case c.format != nil && v.Kind() == connect.KindString:
		return c.format.Parse(v.Str())
	case c.format != nil:
		return 0, fmt.Errorf("%s is not a text to be read by a pattern", v.Kind())
	case v.Kind() == connect.KindString:
		n, err := strconv.ParseInt(v.Str(), 10, 64)
		if err != nil {
			return 0, fmt.Errorf("%q is not a number; timestamp.format names a pattern for texts", v.Str())
		}
		return c.scale(float64(n), n)
	case v.IsInt():
		return c.scale(float64(v.Int()), v.Int())
	case v.Kind() == connect.KindDecimal || v.Kind() == connect.KindFloat64 || v.Kind() == connect.KindFloat32:
		f := expr.Float(v)
		if c.seconds {
			f *= 1000
		}
		if !(f >= earliest && f <= latest) {
			return 0, errRange
		}
		return int64(math.Floor(f)), nil
	}
	return 0, fmt.Errorf("%s is not a time", v.Kind())
}

var errRange = errors.New("it is not between the years 1 and 9999: is the unit right?")

func (c *Clock) scale(f float64, n int64) (int64, error) {
	if !c.seconds {
		return n, nil
	}
	if f*1000 < earliest || f*1000 > latest {
		return 0, errRange
	}
	return n * 1000, nil
}

func (c *Clock) within(ts int64) (int64, error) {
	if ts < earliest || ts > latest {
		return 0, c.refuse(errRange)
	}
	return ts, nil
}

func (c *Clock) refuse(err error) error {
	what := "timestamp"
	if c.field != "" {
		what = "timestamp field " + c.field
	}
	return &connect.DataError{Rule: "timestamp", Field: c.field, Err: fmt.Errorf("%s: %w", what, err)}
}
