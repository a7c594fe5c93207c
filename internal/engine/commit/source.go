// SPDX-License-Identifier: Apache-2.0

package commit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/state"
)

// Pace is the shortest time between the starts of two commits, unless the transaction is
// full. Without it, commits of a few records would follow each other under load as fast as the
// broker responds, and cost more than the records. A record after a pause is committed at once.
const Pace = 5 * time.Millisecond

// Source is the output of a source task. It encodes records into the open transaction, decides
// when that is closed, and commits it on another goroutine while the next one fills. There is at most
// one open transaction and one that is being committed. It is for the goroutine of the task.
type Source struct {
	plan    *plan.Plan
	m       *control.Monitor
	flow    *control.Flow
	tx      *transaction  // the open one
	tables  *state.Tables // nil unless a transform keeps state
	inputs  Inputs        // nil until the task has been started
	w       *writer
	c       *committer
	hard    context.Context // of commits; ends some time after the task was stopped
	results chan committed
	pool    pool

	committing bool
	inFlight   int64         // size of the transaction that is being committed, with its changes of state
	batch      *Batch        // of the connector, between Begin and End
	limit      int           // the size at which the transaction is closed within that batch
	closed     int           // records in the transactions so far
	maxOpen    time.Duration // for a Kafka transaction while the connector's own has not ended
	ended      bool          // the connector's own transaction ends with the last batch
	lastFlush  time.Time
	lastClose  time.Time // when the newest commit started
}

// committed is the result of one commit.
type committed struct {
	tx  *transaction
	err error
}

// Inputs are the topics that transforms read.
type Inputs interface {
	// Positions returns those that have changed since the last call.
	Positions() []connect.Position
}

// NewSource loads the committed offsets, and returns the output for one run from there. ctx ends when the task is stopped,
// and hard, which is the context of commits, some time later.
func NewSource(ctx, hard context.Context, c *Client, flow *control.Flow) (*Source, error) {
	loaded, err := c.store.Load(ctx, c.plan.Connector)
	if err != nil {
		return nil, fmt.Errorf("load offsets: %w", err)
	}
	w, err := c.newWriter(ctx)
	if err != nil {
		return nil, err
	}
	return &Source{
		plan: c.plan, m: c.m, flow: flow, tx: &transaction{}, w: w, c: &committer{Client: c, offsets: newOffsets(loaded)},
		hard: hard, results: make(chan committed, 1), maxOpen: c.timeout / 2, lastFlush: c.m.Now(),
	}, nil
}

// Offsets returns the committed offsets.
func (o *Source) Offsets() *Offsets { return o.c.offsets }

// Start is called when the connector's task has been started. The positions of its records and of inputs are committed.
func (o *Source) Start(ctx context.Context, task connect.SourceTask, inputs Inputs) error {
	o.c.task, o.inputs = task, inputs
	return o.startCopies(ctx)
}

// Attach sets the state that is committed with the records; nil for none. No transaction may be open.
func (o *Source) Attach(t *state.Tables) { o.tables = t }

// RepairOffsets writes committed offsets again if the newest record of their key in the offsets topic
// belongs to an aborted transaction. Consumers with isolation.level=read_uncommitted, such as workers
// of Kafka Connect without exactly-once support, would use that record. Offsets that the task has not
// read belong to other tasks.
func (o *Source) RepairOffsets(ctx context.Context) error {
	store, able := o.c.store.(OffsetRepair)
	read := o.c.offsets.readPartitions()
	if !able || len(read) == 0 {
		return nil
	}
	ps, err := store.Aborted(ctx, o.plan.Connector, read)
	if err != nil {
		return fmt.Errorf("find aborted offsets: %w", err)
	}
	for _, p := range ps {
		o.tx.moved = append(o.tx.moved, movedPosition{-2, p})
	}
	if len(ps) > 0 {
		o.lastFlush = time.Time{} // due now
	}
	return nil
}

// BeforePause implements pipeline.Output: it commits what is in the transaction, if it may.
func (o *Source) BeforePause() error {
	if o.tx.empty() {
		return nil
	}
	if err := o.Collect(); err != nil || o.committing || o.plan.Boundary == plan.BoundaryConnector && o.untilPartialCommit() != 0 {
		return err
	}
	return o.close()
}

// Step is called between two batches. It handles the end of a commit, counts the memory, and closes the open transaction
// if it is due and no other one is being committed.
func (o *Source) Step() error {
	if err := o.Collect(); err != nil {
		return err
	}
	o.flow.Hold(o.Held())
	if o.committing || o.untilDue() != 0 {
		return nil
	}
	return o.close()
}

// Committing reports whether a transaction is being committed. Its end wakes the task.
func (o *Source) Committing() bool { return o.committing }

// Blocked reports whether the open transaction must not get more records until the previous one is committed.
func (o *Source) Blocked() bool {
	return o.committing && (o.plan.Boundary == plan.BoundaryConnector && o.ended || o.full())
}

// MaxWait returns how long the task may wait before the next Step; negative for no limit.
func (o *Source) MaxWait() time.Duration {
	if o.committing {
		return -1
	}
	return o.untilDue()
}

// Collect handles the result of a commit, if there is one.
func (o *Source) Collect() error {
	select {
	case done := <-o.results:
		return o.finishCommit(done)
	default:
		return nil
	}
}

// finishCommit makes the changes of a committed transaction part of the state.
func (o *Source) finishCommit(done committed) error {
	o.committing, o.inFlight = false, 0
	if done.err != nil {
		return done.err
	}
	if o.c.parts == 0 {
		o.lastFlush = o.m.Now()
	}
	o.pool.put(done.tx)
	if o.tables != nil {
		if err := o.tables.Apply(); err != nil {
			return fmt.Errorf("apply committed state: %w", err)
		}
	}
	return nil
}

// untilDue returns how long the transaction may stay open: 0 if it is due, and a negative duration if
// that depends on what the connector returns next.
func (o *Source) untilDue() time.Duration {
	tx := o.tx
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
	case o.plan.Boundary == plan.BoundaryConnector && o.ended:
		return 0
	case o.onlyOffsets():
		return o.remaining(o.lastFlush, o.plan.Worker.FlushInterval)
	case o.full() || o.flow.Paused():
		return 0
	case o.plan.Boundary != plan.BoundaryInterval:
		return o.remaining(o.lastClose, Pace)
	default:
		return o.remaining(tx.opened, o.plan.BoundaryInterval)
	}
}

// full reports whether the open transaction has reached its maximum size, or the connector its memory limit.
func (o *Source) full() bool {
	return o.size() >= int64(o.plan.Worker.TransactionBytes) || o.flow.MemoryFull()
}

// size returns the size of the open transaction with its changes of state, in bytes.
func (o *Source) size() int64 {
	n := int64(o.tx.size())
	if o.tables != nil {
		n += o.tables.Pending()
	}
	return n
}

// Held returns what the task holds in memory, in bytes.
func (o *Source) Held() int64 {
	n := o.size() + o.inFlight
	if o.tables != nil {
		n += o.tables.Memory()
	}
	return n
}

// isUrgent reports whether offsets without records have to be committed at once.
func (o *Source) isUrgent() bool {
	return (o.tx.urgent || o.flow.Hurried()) && o.onlyOffsets()
}

// withinTransaction reports whether a transaction of the connector has begun and not ended, under
// transaction.boundary=connector. Positions without records are not part of one, and neither is what the
// records of side inputs and timers lead to between two of them.
func (o *Source) withinTransaction() bool {
	return o.plan.Boundary == plan.BoundaryConnector && !o.ended && (o.c.parts > 0 || o.tx.inputs > 0 && !o.onlyOffsets())
}

// untilPartialCommit returns how long the Kafka transaction may stay open while the connector's own
// has not ended. After half of transaction.timeout.ms its records so far are committed, and the next
// transaction continues from their positions. The result is negative if no part has been sent. It
// must not be called during a commit.
func (o *Source) untilPartialCommit() time.Duration {
	if o.c.parts == 0 || !o.c.plan.Transactional {
		return -1
	}
	return o.remaining(o.tx.opened, o.maxOpen)
}

func (o *Source) remaining(since time.Time, d time.Duration) time.Duration {
	return max(0, d-o.m.Now().Sub(since))
}

// onlyOffsets reports that the open transaction has neither records nor changes of state.
func (o *Source) onlyOffsets() bool {
	return len(o.tx.journal) == 0 && (o.tables == nil || o.tables.Pending() == 0)
}

// close hands the open transaction to the committer and opens the next one. If a transaction of the
// connector is larger than the maximum, only its records are sent: the Kafka transaction stays open,
// and state and positions move to the next part, unless the brokers would soon abort it.
func (o *Source) close() error {
	tx := o.tx
	part := o.withinTransaction()
	if part && o.untilPartialCommit() == 0 {
		part = false
		o.m.Log.Info("connector transaction approaches transaction.timeout.ms; committing the part received so far", "transaction.timeout", 2*o.maxOpen)
	}
	next := o.pool.transaction()
	o.inFlight = o.size()
	switch {
	case part:
		tx.resolve(o.c.task.Position)
		tx.carryTo(next)
	case o.tables != nil:
		frozen, err := o.tables.Freeze()
		if err != nil {
			return err
		}
		tx.state = frozen
	}
	if !part && o.inputs != nil {
		tx.topicPositions = o.inputs.Positions()
	}
	d := &o.w.directory
	tx.targets = d.targets[:len(d.targets):len(d.targets)]
	for target, rs := range tx.records {
		if len(rs) > 0 {
			topic := tx.targets[target].Topic
			if topic != o.plan.Errors.Topic && o.w.internal[topic] == "" {
				o.m.UseTopic(topic)
			}
			o.w.checkAge(topic, rs)
		}
	}
	d.nextTransaction(o.m.Now(), o.w.settings.MetadataMaxAge)
	o.tx, o.ended, o.committing, o.lastClose = next, false, true, o.m.Now()
	o.closed += len(tx.journal)
	if o.batch != nil {
		next.hold(o.batch)
	}
	go o.commit(tx, part)
	return nil
}

// commit runs on its own goroutine and wakes the task when it is done.
func (o *Source) commit(tx *transaction, part bool) {
	done := warnCommitDelayed(o.m, o.plan.Connector, o.c.producer.LastError)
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
	o.flow.Wake()
}

// overflow closes the open transaction in the middle of a batch, because transforms have made much
// more of the batch than it had. It waits for the previous commit.
func (o *Source) overflow() error {
	if err := o.wait(); err != nil {
		return err
	}
	if err := o.close(); err != nil {
		return err
	}
	o.Open()
	return nil
}

// wait waits for the current commit, if there is one.
func (o *Source) wait() error {
	if !o.committing {
		return nil
	}
	return o.finishCommit(<-o.results)
}

// Drain commits the open transaction and waits until nothing is being committed. An unfinished
// transaction of the connector is discarded, but with keepError, for a record that has ended the task,
// its error record is still written.
func (o *Source) Drain(keepError bool) error {
	if err := o.wait(); err != nil {
		return err
	}
	if o.plan.Boundary == plan.BoundaryConnector && !o.ended {
		if err := o.discard(keepError); err != nil {
			return err
		}
	}
	if o.tx.empty() {
		return nil
	}
	if err := o.close(); err != nil {
		return err
	}
	return o.wait()
}

// discard empties the open transaction, except for its last error record if keepError is set, and
// aborts the parts that were sent.
func (o *Source) discard(keepError bool) error {
	if o.tables != nil {
		o.tables.Abort()
	}
	tx := o.tx
	o.tx = o.pool.transaction()
	if keepError && tx.errors > 0 {
		target := tx.journal[len(tx.journal)-1]
		rs := tx.records[target]
		o.tx.add(target, rs[len(rs)-1])
		o.tx.errors = 1
		o.ended = true
	}
	return o.c.abortParts(o.hard)
}

// CommitNow commits the open transaction in the middle of a batch, and waits for that. It does nothing, and returns false, while a
// transaction of the connector is under way.
func (o *Source) CommitNow() (bool, error) {
	if o.withinTransaction() {
		return false, nil
	}
	if !o.tx.empty() {
		if err := o.overflow(); err != nil {
			return true, err
		}
	}
	return true, o.wait()
}

// Finish ends a run that has returned err, and returns the error of the run. The open transaction is committed if the task
// was stopped, or failed because of one record; after any other failure it is discarded.
func (o *Source) Finish(err error) error {
	if errors.Is(err, pipeline.ErrStopped) {
		err = nil
	}
	if err == nil || pipeline.IsRecordError(err) {
		return cmp.Or(o.Drain(err != nil), err)
	}
	if failed := o.Close(); failed != nil && !errors.Is(err, errTimedOut) && !errors.Is(err, ErrFenced) {
		o.m.Log.Info("the last commit failed", "error", failed)
	}
	if o.tables != nil {
		o.tables.Abort()
	}
	return err
}

// Close waits for the end of the current commit, if there is one, and returns its error. The state does not get its changes.
func (o *Source) Close() error {
	if !o.committing {
		return nil
	}
	o.committing = false
	return (<-o.results).err
}
