// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	mrand "math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/kafka"
)

// KafkaOptions configure a KafkaStore.
type KafkaOptions struct {
	Cluster *kafka.Cluster
	// Topic is created if it does not exist, as a compacted topic with one partition; default
	// _schemas.
	Topic string
	// Replication is the replication factor of a newly created topic; default 1.
	Replication int16
	// Log receives errors that are not returned to a caller; nil discards them.
	Log *slog.Logger
	// Warnings receives a warning while the topic cannot be read or written; nil for none.
	Warnings *connect.Warnings
}

// transactionTimeout limits how long the open transaction of a killed server blocks readers if
// no other server takes over.
const transactionTimeout = 10 * time.Second

// writeHeader marks the records of a write, so that a writer whose commit got no response can
// find out whether it succeeded.
const writeHeader = "connectd.write"

// KafkaStore is a Store in a topic with one partition. Any number of processes can share a
// topic: they write with the transactional id "<topic>-writer", and a writer is fenced when
// another one initializes its producer.
type KafkaStore struct {
	o         KafkaOptions
	partition kafka.TopicPartition

	writing  sync.Mutex // held during a write; there is one at a time per process
	producer *kafka.Producer
	repaired int64 // offset below which no records of aborted transactions remain

	mu       sync.Mutex
	apply    func(Record)
	reached  int64         // offset after the last applied record
	advanced chan struct{} // closed and replaced when reached advances
	token    string        // token of the write in progress
	seen     bool          // records with the token were applied
	denied   error         // why the topic cannot be read at present, if a right is missing

	cancel  context.CancelFunc
	done    chan struct{}
	wg      sync.WaitGroup
	closing sync.Once
}

var _ Store = (*KafkaStore)(nil)

// NewKafkaStore returns a store; Open connects it.
func NewKafkaStore(o KafkaOptions) *KafkaStore {
	if o.Topic == "" {
		o.Topic = "_schemas"
	}
	if o.Replication == 0 {
		o.Replication = 1
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	return &KafkaStore{o: o, partition: kafka.TopicPartition{Topic: o.Topic}, advanced: make(chan struct{}), done: make(chan struct{})}
}

// Open implements Store. It initializes the producer, which aborts the open transaction of a
// previous writer.
func (k *KafkaStore) Open(ctx context.Context, apply func(Record)) error {
	k.apply = apply
	if err := k.ensureTopic(ctx); err != nil {
		return fmt.Errorf("open topic %s: %w", k.o.Topic, err)
	}
	k.writing.Lock()
	defer k.writing.Unlock()
	if err := k.initWriter(ctx); err != nil {
		return fmt.Errorf("open topic %s: %w", k.o.Topic, err)
	}
	reached, err := k.o.Cluster.Replay(ctx, k.o.Topic, []int32{0}, nil, func(_ int32, r *kafka.Record) error {
		apply(Record{r.Key, r.Value})
		return nil
	})
	if err != nil {
		return fmt.Errorf("open topic %s: %w", k.o.Topic, err)
	}
	k.reached = reached[0]
	following, cancel := context.WithCancel(context.Background())
	k.cancel = cancel
	k.wg.Add(1)
	go func() {
		defer k.wg.Done()
		k.follow(following)
	}()
	return nil
}

// ensureTopic creates the topic if needed. It rejects topics with several partitions, which have no
// total order, or with retention, which would delete schemas.
func (k *KafkaStore) ensureTopic(ctx context.Context) error {
	spec := kafka.TopicSpec{Name: k.o.Topic, Partitions: 1, Replication: k.o.Replication, Configs: map[string]string{"cleanup.policy": "compact"}}
	if _, err := k.o.Cluster.EnsureTopic(ctx, spec); err != nil {
		return err
	}
	n, err := k.o.Cluster.Partitions(ctx, k.o.Topic)
	if err != nil {
		return err
	}
	if n != 1 {
		return fmt.Errorf("the topic has %d partitions, but must have exactly one", n)
	}
	configs, err := k.o.Cluster.TopicConfigs(ctx, k.o.Topic)
	if err != nil {
		return err
	}
	if policy := configs["cleanup.policy"]; strings.Contains(policy, "delete") {
		return fmt.Errorf("the topic has cleanup.policy=%s, which would delete schemas: set it to compact", policy)
	}
	return nil
}

// Close implements Store.
func (k *KafkaStore) Close() error {
	k.closing.Do(func() {
		close(k.done)
		if k.cancel != nil {
			k.cancel()
		}
		k.wg.Wait()
	})
	return nil
}

const (
	// followRetryDelay is the delay before reading is retried after an error.
	followRetryDelay = time.Second
	// warnUnreadable is the kind of the warning until reading has succeeded for twice that time.
	warnUnreadable = "schemas_topic_unreadable"
	// warnDenied is the kind of the warning until a write has succeeded. Clients only see that it has failed.
	warnDenied = "schemas_topic_write_denied"
)

// follow applies new records until ctx ends.
func (k *KafkaStore) follow(ctx context.Context) {
	for ctx.Err() == nil {
		err := k.followOnce(ctx)
		if err == nil || ctx.Err() != nil {
			continue
		}
		var denied *kafka.DeniedError
		if errors.As(err, &denied) {
			k.setDenied(err)
		}
		k.o.Warnings.Set(warnUnreadable, k.o.Topic, "The schema registry does not see new schemas of other registries: "+err.Error())
		backoff.Wait(ctx, followRetryDelay)
	}
}

func (k *KafkaStore) followOnce(ctx context.Context) error {
	f := k.o.Cluster.NewFetcher(kafka.FetcherOptions{Isolation: kafka.ReadCommitted, KeepConnection: true})
	defer f.Close()
	at := k.position()
	starts, err := k.o.Cluster.ListOffsets(ctx, k.o.Topic, []int32{0}, kafka.Earliest, kafka.ReadUncommitted)
	if err != nil {
		return err
	}
	f.Assign(kafka.TopicOffset{TopicPartition: k.partition, Offset: max(at, starts[0])})
	defer time.AfterFunc(2*followRetryDelay, func() {
		k.setDenied(nil)
		k.o.Warnings.Clear(warnUnreadable, k.o.Topic)
	}).Stop()
	for ctx.Err() == nil {
		runs, err := f.Poll(ctx)
		for i := range runs {
			k.applyRun(&runs[i])
			err = errors.Join(err, runs[i].Err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// setDenied makes calls that wait for records fail, instead of waiting for a right.
func (k *KafkaStore) setDenied(err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.denied = err
	close(k.advanced)
	k.advanced = make(chan struct{})
}

func (k *KafkaStore) position() int64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.reached
}

func (k *KafkaStore) applyRun(run *kafka.Run) {
	if run.Err != nil {
		return
	}
	for i := range run.Records {
		k.apply(Record{run.Records[i].Key, run.Records[i].Value})
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for i := range run.Records {
		k.seen = k.seen || k.token != "" && tokenOf(&run.Records[i]) == k.token
	}
	k.reached, k.denied = run.Next, nil
	close(k.advanced)
	k.advanced = make(chan struct{})
}

func tokenOf(r *kafka.Record) string {
	for _, h := range r.Headers {
		if h.Key == writeHeader {
			return string(h.Value)
		}
	}
	return ""
}

var errClosed = errors.New("schema store is closed")

// Sync implements Store.
func (k *KafkaStore) Sync(ctx context.Context) error {
	ends, err := k.o.Cluster.ListOffsets(ctx, k.o.Topic, []int32{0}, kafka.Latest, kafka.ReadCommitted)
	if err != nil {
		return err
	}
	return k.awaitOffset(ctx, ends[0])
}

// awaitOffset returns when all records below the offset have been applied.
func (k *KafkaStore) awaitOffset(ctx context.Context, end int64) error {
	for {
		k.mu.Lock()
		reached, moved, denied := k.reached, k.advanced, k.denied
		k.mu.Unlock()
		if reached >= end {
			return nil
		}
		if denied != nil {
			return denied
		}
		select {
		case <-moved:
		case <-k.done:
			return errClosed
		case <-ctx.Done():
			return fmt.Errorf("read %s up to %d, now at %d: %w", k.o.Topic, end, reached, context.Cause(ctx))
		}
	}
}

// maxFencedDelay limits the random delay of a fenced writer, so that two writers do not keep
// fencing each other.
const maxFencedDelay = 100 * time.Millisecond

// Write implements Store.
func (k *KafkaStore) Write(ctx context.Context, decide func() ([]Record, error)) error {
	k.writing.Lock()
	defer k.writing.Unlock()
	err := k.write(ctx, decide)
	k.warn(err)
	return err
}

func (k *KafkaStore) write(ctx context.Context, decide func() ([]Record, error)) error {
	defer k.trackToken("")
	if k.isClosed() {
		return errClosed
	}
	for failures := 0; ; {
		token := rand.Text()
		k.trackToken(token)
		err := k.attempt(ctx, token, decide)
		fenced := errors.Is(err, kafka.ErrFenced)
		if err == nil || ctx.Err() != nil || !fenced && !errors.Is(err, errUncertain) {
			return err
		}
		if !fenced {
			failures++
		}
		if failures > uncertainAttempts {
			return err
		}
		if err := k.regainWriter(ctx); err != nil {
			return err
		}
		if k.wasApplied() {
			return nil
		}
	}
}

// warn adds or clears the warning about a missing right, by the result of a write.
func (k *KafkaStore) warn(err error) {
	var denied *kafka.DeniedError
	switch {
	case err == nil:
		k.o.Warnings.Clear(warnDenied, k.o.Topic)
	case errors.As(err, &denied):
		k.o.Warnings.Set(warnDenied, k.o.Topic, "The schema registry cannot store new schemas: "+err.Error())
	}
}

// regainWriter reinitializes the producer after another process has fenced it, and reads what that
// process has written.
func (k *KafkaStore) regainWriter(ctx context.Context) error {
	for failures := 0; ; {
		backoff.Wait(ctx, mrand.N(maxFencedDelay))
		err := k.initWriter(ctx)
		if err == nil {
			err = k.Sync(ctx)
		}
		if !errors.Is(err, kafka.ErrFenced) {
			failures++
		}
		if err == nil || ctx.Err() != nil || failures > uncertainAttempts {
			return err
		}
	}
}

func (k *KafkaStore) isClosed() bool {
	select {
	case <-k.done:
		return true
	default:
		return false
	}
}

// trackToken starts to look for records with the token of a write.
func (k *KafkaStore) trackToken(token string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.token, k.seen = token, false
}

func (k *KafkaStore) wasApplied() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.seen
}

// errUncertain says that nothing was written, or that the outcome is unknown. A writer can be
// fenced any number of times. Other errors are retried a few times: a broker may also return
// INVALID_TXN_STATE or TRANSACTION_ABORTABLE when another writer has ended the transaction.
var errUncertain = errors.New("write failed, or its outcome is unknown")

const uncertainAttempts = 5

// attempt makes one attempt to write.
func (k *KafkaStore) attempt(ctx context.Context, token string, decide func() ([]Record, error)) error {
	if k.producer == nil {
		if err := k.initWriter(ctx); err != nil {
			return fmt.Errorf("%w: %w", errUncertain, err)
		}
	}
	if err := k.Sync(ctx); err != nil {
		return fmt.Errorf("%w: %w", errUncertain, err)
	}
	records, err := decide()
	if err != nil || len(records) == 0 {
		return err
	}
	end, err := k.commit(ctx, token, records)
	if err != nil {
		return err
	}
	return k.awaitOffset(ctx, end)
}

// commit appends records with a token in one transaction, and returns the offset after them.
func (k *KafkaStore) commit(ctx context.Context, token string, records []Record) (int64, error) {
	now := time.Now().UnixMilli()
	out := make([]kafka.Record, len(records))
	for i, r := range records {
		out[i] = kafka.Record{Key: r.Key, Value: r.Value, Timestamp: now, Headers: []kafka.Header{{Key: writeHeader, Value: []byte(token)}}}
	}
	k.producer.Send(k.partition, out)
	err := k.producer.Commit(ctx)
	if err == nil {
		return k.producer.LastOffset(k.partition) + 1, nil
	}
	k.producer = nil // the next write reinitializes the producer, which aborts this transaction
	if kafka.IsTooLarge(err) {
		return 0, fmt.Errorf("%w: %w", errTooLarge, err)
	}
	return 0, fmt.Errorf("write to %s: %w: %w", k.o.Topic, errUncertain, err)
}

// initWriter initializes the producer, which fences all other writers. No other process can write
// until one of them does the same.
func (k *KafkaStore) initWriter(ctx context.Context) error {
	k.producer = nil
	p, err := k.o.Cluster.NewProducer(ctx, kafka.ProducerOptions{TransactionalID: k.o.Topic + "-writer", TransactionTimeout: transactionTimeout})
	if err != nil {
		return fmt.Errorf("initialize the writer of %s: %w", k.o.Topic, err)
	}
	k.producer = p
	return k.repair(ctx)
}
