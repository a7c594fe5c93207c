// SPDX-License-Identifier: Apache-2.0

package javatime

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // makes results independent of the machine
)

// Format is a compiled pattern. It is immutable and safe for concurrent use.
type Format struct {
	pattern string
	parts   []part
	strict  bool
	zone    *time.Location // for texts without a time zone
	has     [256]bool      // the letters of the pattern
}

// part is a field of the pattern or a literal.
type part struct {
	letter  byte // 0 for a literal
	width   int  // number of letters
	fixed   bool // a number follows without a separator, so there are exactly width digits
	literal string
}

// letters are the supported pattern letters.
const letters = "GyYMLwWdDFEuaHkKhmsSzZX"

// maxPattern limits the length of a pattern, and with it the work and the text for each record.
const maxPattern = 1000

// Compile compiles a pattern for formatting and lenient parsing.
func Compile(pattern string) (*Format, error) {
	if len(pattern) > maxPattern {
		return nil, fmt.Errorf("the pattern has %d characters, at most %d", len(pattern), maxPattern)
	}
	f := &Format{pattern: pattern, zone: time.UTC}
	for i := 0; i < len(pattern); {
		p, n, err := next(pattern[i:])
		if err != nil {
			return nil, fmt.Errorf("pattern %q: %w", pattern, err)
		}
		f.parts = append(f.parts, p)
		f.has[p.letter] = true
		i += n
	}
	for i := 1; i < len(f.parts); i++ {
		f.parts[i-1].fixed = f.parts[i-1].number() && f.parts[i].number()
	}
	return f, nil
}

// CompileStrict compiles a pattern for strict parsing. The pattern must specify a date, and Parse
// accepts only complete texts with valid dates. zone is the time zone for texts without one, such
// as UTC or Europe/Berlin.
func CompileStrict(pattern, zone string) (*Format, error) {
	loc, err := Zone(zone)
	if err != nil {
		return nil, err
	}
	f, err := Compile(pattern)
	if err != nil {
		return nil, err
	}
	f.strict, f.zone = true, loc
	if err := f.complete(); err != nil {
		return nil, fmt.Errorf("pattern %q: %w", pattern, err)
	}
	return f, nil
}

// complete rejects patterns that do not specify a date or hour completely.
func (f *Format) complete() error {
	has := &f.has
	switch {
	case has['Y'] || has['w'] || has['W'] || has['F']:
		return errors.New("letters for weeks (Y, w, W, F) are not accepted; use yyyy, MM and dd")
	case !has['y']:
		return errors.New("missing year (yyyy)")
	case !has['D'] && !((has['M'] || has['L']) && has['d']):
		return errors.New("missing month and day (MM and dd)")
	case (has['h'] || has['K']) && !has['a']:
		return errors.New("12-hour clock without AM/PM (a); use HH for hours from 0 to 23")
	}
	return nil
}

// Zone returns a time zone by its name. It rejects Local, which differs between machines.
func Zone(name string) (*time.Location, error) {
	if name == "Local" || name == "" {
		return nil, fmt.Errorf("time zone %q: want a name such as UTC or Europe/Berlin", name)
	}
	loc, err := time.LoadLocation(name)
	if err != nil {
		return nil, fmt.Errorf("unknown time zone %q: want a name such as UTC or Europe/Berlin", name)
	}
	return loc, nil
}

// next parses one part and returns its length in the pattern.
func next(s string) (part, int, error) {
	c := s[0]
	if c == '\'' {
		return quoted(s)
	}
	if (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') {
		return part{literal: s[:1]}, 1, nil
	}
	n := 1
	for n < len(s) && s[n] == c {
		n++
	}
	if strings.IndexByte(letters, c) < 0 {
		return part{}, 0, fmt.Errorf("unsupported letter %c; put text in single quotes", c)
	}
	if c == 'X' && n > 3 || n > 20 {
		return part{}, 0, fmt.Errorf("%s is too long", s[:n])
	}
	return part{letter: c, width: n}, n, nil
}

// quoted parses text in single quotes, in which two quotes are one.
func quoted(s string) (part, int, error) {
	var b strings.Builder
	for i := 1; i < len(s); i++ {
		if s[i] != '\'' {
			b.WriteByte(s[i])
			continue
		}
		if i+1 < len(s) && s[i+1] == '\'' {
			b.WriteByte('\'')
			i++
			continue
		}
		if i == 1 {
			return part{literal: "'"}, 2, nil
		}
		return part{literal: b.String()}, i + 1, nil
	}
	return part{}, 0, fmt.Errorf("unclosed quote")
}

// number reports whether a part consists of digits.
func (p *part) number() bool {
	switch p.letter {
	case 0, 'G', 'E', 'a', 'z', 'Z', 'X':
		return false
	case 'M', 'L':
		return p.width <= 2
	}
	return true
}

// Append appends the text for a time in milliseconds since the epoch, in UTC and English.
func (f *Format) Append(dst []byte, millis int64) []byte {
	t := time.UnixMilli(millis).UTC()
	for i := range f.parts {
		p := &f.parts[i]
		switch {
		case p.letter == 0:
			dst = append(dst, p.literal...)
		case p.number():
			dst = p.appendNumber(dst, t)
		default:
			dst = append(dst, p.name(t)...)
		}
	}
	return dst
}

func (p *part) appendNumber(dst []byte, t time.Time) []byte {
	n := p.value(t)
	if (p.letter == 'y' || p.letter == 'Y') && p.width == 2 {
		n %= 100
	}
	var room [20]byte
	digits := strconv.AppendInt(room[:0], int64(n), 10)
	for range p.width - len(digits) {
		dst = append(dst, '0')
	}
	return append(dst, digits...)
}

func (p *part) value(t time.Time) int {
	switch p.letter {
	case 'y':
		if year := t.Year(); year <= 0 {
			return 1 - year // year BC
		}
		return t.Year()
	case 'Y':
		year, _ := week(t)
		return year
	case 'w':
		_, number := week(t)
		return number
	case 'W':
		return weekOfMonth(t)
	case 'F':
		return (t.Day()-1)/7 + 1
	case 'M', 'L':
		return int(t.Month())
	case 'd':
		return t.Day()
	case 'D':
		return t.YearDay()
	case 'u':
		return (int(t.Weekday())+6)%7 + 1
	case 'H':
		return t.Hour()
	case 'k':
		return (t.Hour()+23)%24 + 1
	case 'K':
		return t.Hour() % 12
	case 'h':
		return (t.Hour()+11)%12 + 1
	case 'm':
		return t.Minute()
	case 's':
		return t.Second()
	}
	return t.Nanosecond() / 1_000_000
}

// name returns the text of a part that is not a number.
func (p *part) name(t time.Time) string {
	switch p.letter {
	case 'G':
		if t.Year() <= 0 {
			return "BC"
		}
		return "AD"
	case 'M', 'L':
		return shortened(t.Month().String(), p.width)
	case 'E':
		return shortened(t.Weekday().String(), p.width)
	case 'a':
		if t.Hour() >= 12 {
			return "PM"
		}
		return "AM"
	case 'z':
		if p.width >= 4 {
			return "Coordinated Universal Time"
		}
		return "UTC"
	case 'Z':
		return "+0000"
	}
	return "Z"
}

// shortened returns the first three letters of a name if the pattern has fewer than four.
func shortened(name string, width int) string {
	if width < 4 {
		return name[:3]
	}
	return name
}
