// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/connectd/connectd/internal/recordbatch"
)

// Store is an open log directory. All methods may be called concurrently.
//
// Locks are acquired in this order: cleanMu, wal.syncMu, mu, topicMu, Log.mu.
type Store struct {
	o          Options
	configKeys []ConfigKey
	clusterID  string
	boot       string // boot id recorded in the log
	lock       io.Closer

	failOnce sync.Once
	failed   chan struct{}
	err      atomic.Pointer[Error]

	// mu orders the entries of the log and guards all state derived from them, unless a field
	// says otherwise.
	mu     sync.Mutex
	closed bool
	wal    wal

	topicMu  sync.RWMutex // mu is held as well to change the maps
	topics   map[string]*topic
	topicIDs map[TopicID]*topic

	logs          map[uint32]*Log
	nextLog       uint32
	nextPID       int64
	pidLimit      int64 // producer ids below this one are reserved in the log
	txns          map[string]*txn
	txnPIDs       map[int64]*txn
	groups        map[string]*group
	members       map[string][]byte // by group; see SaveMembers
	offsets       int               // over all groups
	producerCount int               // over all partitions
	// memberBytes is the size of members.
	memberBytes int
	fenced      map[string]bool // see FencedProducers

	// ending are the transaction ends that are in the log but not yet known to be durable, in
	// log order.
	ending []*endOp

	checker recordbatch.Checker

	cleanMu sync.Mutex // held during a round of retention and compaction
	cleaned atomic.Int64
	dropped atomic.Int64

	syncWanted chan struct{} // wakes syncLoop
	stop       context.CancelFunc
	tasks      sync.WaitGroup
	nextIdle   int64 // time in ms at which idle producers are expired next
}

// Failed is closed when the store has entered its failed state; see Err.
func (s *Store) Failed() <-chan struct{} { return s.failed }

// Err returns why the store has failed, or nil.
func (s *Store) Err() error {
	if e := s.err.Load(); e != nil {
		return e
	}
	return nil
}

// fail enters the permanent failed state and returns its error.
func (s *Store) fail(cause error) error {
	s.failOnce.Do(func() {
		s.err.Store(&Error{Code: CodeStorage, Err: fmt.Errorf("broker store failed: %w", cause)})
		close(s.failed)
	})
	return s.Err()
}

// FencedProducers returns the number of transactional ids (without those of local producers)
// that Open has fenced because their last writes may be lost, and whose clients have not yet
// reinitialized.
func (s *Store) FencedProducers() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.fenced)
}

// ClusterID returns the cluster id, which was generated when the log was created; 22
// characters.
func (s *Store) ClusterID() string { return s.clusterID }

// usable returns an error if the store has failed or is closed. The caller holds mu.
func (s *Store) usable() error {
	if err := s.Err(); err != nil {
		return err
	}
	if s.closed {
		return &Error{Code: CodeStorage, Err: ErrClosed}
	}
	return nil
}

func (s *Store) nowMs() int64 { return s.o.Now().UnixMilli() }

// update runs fn under mu, unless the store has failed or is closed.
func (s *Store) update(fn func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return err
	}
	return fn()
}

// commit runs fn under mu and returns when the entries it appended are durable.
func (s *Store) commit(fn func() error) error {
	var pos int64
	err := s.update(func() error {
		err := fn()
		pos = s.wal.end
		return err
	})
	if err != nil {
		return err
	}
	return s.syncTo(pos)
}

// put appends an entry and returns its position. It may seal the segment first, and the next
// one begins with a snapshot; callers therefore apply the entry to the state only after put.
// The caller holds mu.
func (s *Store) put(t entryType, body []byte) (int64, error) {
	if err := s.makeRoom(headerSize + len(body)); err != nil {
		return 0, err
	}
	pos, err := s.wal.put(t, body)
	if err != nil {
		return 0, s.fail(err)
	}
	return pos, nil
}

// makeRoom seals the active segment if it cannot take size more bytes. The caller holds mu.
func (s *Store) makeRoom(size int) error {
	if !s.wal.full(size) {
		return nil
	}
	return s.roll()
}

// roll seals the active segment and starts the next one. The caller holds mu.
func (s *Store) roll() error {
	if err := s.wal.seal(); err != nil {
		return s.fail(err)
	}
	// The snapshot must include all transaction ends of the sealed segment.
	s.applyDurableEnds()
	if err := writeSidecar(s.o.FS, s.wal.active, s.wal.index.spans); err != nil {
		return s.fail(err)
	}
	if err := s.wal.begin(s.snapshot(), s.o.Crash); err != nil {
		return s.fail(err)
	}
	return nil
}

// Flush hands everything appended before the call to the operating system, so that it survives
// the process, but not a power failure. acks=1 waits for it.
func (s *Store) Flush() error {
	return s.update(func() error {
		if err := s.wal.flush(); err != nil {
			return s.fail(err)
		}
		return nil
	})
}

// Sync returns when everything appended before the call is on stable storage. Concurrent calls
// share one sync.
func (s *Store) Sync(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return s.commit(func() error { return nil })
}

// syncTo returns when the log is durable up to pos. A caller that had to wait for syncMu often
// finds its entries already synced by the previous holder.
func (s *Store) syncTo(pos int64) error {
	if s.wal.durable.Load() >= pos {
		return s.Err()
	}
	s.wal.syncMu.Lock()
	defer s.wal.syncMu.Unlock()
	if s.wal.durable.Load() >= pos {
		return s.Err()
	}
	var reached int64
	var active *segment
	err := s.update(func() error {
		if err := s.wal.flush(); err != nil {
			return s.fail(err)
		}
		reached, active = s.wal.end, s.wal.active
		return nil
	})
	if err != nil {
		return err
	}
	if err := active.file.Sync(); err != nil {
		return s.fail(fmt.Errorf("sync segment %s: %w", active.path, err))
	}
	s.wal.syncs.Add(1)
	s.wal.markDurable(reached)
	return nil
}

// Close syncs the log and releases the directory. Open transactions continue after the next
// Open, except those of local producers. Close is idempotent and returns the error of a failed
// store.
func (s *Store) Close() error {
	s.stop()
	s.tasks.Wait()
	s.cleanMu.Lock()
	defer s.cleanMu.Unlock()
	err := s.commit(func() error {
		_, err := s.put(entryClosed, nil)
		return err
	})
	if errors.Is(err, ErrClosed) {
		return s.Err()
	}
	s.wal.syncMu.Lock()
	defer s.wal.syncMu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return s.Err()
	}
	s.closed = true
	for _, l := range s.logs {
		l.notify()
	}
	return errors.Join(err, s.release())
}

// background runs maintenance until ctx ends.
func (s *Store) background(ctx context.Context) {
	tick := time.NewTicker(s.o.TickEvery)
	defer tick.Stop()
	clean := time.NewTicker(s.o.CleanEvery)
	defer clean.Stop()
	for {
		var err error
		select {
		case <-ctx.Done():
			return
		case <-s.failed:
			return
		case <-tick.C:
			err = errors.Join(s.Tick(ctx), s.Sync(ctx))
		case <-clean.C:
			err = s.maintain(ctx, false)
		}
		if err != nil && ctx.Err() == nil && s.Err() == nil {
			s.o.Warnings.Note(warnMaintenance, "log", "The embedded broker could not maintain its log, so it may grow and transactions may not time out. Check the disk: "+err.Error())
		}
	}
}
