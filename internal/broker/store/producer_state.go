// SPDX-License-Identifier: Apache-2.0

package store

import (
	"cmp"
	"math"
	"slices"

	"github.com/connectd/connectd/internal/recordbatch"
)

// batchesToRetain is the number of recent batches per producer and partition for which
// duplicates are detected, as in Kafka: clients have at most five requests in flight.
const batchesToRetain = 5

// producerState is the state of a producer in one partition.
type producerState struct {
	epoch      int16
	n          uint8 // number of batches in recent, latest last
	recent     [batchesToRetain]sentBatch
	lastAppend int64 // time of the last append in ms
}

type sentBatch struct {
	first, last int32 // sequence numbers
	base        int64
}

func (x *producerState) newest() *sentBatch {
	if x.n == 0 {
		return nil
	}
	return &x.recent[x.n-1]
}

// bumpEpoch starts a new epoch, whose sequence numbers begin at 0.
func (x *producerState) bumpEpoch(epoch int16) {
	if epoch > x.epoch {
		x.epoch, x.n = epoch, 0
	}
}

// checkProducer applies the rules for idempotent and transactional producers. If the batch is a
// duplicate, it returns true and the offset at which the batch was first appended. The caller
// holds the store's mu.
func (l *Log) checkProducer(b recordbatch.Head) (base int64, repeated bool, err error) {
	if b.ProducerID < 0 {
		return 0, false, nil
	}
	if err := l.s.checkTxnBatch(l, b); err != nil {
		return 0, false, err
	}
	x := l.producers[b.ProducerID]
	if x == nil {
		return 0, false, l.s.makeRoomForProducer()
	}
	if b.ProducerEpoch < x.epoch {
		return 0, false, errorf(CodeInvalidProducerEpoch, "producer %d has epoch %d at %s-%d, not %d", b.ProducerID, x.epoch, l.topic.name, l.part, b.ProducerEpoch)
	}
	want := int32(0)
	if b.ProducerEpoch == x.epoch && x.n > 0 {
		for _, r := range x.recent[:x.n] {
			if r.first == b.Sequence && r.last == b.LastSequence() {
				return r.base, true, nil
			}
		}
		want = int32((int64(x.newest().last) + 1) & math.MaxInt32)
	}
	if b.Sequence != want {
		return 0, false, errorf(CodeOutOfOrderSequence, "producer %d epoch %d sent sequence %d to %s-%d, expected %d", b.ProducerID, b.ProducerEpoch, b.Sequence, l.topic.name, l.part, want)
	}
	return 0, false, nil
}

// updateProducer records an appended batch in the producer's state. The caller holds the
// store's mu.
func (l *Log) updateProducer(b recordbatch.Head, now int64) {
	l.recordsEnd = b.Last() + 1
	if b.ProducerID < 0 {
		return
	}
	x := l.producers[b.ProducerID]
	if x == nil {
		x = &producerState{epoch: b.ProducerEpoch}
		l.producers[b.ProducerID] = x
		l.s.producerCount++
	}
	x.bumpEpoch(b.ProducerEpoch)
	if x.n == batchesToRetain {
		copy(x.recent[:], x.recent[1:])
		x.n--
	}
	x.recent[x.n] = sentBatch{b.Sequence, b.LastSequence(), b.Base}
	x.n++
	x.lastAppend = now
	if _, open := l.openTxns[b.ProducerID]; b.Transactional() && !open {
		l.openTxns[b.ProducerID] = b.Base
	}
}

// makeRoomForProducer ensures that one more producer state fits; if the limit is reached, it
// removes the tenth of the states that have been idle longest.
func (s *Store) makeRoomForProducer() error {
	if s.producerCount < s.o.MaxProducers {
		return nil
	}
	var idle []int64
	s.eachIdleProducer(func(_ *Log, _ int64, x *producerState) { idle = append(idle, x.lastAppend) })
	if len(idle) == 0 {
		return errorf(CodePolicyViolation, "the broker's limit of %d producers is reached, and all have open transactions", s.producerCount)
	}
	slices.Sort(idle)
	s.forgetProducers(idle[len(idle)/10])
	return nil
}

// eachIdleProducer calls fn for each producer state without an open transaction.
func (s *Store) eachIdleProducer(fn func(l *Log, id int64, x *producerState)) {
	for _, l := range s.logs {
		for id, x := range l.producers {
			if _, open := l.openTxns[id]; !open {
				fn(l, id, x)
			}
		}
	}
}

// forgetProducers removes the producer states that were last used at or before the given time.
// The caller holds mu.
func (s *Store) forgetProducers(until int64) {
	s.eachIdleProducer(func(l *Log, id int64, x *producerState) {
		if x.lastAppend <= until {
			delete(l.producers, id)
			s.producerCount--
		}
	})
}

// Producers lists the producers that have written to the partition, by id.
func (l *Log) Producers() []ProducerInfo {
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	list := make([]ProducerInfo, 0, len(l.producers))
	for id, x := range l.producers {
		info := ProducerInfo{Producer: Producer{id, x.epoch}, LastSequence: -1, LastTimestamp: x.lastAppend, TxnStartOffset: -1}
		if r := x.newest(); r != nil {
			info.LastSequence = r.last
		}
		if first, open := l.openTxns[id]; open {
			info.TxnStartOffset = first
		}
		list = append(list, info)
	}
	slices.SortFunc(list, func(a, b ProducerInfo) int { return cmp.Compare(a.Producer.ID, b.Producer.ID) })
	return list
}
