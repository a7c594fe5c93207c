// SPDX-License-Identifier: Apache-2.0

package changelog

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
)

func TestTimerKeysSortByTime(t *testing.T) {
	times := []int64{math.MinInt64, -1000, -1, 0, 1, 255, 256, 1_500_000_000_000, math.MaxInt64}
	var keys []string
	for _, at := range times {
		for _, key := range []string{"", "\x00", "a", "ab", "\xff"} {
			b := AppendTimer(nil, at, []byte(key))
			keys = append(keys, string(b))
			if gotAt, gotKey := DecodeTimer(b); gotAt != at || string(gotKey) != key {
				t.Errorf("timer %d %q was decoded as %d %q", at, key, gotAt, gotKey)
			}
		}
	}
	if !slices.IsSorted(keys) {
		t.Errorf("keys are not in order: %q", keys)
	}
}

func FuzzDecodeCheckpoint(f *testing.F) {
	f.Add(EmptyCheckpoint.Encode())
	f.Add(Checkpoint{1, 2, -3, 4}.Encode())
	f.Add([]byte{2})
	f.Add([]byte(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		defer testkit.Bounded(t, testkit.Small)()
		h, err := DecodeCheckpoint(b)
		if err == nil && !bytes.Equal(h.Encode(), b) {
			t.Fatalf("%x is encoded as %x", b, h.Encode())
		}
		if err != nil && !errors.Is(err, ErrCorrupt) && !errors.Is(err, ErrFormat) {
			t.Fatal(err)
		}
	})
}

func FuzzDecodeOwner(f *testing.F) {
	f.Add([]byte(`{"format":1,"group":"g","connector":"c","step":"s","version":"1","incarnation":"00000000000000ff"}`))
	f.Add([]byte(`{"format":2}`))
	f.Add([]byte(`{"format":1,"incarnation":"x"}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		defer testkit.Bounded(t, testkit.Small)()
		o, err := DecodeOwner(b)
		if err != nil {
			if !errors.Is(err, ErrCorrupt) && !errors.Is(err, ErrFormat) {
				t.Fatal(err)
			}
			return
		}
		again, err := DecodeOwner(o.Encode())
		if err != nil || again != o {
			t.Fatalf("%+v is decoded again as %+v, %v", o, again, err)
		}
	})
}

func FuzzCheckKey(f *testing.F) {
	for _, seed := range []string{"", "\x00", "\x00x", "\x01", "\x02short", "\x02\x80\x00\x00\x00\x00\x00\x00\x00", "\x03", "\x03key", "key"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, key []byte) {
		defer testkit.Bounded(t, testkit.Small)()
		if CheckKey(key) == nil && key[0] == TagTimer {
			DecodeTimer(key[1:])
		}
	})
}

func FuzzDecodeReset(f *testing.F) {
	f.Add(EncodeReset(1))
	f.Add([]byte{2})
	f.Fuzz(func(t *testing.T, b []byte) {
		defer testkit.Bounded(t, testkit.Small)()
		n, err := DecodeReset(b)
		if err == nil && (len(b) != resetLen || n == 0 && !bytes.Equal(b[1:], make([]byte, 8))) {
			t.Fatalf("DecodeReset accepts %x", b)
		}
	})
}
