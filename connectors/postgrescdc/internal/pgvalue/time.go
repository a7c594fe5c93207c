// SPDX-License-Identifier: Apache-2.0

package pgvalue

import (
	"bytes"
	"encoding/binary"
	"math"
	"strconv"

	"github.com/connectd/connectd/internal/java/javanum"
)

// Lengths of time.
const (
	MicrosPerSecond = 1_000_000
	MicrosPerDay    = 86_400 * MicrosPerSecond
	// daysTo2000 is 2000-01-01, the epoch of PostgreSQL's binary format.
	daysTo2000 = 10_957
)

// Moment is a point in time in the proleptic Gregorian calendar: days since 1970-01-01 and
// microseconds of the day. Infinite is +1 or -1 for infinity and -infinity.
type Moment struct {
	Day, Micros int64
	Infinite    int
}

// daysFrom returns the days from 1970-01-01 to a date. Years are astronomical: year 0 is 1 BC.
func daysFrom(year, month, day int64) int64 {
	if month <= 2 {
		year--
	}
	era := javanum.FloorDiv(year, 400)
	yearOfEra := year - era*400
	dayOfYear := (153*((month+9)%12)+2)/5 + day - 1
	return era*146_097 + yearOfEra*365 + yearOfEra/4 - yearOfEra/100 + dayOfYear - 719_468
}

// DateOf returns the date of days since 1970-01-01. Year 0 is 1 BC.
func DateOf(days int64) (year, month, day int64) {
	days += 719_468
	era := javanum.FloorDiv(days, 146_097)
	dayOfEra := days - era*146_097
	yearOfEra := (dayOfEra - dayOfEra/1460 + dayOfEra/36_524 - dayOfEra/146_096) / 365
	dayOfYear := dayOfEra - (365*yearOfEra + yearOfEra/4 - yearOfEra/100)
	shifted := (5*dayOfYear + 2) / 153
	day = dayOfYear - (153*shifted+2)/5 + 1
	month = (shifted+2)%12 + 1
	year = yearOfEra + era*400
	if month <= 2 {
		year++
	}
	return year, month, day
}

func daysIn(year, month int64) int64 {
	switch month {
	case 2:
		if year%4 == 0 && (year%100 != 0 || year%400 == 0) {
			return 29
		}
		return 28
	case 4, 6, 9, 11:
		return 30
	}
	return 31
}

// maxYearDigits allows for PostgreSQL's last year, 5874897.
const maxYearDigits = 7

// parseYearMonthDay parses YYYY-MM-DD at the beginning of data; the year may have more digits. bc is set
// for years BC.
func parseYearMonthDay(data []byte, bc bool) (days int64, rest []byte, err error) {
	n := 0
	year := int64(0)
	for n < len(data) && n < maxYearDigits && isDigit(data[n]) {
		year, n = year*10+int64(data[n]-'0'), n+1
	}
	data = data[n:]
	if n < 4 || year == 0 || len(data) < 6 || data[0] != '-' || data[3] != '-' {
		return 0, nil, errDate
	}
	month, ok1 := twoDigits(data[1:])
	day, ok2 := twoDigits(data[4:])
	if bc {
		year = 1 - year
	}
	if !ok1 || !ok2 || month < 1 || month > 12 || day < 1 || day > daysIn(year, month) {
		return 0, nil, errDate
	}
	return daysFrom(year, month, day), data[6:], nil
}

// parseClock parses HH:MM:SS with an optional fraction of up to six digits.
func parseClock(data []byte) (micros int64, rest []byte, err error) {
	if len(data) < 8 || data[2] != ':' || data[5] != ':' {
		return 0, nil, errClock
	}
	hour, ok1 := twoDigits(data)
	minute, ok2 := twoDigits(data[3:])
	second, ok3 := twoDigits(data[6:])
	if !ok1 || !ok2 || !ok3 || hour > 24 || minute > 59 || second > 59 {
		return 0, nil, errClock
	}
	fraction, rest, err := parseFraction(data[8:])
	micros = (hour*3600+minute*60+second)*MicrosPerSecond + fraction
	if err == nil && micros > MicrosPerDay {
		err = errClock
	}
	return micros, rest, err
}

// parseFraction parses an optional fraction of up to six digits.
func parseFraction(data []byte) (micros int64, rest []byte, err error) {
	if len(data) == 0 || data[0] != '.' {
		return 0, data, nil
	}
	n, unit := 1, int64(MicrosPerSecond)
	for n < len(data) && isDigit(data[n]) {
		if unit == 1 {
			return 0, nil, errClock
		}
		unit /= 10
		micros, n = micros+int64(data[n]-'0')*unit, n+1
	}
	if n == 1 {
		return 0, nil, errClock
	}
	return micros, data[n:], nil
}

// parseZone parses +HH, +HH:MM or +HH:MM:SS and returns seconds east of UTC.
func parseZone(data []byte) (seconds int64, rest []byte, err error) {
	if len(data) < 3 || data[0] != '+' && data[0] != '-' {
		return 0, nil, errZone
	}
	negative := data[0] == '-'
	rest = data[1:]
	for unit := int64(3600); unit > 0; unit /= 60 {
		if unit < 3600 {
			if len(rest) == 0 || rest[0] != ':' {
				break
			}
			rest = rest[1:]
		}
		part, ok := twoDigits(rest)
		if !ok {
			return 0, nil, errZone
		}
		seconds, rest = seconds+part*unit, rest[2:]
	}
	if negative {
		seconds = -seconds
	}
	return seconds, rest, nil
}

// parseDatePart parses the date at the beginning of a text, which may be infinite or end with BC,
// and returns the text in between.
func parseDatePart(data []byte) (Moment, []byte, error) {
	switch string(data) {
	case "infinity":
		return Moment{Infinite: 1}, nil, nil
	case "-infinity":
		return Moment{Infinite: -1}, nil, nil
	}
	data, bc := cutBC(data)
	day, rest, err := parseYearMonthDay(data, bc)
	if err != nil {
		return Moment{}, nil, err
	}
	return Moment{Day: day}, rest, nil
}

// ParseTimestamp parses a timestamp, with a UTC offset if zoned is set.
func ParseTimestamp(data []byte, zoned bool) (Moment, error) {
	m, rest, err := parseDatePart(data)
	if err != nil || m.Infinite != 0 {
		return m, err
	}
	if len(rest) == 0 || rest[0] != ' ' {
		return Moment{}, errClock
	}
	micros, rest, err := parseClock(rest[1:])
	if err != nil {
		return Moment{}, err
	}
	if zoned {
		offset, after, err := parseZone(rest)
		if err != nil {
			return Moment{}, err
		}
		rest, micros = after, micros-offset*MicrosPerSecond
	}
	if len(rest) != 0 {
		return Moment{}, ErrTrailing
	}
	return normal(m.Day, micros), nil
}

// normal carries microseconds outside of the day over to the date.
func normal(day, micros int64) Moment {
	days := javanum.FloorDiv(micros, MicrosPerDay)
	return Moment{Day: day + days, Micros: micros - days*MicrosPerDay}
}

func cutBC(data []byte) ([]byte, bool) { return bytes.CutSuffix(data, []byte(" BC")) }

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func twoDigits(data []byte) (int64, bool) {
	if len(data) < 2 || !isDigit(data[0]) || !isDigit(data[1]) {
		return 0, false
	}
	return int64(data[0]-'0')*10 + int64(data[1]-'0'), true
}

// AppendDate appends an ISO 8601 date, with a sign for years after 9999 and before 0.
func AppendDate(dst []byte, days int64) []byte {
	year, month, day := DateOf(days)
	if year > 9999 {
		dst = append(dst, '+')
	} else if year < 0 {
		dst, year = append(dst, '-'), -year
	}
	if year <= 9999 {
		dst = appendTwo(appendTwo(dst, year/100), year%100)
	} else {
		dst = strconv.AppendInt(dst, year, 10)
	}
	dst = appendTwo(append(dst, '-'), month)
	return appendTwo(append(dst, '-'), day)
}

// AppendClock appends a time of day with this many fraction digits; -1 omits trailing zeros.
func AppendClock(dst []byte, micros int64, digits int) []byte {
	seconds, fraction := micros/MicrosPerSecond, micros%MicrosPerSecond
	dst = appendTwo(dst, seconds/3600)
	dst = appendTwo(append(dst, ':'), seconds/60%60)
	dst = appendTwo(append(dst, ':'), seconds%60)
	return AppendFraction(dst, fraction, digits)
}

// AppendFraction appends microseconds as the fraction of a second, with digits as for AppendClock.
func AppendFraction(dst []byte, fraction int64, digits int) []byte {
	if digits == 0 || digits < 0 && fraction == 0 {
		return dst
	}
	dst = appendTwo(append(dst, '.'), fraction/10_000)
	dst = appendTwo(appendTwo(dst, fraction/100%100), fraction%100)
	if digits > 0 {
		return dst[:len(dst)-6+digits]
	}
	for dst[len(dst)-1] == '0' {
		dst = dst[:len(dst)-1]
	}
	return dst
}

// appendTwo appends a number below 100 with two digits.
func appendTwo(dst []byte, n int64) []byte {
	return append(dst, byte(n/10)+'0', byte(n%10)+'0')
}

// ParseDate parses a date.
func ParseDate(data []byte) (Moment, error) {
	m, rest, err := parseDatePart(data)
	if err != nil || m.Infinite != 0 {
		return m, err
	}
	if len(rest) != 0 {
		return Moment{}, ErrTrailing
	}
	if m.Day > math.MaxInt32 || m.Day < math.MinInt32 {
		return Moment{}, errDate
	}
	return m, nil
}

// BinaryDate reads days since 2000-01-01.
func BinaryDate(data []byte) (Moment, error) {
	if len(data) != 4 {
		return Moment{}, ErrBinary
	}
	switch days := int32(binary.BigEndian.Uint32(data)); days {
	case math.MaxInt32:
		return Moment{Infinite: 1}, nil
	case math.MinInt32:
		return Moment{Infinite: -1}, nil
	default:
		day := int64(days) + daysTo2000
		if day > math.MaxInt32 {
			return Moment{}, ErrBinary
		}
		return Moment{Day: day}, nil
	}
}

// BinaryTimestamp reads microseconds since 2000-01-01.
func BinaryTimestamp(data []byte) (Moment, error) {
	if len(data) != 8 {
		return Moment{}, ErrBinary
	}
	switch n := int64(binary.BigEndian.Uint64(data)); n {
	case math.MaxInt64:
		return Moment{Infinite: 1}, nil
	case math.MinInt64:
		return Moment{Infinite: -1}, nil
	default:
		return normal(daysTo2000, n), nil
	}
}

// ParseTime parses a time as microseconds of the day.
func ParseTime(data []byte) (int64, error) {
	micros, rest, err := parseClock(data)
	if err == nil && len(rest) != 0 {
		err = ErrTrailing
	}
	return micros, err
}

// BinaryTime reads a time as microseconds of the day.
func BinaryTime(data []byte) (int64, error) {
	if len(data) != 8 {
		return 0, ErrBinary
	}
	micros := int64(binary.BigEndian.Uint64(data))
	if micros < 0 || micros > MicrosPerDay {
		return 0, errClock
	}
	return micros, nil
}

// ZonedTime is a time of day and its offset in seconds east of UTC.
type ZonedTime struct{ Micros, Offset int64 }

// ParseZonedTime parses a timetz.
func ParseZonedTime(data []byte) (ZonedTime, error) {
	micros, rest, err := parseClock(data)
	if err != nil {
		return ZonedTime{}, err
	}
	offset, rest, err := parseZone(rest)
	if err == nil && len(rest) != 0 {
		err = ErrTrailing
	}
	return ZonedTime{Micros: micros, Offset: offset}, err
}

// BinaryZonedTime reads microseconds, and seconds west of UTC.
func BinaryZonedTime(data []byte) (ZonedTime, error) {
	if len(data) != 12 {
		return ZonedTime{}, ErrBinary
	}
	micros, err := BinaryTime(data[:8])
	return ZonedTime{Micros: micros, Offset: -int64(int32(binary.BigEndian.Uint32(data[8:])))}, err
}

// UTC returns the microseconds of the day in UTC.
func (c ZonedTime) UTC() int64 { return normal(0, c.Micros-c.Offset*MicrosPerSecond).Micros }
