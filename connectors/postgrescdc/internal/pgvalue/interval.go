// SPDX-License-Identifier: Apache-2.0

package pgvalue

import (
	"bytes"
	"encoding/binary"
	"math"
)

// Interval is what the server keeps of an interval. Infinite is as in Moment.
type Interval struct {
	Months, Days, Micros int64
	Infinite             int
}

// ParseInterval parses the output of intervalstyle=postgres.
func ParseInterval(data []byte) (Interval, error) {
	var v Interval
	switch string(data) {
	case "infinity":
		return Interval{Infinite: 1}, nil
	case "-infinity":
		return Interval{Infinite: -1}, nil
	case "":
		return v, ErrInterval
	}
	for len(data) > 0 {
		word, rest, _ := bytes.Cut(data, []byte(" "))
		if bytes.IndexByte(word, ':') >= 0 {
			micros, err := parseDuration(word)
			v.Micros = micros
			if err == nil && len(rest) != 0 {
				err = ErrTrailing
			}
			return v, err
		}
		name, after, _ := bytes.Cut(rest, []byte(" "))
		if err := v.add(word, name); err != nil {
			return v, err
		}
		data = after
	}
	return v, nil
}

// add adds a number of years, months or days.
func (v *Interval) add(count, name []byte) error {
	if len(count) > 0 && count[0] == '+' {
		count = count[1:]
	}
	n, err := ParseInt(count)
	if err != nil || n > math.MaxInt32 || n < math.MinInt32 {
		return ErrInterval
	}
	switch string(name) {
	case "year", "years":
		v.Months += n * 12
	case "mon", "mons":
		v.Months += n
	case "day", "days":
		v.Days += n
	default:
		return ErrInterval
	}
	return nil
}

// parseDuration reads [+-]H:MM:SS with any number of digits in the hours.
func parseDuration(data []byte) (int64, error) {
	negative := data[0] == '-'
	if negative || data[0] == '+' {
		data = data[1:]
	}
	colon := bytes.IndexByte(data, ':')
	if colon < 1 || !isDigit(data[0]) {
		return 0, ErrInterval
	}
	hours, err := ParseInt(data[:colon])
	rest := data[colon:]
	if err != nil || hours > math.MaxInt64/(3600*MicrosPerSecond) || len(rest) < 6 || rest[3] != ':' {
		return 0, ErrInterval
	}
	minutes, ok1 := twoDigits(rest[1:])
	seconds, ok2 := twoDigits(rest[4:])
	fraction, rest, err := parseFraction(rest[6:])
	if !ok1 || !ok2 || err != nil || len(rest) != 0 || minutes > 59 || seconds > 59 {
		return 0, ErrInterval
	}
	micros := uint64(hours*3600+minutes*60+seconds)*MicrosPerSecond + uint64(fraction)
	if negative && micros <= 1<<63 {
		return int64(-micros), nil
	}
	if micros > math.MaxInt64 {
		return 0, ErrInterval
	}
	return int64(micros), nil
}

// BinaryInterval reads microseconds, days and months.
func BinaryInterval(data []byte) (Interval, error) {
	if len(data) != 16 {
		return Interval{}, ErrBinary
	}
	v := Interval{
		Micros: int64(binary.BigEndian.Uint64(data)),
		Days:   int64(int32(binary.BigEndian.Uint32(data[8:]))),
		Months: int64(int32(binary.BigEndian.Uint32(data[12:]))),
	}
	if v == (Interval{Micros: math.MaxInt64, Days: math.MaxInt32, Months: math.MaxInt32}) {
		return Interval{Infinite: 1}, nil
	}
	if v == (Interval{Micros: math.MinInt64, Days: math.MinInt32, Months: math.MinInt32}) {
		return Interval{Infinite: -1}, nil
	}
	return v, nil
}
