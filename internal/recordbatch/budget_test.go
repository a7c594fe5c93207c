// SPDX-License-Identifier: Apache-2.0

package recordbatch

import (
	"encoding/binary"
	"testing"

	"github.com/connectd/connectd/internal/compression"
	"github.com/connectd/connectd/internal/testkit"
)

func TestDecompressionIsLimited(t *testing.T) {
	for id := range compression.Names[1:] {
		var w Writer
		batches := func(n int, rs ...Record) (all []byte) {
			one, err := w.Append(nil, Origin{ProducerID: -1}, id+1, rs)
			testkit.Must(t, err)
			for i := range n {
				binary.BigEndian.PutUint64(one, uint64(i*len(rs)))
				all = append(all, one...)
			}
			return all
		}
		for name, c := range map[string]struct {
			batches  []byte
			next     int64
			tooLarge bool
		}{
			"many batches": {batches(500, Record{Value: make([]byte, 1<<20)}), 4, false},
			"large batch":  {batches(2, Record{Value: make([]byte, leastBatchMemory-1000)}), 1, false},
			"large value":  {batches(1, Record{Value: make([]byte, leastBatchMemory)}), 0, true},
			"many records": {batches(1, make([]Record, leastBatchMemory/recordMemory)...), 0, true},
			"many headers": {batches(1, Record{Headers: make([]Header, leastBatchMemory/headerMemory)}), 0, true},
		} {
			check := testkit.Bounded(t, 8*leastBatchMemory)
			p := &Fetched{}
			p.Decode(c.batches, nil, NewBudget(leastBatchMemory))
			check()
			if p.Next != c.next || len(p.Records) != int(c.next) || (p.TooLarge != nil) != c.tooLarge || p.Err != nil || p.CutOff {
				t.Errorf("%s, %s: %d records up to %d: %v, %v", compression.Names[id+1], name, len(p.Records), p.Next, p.TooLarge, p.Err)
			}
		}
	}
}
