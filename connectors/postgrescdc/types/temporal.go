// SPDX-License-Identifier: Apache-2.0

package types

import (
	"math"
	"strconv"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/pgvalue"
	"github.com/connectd/connectd/internal/debezium"
)

// temporal is the form of dates and times by time.precision.mode.
func (r resolver) temporal(oid uint32, typmod int32) (form, bool) {
	if r.modes.Time == "structured" {
		return r.structured(oid, typmod)
	}
	digits := 6
	if typmod >= 0 && typmod < 6 {
		digits = int(typmod)
	}
	switch oid {
	case oidDate:
		return r.date(), true
	case oidTime:
		return r.timeOfDay(digits), true
	case oidTimestamp:
		return r.timestamp(digits), true
	case oidTimestamptz:
		return semanticForm(connect.TypeString, "io.debezium.time.ZonedTimestamp", zonedTimestamp{digits: digits}, "1970-01-01 00:00:00+00"), true
	case oidTimetz:
		f := semanticForm(connect.TypeString, "io.debezium.time.ZonedTime", zonedTime{}, "")
		return withoutDefaults(f), true
	case oidInterval:
		if r.modes.Interval == "string" {
			return semanticForm(connect.TypeString, "io.debezium.time.Interval", intervalText{}, "00:00:00"), true
		}
		return semanticForm(connect.TypeInt64, "io.debezium.time.MicroDuration", intervalMicros{}, "00:00:00"), true
	}
	return form{}, false
}

// semanticForm is a form with a named schema of version 1, a binary form and defaults.
func semanticForm(t connect.Type, name string, d decoder, zero string) form {
	f := scalarForm(t, d, zero)
	f.begin = func() *connect.Builder { return named(t, name) }
	return f
}

func (r resolver) date() form {
	const zero = "1970-01-01"
	switch r.modes.Time {
	case "connect":
		return semanticForm(connect.TypeInt32, connect.DateName, date{as: connect.Date}, zero)
	case "isostring":
		return semanticForm(connect.TypeString, "io.debezium.time.IsoDate", date{}, zero)
	}
	return semanticForm(connect.TypeInt32, "io.debezium.time.Date", date{as: connect.Int32}, zero)
}

func (r resolver) timeOfDay(digits int) form {
	const zero = "00:00:00"
	switch r.modes.Time {
	case "connect":
		return semanticForm(connect.TypeInt32, connect.TimeName, timeOfDay{unit: inConnect}, zero)
	case "isostring":
		return semanticForm(connect.TypeString, "io.debezium.time.IsoTime", timeOfDay{unit: inText}, zero)
	case "nanoseconds":
		return semanticForm(connect.TypeInt64, "io.debezium.time.NanoTime", timeOfDay{unit: inNanos}, zero)
	case "adaptive":
		if digits <= 3 {
			return semanticForm(connect.TypeInt32, "io.debezium.time.Time", timeOfDay{unit: inMillis}, zero)
		}
	}
	return semanticForm(connect.TypeInt64, "io.debezium.time.MicroTime", timeOfDay{unit: inMicros}, zero)
}

func (r resolver) timestamp(digits int) form {
	const zero = "1970-01-01 00:00:00"
	switch r.modes.Time {
	case "connect":
		return semanticForm(connect.TypeInt64, connect.TimestampName, timestamp{unit: inConnect}, zero)
	case "isostring":
		return semanticForm(connect.TypeString, "io.debezium.time.IsoTimestamp", timestamp{unit: inText}, zero)
	case "nanoseconds":
		return semanticForm(connect.TypeInt64, debezium.NanoTimestampName, timestamp{unit: inNanos}, zero)
	case "adaptive", "adaptive_time_microseconds":
		if digits <= 3 {
			return semanticForm(connect.TypeInt64, debezium.TimestampName, timestamp{unit: inMillis}, zero)
		}
	}
	return semanticForm(connect.TypeInt64, debezium.MicroTimestampName, timestamp{unit: inMicros}, zero)
}

// unit is what a time is counted in.
type unit uint8

const (
	inMillis unit = iota
	inMicros
	inNanos
	inText
	inConnect // milliseconds, as Kafka Connect's own types
)

// Infinite dates in Debezium, as days.
const (
	infinityDays      = 2_146_033_979
	minusInfinityDays = -2_147_472_691
)

// date decodes date as days, or as ISO 8601 text if as is nil.
type date struct{ as func(int32) connect.Value }

func (d date) text(a *connect.Arena, data []byte) (connect.Value, error) {
	m, err := pgvalue.ParseDate(data)
	if err != nil {
		return connect.Null(), err
	}
	return d.value(a, m), nil
}

func (d date) binary(a *connect.Arena, data []byte) (connect.Value, error) {
	m, err := pgvalue.BinaryDate(data)
	if err != nil {
		return connect.Null(), err
	}
	return d.value(a, m), nil
}

func (d date) value(a *connect.Arena, m pgvalue.Moment) connect.Value {
	if d.as == nil {
		if m.Infinite != 0 {
			return infinityText(m.Infinite)
		}
		var short [24]byte
		return a.CopyString(append(pgvalue.AppendDate(short[:0], m.Day), 'Z'))
	}
	switch m.Infinite {
	case 1:
		return d.as(infinityDays)
	case -1:
		return d.as(minusInfinityDays)
	}
	return d.as(int32(m.Day))
}

func infinityText(sign int) connect.Value {
	if sign < 0 {
		return connect.String("-infinity")
	}
	return connect.String("infinity")
}

// timeOfDay reads time.
type timeOfDay struct{ unit unit }

func (d timeOfDay) text(a *connect.Arena, data []byte) (connect.Value, error) {
	micros, err := pgvalue.ParseTime(data)
	if err != nil {
		return connect.Null(), err
	}
	return d.value(a, micros), nil
}

func (d timeOfDay) binary(a *connect.Arena, data []byte) (connect.Value, error) {
	micros, err := pgvalue.BinaryTime(data)
	if err != nil {
		return connect.Null(), err
	}
	return d.value(a, micros), nil
}

// value represents 24:00:00 as a full day; in text it is 00:00:00, as in Debezium.
func (d timeOfDay) value(a *connect.Arena, micros int64) connect.Value {
	switch d.unit {
	case inMillis:
		return connect.Int32(int32(micros / 1000))
	case inConnect:
		return connect.Time(int32(micros / 1000))
	case inNanos:
		return connect.Int64(micros * 1000)
	case inText:
		var short [24]byte
		return a.CopyString(append(pgvalue.AppendClock(short[:0], micros%pgvalue.MicrosPerDay, -1), 'Z'))
	}
	return connect.Int64(micros)
}

// zonedTime reads timetz into text in UTC.
type zonedTime struct{}

func (d zonedTime) text(a *connect.Arena, data []byte) (connect.Value, error) {
	c, err := pgvalue.ParseZonedTime(data)
	if err != nil {
		return connect.Null(), err
	}
	return d.value(a, c), nil
}

func (d zonedTime) binary(a *connect.Arena, data []byte) (connect.Value, error) {
	c, err := pgvalue.BinaryZonedTime(data)
	if err != nil {
		return connect.Null(), err
	}
	return d.value(a, c), nil
}

// value keeps 24:00:00 only if the offset is UTC.
func (zonedTime) value(a *connect.Arena, c pgvalue.ZonedTime) connect.Value {
	var short [24]byte
	if c.Micros == pgvalue.MicrosPerDay && c.Offset == 0 {
		return connect.String("24:00:00Z")
	}
	return a.CopyString(append(pgvalue.AppendClock(short[:0], c.UTC(), -1), 'Z'))
}

// Infinite timestamps in Debezium, in milliseconds. In microseconds and nanoseconds they are the
// largest and the smallest number.
const (
	infinityMillis      = 9_223_372_036_825_200_000
	minusInfinityMillis = -9_223_372_036_832_400_000
)

// timestamp reads timestamp.
type timestamp struct{ unit unit }

func (d timestamp) text(a *connect.Arena, data []byte) (connect.Value, error) {
	m, err := pgvalue.ParseTimestamp(data, false)
	if err != nil {
		return connect.Null(), err
	}
	return d.value(a, m)
}

func (d timestamp) binary(a *connect.Arena, data []byte) (connect.Value, error) {
	m, err := pgvalue.BinaryTimestamp(data)
	if err != nil {
		return connect.Null(), err
	}
	return d.value(a, m)
}

func (d timestamp) value(a *connect.Arena, m pgvalue.Moment) (connect.Value, error) {
	if d.unit == inText {
		if m.Infinite != 0 {
			return infinityText(m.Infinite), nil
		}
		var short [48]byte
		return a.CopyString(appendMoment(short[:0], m, -1)), nil
	}
	n, err := count(m, d.unit)
	if err != nil {
		return connect.Null(), err
	}
	if d.unit == inConnect {
		return connect.Timestamp(n), nil
	}
	return connect.Int64(n), nil
}

// count is the moment in a unit since 1970, rounded down.
func count(m pgvalue.Moment, u unit) (int64, error) {
	switch u {
	case inMillis, inConnect:
		if m.Infinite != 0 {
			return pick(m.Infinite, infinityMillis, minusInfinityMillis), nil
		}
		return m.Day*(pgvalue.MicrosPerDay/1000) + m.Micros/1000, nil
	case inNanos:
		if m.Infinite != 0 {
			return pick(m.Infinite, math.MaxInt64, math.MinInt64), nil
		}
		return scaled(m, 1000, errNanos)
	}
	if m.Infinite != 0 {
		return pick(m.Infinite, math.MaxInt64, math.MinInt64), nil
	}
	return scaled(m, 1, errMicros)
}

// scaled is the moment in fractions of a microsecond.
func scaled(m pgvalue.Moment, perMicro int64, beyond error) (int64, error) {
	unitsPerDay := pgvalue.MicrosPerDay * perMicro
	day, rest := m.Day, m.Micros*perMicro
	if day < 0 { // so that the sum is not below the range before rest is added
		day, rest = day+1, rest-unitsPerDay
	}
	if limit := math.MaxInt64 / unitsPerDay; day > limit || day < -limit {
		return 0, beyond
	}
	n := day * unitsPerDay
	if rest > 0 && n > math.MaxInt64-rest || rest < 0 && n < math.MinInt64-rest {
		return 0, beyond
	}
	return n + rest, nil
}

func pick(sign int, plus, minus int64) int64 {
	if sign < 0 {
		return minus
	}
	return plus
}

// appendMoment writes an instant in UTC as 2024-02-29T12:34:56.789Z.
func appendMoment(dst []byte, m pgvalue.Moment, digits int) []byte {
	dst = append(pgvalue.AppendDate(dst, m.Day), 'T')
	return append(pgvalue.AppendClock(dst, m.Micros, digits), 'Z')
}

// zonedTimestamp decodes timestamptz as text in UTC, with as many fraction digits as the column
// has.
type zonedTimestamp struct{ digits int }

func (d zonedTimestamp) text(a *connect.Arena, data []byte) (connect.Value, error) {
	m, err := pgvalue.ParseTimestamp(data, true)
	if err != nil {
		return connect.Null(), err
	}
	return d.value(a, m), nil
}

func (d zonedTimestamp) binary(a *connect.Arena, data []byte) (connect.Value, error) {
	m, err := pgvalue.BinaryTimestamp(data)
	if err != nil {
		return connect.Null(), err
	}
	return d.value(a, m), nil
}

func (d zonedTimestamp) value(a *connect.Arena, m pgvalue.Moment) connect.Value {
	if m.Infinite != 0 {
		return infinityText(m.Infinite)
	}
	var short [48]byte
	return a.CopyString(appendMoment(short[:0], m, d.digits))
}

const (
	errIntervalRange = unfit("is out of range for 64-bit microseconds; set interval.handling.mode=string")
	// microsPerMonth is a twelfth of 365.25 days.
	microsPerMonth = 2_629_800_000_000
)

// intervalMicros decodes interval as microseconds, with 30.4375 days per month.
type intervalMicros struct{}

func (d intervalMicros) text(_ *connect.Arena, data []byte) (connect.Value, error) {
	v, err := pgvalue.ParseInterval(data)
	if err != nil {
		return connect.Null(), err
	}
	return d.value(v)
}

func (d intervalMicros) binary(_ *connect.Arena, data []byte) (connect.Value, error) {
	v, err := pgvalue.BinaryInterval(data)
	if err != nil {
		return connect.Null(), err
	}
	return d.value(v)
}

func (intervalMicros) value(v pgvalue.Interval) (connect.Value, error) {
	if v.Infinite != 0 {
		return connect.Int64(pick(v.Infinite, math.MaxInt64, math.MinInt64)), nil
	}
	const most = math.MaxInt64 / microsPerMonth
	if v.Months > most || v.Months < -most {
		return connect.Null(), errIntervalRange
	}
	n, ok1 := sum(v.Months*microsPerMonth, v.Micros)
	days, ok2 := product(v.Days, pgvalue.MicrosPerDay)
	n, ok3 := sum(n, days)
	if !ok1 || !ok2 || !ok3 {
		return connect.Null(), errIntervalRange
	}
	return connect.Int64(n), nil
}

func sum(a, b int64) (int64, bool) {
	n := a + b
	return n, (n > a) == (b > 0)
}

func product(a, b int64) (int64, bool) {
	n := a * b
	return n, n/b == a
}

// intervalText decodes interval as an ISO 8601 duration with all parts.
type intervalText struct{}

func (d intervalText) text(a *connect.Arena, data []byte) (connect.Value, error) {
	v, err := pgvalue.ParseInterval(data)
	if err != nil {
		return connect.Null(), err
	}
	return d.value(a, v), nil
}

func (d intervalText) binary(a *connect.Arena, data []byte) (connect.Value, error) {
	v, err := pgvalue.BinaryInterval(data)
	if err != nil {
		return connect.Null(), err
	}
	return d.value(a, v), nil
}

func (intervalText) value(a *connect.Arena, v pgvalue.Interval) connect.Value {
	if v.Infinite != 0 {
		return infinityText(v.Infinite)
	}
	var short [96]byte
	out := append(short[:0], 'P')
	seconds, fraction := v.Micros/pgvalue.MicrosPerSecond, v.Micros%pgvalue.MicrosPerSecond
	for _, part := range []struct {
		n    int64
		mark string
	}{
		{v.Months / 12, "Y"}, {v.Months % 12, "M"}, {v.Days, "DT"}, {seconds / 3600, "H"}, {seconds / 60 % 60, "M"},
	} {
		out = append(strconv.AppendInt(out, part.n, 10), part.mark...)
	}
	seconds %= 60
	if seconds < 0 || fraction < 0 {
		out, seconds, fraction = append(out, '-'), -seconds, -fraction
	}
	out = pgvalue.AppendFraction(strconv.AppendInt(out, seconds, 10), fraction, -1)
	return a.CopyString(append(out, 'S'))
}
