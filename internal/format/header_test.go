// SPDX-License-Identifier: Apache-2.0

package format

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/testkit"
)

func TestHeaderWithManyKeys(t *testing.T) {
	const n = 100_000
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, `"%d":true,`, i)
	}
	testkit.BoundedWork(t, func() {
		_, v, err := parseHeader("{" + text.String() + `"7":false}`)
		if err != nil || v.Len() != n || v.Map()[7].Value.Bool() {
			t.Errorf("%d entries: %v", v.Len(), err)
		}
	})
}

func TestHeaderTextsAreNotCut(t *testing.T) {
	for _, text := range []string{"1::2", "10:15:30Z", "1,2", "0012", "+49123", "1234-56-78", "2026-01-01,2026-01-02", "1.10", "[0012, 1]", `["2020-13-45"]`} {
		s, v, err := SimpleHeader{}.ToConnectHeader(new(connect.Arena), "t", "h", []byte(text))
		out, _, werr := SimpleHeader{}.FromConnectHeader(nil, "t", "h", s, v)
		if err != nil || werr != nil || string(out) != text {
			t.Errorf("%s becomes %s, %v, %v", text, out, err, werr)
		}
	}
}

// Kafka Connect 4.3 writes dates before 1970-01-02 as a time.
func TestHeadersWithOldDates(t *testing.T) {
	for want, v := range map[string]connect.Value{
		"1965-03-01": connect.Date(-1767), "1970-01-01": connect.Date(0), "00:00:01.000Z": connect.Time(1000),
		"1969-12-31T23:59:59.000Z": connect.Timestamp(-1000), "1970-01-01T00:00:01.000Z": connect.Timestamp(1000),
	} {
		if out, _, err := (SimpleHeader{}).FromConnectHeader(nil, "t", "h", nil, v); err != nil || string(out) != want {
			t.Errorf("%s, %v; want %s", out, err, want)
		}
	}
}

func TestHeaderThatNestsTooDeeplyStaysBytes(t *testing.T) {
	data := bytes.Repeat([]byte("["), 100_000)
	s, v, err := SimpleHeader{}.ToConnectHeader(new(connect.Arena), "t", "h", data)
	if err != nil || s != connect.BytesSchema || !bytes.Equal(v.Bytes(), data) {
		t.Errorf("got %s, %v", s, err)
	}
}

func TestHeaderOfAStruct(t *testing.T) {
	s := connect.NewStruct("s").
		Field("a", connect.NewSchema(connect.TypeInt8).Optional().Default(connect.Int8(4)).MustBuild()).
		Field("q\"", connect.BytesSchema).MustBuild()
	v := connect.StructValue(&connect.Struct{Schema: s, Values: []connect.Value{connect.Null(), connect.Bytes([]byte{1})}})
	out, null, err := SimpleHeader{}.FromConnectHeader(nil, "t", "h", s, v)
	if err != nil || null || string(out) != `{"a":4,"q\"":"AQ=="}` {
		t.Errorf("got %s, %v", out, err)
	}
	if out, _, _ := (SimpleHeader{}).FromConnectHeader(nil, "t", "h", nil, connect.Bytes([]byte{1, 2})); string(out) != "AQI=" {
		t.Errorf("bytes: got %s", out)
	}
}

// FuzzHeader checks that no text of a header breaks the guess, and that a guess
// that fits its schema can be written.
func FuzzHeader(f *testing.F) {
	for _, s := range []string{"", "null", "[1,2,300]", `{"a":[1,{"b":2}]}`, "2020-01-01", "14:34:54.346Z", "1e99999", `["a\"b"]`, "[[[[", "[1,null]", "-", "\xff"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		defer testkit.Bounded(t, testkit.Small)()
		var c SimpleHeader
		s, v, err := c.ToConnectHeader(new(connect.Arena), "t", "h", data)
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := c.FromConnectHeader(nil, "t", "h", s, v); err != nil {
			t.Fatal(err)
		}
	})
}

func TestHeaderWithMapsInKeysStaysBytes(t *testing.T) {
	defer testkit.Bounded(t, testkit.Large)()
	var others strings.Builder
	for i := range manyKeys {
		fmt.Fprintf(&others, `"%d":true,`, i)
	}
	data := strings.Repeat("{"+others.String(), 900) + `"` + strings.Repeat("x", 1<<20) + `"` + strings.Repeat(":true}", 900)
	s, v, err := SimpleHeader{}.ToConnectHeader(new(connect.Arena), "t", "h", []byte(data))
	if err != nil || s != connect.BytesSchema || v.Len() != len(data) {
		t.Errorf("got %s, %v", s, err)
	}
}
