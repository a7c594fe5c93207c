// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/state"
)

// smallState is the size of state that fits into a processor's caches, where prefetching gains nothing.
const smallState = 256 << 10

// lookahead decodes several records of a batch before the first of them is processed, so that the state that they need
// can be prefetched for all of them at once.
type lookahead struct {
	batch    *connect.Batch
	from, to int      // the records that are decoded
	next     int      // where to continue
	failed   *Failure // of record to; nil if it has not been decoded yet

	keys [state.PrefetchKeys][]byte
}

// ReadAhead lets Process prepare several records of a batch at once, until end is called. They must be processed in order.
func (p *Pipeline) ReadAhead(b *connect.Batch) (end func()) {
	p.ahead.begin(b)
	return func() { p.ahead.begin(nil) } // the batch is reused
}

// begin starts with a new batch.
func (a *lookahead) begin(b *connect.Batch) {
	a.batch, a.from, a.to, a.next, a.failed = b, 0, 0, 0, nil
}

// lookAhead prepares record i of the current batch and those after it.
func (p *Pipeline) lookAhead(in *Input, i int) {
	a := &p.ahead
	if i < a.next {
		return
	}
	defer func() {
		a.batch.Arena.Allow(0)
		if recover() != nil { // the record that has caused it does so again, and fails, when its turn comes
			a.next, in.decoding = max(min(a.to+1, a.next), i+1), inNothing
		}
	}()
	a.batch.Arena.Allow(largeArena) // large records are decoded one at a time
	all := a.batch.Records
	a.from, a.to, a.failed = i, i, nil
	a.next = min(i+state.PrefetchKeys, len(all))
	if in.serialized {
		for ; a.to < a.next; a.to++ {
			r := &all[a.to]
			if r.Err != nil {
				continue
			}
			if a.failed = in.decode(&a.batch.Arena, r); a.failed != nil {
				a.next = a.to + 1
				break
			}
		}
	}
	if steps := p.chain.steps[in.entry.step:]; len(steps) > 0 && steps[0].AppendStateKey != nil && p.tables.Memory() > smallState {
		a.prefetch(&steps[0], all[i:a.next])
	}
}

// prefetch loads the state that a step will need for these records.
func (a *lookahead) prefetch(s *step, records []connect.Record) {
	n := 0
	for i := range records {
		r := &records[i]
		key := s.AppendStateKey(a.keys[n][:0], r)
		if len(key) > 0 {
			a.keys[n] = key
			n++
		}
		if n > 0 && (i+1 == len(records) || records[i+1].TaskPartition != r.TaskPartition) {
			if p := int(r.TaskPartition); p >= 0 && p < len(s.tables) && s.tables[p] != nil {
				s.tables[p].Prefetch(a.keys[:n])
			}
			n = 0
		}
	}
}

// decode decodes the current record, unless lookAhead has done that.
func (p *Pipeline) decode(r *connect.Record) *Failure {
	a := &p.ahead
	if a.batch == p.batch && p.current.Index >= a.from {
		if p.current.Index < a.to {
			return nil
		}
		if f := a.failed; f != nil && p.current.Index == a.to {
			a.failed = nil // a retry decodes the record again
			return f
		}
	}
	return p.in.decode(&p.batch.Arena, r)
}
