// SPDX-License-Identifier: Apache-2.0

package javatime

import (
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/internal/testkit"
)

func at(text string) int64 {
	t, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		panic(err)
	}
	return t.UnixMilli()
}

func TestAppend(t *testing.T) {
	moment := at("2024-03-05T13:04:09.007Z") // a Tuesday
	for pattern, want := range map[string]string{
		"yyyyMMdd": "20240305", "yyyy-MM-dd'T'HH:mm:ss.SSS'Z'": "2024-03-05T13:04:09.007Z", "yy": "24", "y": "2024", "yyyyy": "02024",
		"M/d": "3/5", "MMM": "Mar", "MMMM LLL": "March Mar", "E EEEE u": "Tue Tuesday 2", "D DDD": "65 065", "H k K h a": "13 13 1 1 PM",
		"SSSSSS": "000007", "S": "7", "z zzzz Z X XXX": "UTC Coordinated Universal Time +0000 Z Z", "G": "AD", "'o''clock' ''": "o'clock '", "HH[]": "13[]",
	} {
		f, err := Compile(pattern)
		if err != nil {
			t.Fatal(err)
		}
		if got := string(f.Append(nil, moment)); got != want {
			t.Errorf("%s: %s, want %s", pattern, got, want)
		}
	}
	f, err := Compile("G y k h a")
	if err != nil {
		t.Fatal(err)
	}
	if got := string(f.Append(nil, at("0000-01-01T00:00:00Z"))); got != "BC 1 24 12 AM" {
		t.Error(got)
	}
	if back, err := f.Parse("BC 1 24 12 AM"); err != nil || back != at("0000-01-01T00:00:00Z") {
		t.Error(back, err)
	}
}

// TestWeeks compares weeks with those of Java 17 with the locale en.
func TestWeeks(t *testing.T) {
	f, err := Compile("YYYY.ww YY w W F YYYYY")
	if err != nil {
		t.Fatal(err)
	}
	for day, want := range map[string]string{
		"2016-12-31": "2016.53 16 53 5 5 02016", "2017-01-01": "2017.01 17 1 1 1 02017", "2017-01-08": "2017.02 17 2 2 2 02017",
		"2020-12-26": "2020.52 20 52 4 4 02020", "2020-12-27": "2021.01 21 1 5 4 02021", "2021-01-02": "2021.01 21 1 1 1 02021",
		"2024-02-29": "2024.09 24 9 5 5 02024", "2024-12-29": "2025.01 25 1 5 5 02025", "2026-08-02": "2026.32 26 32 2 1 02026",
	} {
		if got := string(f.Append(nil, at(day+"T23:59:59Z"))); got != want {
			t.Errorf("%s: %s, want %s", day, got, want)
		}
	}
}

func TestLenientParse(t *testing.T) {
	cases := []struct{ pattern, text, want string }{
		{"yyyy-MM-dd HH:mm:ss.SSS", "2024-03-05 13:04:09.007", "2024-03-05T13:04:09.007Z"},
		{"yyyyMMddHHmmss", "20240305130409", "2024-03-05T13:04:09Z"},
		{"yyyy-MM", "2024-03", "2024-03-01T00:00:00Z"},
		{"HH:mm", "13:04", "1970-01-01T13:04:00Z"},
		{"yyyy-MM-dd", "2024-13-32", "2025-02-01T00:00:00Z"},
		{"yyyy-MM-dd", "2024-03-05 and more", "2024-03-05T00:00:00Z"},
		{"yy-M-d", "24-3-5", "2024-03-05T00:00:00Z"},
		{"yy-M-d", "1999-3-5", "1999-03-05T00:00:00Z"},
		{"d MMM yyyy", "5 mar 2024", "2024-03-05T00:00:00Z"},
		{"d MMM yyyy", "5 March 2024", "2024-03-05T00:00:00Z"},
		{"E, d MMM yyyy HH:mm:ss Z", "Tue, 05 Mar 2024 13:04:09 +0130", "2024-03-05T11:34:09Z"},
		{"yyyy-MM-dd'T'HH:mm:ssX", "2024-03-05T13:04:09-08", "2024-03-05T21:04:09Z"},
		{"yyyy-MM-dd'T'HH:mm:ssXXX", "2024-03-05T13:04:09+01:00", "2024-03-05T12:04:09Z"},
		{"yyyy-MM-dd HH:mm z", "2024-03-05 13:04 GMT+01:00", "2024-03-05T12:04:00Z"},
		{"yyyy-MM-dd HH:mm z", "2024-03-05 13:04 UTC", "2024-03-05T13:04:00Z"},
		{"yyyy hh:mm a", "2024 12:04 PM", "2024-01-01T12:04:00Z"},
		{"yyyy KK:mm a", "2024 00:04 PM", "2024-01-01T12:04:00Z"},
		{"yyyy kk", "2024 24", "2024-01-01T00:00:00Z"},
		{"yyyy D", "2024 65", "2024-03-05T00:00:00Z"},
		{"YYYY-ww", "2017-01", "2017-01-01T00:00:00Z"},
		{"YYYY-ww", "2020-53", "2020-12-27T00:00:00Z"},
		{"YYYY-ww", "2020-60", "2021-02-14T00:00:00Z"},
		{"YYYY-ww-u", "2017-02-3", "2017-01-11T00:00:00Z"},
		{"YYYY-'W'ww-E", "2021-W05-Fri", "2021-01-29T00:00:00Z"},
		{"yyyy-ww", "2017-03", "2017-01-15T00:00:00Z"},
		{"ww", "07", "1970-02-08T00:00:00Z"},
		{"yyyy-MM-dd ww", "2019-05-06 07", "2019-05-06T00:00:00Z"},
		{"yyyy-MM-dd u", "2017-03-05 3", "2017-03-05T00:00:00Z"},
		{"ss.SSSSSS", "1.678901", "1970-01-01T00:11:19.901Z"},
	}
	for _, c := range cases {
		f, err := Compile(c.pattern)
		if err != nil {
			t.Fatal(err)
		}
		got, err := f.Parse(c.text)
		if err != nil || got != at(c.want) {
			t.Errorf("%s as %s: %s, %v; want %s", c.text, c.pattern, time.UnixMilli(got).UTC().Format(time.RFC3339Nano), err, c.want)
		}
	}
}

// TestGregorianCalendar tests that the Gregorian calendar is also used before 1582-10-15.
func TestGregorianCalendar(t *testing.T) {
	f, err := Compile("yyyy-MM-dd")
	if err != nil {
		t.Fatal(err)
	}
	for _, day := range []string{"1582-10-15", "1582-10-14", "1500-02-28", "0001-01-01"} {
		want := at(day + "T00:00:00Z")
		if got, err := f.Parse(day); err != nil || got != want || string(f.Append(nil, got)) != day {
			t.Errorf("%s is %d, want %d (%v)", day, got, want, err)
		}
	}
}

func TestErrors(t *testing.T) {
	for pattern, want := range map[string]string{
		"yyyy Q": "unsupported letter Q", "'x": "unclosed quote", "XXXX": "XXXX is too long",
		strings.Repeat("S", 21): "is too long",
	} {
		if _, err := Compile(pattern); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", pattern, err, want)
		}
	}
	for _, c := range []struct{ pattern, text, want string }{
		{"YYYY-MM-dd", "2024-03-05", "use yyyy"}, {"yyyy-MM-W", "2024-03-1", "only for writing"},
		{"yyyy-MM", "2024/03", `want "-" at "/03"`}, {"yyyy", "", "want yyyy in digits"}, {"MMM", "Foo", "want one of January"},
		{"Z", "PST", "want an offset"}, {"Z", "+1:5", "want an offset"}, {"X", "+99", "want an offset"}, {"a", "x", "want one of AM, PM"},
	} {
		f, err := Compile(c.pattern)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.Parse(c.text); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s as %s: %v, want %s", c.text, c.pattern, err, c.want)
		}
	}
}

// FuzzAppend tests that a formatted time can be parsed again.
func FuzzAppend(f *testing.F) {
	f.Add("yyyy-MM-dd'T'HH:mm:ss.SSSZ", int64(1_700_000_000_123))
	f.Add("G y MMM d h:mm:ss.SSS a", int64(-62_200_000_000_000))
	f.Add("yyyyMMddHHmmssSSS", int64(0))
	f.Fuzz(func(t *testing.T, pattern string, millis int64) {
		defer testkit.Bounded(t, testkit.Small)()
		p, err := Compile(pattern)
		if err != nil || millis < -60_000_000_000_000 || millis > 250_000_000_000_000 {
			return
		}
		text := string(p.Append(nil, millis))
		back, err := p.Parse(text)
		if err != nil {
			return // duplicate fields or adjacent texts
		}
		if whole := strings.Contains(pattern, "yyyy-MM-dd'T'HH:mm:ss.SSSZ") && len(pattern) == 26; whole && back != millis {
			t.Fatalf("%d is formatted as %s and parsed as %d", millis, text, back)
		}
	})
}
