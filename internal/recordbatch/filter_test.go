// SPDX-License-Identifier: Apache-2.0

package recordbatch

import (
	"testing"

	"github.com/connectd/connectd/internal/testkit"
)

// FuzzRecords tests the record decoder and the filter used by compaction.
func FuzzRecords(f *testing.F) {
	for codec := range 5 {
		p, err := new(Writer).Append(nil, Origin{}, codec, []Record{{Key: []byte("a"), Value: []byte("b")}, {Key: []byte("c")}, {Key: []byte("d"), Value: []byte("e")}})
		testkit.Must(f, err)
		f.Add(p, byte(2))
	}
	f.Fuzz(func(t *testing.T, p []byte, nth byte) {
		defer testkit.Bounded(t, testkit.Large)()
		if len(p) < HeadSize || Size(p) != len(p) || p[16] != 2 {
			return
		}
		Seal(p)
		b := Parse(p)
		if b.Count <= 0 || b.Count > 1000 || b.LastDelta != b.Count-1 {
			return
		}
		n := byte(0)
		out, removed, err := Filter(b, p, func(RawRecord) bool { n++; return n != nth })
		if err != nil || removed == 0 || out == nil {
			return
		}
		h := Parse(out)
		if !Valid(out) || h.Count != b.Count-1 || h.Base != b.Base || h.Last() != b.Last() || h.ProducerID != b.ProducerID || h.ProducerEpoch != b.ProducerEpoch || h.Sequence != b.Sequence {
			t.Fatalf("filtered %+v to %+v", b, h)
		}
		if err := Each(h, out, func(RawRecord) bool { return true }); err != nil {
			t.Fatalf("filtered batch is not readable: %v", err)
		}
	})
}
