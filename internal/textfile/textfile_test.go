// SPDX-License-Identifier: Apache-2.0

package textfile

import (
	"bytes"
	"encoding/binary"
	"io"
	"testing"
	"testing/iotest"
	"unicode/utf16"
)

func TestAllEncodings(t *testing.T) {
	for _, want := range []string{"", "1", "{}", `{"name": "é😀"}` + "\r\n"} {
		for _, text := range []string{want, mark + want} {
			all := [][]byte{[]byte(text)}
			for _, order := range []binary.ByteOrder{binary.BigEndian, binary.LittleEndian} {
				for _, units := range []any{utf16.Encode([]rune(text)), []rune(text)} {
					b, err := binary.Append(nil, order, units)
					if err != nil {
						t.Fatal(err)
					}
					all = append(all, b)
				}
			}
			for _, b := range all {
				streamed, err := io.ReadAll(NewReader(iotest.OneByteReader(bytes.NewReader(b))))
				if got := Decode(b); string(got) != want || string(streamed) != want || err != nil {
					t.Errorf("% x is %q, and as a stream %q, %v", b, got, streamed, err)
				}
			}
		}
	}
}

func TestInvalidUTF8IsKept(t *testing.T) {
	if got := Decode([]byte("a=\xe9\xff")); string(got) != "a=\xe9\xff" {
		t.Errorf("got %q", got)
	}
}
