// SPDX-License-Identifier: Apache-2.0

package store

import (
	"bytes"
	"encoding/binary"
	"io"
	"runtime"
	"testing"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"

	"github.com/connectd/connectd/internal/compression"
	"github.com/connectd/connectd/internal/testkit"
)

// decompressAll reads all chunks.
func decompressAll(u *decompressor, codec int, src []byte, limit int) (size int, err error) {
	u.open(codec, src, limit)
	defer u.close()
	for {
		p := u.next(nil, 1)
		if size += len(p); len(p) == 0 {
			return size, u.err
		}
	}
}

func TestDecompressionIsBounded(t *testing.T) {
	const limit = 1 << 20
	var u decompressor
	for codec := compression.Gzip; codec <= compression.Zstd; codec++ {
		for size, want := range map[int]error{0: nil, 1: nil, limit: nil, limit + 1: compression.ErrTooLarge} {
			small, err := compression.Compress(codec, nil, make([]byte, size))
			testkit.Must(t, err)
			if got, err := decompressAll(&u, codec, small, limit); err != want || err == nil && got != size {
				t.Errorf("codec %d: %d bytes decompress to %d of %d, %v", codec, len(small), got, size, err)
			}
			if torn := small[:len(small)/2]; len(torn) > 0 {
				if got, err := decompressAll(&u, codec, torn, limit); err == nil {
					t.Errorf("codec %d: half of it decompresses to %d bytes", codec, got)
				}
			}
		}
	}
}

// TestDecompressionTakesLittleMemory decompresses 32 MiB from a few KiB.
func TestDecompressionTakesLittleMemory(t *testing.T) {
	for _, codec := range []int{compression.Gzip, compression.Snappy, compression.LZ4, compression.Zstd} {
		src := bomb(t, codec, 32<<20)
		var u decompressor
		for _, most := range []uint64{16 << 20, 5 << 20} { // only LZ4 may need another block the second time
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			size, err := decompressAll(&u, codec, src, compression.MaxSize)
			runtime.ReadMemStats(&after)
			if testkit.Must(t, err); size != 32<<20 {
				t.Errorf("codec %d: %d bytes", codec, size)
			}
			if took := after.TotalAlloc - before.TotalAlloc; took > most {
				t.Errorf("codec %d: %d bytes decompressed with %d bytes allocated", codec, len(src), took)
			}
		}
	}
}

// bomb compresses zeros; for snappy, with the framing of the Java clients.
func bomb(t *testing.T, codec, size int) []byte {
	t.Helper()
	if codec != compression.Snappy {
		p, err := compression.Compress(codec, nil, make([]byte, size))
		testkit.Must(t, err)
		return p
	}
	out := append(bytes.Clone(compression.XerialMagic), 0, 0, 0, 1, 0, 0, 0, 1)
	for range size >> 15 {
		block := s2.EncodeSnappy(nil, make([]byte, 1<<15))
		out = append(binary.BigEndian.AppendUint32(out, uint32(len(block))), block...)
	}
	return out
}

func TestSnappyBlockLengthIsValidated(t *testing.T) {
	var u decompressor
	claim := append(binary.AppendUvarint(nil, 200<<20), 0, 'x')
	if _, err := decompressAll(&u, compression.Snappy, claim, compression.MaxSize); err != compression.ErrBadSnappy {
		t.Errorf("decompressor: %v", err)
	}
	if _, err := compression.Decompress(compression.Snappy, claim, compression.MaxSize); err != compression.ErrBadSnappy {
		t.Errorf("decompress: %v", err)
	}
	long := append(append(bytes.Clone(compression.XerialMagic), make([]byte, 8)...), 0xff, 0xff, 0xff, 0xff, 1)
	if _, err := decompressAll(&u, compression.Snappy, long, compression.MaxSize); err != compression.ErrBadSnappy {
		t.Errorf("a block longer than the input: %v", err)
	}
}

// TestOversizedBatchesGetMessageTooLarge expects the error code upon which Java clients split a
// batch.
func TestOversizedBatchesGetMessageTooLarge(t *testing.T) {
	s := open(t, quiet(t.TempDir()))
	l := topicOf(t, s, "t", 1, map[string]string{"cleanup.policy": "compact"})[0]
	const size = compression.MaxSize
	record := binary.AppendVarint(nil, size+11)
	record = append(record, 0, 0, 0, 2, 'k')
	record = binary.AppendVarint(record, size)
	var out bytes.Buffer
	w, err := zstd.NewWriter(&out, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest))
	testkit.Must(t, err)
	_, err = w.Write(record)
	testkit.Must(t, err)
	_, err = io.CopyN(w, zeros{}, size+1)
	testkit.Must(t, err)
	testkit.Must(t, w.Close())
	p := append(rawBatch(compression.None, 1, nil), out.Bytes()...)
	p[22] = compression.Zstd
	binary.BigEndian.PutUint32(p[8:], uint32(len(p)-batchLengthEnd))
	sealBatch(p)
	_, err = l.Append(p)
	wantCode(t, err, CodeMessageTooLarge)
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

// TestCorruptCompressedRecords changes the codec's checksum after the records.
func TestCorruptCompressedRecords(t *testing.T) {
	s := open(t, quiet(t.TempDir()))
	l := topicOf(t, s, "t", 1, map[string]string{"cleanup.policy": "compact"})[0]
	for _, codec := range []int{compression.Gzip, compression.LZ4, compression.Zstd} {
		p := raw(codec, upToHeaders+"\x00", upToHeaders+"\x00")
		p[len(p)-5]++
		sealBatch(p)
		_, err := l.Append(p)
		wantCode(t, err, CodeCorruptMessage)
	}
}

// FuzzRecordReader compares the validation of uncompressed records, with and without the fast
// path, with that of compressed records read in chunks, and with the record decoder of
// compaction.
func FuzzRecordReader(f *testing.F) {
	for _, p := range [][]byte{plain(kv("a", "b"), rec{"a", nil}), raw(compression.None, keyless, upToHeaders+"\x02\x02h\x02v"), plain(kv("k", string(make([]byte, 9000))))} {
		f.Add(p[batchHeaderSize:], byte(parseBatch(p).count))
	}
	f.Fuzz(func(t *testing.T, records []byte, count byte) {
		defer testkit.Bounded(t, testkit.Large)()
		if count == 0 || len(records) > 1<<16 {
			return
		}
		b := batch{count: int32(count), lastDelta: int32(count) - 1}
		short := recordReader{p: records}
		found, fault := short.readAll(b)
		long := recordReader{p: records}
		without, ok := 0, true
		for i := range b.count {
			hasKey, text := long.record(i)
			if ok = text == ""; !ok {
				break
			}
			if !hasKey {
				without++
			}
		}
		ok = ok && long.at == len(records)
		if ok != (fault == nil) || ok && without != found.total {
			t.Fatalf("without the fast path: %t and %d records without key, with it: %v and %d", ok, without, fault, found.total)
		}
		folded, err := compression.Compress(compression.Snappy, nil, records)
		testkit.Must(t, err)
		u := decompressor{buf: make([]byte, 16)}
		u.open(compression.Snappy, folded, 1<<17)
		pieces, err := (&recordReader{more: &u}).readAll(b)
		if (err == nil) != ok || ok && pieces.total != without {
			t.Fatalf("in chunks: %v and %d records without key, want %t and %d", err, pieces.total, ok, without)
		}
		if !ok {
			return
		}
		offset := int64(0)
		err = eachRecord(b, append(make([]byte, batchHeaderSize), records...), func(r record) bool {
			if r.offset != offset {
				t.Fatalf("record %d has offset %d", offset, r.offset)
			}
			offset++
			return true
		})
		if err != nil || offset != int64(count) {
			t.Fatalf("compaction reads %d of %d records: %v", offset, count, err)
		}
	})
}
