// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"encoding/binary"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
)

func TestDecompressionIsLimited(t *testing.T) {
	for id := range codecNames[1:] {
		w := batchWriter{compressor: compressor{codec: codec(id + 1)}}
		batches := func(n int, rs ...Record) (all []byte) {
			one, err := w.appendBatch(nil, batchOrigin{id: -1}, rs)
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
			p := &fetchedPart{limits: newFetchMemory(leastBatchMemory)}
			p.decode(c.batches, nil, ReadCommitted)
			check()
			if p.next != c.next || len(p.records) != int(c.next) || (p.tooLarge != nil) != c.tooLarge || p.err != nil || p.cutOff {
				t.Errorf("%s, %s: %d records up to %d: %v, %v", codecNames[id+1], name, len(p.records), p.next, p.tooLarge, p.err)
			}
		}
	}
}
