// SPDX-License-Identifier: Apache-2.0

package stream

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/connectd/connectd/internal/testkit"
)

// FuzzWire feeds arbitrary bytes to the reader, in pieces. It must return the CopyData messages
// exactly as sent, up to the first message that the pgproto3 library rejects.
func FuzzWire(f *testing.F) {
	f.Add(slices.Concat(wireMessage('d', []byte("one")), wireMessage('S', []byte("name\x00value\x00")), wireMessage('d', []byte("two")), wireMessage('c', nil)), byte(7))
	f.Add(slices.Concat(wireMessage('d', nil), wireMessage('d', bytes.Repeat([]byte("x"), readBuffer+10)), wireMessage('d', []byte("end"))), byte(0))
	f.Add([]byte{'d', 0x3f, 0xff, 0xff, 0xff, 'w'}, byte(2))
	f.Add([]byte{'E', 0, 0, 0, 3}, byte(1))
	f.Fuzz(func(t *testing.T, sent []byte, size byte) {
		defer testkit.Bounded(t, testkit.Small)()
		in := &slowReader{}
		for part := range slices.Chunk(sent, int(size)*int(size)+max(1, len(sent)/100)) {
			in.parts = append(in.parts, part)
		}
		rest := sent
		w := newWire(in)
		library := pgproto3.NewFrontend(w, io.Discard)
		for {
			got, err := w.copyData()
			if err == nil && got == nil {
				got, err = received(library)
			}
			if isTimeout(err) {
				continue
			}
			if err != nil {
				return
			}
			if got == nil {
				continue
			}
			var want []byte
			if want, rest = nextRow(rest); !bytes.Equal(got, want) {
				t.Fatalf("a row of %d bytes is read, want one of %d", len(got), len(want))
			}
		}
	})
}

// received returns the next CopyData message read by the library, nil for any other message.
func received(library *pgproto3.Frontend) ([]byte, error) {
	msg, err := library.Receive()
	if row, ok := msg.(*pgproto3.CopyData); ok && err == nil {
		return append([]byte{}, row.Data...), nil
	}
	return nil, err
}

// nextRow returns the content of the first CopyData message and the rest after it.
func nextRow(sent []byte) (row, rest []byte) {
	for len(sent) >= headSize {
		end := 1 + int(binary.BigEndian.Uint32(sent[1:]))
		if end > len(sent) || end < headSize {
			break
		}
		if sent[0] == copyDataType {
			return sent[headSize:end], sent[end:]
		}
		sent = sent[end:]
	}
	return nil, nil
}
