// SPDX-License-Identifier: Apache-2.0

package recordbatch

import (
	"testing"

	"encoding/binary"
	"slices"

	"github.com/klauspost/compress/s2"

	"github.com/connectd/connectd/internal/compression"
	"github.com/connectd/connectd/internal/testkit"
)

// FuzzRecordReader compares the validation of uncompressed records, with and without the fast
// path, with that of compressed records read in chunks, and with the record decoder of
// compaction.
func FuzzRecordReader(f *testing.F) {
	for _, p := range [][]byte{
		encoded(f, Record{Key: []byte("a"), Value: []byte("b")}, Record{Key: []byte("a")}),
		encoded(f, Record{Value: []byte("v")}, Record{Key: []byte("k"), Headers: []Header{{Key: "h", Value: []byte("v")}}}),
		encoded(f, Record{Key: []byte("k"), Value: make([]byte, 9000)}),
	} {
		f.Add(p[HeadSize:], byte(Parse(p).Count))
	}
	f.Fuzz(func(t *testing.T, records []byte, count byte) {
		defer testkit.Bounded(t, testkit.Large)()
		if count == 0 || len(records) > 1<<16 {
			return
		}
		b := Head{Count: int32(count), LastDelta: int32(count) - 1}
		short := recordReader{p: records}
		found, fault := short.readAll(b)
		long := recordReader{p: records}
		without, ok := 0, true
		for i := range b.Count {
			hasKey, text := long.record(i)
			if ok = text == ""; !ok {
				break
			}
			if !hasKey {
				without++
			}
		}
		ok = ok && long.at == len(records)
		if ok != (fault == nil) || ok && without != found.Total {
			t.Fatalf("without the fast path: %t and %d records without key, with it: %v and %d", ok, without, fault, found.Total)
		}
		// Blocks of a few bytes, so that chunks end within records.
		folded, err := compression.Compress(compression.Snappy, nil, nil)
		testkit.Must(t, err)
		for chunk := range slices.Chunk(records, 13) {
			block := s2.EncodeSnappy(nil, chunk)
			folded = append(binary.BigEndian.AppendUint32(folded, uint32(len(block))), block...)
		}
		var u compression.Stream
		u.Open(compression.Snappy, folded, 1<<17)
		pieces, err := (&recordReader{more: &u}).readAll(b)
		if (err == nil) != ok || ok && pieces.Total != without {
			t.Fatalf("in chunks: %v and %d records without key, want %t and %d", err, pieces.Total, ok, without)
		}
		if !ok {
			return
		}
		offset := int64(0)
		err = Each(b, append(make([]byte, HeadSize), records...), func(r RawRecord) bool {
			if r.Offset != offset {
				t.Fatalf("record %d has offset %d", offset, r.Offset)
			}
			offset++
			return true
		})
		if err != nil || offset != int64(count) {
			t.Fatalf("compaction reads %d of %d records: %v", offset, count, err)
		}
	})
}
