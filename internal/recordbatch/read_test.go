// SPDX-License-Identifier: Apache-2.0

package recordbatch

import (
	"errors"
	"slices"
	"testing"

	"github.com/connectd/connectd/internal/compression"
	"github.com/connectd/connectd/internal/testkit"
)

// decoded decodes the records of a partition from this offset on.
func decoded(from int64, b []byte) *Fetched {
	p := &Fetched{Next: from}
	p.Decode(b, nil, NewBudget(0))
	return p
}

func encoded(t testing.TB, rs ...Record) []byte {
	t.Helper()
	var w Writer
	b, err := w.Append(nil, Origin{ProducerID: -1}, compression.None, rs)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestFetchedBatchesAreCheckedBeforeTheyAreDecoded(t *testing.T) {
	good := encoded(t, Record{Value: []byte("a")}, Record{Value: []byte("b")}, Record{Value: []byte("c")})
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
		"damaged":                    {0, damaged, 0, 0, false, ErrChecksum},
	} {
		p := decoded(tc.from, tc.b)
		if len(p.Records) != tc.records || p.Next != tc.next || p.CutOff != tc.cutOff || !errors.Is(p.Err, tc.err) {
			t.Errorf("%s: %d records, next %d, cut off %v, %v", name, len(p.Records), p.Next, p.CutOff, p.Err)
		}
	}
}

// FuzzRecordDecoder decodes records of any bytes: nothing may be read beyond their end.
func FuzzRecordDecoder(f *testing.F) {
	whole := encoded(f, Record{Key: []byte("k"), Value: []byte("v"), Headers: []Header{{Key: "h", Value: []byte("1")}}})
	f.Add(whole[HeadSize:])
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
