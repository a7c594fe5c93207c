// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"maps"

	"github.com/connectd/connectd/internal/recordbatch"
)

// txn is the state of a transactional id.
type txn struct {
	producerRecord
	state   TxnState
	started int64 // start time in ms, while open
	// parts are the partitions of the open transaction with the offset of their first batch, -1
	// if there is none yet.
	parts map[*Log]int64
	// groups are the offsets to be committed with the transaction.
	groups map[string][]GroupOffset
}

func (t *txn) open() bool { return t.state == TxnOngoing || t.ending() }

func (t *txn) ending() bool { return t.state == TxnPrepareCommit || t.state == TxnPrepareAbort }

// begin opens a transaction unless one is open.
func (t *txn) begin(now int64) {
	if t.state == TxnOngoing {
		return
	}
	t.Updated = now
	t.state, t.started = TxnOngoing, now
	t.parts, t.groups = map[*Log]int64{}, map[string][]GroupOffset{}
}

// checkTxnBatch verifies that a batch of a transactional producer belongs to its open
// transaction. The caller holds mu.
func (s *Store) checkTxnBatch(l *Log, b recordbatch.Head) error {
	t := s.txnPIDs[b.ProducerID]
	if t == nil {
		if b.Transactional() {
			return errorf(CodeInvalidProducerID, "producer id %d belongs to no transactional id", b.ProducerID)
		}
		return nil
	}
	if b.ProducerEpoch != t.Producer.Epoch {
		return errorf(CodeInvalidProducerEpoch, "producer %d of transactional id %s has epoch %d, not %d", b.ProducerID, t.Name, t.Producer.Epoch, b.ProducerEpoch)
	}
	if !b.Transactional() {
		return errorf(CodeInvalidTxnState, "producer %d of transactional id %s sent a batch that is not transactional", b.ProducerID, t.Name)
	}
	if _, added := t.parts[l]; t.state != TxnOngoing || !added {
		return errorf(CodeInvalidTxnState, "partition %s-%d is not part of an open transaction of %s", l.topic.name, l.part, t.Name)
	}
	return nil
}

// currentTxn returns the state of a transactional id if p is its current producer. The caller
// holds mu.
func (s *Store) currentTxn(txnID string, p Producer) (*txn, error) {
	t := s.txns[txnID]
	if t == nil || t.Producer.ID != p.ID {
		return nil, errorf(CodeInvalidProducerID, "producer id %d is not that of transactional id %s", p.ID, txnID)
	}
	if t.Producer.Epoch != p.Epoch {
		return nil, errorf(CodeProducerFenced, "transactional id %s is at epoch %d: the producer with epoch %d is fenced", txnID, t.Producer.Epoch, p.Epoch)
	}
	if t.ending() {
		return nil, errorf(CodeConcurrentTransactions, "the transaction of %s is still being completed", txnID)
	}
	return t, nil
}

// AddPartitions adds partitions to the producer's transaction and begins it if needed. It adds
// all of them, or none and returns an error. When it returns, the operating system has them.
// Errors: InvalidProducerID, ProducerFenced, ConcurrentTransactions, UnknownTopicOrPart.
func (s *Store) AddPartitions(txnID string, p Producer, parts []TopicPartition) error {
	return s.update(func() error {
		t, err := s.currentTxn(txnID, p)
		if err != nil {
			return err
		}
		logs, err := s.findLogs(parts)
		if err != nil {
			return err
		}
		fresh := make([]uint32, 0, len(logs))
		for _, l := range logs {
			if _, added := t.parts[l]; t.state != TxnOngoing || !added {
				fresh = append(fresh, l.id)
			}
		}
		return s.addToTxn(t, fresh)
	})
}

func (s *Store) findLogs(parts []TopicPartition) ([]*Log, error) {
	logs := make([]*Log, 0, len(parts))
	for _, tp := range parts {
		t := s.topics[tp.Topic]
		if t == nil || tp.Partition < 0 || int(tp.Partition) >= len(t.logs) {
			return nil, errorf(CodeUnknownTopicOrPart, "partition %s-%d does not exist", tp.Topic, tp.Partition)
		}
		logs = append(logs, t.logs[tp.Partition])
	}
	return logs, nil
}

// AddOffsets adds a group to the transaction, whose offsets it will commit, and begins the
// transaction if needed. It has the errors of AddPartitions.
func (s *Store) AddOffsets(txnID string, p Producer, group string) error {
	return s.update(func() error {
		t, err := s.currentTxn(txnID, p)
		if err != nil {
			return err
		}
		if _, added := t.groups[group]; t.state == TxnOngoing && added {
			return s.addToTxn(t, nil)
		}
		return s.addToTxn(t, nil, groupRecord{Group: group})
	})
}

// TxnCommitOffsets stores offsets that are committed for the group together with the
// transaction. Unless check is nil, it is called first, without holding any lock of the store,
// and its error is returned: the broker verifies member and generation there. The caller may
// hold the lock of its group during the call. Errors: InvalidProducerID, InvalidProducerEpoch,
// ConcurrentTransactions, InvalidTxnState (AddOffsets was not called for the group),
// OffsetMetadataTooLarge, PolicyViolation.
func (s *Store) TxnCommitOffsets(txnID string, p Producer, group string, offsets []GroupOffset, check func() error) error {
	if check != nil {
		if err := check(); err != nil {
			return err
		}
	}
	return s.update(func() error {
		t, err := s.currentTxn(txnID, p)
		if CodeOf(err) == CodeProducerFenced {
			return errorf(CodeInvalidProducerEpoch, "%w", err)
		}
		if err != nil {
			return err
		}
		pending, added := t.groups[group]
		if t.state != TxnOngoing || !added {
			return errorf(CodeInvalidTxnState, "the transaction of %s does not include offsets of group %s", txnID, group)
		}
		if err := s.checkOffsets(group, offsets, pending); err != nil {
			return err
		}
		r := groupRecord{Group: group, Set: slices.Clone(offsets)}
		for i := range r.Set {
			r.Set[i].Committed = s.o.Now()
		}
		return s.addToTxn(t, nil, r)
	})
}

// EndTxn commits or aborts the open transaction and returns when the outcome is durable and
// visible. Repeating a completed EndTxn with the same outcome and epoch succeeds. Errors:
// InvalidProducerID, ProducerFenced, InvalidTxnState, ConcurrentTransactions.
//
// After a Storage error the outcome is unknown until the next Open.
func (s *Store) EndTxn(ctx context.Context, txnID string, p Producer, commit bool) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	var op *endOp
	err := s.update(func() error {
		t, err := s.currentTxn(txnID, p)
		if err != nil {
			return err
		}
		if repeated := t.state == TxnCompleteCommit && commit || t.state == TxnCompleteAbort && !commit; repeated {
			return nil
		}
		if t.state != TxnOngoing {
			return errorf(CodeInvalidTxnState, "transactional id %s has no open transaction (%s)", txnID, t.state)
		}
		op, err = s.appendEnd(t, commit, false)
		return err
	})
	if err != nil || op == nil {
		return err
	}
	return s.awaitEnd(op)
}

// awaitEnd returns when the end of a transaction is durable and visible.
func (s *Store) awaitEnd(op *endOp) error {
	s.o.Crash(crashEndBeforeSync)
	if err := s.syncTo(op.end); err != nil {
		return err
	}
	s.o.Crash(crashEndAfterSync)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.applyDurableEnds()
	return nil
}

// Tick aborts timed-out transactions and expires idle producers. Background maintenance calls
// it every Options.TickEvery.
func (s *Store) Tick(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	var last *endOp
	err := s.update(func() error {
		now := s.nowMs()
		if now >= s.nextIdle {
			s.nextIdle = now + time.Minute.Milliseconds()
			if err := s.expire(now - s.o.ProducerExpiry.Milliseconds()); err != nil {
				return err
			}
		}
		for _, t := range s.sortedTxns() {
			if t.state != TxnOngoing || now-t.started < t.Timeout {
				continue
			}
			op, err := s.appendEnd(t, false, true)
			if err != nil {
				return err
			}
			s.o.Log.Info("transaction timed out and was aborted", "transactional_id", t.Name, "timeout_ms", t.Timeout)
			last = op
		}
		return nil
	})
	if err != nil || last == nil {
		return err
	}
	return s.awaitEnd(last)
}

// expire removes producer states and transactional ids that were last used before the given
// time. The caller holds mu.
func (s *Store) expire(before int64) error {
	s.forgetProducers(before)
	for _, t := range s.sortedTxns() {
		if t.open() || t.Updated > before {
			continue
		}
		gone := t.producerRecord
		gone.Forgotten = true
		if err := s.putProducer(gone); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) sortedTxns() []*txn {
	list := make([]*txn, 0, len(s.txns))
	for _, t := range s.txns {
		list = append(list, t)
	}
	slices.SortFunc(list, func(a, b *txn) int { return strings.Compare(a.Name, b.Name) })
	return list
}

func (t *txn) describe() TxnInfo {
	info := TxnInfo{TransactionalID: t.Name, Producer: t.Producer, State: t.state, Timeout: time.Duration(t.Timeout) * time.Millisecond}
	if !t.open() {
		return info
	}
	info.Started = time.UnixMilli(t.started)
	for l := range t.parts {
		info.Partitions = append(info.Partitions, TopicPartition{l.topic.name, l.part})
	}
	slices.SortFunc(info.Partitions, comparePartitions)
	return info
}

// ListTxns lists the transactional ids, sorted.
func (s *Store) ListTxns() []TxnInfo {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := make([]TxnInfo, 0, len(s.txns))
	for _, t := range s.sortedTxns() {
		list = append(list, t.describe())
	}
	return list
}

// DescribeTxn describes a transactional id; TransactionalIDUnknown if it does not exist.
func (s *Store) DescribeTxn(txnID string) (TxnInfo, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t := s.txns[txnID]; t != nil {
		return t.describe(), nil
	}
	return TxnInfo{}, errorf(CodeTransactionalIDUnknown, "transactional id %s is not known", txnID)
}

// epochExhausted reports whether no further epoch can be assigned; the last one is reserved for
// fencing.
func epochExhausted(epoch int16) bool { return epoch >= math.MaxInt16-1 }

// txnRecord is the body of a transaction entry: partitions and group offsets added to an open
// transaction. Together with the batches it is sufficient to continue the transaction after a
// kill.
type txnRecord struct {
	Name    string
	Started int64 // ms
	Logs    []uint32
	// Groups are the offsets to be committed with the transaction; a group may have none yet.
	Groups []groupRecord
}

func (r txnRecord) encode(e *encoder) {
	e.str(r.Name)
	e.i64(r.Started)
	e.count(len(r.Logs))
	for _, id := range r.Logs {
		e.u32(id)
	}
	e.count(len(r.Groups))
	for _, g := range r.Groups {
		g.encode(e)
	}
}

func decodeTxn(d *decoder) txnRecord {
	r := txnRecord{Name: d.str(), Started: d.i64()}
	r.Logs = make([]uint32, d.count(4))
	for i := range r.Logs {
		r.Logs[i] = d.u32()
	}
	r.Groups = make([]groupRecord, d.count(3))
	for i := range r.Groups {
		r.Groups[i] = decodeGroup(d)
	}
	return r
}

// addToTxn adds partitions and offsets to the transaction of t, begins the transaction if
// needed, and hands the entry to the operating system. For local producers, whose transactions
// end with the process, nothing is written. The caller holds mu.
func (s *Store) addToTxn(t *txn, logs []uint32, groups ...groupRecord) error {
	now := s.nowMs()
	r := txnRecord{Name: t.Name, Started: t.started, Logs: logs, Groups: groups}
	if t.state != TxnOngoing {
		r.Started = now
	} else if len(logs) == 0 && len(groups) == 0 {
		t.Updated = now
		return nil
	}
	if t.Local {
		s.applyTxn(r)
		t.Updated = now
		return nil
	}
	var e encoder
	r.encode(&e)
	if _, err := s.put(entryTxn, e.b); err != nil {
		return err
	}
	s.applyTxn(r)
	t.Updated = now
	if err := s.wal.flush(); err != nil {
		return s.fail(err)
	}
	return nil
}

// applyTxn applies additions to an open transaction. The caller holds mu.
func (s *Store) applyTxn(r txnRecord) {
	t := s.txns[r.Name]
	if t == nil {
		return
	}
	t.begin(r.Started)
	for _, id := range r.Logs {
		l := s.logs[id]
		if _, added := t.parts[l]; l != nil && !added {
			t.parts[l] = -1
		}
	}
	for _, g := range r.Groups {
		t.groups[g.Group] = mergeOffsets(t.groups[g.Group], g.Set)
	}
}

// openRecord returns the open transaction of t as one record for the snapshot.
func (t *txn) openRecord() txnRecord {
	r := txnRecord{Name: t.Name, Started: t.started}
	for l := range t.parts {
		r.Logs = append(r.Logs, l.id)
	}
	slices.Sort(r.Logs)
	for _, name := range slices.Sorted(maps.Keys(t.groups)) {
		r.Groups = append(r.Groups, groupRecord{Group: name, Set: t.groups[name]})
	}
	return r
}

// addBatch records the offset of the transaction's first batch in a partition.
func (t *txn) addBatch(l *Log, base int64) {
	if first, added := t.parts[l]; !added || first < 0 {
		t.parts[l] = base
	}
}

// mergeOffsets adds offsets to pending and replaces existing ones.
func mergeOffsets(pending, offsets []GroupOffset) []GroupOffset {
	at := make(map[TopicPartition]int, len(pending))
	for i, o := range pending {
		at[o.key()] = i
	}
	for _, o := range offsets {
		if i, ok := at[o.key()]; ok {
			pending[i] = o
			continue
		}
		at[o.key()] = len(pending)
		pending = append(pending, o)
	}
	return pending
}
