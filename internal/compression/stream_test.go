// SPDX-License-Identifier: Apache-2.0

package compression

import (
	"bytes"
	"encoding/binary"
	"runtime"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
)

// decompressAll reads all chunks.
func decompressAll(u *Stream, codec int, src []byte, limit int) (size int, err error) {
	u.Open(codec, src, limit)
	defer u.Close()
	for {
		p := u.Next(nil, 1)
		if size += len(p); len(p) == 0 {
			return size, u.err
		}
	}
}

func TestDecompressionIsBounded(t *testing.T) {
	const limit = 1 << 20
	var u Stream
	for codec := Gzip; codec <= Zstd; codec++ {
		for size, want := range map[int]error{0: nil, 1: nil, limit: nil, limit + 1: ErrTooLarge} {
			small, err := Compress(codec, nil, make([]byte, size))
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
	for _, codec := range []int{Gzip, Snappy, LZ4, Zstd} {
		src, err := Compress(codec, nil, make([]byte, 32<<20))
		testkit.Must(t, err)
		var u Stream
		for _, most := range []uint64{16 << 20, 5 << 20} { // only LZ4 may need another block the second time
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			size, err := decompressAll(&u, codec, src, MaxSize)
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

func TestSnappyBlockLengthIsValidated(t *testing.T) {
	var u Stream
	claim := append(binary.AppendUvarint(nil, 200<<20), 0, 'x')
	if _, err := decompressAll(&u, Snappy, claim, MaxSize); err != errBadSnappy {
		t.Errorf("decompressor: %v", err)
	}
	if _, err := Decompress(Snappy, claim, MaxSize); err != errBadSnappy {
		t.Errorf("decompress: %v", err)
	}
	long := append(append(bytes.Clone(xerialMagic), make([]byte, 8)...), 0xff, 0xff, 0xff, 0xff, 1)
	if _, err := decompressAll(&u, Snappy, long, MaxSize); err != errBadSnappy {
		t.Errorf("a block longer than the input: %v", err)
	}
}
