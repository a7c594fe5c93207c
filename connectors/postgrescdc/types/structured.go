// SPDX-License-Identifier: Apache-2.0

package types

import (
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/pgvalue"
)

// structured returns the form of dates and times under time.precision.mode=structured: structs with
// calendar and clock fields, as defined by Debezium 3.7.
func (r resolver) structured(oid uint32, typmod int32) (form, bool) {
	precision := int32(6)
	if digits := typmod & 0xffff; typmod >= 0 && digits < 6 {
		precision = digits
	}
	at := func(read func([]byte) (pgvalue.Moment, error), unpack func([]byte) (pgvalue.Moment, error), zoned bool) func(*connect.Schema) decoder {
		return func(s *connect.Schema) decoder {
			return structuredMoment{schema: s, read: read, unpack: unpack, zoned: zoned, precision: connect.Int32(precision)}
		}
	}
	local := func(data []byte) (pgvalue.Moment, error) { return pgvalue.ParseTimestamp(data, false) }
	zoned := func(data []byte) (pgvalue.Moment, error) { return pgvalue.ParseTimestamp(data, true) }
	switch oid {
	case oidDate:
		return structForm(structure("StructuredDate", "year month day specialValue"), func(s *connect.Schema) decoder {
			return structuredDate{schema: s}
		}), true
	case oidTime:
		return structForm(structure("StructuredTime", "hour minute second nanos precision"), func(s *connect.Schema) decoder {
			return structuredTime{schema: s, precision: connect.Int32(precision)}
		}), true
	case oidTimetz:
		return structForm(structure("StructuredZonedTime", "hour minute second nanos offsetSeconds precision"), func(s *connect.Schema) decoder {
			return structuredZonedTime{schema: s, precision: connect.Int32(precision)}
		}), true
	case oidTimestamp:
		return structForm(structure("StructuredTimestamp", "year month day hour minute second nanos specialValue precision"),
			at(local, pgvalue.BinaryTimestamp, false)), true
	case oidTimestamptz:
		return structForm(structure("StructuredZonedTimestamp", "year month day hour minute second nanos offsetSeconds zoneId specialValue precision"),
			at(zoned, pgvalue.BinaryTimestamp, true)), true
	case oidInterval:
		return structForm(structure("StructuredDuration", "years months days hours minutes seconds nanos precision"), func(s *connect.Schema) decoder {
			return structuredDuration{schema: s, precision: connect.Int32(precision)}
		}), true
	}
	return form{}, false
}

// structure begins one of the structs: every part is optional.
func structure(name, fields string) *connect.Builder {
	b := connect.NewStruct("io.debezium.time." + name).Version(1)
	start := 0
	for i := 0; i <= len(fields); i++ {
		if i < len(fields) && fields[i] != ' ' {
			continue
		}
		b.Field(fields[start:i], partSchema(fields[start:i]))
		start = i + 1
	}
	return b
}

func partSchema(part string) *connect.Schema {
	switch part {
	case "month", "day", "hour", "minute", "second":
		return connect.OptionalInt8Schema
	case "seconds":
		return connect.OptionalInt64Schema
	case "specialValue", "zoneId":
		return connect.OptionalStringSchema
	}
	return connect.OptionalInt32Schema
}

// special names an infinity.
func special(sign int) connect.Value {
	if sign < 0 {
		return connect.String("NEGATIVE_INFINITY")
	}
	return connect.String("POSITIVE_INFINITY")
}

// fillDate sets year, month and day.
func fillDate(values []connect.Value, days int64) {
	year, month, day := pgvalue.DateOf(days)
	values[0], values[1], values[2] = connect.Int32(int32(year)), connect.Int8(int8(month)), connect.Int8(int8(day))
}

// fillClock sets hour, minute, second and nanoseconds.
func fillClock(values []connect.Value, micros int64) {
	seconds := micros / pgvalue.MicrosPerSecond
	values[0], values[1] = connect.Int8(int8(seconds/3600)), connect.Int8(int8(seconds/60%60))
	values[2], values[3] = connect.Int8(int8(seconds%60)), connect.Int32(int32(micros%pgvalue.MicrosPerSecond*1000))
}

type structuredDate struct{ schema *connect.Schema }

func (d structuredDate) text(a *connect.Arena, data []byte) (connect.Value, error) {
	return d.value(a, data, pgvalue.ParseDate)
}

func (d structuredDate) binary(a *connect.Arena, data []byte) (connect.Value, error) {
	return d.value(a, data, pgvalue.BinaryDate)
}

func (d structuredDate) value(a *connect.Arena, data []byte, read func([]byte) (pgvalue.Moment, error)) (connect.Value, error) {
	m, err := read(data)
	if err != nil {
		return connect.Null(), err
	}
	st := a.Struct(d.schema)
	if m.Infinite != 0 {
		st.Values[3] = special(m.Infinite)
		return connect.StructValue(st), nil
	}
	fillDate(st.Values, m.Day)
	return connect.StructValue(st), nil
}

type structuredTime struct {
	schema    *connect.Schema
	precision connect.Value
}

func (d structuredTime) text(a *connect.Arena, data []byte) (connect.Value, error) {
	micros, err := pgvalue.ParseTime(data)
	return d.value(a, micros, err)
}

func (d structuredTime) binary(a *connect.Arena, data []byte) (connect.Value, error) {
	micros, err := pgvalue.BinaryTime(data)
	return d.value(a, micros, err)
}

func (d structuredTime) value(a *connect.Arena, micros int64, err error) (connect.Value, error) {
	if err != nil {
		return connect.Null(), err
	}
	st := a.Struct(d.schema)
	fillClock(st.Values, micros)
	st.Values[4] = d.precision
	return connect.StructValue(st), nil
}

type structuredZonedTime struct {
	schema    *connect.Schema
	precision connect.Value
}

func (d structuredZonedTime) text(a *connect.Arena, data []byte) (connect.Value, error) {
	return d.value(a, data, pgvalue.ParseZonedTime)
}

func (d structuredZonedTime) binary(a *connect.Arena, data []byte) (connect.Value, error) {
	return d.value(a, data, pgvalue.BinaryZonedTime)
}

// value keeps the UTC offset, unlike all other modes.
func (d structuredZonedTime) value(a *connect.Arena, data []byte, read func([]byte) (pgvalue.ZonedTime, error)) (connect.Value, error) {
	c, err := read(data)
	if err != nil {
		return connect.Null(), err
	}
	st := a.Struct(d.schema)
	fillClock(st.Values, c.Micros)
	st.Values[4], st.Values[5] = connect.Int32(int32(c.Offset)), d.precision
	return connect.StructValue(st), nil
}

// structuredMoment reads timestamp and timestamptz; the latter in UTC.
type structuredMoment struct {
	schema       *connect.Schema
	read, unpack func([]byte) (pgvalue.Moment, error)
	zoned        bool
	precision    connect.Value
}

func (d structuredMoment) text(a *connect.Arena, data []byte) (connect.Value, error) {
	m, err := d.read(data)
	return d.value(a, m, err)
}

func (d structuredMoment) binary(a *connect.Arena, data []byte) (connect.Value, error) {
	m, err := d.unpack(data)
	return d.value(a, m, err)
}

func (d structuredMoment) value(a *connect.Arena, m pgvalue.Moment, err error) (connect.Value, error) {
	if err != nil {
		return connect.Null(), err
	}
	st := a.Struct(d.schema)
	last := len(st.Values) - 1
	st.Values[last] = d.precision
	if m.Infinite != 0 {
		st.Values[last-1] = special(m.Infinite)
		return connect.StructValue(st), nil
	}
	fillDate(st.Values, m.Day)
	fillClock(st.Values[3:], m.Micros)
	if d.zoned {
		st.Values[7], st.Values[8] = connect.Int32(0), connect.String("Z")
	}
	return connect.StructValue(st), nil
}

type structuredDuration struct {
	schema    *connect.Schema
	precision connect.Value
}

func (d structuredDuration) text(a *connect.Arena, data []byte) (connect.Value, error) {
	v, err := pgvalue.ParseInterval(data)
	return d.value(a, v, err)
}

func (d structuredDuration) binary(a *connect.Arena, data []byte) (connect.Value, error) {
	v, err := pgvalue.BinaryInterval(data)
	return d.value(a, v, err)
}

func (d structuredDuration) value(a *connect.Arena, v pgvalue.Interval, err error) (connect.Value, error) {
	if err == nil && v.Infinite != 0 {
		err = unfit("cannot be represented as StructuredDuration, which has no infinity")
	}
	if err != nil {
		return connect.Null(), err
	}
	seconds := v.Micros / pgvalue.MicrosPerSecond
	st := a.Struct(d.schema)
	for i, n := range [...]int64{v.Months / 12, v.Months % 12, v.Days, seconds / 3600, seconds / 60 % 60} {
		st.Values[i] = connect.Int32(int32(n))
	}
	st.Values[5] = connect.Int64(seconds % 60)
	st.Values[6] = connect.Int32(int32(v.Micros % pgvalue.MicrosPerSecond * 1000))
	st.Values[7] = d.precision
	return connect.StructValue(st), nil
}
