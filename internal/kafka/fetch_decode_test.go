// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"errors"
	"slices"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
)

// decoded decodes the records of a partition from this offset on.
func decoded(from int64, b []byte) *fetchedPart {
	p := &fetchedPart{next: from, limits: newFetchMemory(0)}
	p.decode(b, nil, ReadCommitted)
	return p
}

func encoded(t testing.TB, rs ...Record) []byte {
	t.Helper()
	var w batchWriter
	b, err := w.appendBatch(nil, batchOrigin{id: -1}, rs)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestFetchedBatchesAreCheckedBeforeTheyAreDecoded(t *testing.T) {
	good := encoded(t, texts("a", "b", "c")...)
	old := slices.Clone(good)
	old[16] = 1
	damaged := slices.Clone(good)
	damaged[len(damaged)-1] ^= 1
	for name, tc := range map[string]struct {
		from    int64
		b       []byte
		records int
		next    int64
		cutOff  bool
		err     error
	}{
		"whole":                      {0, good, 3, 3, false, nil},
		"from the middle":            {2, good, 1, 3, false, nil},
		"cut off after a batch":      {0, append(slices.Clone(good), good[:30]...), 3, 3, false, nil},
		"cut off in the first":       {0, good[:len(good)-1], 0, 0, true, nil},
		"cut off in the first bytes": {0, good[:20], 0, 0, true, nil},
		"old format":                 {0, old, 0, 0, false, errOldFormat},
		"damaged":                    {0, damaged, 0, 0, false, errChecksum},
	} {
		p := decoded(tc.from, tc.b)
		if len(p.records) != tc.records || p.next != tc.next || p.cutOff != tc.cutOff || !errors.Is(p.err, tc.err) {
			t.Errorf("%s: %d records, next %d, cut off %v, %v", name, len(p.records), p.next, p.cutOff, p.err)
		}
	}
}

// FuzzRecordDecoder decodes records of any bytes: nothing may be read beyond their end.
func FuzzRecordDecoder(f *testing.F) {
	whole := encoded(f, Record{Key: []byte("k"), Value: []byte("v"), Headers: []Header{{Key: "h", Value: []byte("1")}}})
	f.Add(whole[batchHead:])
	f.Add([]byte{2, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		defer testkit.Bounded(t, testkit.Small)()
		d := recordDecoder{b: b}
		for !d.bad && len(d.b) > 0 {
			left := len(d.b)
			var r Record
			d.record(&r)
			if !d.bad && len(d.b) >= left {
				t.Fatalf("%d bytes left after a record, %d before", len(d.b), left)
			}
		}
	})
}
