// SPDX-License-Identifier: Apache-2.0

package store

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"slices"

	"github.com/connectd/connectd/internal/recordbatch"
)

// Open opens or creates the log in o.Dir, repairs what a kill left behind and starts background
// maintenance. ctx only applies to opening. Errors: InUseError, DamageError, a format of a
// newer version, and file system errors.
func Open(ctx context.Context, o Options) (s *Store, err error) {
	o, err = o.withDefaults()
	if err != nil {
		return nil, err
	}
	if err := o.FS.MkdirAll(o.Dir); err != nil {
		return nil, fmt.Errorf("create broker directory: %w", err)
	}
	lock, err := lockDir(o.Dir)
	if err != nil {
		return nil, err
	}
	made := newStore(o, lock)
	defer func() {
		if s == nil {
			err = errors.Join(err, made.release())
		}
	}()
	if err := made.recover(ctx); err != nil {
		return nil, fmt.Errorf("open broker log in %s: %w", o.Dir, err)
	}
	if o.TickEvery > 0 {
		run, stop := context.WithCancel(context.WithoutCancel(ctx))
		made.stop = stop
		made.tasks.Go(func() { made.background(run) })
		made.tasks.Go(func() { made.syncLoop(run) })
	}
	return made, nil
}

func newStore(o Options, lock io.Closer) *Store {
	s := &Store{
		o: o, configKeys: configKeys(o), lock: lock, failed: make(chan struct{}), syncWanted: make(chan struct{}, 1), stop: func() {},
		topics: map[string]*topic{}, topicIDs: map[TopicID]*topic{}, logs: map[uint32]*Log{},
		txns: map[string]*txn{}, txnPIDs: map[int64]*txn{}, groups: map[string]*group{}, members: map[string][]byte{}, fenced: map[string]bool{},
	}
	s.wal.fs, s.wal.dir, s.wal.limit = o.FS, o.Dir, o.SegmentBytes
	return s
}

// release closes the files and frees the directory.
func (s *Store) release() error {
	var err error
	for _, g := range s.wal.list() {
		err = errors.Join(err, g.close())
	}
	return errors.Join(err, s.lock.Close())
}

// recover restores the state from the log on disk. It runs before the store is shared.
func (s *Store) recover(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	names, err := s.o.FS.List(s.o.Dir)
	if err != nil {
		return fmt.Errorf("list broker directory: %w", err)
	}
	var bases []int64
	for _, name := range names {
		if base, ok := parseSegmentName(name); ok {
			bases = append(bases, base)
		}
	}
	slices.Sort(bases)
	version, err := checkFormat(s.o.FS, s.o.Dir, len(bases) > 0)
	if err != nil {
		return err
	}
	r := recovery{s: s}
	found, err := r.loadNewest(bases)
	if err != nil {
		return err
	}
	if version < formatVersion {
		if err := markFormat(s.o.FS, s.o.Dir); err != nil {
			return err
		}
	}
	if !found {
		return s.create()
	}
	if err := r.loadSealed(ctx, bases); err != nil {
		return err
	}
	return r.finish()
}

// create initializes an empty log.
func (s *Store) create() error {
	var id [16]byte
	if _, err := rand.Read(id[:]); err != nil {
		return err
	}
	s.clusterID = base64.RawURLEncoding.EncodeToString(id[:])
	s.boot = s.o.BootID()
	return s.wal.begin(s.snapshot(), s.o.Crash)
}

// recovery is the state of opening an existing log.
type recovery struct {
	s              *Store
	head           int64        // base of the newest segment
	sealed         []sealedSize // older segments that must exist
	closed         bool         // the last entry read is that of a clean shutdown
	unexpectedTail bool         // the log ended in something other than the partial write of a kill
	hasGaps        bool         // a repair has replaced a part of the newest segment by a gap
}

// loadNewest loads the newest segment that has a complete snapshot. A newer segment without one
// is left over from an interrupted roll and is removed. It returns false if no segment contains
// anything.
func (r *recovery) loadNewest(bases []int64) (bool, error) {
	for i, tries := len(bases)-1, 0; i >= 0; i, tries = i-1, tries+1 {
		g, err := openSegment(r.s.o.FS, r.s.o.Dir, bases[i], false)
		if err != nil {
			return false, err
		}
		r.s.wal.setSegments([]*segment{g})
		end, err := r.replay(g)
		if err != nil {
			return false, err
		}
		if end > g.base {
			r.head = g.base
			return true, r.truncateTail(g, end)
		}
		if err := g.checkTail(g.base); err != nil {
			return false, err
		}
		if tries > 0 {
			return false, &DamageError{File: g.path, Offset: 0, Reason: "segment does not begin with a snapshot"}
		}
		r.s.wal.setSegments(nil)
		if err := errors.Join(g.close(), r.s.o.FS.Remove(g.path)); err != nil {
			return false, fmt.Errorf("remove incomplete segment: %w", err)
		}
	}
	if len(bases) > 0 && bases[0] != 0 {
		return false, &DamageError{File: filepath.Join(r.s.o.Dir, segmentName(bases[0])), Offset: 0, Reason: "first segment does not begin with a snapshot"}
	}
	return false, nil
}

// replay applies the entries of the newest segment and returns the position where they end.
func (r *recovery) replay(g *segment) (int64, error) {
	w := &r.s.wal
	w.active, w.index = g, newSegmentIndex()
	return g.scan(g.base, func(e entry) error {
		if (e.pos == g.base) != (e.typ == entrySnapshot) {
			return &DamageError{File: g.path, Offset: e.pos - g.base, Reason: "a snapshot is expected at the start of a segment, and only there"}
		}
		w.end = e.end()
		r.closed = e.typ == entryClosed
		if err := r.apply(g, e); err != nil {
			return &DamageError{File: g.path, Offset: e.pos - g.base, Reason: err.Error()}
		}
		return nil
	})
}

// apply applies an entry to the state in the same way as when it was written.
func (r *recovery) apply(g *segment, e entry) (err error) {
	s, d := r.s, decoder{b: e.body}
	switch e.typ {
	case entrySnapshot:
		g.head = headerSize + int64(len(e.body))
		r.sealed, err = s.loadSnapshot(e.body)
		return err
	case entryAppend:
		r.applyAppend(e)
		return nil
	case entryGap:
		r.hasGaps = true
		return nil
	case entryEnd:
		end, err := decodeEnd(e.body)
		if err != nil {
			return err
		}
		s.indexMarkers(end, e.pos, headerSize+len(e.body))
		s.applyEnd(end)
		return nil
	case entryRewrite:
		rewrite, err := decodeRewrite(e.body)
		if err != nil {
			return err
		}
		s.applyRewrite(rewrite, e.pos)
		return nil
	case entryProducer:
		s.applyProducer(decodeProducer(&d))
	case entryProducerIDs:
		s.pidLimit = d.i64()
		s.nextPID = s.pidLimit
	case entryOffsets:
		s.applyGroup(decodeGroup(&d), 0)
	case entryTopic:
		if topic := decodeTopic(&d); !d.bad {
			s.applyTopic(topic)
		}
	case entryTopicDeleted:
		var id TopicID
		copy(id[:], d.take(len(id)))
		s.applyTopicDeleted(id)
	case entryLogStart:
		id, offset := d.u32(), d.i64()
		if l := s.logs[id]; l != nil {
			l.applyStart(offset)
		}
	case entryCleaned:
		s.applyCleaned(decodeCleaned(&d))
	case entryDrop:
		base := d.i64()
		r.sealed = slices.DeleteFunc(r.sealed, func(z sealedSize) bool { return z.base == base })
	default:
		s.applyState(e.typ, &d)
	}
	return d.done()
}

// applyState applies an entry about producers, group members or ages.
func (s *Store) applyState(typ entryType, d *decoder) {
	switch typ {
	case entryFence:
		s.applyFence()
	case entryBoot:
		s.boot = d.str()
	case entryTxn:
		if txn := decodeTxn(d); !d.bad {
			s.applyTxn(txn)
		}
	case entryMembers:
		s.applyMembers(decodeMembers(d))
	case entryAges:
		s.applyAges(decodeAges(d))
	}
}

func (r *recovery) applyAppend(e entry) {
	l := r.s.logs[binary.LittleEndian.Uint32(e.body)]
	if l == nil {
		return
	}
	b := recordbatch.Parse(e.body[4:])
	l.appended(b, e.pos, headerSize+len(e.body), spanAppend)
	l.updateProducer(b, r.s.nowMs())
	if t := r.s.txnPIDs[b.ProducerID]; t != nil && b.Transactional() {
		// Format 1 has no entry for the beginning of a transaction.
		t.begin(r.s.nowMs())
		t.addBatch(l, b.Base)
	}
	l.updateLastStable()
}

// truncateTail removes an incomplete write from the end of the newest segment.
func (r *recovery) truncateTail(g *segment, end int64) error {
	r.s.wal.written.Store(end)
	size := end - g.base
	if size == g.size {
		return nil
	}
	if err := g.checkTail(end); err != nil {
		return err
	}
	tail, err := g.tail(end)
	if err != nil {
		return err
	}
	r.unexpectedTail = !isPartialEntry(tail)
	r.s.o.Log.Info("broker log: truncated an incomplete write at its end", "segment", g.path, "offset", size, "bytes", g.size-size)
	r.s.o.Crash(crashRecoverBeforeCut)
	if err := g.file.Truncate(size); err != nil {
		return fmt.Errorf("truncate incomplete write in %s: %w", g.path, err)
	}
	g.size, r.closed = size, false
	return nil
}

// loadSealed opens the sealed segments, loads their spans and removes segments that were
// dropped.
func (r *recovery) loadSealed(ctx context.Context, bases []int64) error {
	s := r.s
	list := []*segment{s.wal.active}
	for _, z := range r.sealed {
		if err := ctx.Err(); err != nil {
			return err
		}
		name := segmentName(z.base)
		if !slices.Contains(bases, z.base) {
			return &DamageError{File: filepath.Join(s.o.Dir, name), Offset: -1, Reason: "segment is missing"}
		}
		g, err := openSegment(s.o.FS, s.o.Dir, z.base, false)
		if err != nil {
			return err
		}
		list = append(list, g)
		slices.SortFunc(list, func(a, b *segment) int { return cmp.Compare(a.base, b.base) })
		s.wal.setSegments(slices.Clone(list))
		if g.size != z.size {
			return &DamageError{File: g.path, Offset: -1, Reason: fmt.Sprintf("segment has %d bytes, expected %d", g.size, z.size)}
		}
	}
	if err := r.loadSpans(); err != nil {
		return err
	}
	for _, base := range bases {
		if base >= r.head || slices.ContainsFunc(r.sealed, func(z sealedSize) bool { return z.base == base }) {
			continue
		}
		if err := removeSegment(s.o.FS, filepath.Join(s.o.Dir, segmentName(base))); err != nil {
			return err
		}
	}
	return nil
}

// loadSpans adds the live spans of the sealed segments before those of the active segment.
func (r *recovery) loadSpans() error {
	s := r.s
	older := map[*Log][]span{}
	for _, g := range s.wal.list() {
		if g == s.wal.active {
			continue
		}
		spans, err := sealedSpans(s.o.FS, g)
		if err != nil {
			return err
		}
		for _, sp := range spans {
			l := s.logs[sp.log]
			if l == nil || sp.last() < l.start || isReplaced(l.replaced, sp.span) {
				continue
			}
			older[l] = append(older[l], sp.span)
			l.size += int64(sp.bytes)
			g.live.Add(int64(sp.bytes))
		}
	}
	for l, spans := range older {
		l.spans = append(spans, l.spans...)
		sortSpans(l.spans)
	}
	return nil
}

// finish ends open transactions where needed and makes everything that was read durable.
func (r *recovery) finish() error {
	s := r.s
	if r.hasGaps {
		s.skipLostOffsets()
	}
	s.o.Crash(crashRecoverBeforeAbort)
	boot := s.o.BootID()
	aborted, err := r.abort(!r.closed && (boot == "" || boot != s.boot || r.unexpectedTail))
	if err != nil {
		return err
	}
	if err := r.recordBoot(boot); err != nil {
		return err
	}
	if err := s.wal.flush(); err != nil {
		return s.fail(err)
	}
	s.o.Crash(crashRecoverBeforeSync)
	// What was read may still be only in the page cache: it must be durable before anyone
	// learns of it.
	if err := s.wal.active.file.Sync(); err != nil {
		return s.fail(fmt.Errorf("sync segment %s: %w", s.wal.active.path, err))
	}
	s.wal.markDurable(s.wal.end)
	s.applyDurableEnds()
	if aborted > 0 {
		s.o.Log.Info("broker log: aborted open transactions", "count", aborted)
	}
	return nil
}

// skipLostOffsets ensures that no offset lost in a repair is assigned again: a group that has
// committed it would never read the new record. The caller holds mu.
func (s *Store) skipLostOffsets() {
	for _, l := range s.logs {
		if lost := l.committed - l.end; lost <= 0 || lost > math.MaxInt32 { // no gap is that large
			continue
		}
		l.mu.Lock()
		l.end = l.committed
		l.updateLastStableLocked()
		l.mu.Unlock()
	}
}

// abort aborts the open transactions that nobody can continue: those of local producers, and
// all of them if writes may be lost. None are lost after a clean shutdown, or if the machine
// has not been rebooted, since the operating system still has everything it was given.
//
// If writes may be lost, all transactional producers are fenced: their last batches may not
// have reached the disk, and a client that continued regardless would commit half of its
// transaction.
func (r *recovery) abort(lost bool) (count int, err error) {
	s := r.s
	all := s.sortedTxns()
	if lost && slices.ContainsFunc(all, func(t *txn) bool { return !t.Fenced }) {
		if _, err := s.put(entryFence, nil); err != nil {
			return 0, err
		}
		s.applyFence()
	}
	for _, t := range all {
		if lost && !t.Local {
			s.fenced[t.Name] = true
		}
		if t.state != TxnOngoing || !lost && !t.Local {
			continue
		}
		if _, err := s.appendEnd(t, false, true); err != nil {
			return 0, err
		}
		count++
	}
	return count, nil
}

// recordBoot writes the current boot id to the log, after everything that the previous boot may
// have lost has been handled.
func (r *recovery) recordBoot(id string) error {
	s := r.s
	if id == s.boot {
		return nil
	}
	var e encoder
	e.str(id)
	if _, err := s.put(entryBoot, e.b); err != nil {
		return err
	}
	s.boot = id
	return nil
}

// applyFence fences all transactional ids. The caller holds mu.
func (s *Store) applyFence() {
	for _, t := range s.txns {
		t.fence()
	}
}
