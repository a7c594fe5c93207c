// SPDX-License-Identifier: Apache-2.0

package compression

import (
	"bytes"
	"errors"
	"testing"

	"github.com/klauspost/compress/zstd"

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
	f.Fuzz(func(t *testing.T, codec int, b []byte) {
		defer testkit.Bounded(t, testkit.Small)()
		if out, err := Decompress(codec, b, 1<<20); err == nil && len(out) > max(1<<20, len(b)) {
			t.Errorf("%d bytes", len(out))
		}
	})
}
