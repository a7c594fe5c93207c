// SPDX-License-Identifier: Apache-2.0

package compression

import (
	"bytes"
	"errors"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/klauspost/compress/s2"

	"github.com/connectd/connectd/internal/testkit"
)

// Streams do not say their size, and can have a window that is larger than the limit.
func TestZstdStreamsAreLimited(t *testing.T) {
	const limit = 2 * usualSize
	for _, c := range [][2]int{{200_000, 2 * limit}, {limit, 2 * limit}, {limit + 1, 2 * limit}, {limit - 1, 1 << 20}, {4 * limit, 1 << 20}} {
		size, window := c[0], c[1]
		var compressed bytes.Buffer
		w, err := zstd.NewWriter(&compressed, zstd.WithWindowSize(window), zstd.WithEncoderConcurrency(1))
		testkit.Must(t, err)
		_, err = w.Write(make([]byte, size))
		testkit.Must(t, errors.Join(err, w.Close()))
		check := testkit.Bounded(t, 8*limit)
		out, err := Decompress(Zstd, compressed.Bytes(), limit)
		check()
		if size > limit && !errors.Is(err, ErrTooLarge) || size <= limit && (err != nil || len(out) != size) {
			t.Errorf("%d bytes: %d, %v", size, len(out), err)
		}
	}
}

func FuzzDecompress(f *testing.F) {
	for codec := Gzip; codec <= Zstd; codec++ {
		b, err := Compress(codec, nil, []byte("abcabcabcabcabcabcabc"))
		testkit.Must(f, err)
		f.Add(codec, b)
	}
	f.Add(Snappy, s2.EncodeSnappy(nil, []byte("abcabcabcabcabcabcabc")))
	f.Fuzz(func(t *testing.T, codec int, b []byte) {
		defer testkit.Bounded(t, testkit.Small)()
		if out, err := Decompress(codec, b, 1<<20); err == nil && len(out) > max(1<<20, len(b)) {
			t.Errorf("%d bytes", len(out))
		}
	})
}

func TestCompressionIsBounded(t *testing.T) {
	const limit = 1 << 20
	for codec := Gzip; codec <= Zstd; codec++ {
		for size, want := range map[int]error{limit: nil, limit + 1: ErrTooLarge} {
			small, err := Compress(codec, nil, make([]byte, size))
			testkit.Must(t, err)
			if got, err := Decompress(codec, small, limit); !errors.Is(err, want) || err == nil && len(got) != size {
				t.Errorf("codec %d: %d bytes decompress to %d, %v", codec, len(small), len(got), err)
			}
		}
	}
	if _, err := Decompress(Snappy, append(append(bytes.Clone(xerialMagic), make([]byte, 8)...), 0xff, 0xff, 0xff, 0xff, 1), limit); err == nil {
		t.Error("a block longer than the input is accepted")
	}
	block := s2.EncodeSnappy(nil, []byte("java"))
	if _, err := Decompress(Snappy, block, 3); !errors.Is(err, ErrTooLarge) {
		t.Errorf("a block without framing that exceeds the limit: %v", err)
	}
	if got, err := Decompress(Snappy, block, 4); err != nil || string(got) != "java" {
		t.Errorf("a block without framing: %q, %v", got, err)
	}
	framed := append(append(bytes.Clone(xerialMagic), 0, 0, 0, 1, 0, 0, 0, 1), 0, 0, 0, byte(len(block)))
	if got, err := Decompress(Snappy, append(framed, block...), limit); err != nil || string(got) != "java" {
		t.Errorf("framing of the Java clients: %q, %v", got, err)
	}
}
