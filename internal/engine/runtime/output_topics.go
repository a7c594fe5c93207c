// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"fmt"
	"time"

	"github.com/connectd/connectd/connect"
)

// commitPace is the shortest time between the starts of two commits, unless the transaction is
// full. Without it, commits of a few records would follow each other under load as fast as the
// broker responds, and cost more than the records. A record after a pause is committed at once.
const commitPace = 5 * time.Millisecond

// topicOutput is the output of a source task. It encodes records into the open transaction, decides
// when that is closed, and commits it on another goroutine while the next one fills. There is at most
// one open transaction and one that is being committed.
type topicOutput struct {
	t       *Task
	p       *pipeline // has the open transaction
	w       *topicWriter
	c       *committer
	hard    context.Context // of commits; ends some time after the task was stopped
	results chan committed
	pool    pool

	committing bool
	inFlight   int64         // size of the transaction that is being committed, with its changes of state
	boundary   string        // transaction.boundary
	interval   time.Duration // transaction.boundary.interval.ms
	maxOpen    time.Duration // for a Kafka transaction while the connector's own has not ended
	ended      bool          // the connector's own transaction ends with the last batch
	lastFlush  time.Time
	lastClose  time.Time // when the newest commit started
}

var _ output = (*topicOutput)(nil)

// committed is the result of one commit.
type committed struct {
	tx  *transaction
	err error
}

func (t *Task) newTopicOutput(hard context.Context, p *pipeline, w *topicWriter, c *committer) (*topicOutput, error) {
	timeout, err := t.transactionTimeout()
	if err != nil {
		return nil, err
	}
	o := &topicOutput{t: t, p: p, w: w, c: c, hard: hard, results: make(chan committed, 1), maxOpen: timeout / 2, lastFlush: t.o.Now()}
	o.boundary, o.interval = t.p.framework.String(keyBoundary), t.o.Worker.FlushInterval
	if !t.p.framework.IsNull(keyBoundaryInterval) {
		o.interval = t.p.framework.Millis(keyBoundaryInterval)
	}
	w.passKey, w.passValue = t.p.inKey.fingerprint == t.p.key.fingerprint, t.p.inValue.fingerprint == t.p.value.fingerprint
	p.output = o
	return o, nil
}

// write implements output.
func (o *topicOutput) write(r *connect.Record) *failure {
	return o.w.write(o.p.tx, o.p.serialized(), r)
}

// beforePause implements output: it commits what is in the transaction, if it may.
func (o *topicOutput) beforePause() {
	if o.p.tx.empty() {
		return
	}
	if err := o.collect(); err != nil {
		o.p.taskError = err
		return
	}
	if o.committing || o.boundary == boundaryConnector && o.untilPartialCommit() != 0 {
		return
	}
	if err := o.close(); err != nil {
		o.p.taskError = err
	}
}

// collect handles the result of a commit, if there is one.
func (o *topicOutput) collect() error {
	select {
	case done := <-o.results:
		return o.finishCommit(done)
	default:
		return nil
	}
}

// finishCommit makes the changes of a committed transaction part of the state.
func (o *topicOutput) finishCommit(done committed) error {
	o.committing, o.inFlight = false, 0
	if done.err != nil {
		return done.err
	}
	if o.c.parts == 0 {
		o.lastFlush = o.t.o.Now()
	}
	o.pool.put(done.tx)
	if o.p.tables != nil {
		if err := o.p.tables.Apply(); err != nil {
			return fmt.Errorf("apply committed state: %w", err)
		}
	}
	return nil
}

// closeIfDue closes the open transaction if it is due and no other one is being committed.
func (o *topicOutput) closeIfDue() error {
	if o.committing || o.untilDue() != 0 {
		return nil
	}
	return o.close()
}

// untilDue returns how long the transaction may stay open: 0 if it is due, and a negative duration if
// that depends on what the connector returns next.
func (o *topicOutput) untilDue() time.Duration {
	tx := o.p.tx
	if tx.empty() {
		return -1
	}
	switch {
	case o.isUrgent():
		return 0
	case o.withinTransaction():
		if tx.size() > 0 && o.full() { // sending a part does not release state
			return 0
		}
		return o.untilPartialCommit()
	case o.boundary == boundaryConnector && o.ended:
		return 0
	case o.onlyOffsets():
		return o.remaining(o.lastFlush, o.t.o.Worker.FlushInterval)
	case o.full() || o.t.paused.Load():
		return 0
	case o.boundary != boundaryInterval:
		return o.remaining(o.lastClose, commitPace)
	default:
		return o.remaining(tx.opened, o.interval)
	}
}

// full reports whether the open transaction has reached its maximum size, or the connector its memory limit.
func (o *topicOutput) full() bool {
	return o.size() >= int64(o.t.o.Worker.TransactionBytes) || o.t.memoryFull()
}

// size returns the size of the open transaction with its changes of state, in bytes.
func (o *topicOutput) size() int64 {
	n := int64(o.p.tx.size())
	if o.p.tables != nil {
		n += o.p.tables.Pending()
	}
	return n
}

// held returns what the task holds in memory, in bytes.
func (o *topicOutput) held() int64 {
	n := o.size() + o.inFlight
	if o.p.tables != nil {
		n += o.p.tables.Memory()
	}
	return n
}

// isUrgent reports whether offsets without records have to be committed at once.
func (o *topicOutput) isUrgent() bool {
	return (o.p.tx.urgent || o.t.signals.pending.Load() > 0) && o.onlyOffsets()
}

// withinTransaction reports whether a transaction of the connector has begun and not ended, under
// transaction.boundary=connector. Positions without records are not part of one, and neither is what the
// records of side inputs and timers lead to between two of them.
func (o *topicOutput) withinTransaction() bool {
	return o.boundary == boundaryConnector && !o.ended && (o.c.parts > 0 || o.p.tx.inputs > 0 && !o.onlyOffsets())
}

// untilPartialCommit returns how long the Kafka transaction may stay open while the connector's own
// has not ended. After half of transaction.timeout.ms its records so far are committed, and the next
// transaction continues from their positions. The result is negative if no part has been sent. It
// must not be called during a commit.
func (o *topicOutput) untilPartialCommit() time.Duration {
	if o.c.parts == 0 || !o.c.transactional {
		return -1
	}
	return o.remaining(o.p.tx.opened, o.maxOpen)
}

func (o *topicOutput) remaining(since time.Time, d time.Duration) time.Duration {
	return max(0, d-o.t.o.Now().Sub(since))
}

// onlyOffsets reports that the open transaction has neither records nor changes of state.
func (o *topicOutput) onlyOffsets() bool {
	return len(o.p.tx.journal) == 0 && (o.p.tables == nil || o.p.tables.Pending() == 0)
}

// close hands the open transaction to the committer and opens the next one. If a transaction of the
// connector is larger than the maximum, only its records are sent: the Kafka transaction stays open,
// and state and positions move to the next part, unless the brokers would soon abort it.
func (o *topicOutput) close() error {
	tx := o.p.tx
	part := o.withinTransaction()
	if part && o.untilPartialCommit() == 0 {
		part = false
		o.p.log.Info("connector transaction approaches transaction.timeout.ms; committing the part received so far", "transaction.timeout", 2*o.maxOpen)
	}
	next := o.pool.transaction()
	o.inFlight = o.size()
	switch {
	case part:
		tx.resolve(o.c.task.Position)
		tx.carryTo(next)
	case o.p.tables != nil:
		frozen, err := o.p.tables.Freeze()
		if err != nil {
			return err
		}
		tx.state = frozen
	}
	if !part {
		tx.topicPositions = o.p.topics.positions()
	}
	d := &o.w.directory
	tx.targets = d.targets[:len(d.targets):len(d.targets)]
	for target, rs := range tx.records {
		if len(rs) > 0 {
			o.w.active.use(tx.targets[target].Topic)
			o.t.checkAge(o.w, tx.targets[target].Topic, rs)
		}
	}
	d.nextTransaction(o.t.o.Now(), o.w.maxAge)
	o.p.tx, o.ended, o.committing, o.lastClose = next, false, true, o.t.o.Now()
	go o.commit(tx, part)
	return nil
}

// commit runs on its own goroutine and wakes the task when it is done.
func (o *topicOutput) commit(tx *transaction, part bool) {
	done := o.t.warnCommitDelayed(o.c.producer.LastError)
	err := connect.Guard(func() error {
		if part {
			return o.c.sendPart(o.hard, tx)
		}
		return o.c.commit(o.hard, tx)
	})
	done()
	if err != nil {
		err = o.c.failed(o.hard, tx, err)
	}
	tx.release(o.pool.release)
	o.results <- committed{tx, err}
	o.t.waker.wake()
}

// overflow closes the open transaction in the middle of a batch, because transforms have made much
// more of the batch than it had. It waits for the previous commit.
func (o *topicOutput) overflow() error {
	if err := o.wait(); err != nil {
		return err
	}
	if err := o.close(); err != nil {
		return err
	}
	if o.p.tx.opened.IsZero() {
		o.p.tx.opened = o.t.o.Now()
	}
	return nil
}

// wait waits for the current commit, if there is one.
func (o *topicOutput) wait() error {
	if !o.committing {
		return nil
	}
	return o.finishCommit(<-o.results)
}

// drain commits the open transaction and waits until nothing is being committed. An unfinished
// transaction of the connector is discarded, but if a record has ended the task, its error record is
// still written.
func (o *topicOutput) drain(bad *RecordError) error {
	if err := o.wait(); err != nil {
		return err
	}
	if o.boundary == boundaryConnector && !o.ended {
		if err := o.discard(bad != nil); err != nil {
			return err
		}
	}
	if o.p.tx.empty() {
		return nil
	}
	if err := o.close(); err != nil {
		return err
	}
	return o.wait()
}

// discard empties the open transaction, except for its last error record if keepError is set, and
// aborts the parts that were sent.
func (o *topicOutput) discard(keepError bool) error {
	if o.p.tables != nil {
		o.p.tables.Abort()
	}
	tx := o.p.tx
	o.p.tx = o.pool.transaction()
	if keepError && tx.errors > 0 {
		target := tx.journal[len(tx.journal)-1]
		rs := tx.records[target]
		o.p.tx.add(target, rs[len(rs)-1])
		o.p.tx.errors = 1
		o.ended = true
	}
	return o.c.abortParts(o.hard)
}
