// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
)

// ProducerOptions configure a Producer.
type ProducerOptions struct {
	// TransactionalID makes the producer transactional; "" makes it idempotent only.
	TransactionalID string
	// TransactionTimeout is the time after which the coordinator aborts an open transaction.
	TransactionTimeout time.Duration
	// KeepCompression compresses each record as it was when it was read, instead of with compression.type.
	KeepCompression bool
	// MayWrite is called right before records are sent, also when they are sent again. Its error fails Flush. It is for
	// producers that no transactional id fences; nil for none.
	MayWrite func(context.Context) error
}

// Producer writes record sets, with one batch per partition in flight. It must be used by one
// goroutine.
//
// The life of a transaction: Send queues any number of record sets, Flush sends them to the
// brokers, SendOffsets adds the offsets of a group, and Commit or Abort ends the transaction.
// It begins implicitly with the first Flush or SendOffsets. After an error the transaction can
// only be aborted. A batch is retried with its original sequence number until its outcome is
// known, so that nothing is duplicated, and each partition has only one batch in flight, so
// that nothing is reordered.
type Producer struct {
	c    *Cluster
	opts ProducerOptions

	pid            int64
	epoch          int16
	partitions     map[TopicPartition]*partitionQueue
	waiting        []*partitionQueue // partitions with something to send
	inTxn          bool              // the coordinator may have an open transaction
	groups         map[string]bool   // groups that are part of the transaction
	broken         error             // why the transaction can only be aborted
	requestInDoubt bool              // a request whose response was lost may still be processed
	lastErr        atomic.Pointer[error]
}

// partitionQueue contains the queued records of one partition, and its state.
type partitionQueue struct {
	tp      TopicPartition
	sets    [][]Record // not yet sent
	sent    int        // records sent in this transaction
	next    int32      // sequence number of the next batch
	last    int64      // offset of the last acknowledged record; -1 if there is none
	first   int64      // offset of the first record of the last Flush; -1 if it is unknown
	fresh   bool       // nothing of that Flush has been acknowledged
	added   bool       // the partition has been added to the transaction
	refresh bool       // its leader must be looked up again
	limit   int        // maximum number of records in a batch after one was too large; 0 for no limit
}

// NewProducer returns a producer. A transactional producer first takes over its transactional
// id: an open transaction of the previous producer is aborted, and that producer is fenced.
func (c *Cluster) NewProducer(ctx context.Context, o ProducerOptions) (*Producer, error) {
	if c.plain.Load() {
		o.TransactionalID = ""
	}
	p := &Producer{c: c, opts: o, pid: -1, epoch: -1, partitions: map[TopicPartition]*partitionQueue{}, groups: map[string]bool{}}
	if err := p.init(ctx); err != nil {
		return nil, err
	}
	return p, nil
}

// init sends InitProducerId. With the current producer id and epoch, it keeps the id unless
// another producer has taken it over, in which case it returns ErrFenced.
func (p *Producer) init(ctx context.Context) error {
	req := &sarama.InitProducerIDRequest{Version: 4, TransactionTimeout: p.opts.TransactionTimeout, ProducerID: p.pid, ProducerEpoch: p.epoch}
	if p.opts.TransactionalID != "" {
		req.TransactionalID = &p.opts.TransactionalID
	}
	var resp *sarama.InitProducerIDResponse
	err := p.callCoordinator(ctx, func(b *sarama.Broker) (err error) {
		if resp, err = b.InitProducerID(req); err != nil {
			return err
		}
		return kerr(resp.Err)
	})
	if err != nil {
		return fmt.Errorf("initialize producer with transactional id %q: %w", p.opts.TransactionalID, err)
	}
	p.pid, p.epoch, p.inTxn, p.broken, p.requestInDoubt = resp.ProducerID, resp.ProducerEpoch, false, nil, false
	for _, q := range p.partitions {
		q.sets, q.sent, q.next, q.last, q.added, q.limit = nil, 0, 0, -1, false, 0
	}
	p.waiting = p.waiting[:0]
	clear(p.groups)
	return nil
}

// callCoordinator sends a request to the transaction coordinator, and retries until the error is not
// retriable or ctx ends.
func (p *Producer) callCoordinator(ctx context.Context, request func(*sarama.Broker) error) error {
	moved := false
	for attempt := 0; ; attempt++ {
		b, err := p.coordinator(moved)
		if err == nil {
			err = request(b)
		}
		switch {
		case err == nil:
			p.lastErr.Store(nil)
			return nil
		case isFenced(err):
			return fmt.Errorf("%w (%w)", ErrFenced, err)
		case !isRetriable(err):
			return p.denied(err)
		}
		failed := err // copied, so that err does not escape to the heap for every request
		p.lastErr.Store(&failed)
		moved = isMoved(err) || isConnection(err)
		if isConnection(err) && b != nil {
			p.requestInDoubt = true
			_ = b.Close()
		}
		n := attempt
		if isBusy(err) {
			n = min(n, busyAttempt) // another client is waiting for the end of this transaction
		}
		if !pause(ctx, n) {
			return fmt.Errorf("%w (%w)", err, context.Cause(ctx))
		}
	}
}

// denied is Cluster.denied for requests of this producer.
func (p *Producer) denied(err error) error {
	return p.c.denied(err, onTopic("Write", ""), onTransactionalID(p.opts.TransactionalID), idempotentWrite)
}

// busyAttempt limits the backoff for a busy coordinator to 16 ms.
const busyAttempt = 3

// begin ensures that no request still in flight can affect the next transaction: a delayed
// EndTxn would commit a part of it.
func (p *Producer) begin(ctx context.Context) error {
	if p.inTxn || !p.requestInDoubt || p.opts.TransactionalID == "" {
		return nil
	}
	waiting := p.waiting
	sets := make([][][]Record, len(waiting))
	for i, q := range waiting {
		sets[i] = q.sets
	}
	p.waiting = nil // init clears the queues; these records are sent with the new epoch
	if err := p.init(ctx); err != nil {
		return err
	}
	for i, q := range waiting {
		q.sets = sets[i]
	}
	p.waiting = waiting
	return nil
}

func (p *Producer) coordinator(refresh bool) (*sarama.Broker, error) {
	if p.opts.TransactionalID == "" {
		return p.c.anyBroker()
	}
	if refresh {
		if err := p.c.client.RefreshTransactionCoordinator(p.opts.TransactionalID); err != nil {
			return nil, err
		}
	}
	return p.c.client.TransactionCoordinator(p.opts.TransactionalID)
}

// Send queues records for a partition. Flush reads them: they must not be modified before it
// has returned.
func (p *Producer) Send(tp TopicPartition, rs []Record) {
	if len(rs) == 0 {
		return
	}
	q := p.partitions[tp]
	if q == nil {
		q = &partitionQueue{tp: tp, last: -1}
		p.partitions[tp] = q
	}
	if len(q.sets) == 0 {
		p.waiting, q.first, q.fresh = append(p.waiting, q), -1, true
	}
	q.sets = append(q.sets, rs)
}

// FirstOffset returns the offset of the first record that the last Flush with records for the partition has written, or
// -1 if it is unknown.
func (p *Producer) FirstOffset(tp TopicPartition) int64 {
	if q := p.partitions[tp]; q != nil {
		return q.first
	}
	return -1
}

// LastOffset returns the offset of the partition's last acknowledged record, or -1 if there is
// none.
func (p *Producer) LastOffset(tp TopicPartition) int64 {
	if q := p.partitions[tp]; q != nil {
		return q.last
	}
	return -1
}

// Flush sends the queued records and returns when all are acknowledged. The error is a
// *RecordError for a rejected record and a *TopicError for a partition that cannot be written;
// use errors.Is for ErrFenced and ErrUnknownTopic.
func (p *Producer) Flush(ctx context.Context) error {
	if p.broken != nil {
		return p.broken
	}
	if len(p.waiting) == 0 {
		return nil
	}
	if err := p.begin(ctx); err != nil {
		return p.fail(err)
	}
	if err := p.addPartitions(ctx); err != nil {
		return p.fail(err)
	}
	for attempt, unknown := 0, 0; len(p.waiting) > 0; {
		flights, err := p.plan()
		if p.opts.MayWrite != nil { // after plan, which may have waited for a broker
			if err := p.opts.MayWrite(ctx); err != nil {
				return p.fail(err)
			}
		}
		progress, err := p.sendRound(flights, err)
		err = checkUnknownTopic(err, &unknown)
		if err != nil && !isRetriable(err) {
			return p.fail(p.denied(err))
		}
		if progress {
			attempt, unknown = 0, 0
			p.lastErr.Store(nil)
			continue
		}
		failed := err
		p.lastErr.Store(&failed)
		if !pause(ctx, attempt) {
			return p.fail(fmt.Errorf("%w (%w)", err, context.Cause(ctx)))
		}
		attempt++
	}
	return nil
}

// LastError returns the error of the last failed request while it is being retried, and nil
// once a request has succeeded. It may be called from any goroutine.
func (p *Producer) LastError() error {
	if err := p.lastErr.Load(); err != nil {
		return *err
	}
	return nil
}

// fail records why the transaction can only be aborted.
func (p *Producer) fail(err error) error {
	p.broken = err
	for _, q := range p.waiting {
		q.sets = nil
	}
	p.waiting = p.waiting[:0]
	return err
}

// addPartitions adds new partitions to the transaction.
func (p *Producer) addPartitions(ctx context.Context) error {
	if p.opts.TransactionalID == "" {
		return nil
	}
	fresh := make(map[string][]int32)
	for _, q := range p.waiting {
		if !q.added {
			fresh[q.tp.Topic] = append(fresh[q.tp.Topic], q.tp.Partition)
		}
	}
	if len(fresh) == 0 {
		return nil
	}
	p.inTxn = true
	req := &sarama.AddPartitionsToTxnRequest{Version: 2, TransactionalID: p.opts.TransactionalID, ProducerID: p.pid, ProducerEpoch: p.epoch, TopicPartitions: fresh}
	unknown := 0
	err := p.callCoordinator(ctx, func(b *sarama.Broker) error {
		resp, err := b.AddPartitionsToTxn(req)
		if err != nil {
			return err
		}
		return checkUnknownTopic(worstOf(resp.Errors), &unknown)
	})
	if err != nil {
		return fmt.Errorf("add partitions to the transaction: %w", err)
	}
	for _, q := range p.waiting {
		q.added = true
	}
	return nil
}

// worstOf returns the most severe error: a permanent one rather than a retriable one.
func worstOf(byTopic map[string][]*sarama.PartitionError) error {
	var worst error
	for topic, list := range byTopic {
		for _, pe := range list {
			if pe.Err == sarama.ErrNoError || pe.Err == sarama.ErrOperationNotAttempted {
				continue
			}
			err := &TopicError{TopicPartition{Topic: topic, Partition: pe.Partition}, kerr(pe.Err)}
			if worst == nil || isRetriable(worst) {
				worst = err
			}
		}
	}
	return worst
}

// SendOffsets adds offsets of a consumer group to the transaction. For a group without members
// use Memberless. Without transactions, it commits them after the queued records.
func (p *Producer) SendOffsets(ctx context.Context, g GroupMetadata, offsets []TopicOffset) error {
	if p.broken != nil {
		return p.broken
	}
	if p.opts.TransactionalID == "" {
		if err := p.Flush(ctx); err != nil {
			return err
		}
		return p.c.CommitOffsets(ctx, g, offsets)
	}
	if err := p.begin(ctx); err != nil {
		return p.fail(err)
	}
	p.inTxn = true
	if !p.groups[g.Group] {
		req := &sarama.AddOffsetsToTxnRequest{Version: 2, TransactionalID: p.opts.TransactionalID, ProducerID: p.pid, ProducerEpoch: p.epoch, GroupID: g.Group}
		err := p.callCoordinator(ctx, func(b *sarama.Broker) error {
			resp, err := b.AddOffsetsToTxn(req)
			if err != nil {
				return err
			}
			return kerr(resp.Err)
		})
		if err != nil {
			return p.fail(fmt.Errorf("add group %s to the transaction: %w", g.Group, p.c.denied(err, onGroup("Read", g.Group))))
		}
		p.groups[g.Group] = true
	}
	if err := p.txnOffsetCommit(ctx, g, offsets); err != nil {
		return p.fail(fmt.Errorf("add offsets of group %s to the transaction: %w", g.Group, p.denied(err)))
	}
	return nil
}

func (p *Producer) txnOffsetCommit(ctx context.Context, g GroupMetadata, offsets []TopicOffset) error {
	req := &sarama.TxnOffsetCommitRequest{
		Version: 3, TransactionalID: p.opts.TransactionalID, GroupID: g.Group, ProducerID: p.pid, ProducerEpoch: p.epoch,
		GenerationID: g.Generation, MemberID: g.Member, GroupInstanceID: g.Instance, Topics: map[string][]*sarama.PartitionOffsetMetadata{},
	}
	for _, o := range offsets {
		metadata := o.Metadata
		req.Topics[o.Topic] = append(req.Topics[o.Topic], &sarama.PartitionOffsetMetadata{
			Partition: o.Partition, Offset: o.Offset, LeaderEpoch: -1, Metadata: &metadata,
		})
	}
	unknown := 0
	return p.c.onGroupCoordinator(ctx, g.Group, func(b *sarama.Broker) error {
		resp, err := b.TxnOffsetCommit(req)
		if err != nil {
			return err
		}
		return ignoreDeletedTopics(worstOf(resp.Topics), &unknown)
	})
}

// Commit flushes the queued records and commits the transaction. If it returns nil, the
// transaction is known to be committed. After an error, the outcome can only be learned from
// the committed offsets: even ErrFenced may follow a successful commit whose response was lost.
func (p *Producer) Commit(ctx context.Context) error {
	if p.broken != nil {
		return p.broken
	}
	if err := p.Flush(ctx); err != nil {
		return err
	}
	if !p.inTxn {
		return nil
	}
	if err := p.endTxn(ctx, true); err != nil {
		return p.fail(fmt.Errorf("commit the transaction: %w", err))
	}
	p.ended()
	return nil
}

func (p *Producer) endTxn(ctx context.Context, commit bool) error {
	req := &sarama.EndTxnRequest{Version: 2, TransactionalID: p.opts.TransactionalID, ProducerID: p.pid, ProducerEpoch: p.epoch, TransactionResult: commit}
	return p.callCoordinator(ctx, func(b *sarama.Broker) error {
		resp, err := b.EndTxn(req)
		if err != nil {
			return err
		}
		return kerr(resp.Err)
	})
}

func (p *Producer) ended() {
	p.inTxn = false
	for _, q := range p.partitions {
		q.added, q.sent, q.limit = false, 0, 0
	}
	clear(p.groups)
}

// Abort aborts the open transaction and starts a new epoch, which also resets the sequence
// numbers. ErrFenced means that another producer has taken over the id.
//
// InitProducerId alone would abort the transaction, but Apache Kafka 3.6.2 and 3.9.1 then fence the
// producer that asked for it. That is accepted while a request may still be in flight, since only markers
// with a new epoch keep such a request out of the partitions.
func (p *Producer) Abort(ctx context.Context) error {
	if p.inTxn && !p.requestInDoubt {
		_ = p.endTxn(ctx, false) // the transaction may have ended already; init reports what matters
	}
	return p.init(ctx)
}

// Reinit reinitializes the producer after ErrFenced. It returns nil if the transaction had only
// timed out, and ErrFenced if another producer has taken over the id permanently.
func (p *Producer) Reinit(ctx context.Context) error { return p.init(ctx) }
