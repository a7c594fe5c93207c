// SPDX-License-Identifier: Apache-2.0

package javatime

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// fields are the parsed fields. Missing ones are those of 1970-01-01 00:00.
type fields struct {
	year, month, day, yearDay    int
	week, weekday                int // weekday is 0 for Sunday
	hour, minute, second, millis int
	half, pm, bc                 bool
	zoned                        bool
	offset                       int // seconds east of UTC if zoned is true
}

// Parse returns the time of a text in milliseconds since the epoch. By default it is as lenient as
// Java: it ignores text after the time, and month 13 is January of the next year. With
// CompileStrict, both are errors. The pattern yy means a year from 2000 to 2099.
func (f *Format) Parse(text string) (int64, error) {
	if err := f.onlyFormats(); err != nil {
		return 0, fmt.Errorf("cannot parse %.200q with pattern %q: %w", text, f.pattern, err)
	}
	v := fields{year: 1970, month: 1, day: 1}
	rest := text
	for i := range f.parts {
		n, err := f.parts[i].read(rest, &v, f.strict)
		if err != nil {
			return 0, fmt.Errorf("%.200q does not match pattern %q: %w at %.200q", text, f.pattern, err, rest)
		}
		rest = rest[n:]
	}
	if f.strict && rest != "" {
		return 0, fmt.Errorf("%.200q does not match pattern %q: unexpected %.200q at the end", text, f.pattern, rest)
	}
	if f.has['w'] && !f.has['d'] && !f.has['D'] {
		v.setWeek()
	}
	if exists := v.resolve(); f.strict && !exists {
		return 0, fmt.Errorf("%.200q does not match pattern %q: invalid date or time", text, f.pattern)
	}
	zone := f.zone
	if v.zoned {
		zone, v.second = time.UTC, v.second-v.offset
	}
	return v.in(zone).UnixMilli() + int64(v.millis), nil
}

// resolve computes the date and hour from all fields, and reports whether they are valid.
func (v *fields) resolve() bool {
	known := !v.half || v.hour <= 12
	if v.half {
		v.hour %= 12
		if v.pm {
			v.hour += 12
		}
	}
	if v.bc {
		v.year = 1 - v.year
	}
	if v.yearDay > 0 {
		v.month, v.day = 1, v.yearDay
	}
	t := v.in(time.UTC)
	if !known || t.Year() != v.year || t.Hour() != v.hour || t.Minute() != v.minute || t.Second() != v.second {
		return false
	}
	return v.yearDay > 0 || t.Month() == time.Month(v.month) && t.Day() == v.day
}

func (v *fields) in(zone *time.Location) time.Time {
	return time.Date(v.year, time.Month(v.month), v.day, v.hour, v.minute, v.second, 0, zone)
}

// read parses one part at the beginning of s and returns its length.
func (p *part) read(s string, v *fields, strict bool) (int, error) {
	if p.letter == 0 {
		if !strings.HasPrefix(s, p.literal) {
			return 0, fmt.Errorf("want %q", p.literal)
		}
		return len(p.literal), nil
	}
	blank := len(s) - len(strings.TrimLeft(s, " \t"))
	s = s[blank:]
	var n int
	var err error
	switch {
	case p.number():
		n, err = p.readDigits(s, v, strict)
	case p.letter == 'z' || p.letter == 'Z' || p.letter == 'X':
		n, err = readOffset(s, v)
	default:
		n, err = p.readWord(s, v)
	}
	return blank + n, err
}

// maxDigits is the number of digits that always fit into an int.
const maxDigits = 9

// readDigits parses a number. With strict, it has at least as many digits as the pattern has
// letters.
func (p *part) readDigits(s string, v *fields, strict bool) (int, error) {
	least, most := 1, maxDigits
	if strict {
		least = min(p.width, most)
	}
	if p.fixed {
		most = min(most, p.width)
	}
	sign := 0
	if s != "" && s[0] == '-' && !p.fixed && !strict {
		sign = 1
	}
	n := sign
	for n < len(s) && n-sign < most && s[n] >= '0' && s[n] <= '9' {
		n++
	}
	if n-sign < least {
		return 0, fmt.Errorf("want %s in digits", strings.Repeat(string(p.letter), p.width))
	}
	value, err := strconv.Atoi(s[:n])
	if err != nil {
		return 0, fmt.Errorf("read number: %w", err)
	}
	if (p.letter == 'y' || p.letter == 'Y') && p.width <= 2 && n == 2 && sign == 0 {
		value += 2000
	}
	if p.letter == 'S' && strict {
		value = millisOf(value, n)
	}
	p.setNumber(v, value)
	return n, nil
}

// millisOf interprets digits as a fraction of a second. SimpleDateFormat would interpret them as a
// number of milliseconds, so six digits could be several minutes.
func millisOf(value, digits int) int {
	for ; digits > 3; digits-- {
		value /= 10
	}
	for ; digits < 3; digits++ {
		value *= 10
	}
	return value
}

func (p *part) setNumber(v *fields, n int) {
	switch p.letter {
	case 'y', 'Y':
		v.year = n
	case 'w':
		v.week = n
	case 'u':
		v.weekday = n % 7
	case 'M', 'L':
		v.month = n
	case 'd':
		v.day = n
	case 'D':
		v.yearDay = n
	case 'H':
		v.hour = n
	case 'k':
		v.hour = n % 24
	case 'K':
		v.hour, v.half = n, true
	case 'h':
		v.hour, v.half = n, true
	case 'm':
		v.minute = n
	case 's':
		v.second = n
	case 'S':
		v.millis = n
	}
}

// readWord parses a long or short name, ignoring case. The day of the week only affects the
// date if the pattern has a week.
func (p *part) readWord(s string, v *fields) (int, error) {
	switch p.letter {
	case 'G':
		return readAnyOf(s, []string{"BC", "AD"}, func(i int) { v.bc = i == 0 })
	case 'a':
		return readAnyOf(s, []string{"AM", "PM"}, func(i int) { v.pm = i == 1 })
	case 'E':
		return readAnyOf(s, days, func(i int) { v.weekday = i })
	}
	return readAnyOf(s, months, func(i int) { v.month = i + 1 })
}

var (
	months = []string{"January", "February", "March", "April", "May", "June", "July", "August", "September", "October", "November", "December"}
	days   = []string{"Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"}
)

func readAnyOf(s string, names []string, found func(i int)) (int, error) {
	for _, cut := range []int{0, 3} {
		for i, name := range names {
			if cut > 0 && len(name) > cut {
				name = name[:cut]
			}
			if len(s) >= len(name) && strings.EqualFold(s[:len(name)], name) {
				found(i)
				return len(name), nil
			}
		}
	}
	return 0, fmt.Errorf("want one of %s", strings.Join(names, ", "))
}

// readOffset parses Z, UTC, GMT, an offset such as +01, +0100 or +01:00, or GMT followed by an
// offset. Other names of time zones are not supported because their meaning is ambiguous.
func readOffset(s string, v *fields) (int, error) {
	n := 0
	v.zoned = true
	switch {
	case strings.HasPrefix(s, "UTC"):
		return 3, nil
	case strings.HasPrefix(s, "GMT"):
		n = 3
	case strings.HasPrefix(s, "Z"):
		return 1, nil
	}
	rest := s[n:]
	if rest == "" || rest[0] != '+' && rest[0] != '-' {
		if n > 0 {
			return n, nil
		}
		return 0, fmt.Errorf("want an offset such as +0100, or Z, UTC, GMT")
	}
	hours, hourDigits := leadingDigits(rest[1:], 2)
	used := 1 + hourDigits
	colon := 0
	if strings.HasPrefix(rest[used:], ":") {
		colon = 1
	}
	minutes, minuteDigits := leadingDigits(rest[used+colon:], 2)
	if hourDigits == 0 || minuteDigits == 1 || hours > 23 || minutes > 59 {
		return 0, fmt.Errorf("want an offset such as +0100")
	}
	if minuteDigits == 2 {
		used += colon + 2
	}
	v.offset = hours*3600 + minutes*60
	if rest[0] == '-' {
		v.offset = -v.offset
	}
	return n + used, nil
}

func leadingDigits(s string, most int) (value, n int) {
	for n < len(s) && n < most && s[n] >= '0' && s[n] <= '9' {
		value = value*10 + int(s[n]-'0')
		n++
	}
	return value, n
}
