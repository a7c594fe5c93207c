// SPDX-License-Identifier: Apache-2.0

package state

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"time"

	"github.com/connectd/connectd/internal/engine/state/changelog"
	"github.com/connectd/connectd/internal/engine/state/extsort"
	"github.com/connectd/connectd/internal/engine/state/layer"
)

// restoreBytes is the batch size of changelog records that are applied to a store.
const restoreBytes = 4 << 20

// errDiverged means that a local store does not belong to the current changelog.
var errDiverged = errors.New("changelog has diverged from the local store")

// errFound ends a replay early, after the record in question has been found.
var errFound = errors.New("found")

// restore restores one table up to the end of its changelog.
type restore struct {
	*Table
	step       Step
	log        Changelog
	start, end int64
}

func (r *restore) run(ctx context.Context) error {
	var err error
	r.start, r.end, err = r.log.Bounds(ctx, r.topic, r.partition)
	if err != nil {
		return r.wrap("find the changelog of the", err)
	}
	known, err := r.fromLocal(ctx)
	if err != nil {
		return r.wrap("restore", err)
	}
	if r.store != nil {
		return nil
	}
	return r.fromStart(ctx, known)
}

// fromLocal uses the local store if it is valid, and applies the remaining changelog. Otherwise it leaves
// r.store nil. In both cases it returns the latest commit that the local store knows of.
func (r *restore) fromLocal(ctx context.Context) (known position, err error) {
	local, known, err := r.openLocal()
	if errors.Is(err, errNoLocal) {
		return known, nil
	}
	if err == nil {
		err = r.check(known)
	}
	if err == nil {
		err = r.verify(ctx, local.position())
	}
	if err == nil {
		err = r.replay(ctx, local, local.position().last)
	}
	if err == nil && local.position().owner != local.position().Incarnation {
		err = fmt.Errorf("%w: it does not contain the owner", errLocal)
	}
	if err == nil {
		r.store = local
		return known, nil
	}
	if local != nil {
		err = errors.Join(err, local.close())
	}
	if !errors.Is(err, errDiverged) && !errors.Is(err, errLocal) {
		return known, err
	}
	r.tables.o.Log.Info("restoring state from the whole changelog",
		slog.String("connector", r.tables.o.Connector), slog.String("transform", r.step.Alias),
		slog.String("topic", r.topic), slog.Int("partition", int(r.partition)), slog.Any("error", err))
	return known, nil
}

// check reports whether the local store is consistent with the bounds of the changelog, and recent enough.
func (r *restore) check(known position) error {
	switch age := time.Duration(r.tables.now()-known.at) * time.Millisecond; {
	case known.last < r.start:
		return fmt.Errorf("%w: it ends at offset %d, but the changelog starts at %d", errLocal, known.last, r.start)
	case known.last >= r.end:
		return fmt.Errorf("%w: it ends at offset %d, but the changelog ends at %d", errLocal, known.last, r.end)
	case age > r.tables.o.MaxAge:
		return fmt.Errorf("%w: it is %v old", errLocal, age.Round(time.Second))
	}
	return nil
}

// verify checks that the changelog continues the local store: from the store's last record on there must
// be a checkpoint that includes all its commits. That is this record itself, if its offset was known, or
// a later one that has replaced it.
func (r *restore) verify(ctx context.Context, p position) error {
	_, err := r.log.Replay(ctx, r.topic, r.partition, p.last, func(_ int64, key, value []byte) error {
		if len(key) != 1 || key[0] != changelog.TagCheckpoint {
			return nil
		}
		h, err := changelog.DecodeCheckpoint(value)
		switch {
		case err != nil || h.Incarnation != p.Incarnation:
			return errDiverged
		case h.Commits < p.Commits:
			return nil
		}
		return errFound
	})
	if err == nil {
		return errDiverged
	}
	if errors.Is(err, errFound) {
		return nil
	}
	return err
}

// fromStart restores an empty store from the whole changelog. If that fails, the next start puts back the
// previous local store.
func (r *restore) fromStart(ctx context.Context, known position) (err error) {
	s, err := r.newStore()
	if err != nil {
		return r.wrap("open", err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.close())
		}
	}()
	if err := r.replayAll(ctx, s); err != nil {
		return r.wrap("restore", err)
	}
	if err := r.validate(s.position(), known); err != nil {
		return err
	}
	if s.position().owner == 0 {
		if err := r.begin(s); err != nil {
			return r.wrap("begin", err)
		}
	}
	r.store = s
	return r.removeOldLocal()
}

// validate checks that the restored state matches the connector's offsets.
func (r *restore) validate(p, known position) error {
	hasOffsets := r.tables.o.ownership(r.Table.step).HasOffsets(r.partition)
	switch {
	case p.owner == 0 && p.last >= 0:
		return r.refuse(ErrCorrupt, "records without an owner", "", hintOther)
	case p.owner == 0 && hasOffsets && !r.step.AllowEmpty:
		return r.refuse(ErrMissing, "", "", "restore the topic, or "+r.resetHint()+fmt.Sprintf("; if the transform is new, set transforms.%s.state.missing=empty to start with empty state", r.step.Alias))
	case p.owner == 0:
		return nil
	case p.Incarnation != p.owner:
		return r.refuse(ErrCorrupt, "records of another incarnation", changelog.IncarnationText(p.owner), hintOther)
	case hasOffsets && p.Incarnation == known.Incarnation && p.Commits < known.Commits:
		return r.refuse(ErrShorter, fmt.Sprintf("commit %d", p.Commits), fmt.Sprintf("commit %d", known.Commits), "restore the topic, or "+r.resetHint())
	}
	return nil
}

// begin generates the incarnation of an empty changelog.
func (r *restore) begin(s store) error {
	var b [8]byte
	if _, err := io.ReadFull(r.tables.o.Rand, b[:]); err != nil {
		return fmt.Errorf("generate incarnation: %w", err)
	}
	p := position{Checkpoint: changelog.EmptyCheckpoint, last: -1, at: r.tables.now()}
	p.Incarnation = max(binary.BigEndian.Uint64(b[:]), 1)
	p.owner = p.Incarnation
	return s.apply(layer.NewOverlay(false), p)
}

// replay applies the changelog to a store, starting at an offset.
func (r *restore) replay(ctx context.Context, s store, from int64) error {
	l := loader{restore: r, store: s, pending: layer.NewOverlay(false), pos: s.position()}
	if err := l.replay(ctx, from); err != nil {
		return err
	}
	return l.flush()
}

// replayAll applies the whole changelog to an empty store.
func (r *restore) replayAll(ctx context.Context, s store) error {
	d, ok := s.(*diskStore)
	if !ok || r.start == r.end {
		return r.replay(ctx, s, r.start)
	}
	return d.restore(ctx, 2*int(r.tables.o.BufferBytes), func(sorter *extsort.Sorter) (position, error) {
		l := loader{restore: r, store: s, pending: layer.NewOverlay(false), pos: s.position(), sorter: sorter}
		err := l.replay(ctx, r.start)
		l.pos.at = l.tables.now()
		return l.pos, err
	})
}

// loader applies changelog records to a store in batches.
type loader struct {
	*restore
	store   store
	pending *layer.Overlay
	sorter  *extsort.Sorter // takes the changes instead of pending, if it is not nil
	pos     position
	// refused is the reason why the records so far cannot be used; a later reset clears it.
	refused error
}

func (l *loader) replay(ctx context.Context, from int64) error {
	if _, err := l.log.Replay(ctx, l.topic, l.partition, from, l.record); err != nil {
		return err
	}
	return l.refused
}

func (l *loader) record(offset int64, key, value []byte) error {
	l.tables.crash(CrashDuringRestore)
	if err := changelog.CheckKey(key); err != nil {
		return l.refuse(err, "", "", hintOther)
	}
	if err := l.apply(key, value); err != nil {
		return err
	}
	l.pos.last = offset
	if l.pending.Size() < restoreBytes {
		return nil
	}
	return l.flush()
}

func (l *loader) apply(key, value []byte) (err error) {
	switch key[0] {
	case changelog.TagOwner:
		return l.applyOwner(value)
	case changelog.TagReset:
		return l.applyReset(value)
	case changelog.TagCheckpoint:
		l.pos.Checkpoint, err = changelog.DecodeCheckpoint(value)
		if err != nil {
			return l.refuse(err, "", "", hintOther)
		}
		return nil
	}
	if l.sorter != nil {
		return l.sorter.Add(key, value)
	}
	l.pending.Set(l.tables.hasher, key, value)
	return nil
}

func (l *loader) applyOwner(value []byte) error {
	own, err := changelog.DecodeOwner(value)
	if err != nil {
		return l.refuse(err, "", "", hintOther)
	}
	l.pos.owner, _ = own.ParseIncarnation() // decoding has checked it
	l.refused = l.checkOwner(own)
	return nil
}

// applyReset clears the state: the changelog starts over at a reset record.
func (l *loader) applyReset(value []byte) error {
	incarnation, err := changelog.DecodeReset(value)
	if err != nil {
		return l.refuse(err, "", "", hintOther)
	}
	l.refused = nil
	l.pending.Clear()
	l.pos.Checkpoint, l.pos.owner = changelog.EmptyCheckpoint, incarnation
	l.pos.Incarnation = incarnation
	if l.sorter != nil {
		return l.sorter.Clear()
	}
	return nil
}

func (l *loader) flush() error {
	if l.refused != nil { // only a reset can follow, or the refusal
		l.pending.Reset()
		return nil
	}
	l.pos.at = l.tables.now()
	if err := l.store.apply(l.pending, l.pos); err != nil {
		return err
	}
	l.pending.Reset()
	return nil
}

func (r *restore) checkOwner(found changelog.Owner) error {
	want := r.tables.o.owner(r.Table.step)
	if found.Group != want.Group || found.Connector != want.Connector || found.Step != want.Step {
		return r.refuse(ErrOwner, found.Name(), want.Name(),
			"configure another state.name for the transform, or another group.id for the worker")
	}
	if found.Version != want.Version {
		return r.refuse(ErrSpecVersion, fmt.Sprintf("%q", found.Version), fmt.Sprintf("%q", want.Version),
			"restore the previous settings, or "+r.resetHint())
	}
	return nil
}

const hintOther = "configure another state.name, or delete the topic if it is not needed"

// resetHint says how to start with empty state.
func (r *restore) resetHint() string {
	return fmt.Sprintf("stop the connector and run `connectd state reset %[1]s` to continue with empty state, or DELETE /connectors/%[1]s/offsets to read the input again",
		r.tables.o.Connector)
}

func (r *restore) refuse(reason error, found, want, hint string) error {
	return &RefusedError{
		Reason: reason, Step: r.step.Alias, Topic: r.topic, Partition: r.partition,
		Found: found, Want: want, Hint: hint,
	}
}

// checkOffsets refuses state without the offsets of the input that it was built from: the task would read that input again,
// and count it twice. A table that no record has reached needs none.
func (r *restore) checkOffsets() error {
	lacks := r.tables.o.ownership(r.Table.step).LacksOffsets
	if lacks == nil || !lacks(r.partition) {
		return nil
	}
	used, err := r.used()
	if err != nil || !used {
		return err
	}
	return r.refuse(ErrNoOffsets, "", "", fmt.Sprintf("they were deleted or have expired, and records that are read again would count twice. Stop the connector. Then set the offsets "+
		"with PATCH /connectors/%[1]s/offsets?state=keep if you know them, or clear the state with DELETE /connectors/%[1]s/offsets, which computes and writes all results again. "+
		"If the input has none of the earlier records, set state.offsets.missing=keep", r.tables.o.Connector))
}

// used reports whether the store has a value, a timer or a stream time.
func (t *Table) used() (bool, error) {
	if t.store.position().Stream != math.MinInt64 {
		return true, nil
	}
	if m, ok := t.store.(*memoryStore); ok {
		return m.data.Size() > 0, nil
	}
	c, err := t.store.cursor(nil)
	if err != nil {
		return false, t.wrap("scan", err)
	}
	var keys layer.Merged // passes over deleted ones
	keys.Open(nil, nil, c, nil)
	keys.Seek([]byte{changelog.TagTimer})
	found := keys.Key() != nil
	if err := c.Close(); err != nil {
		return false, t.wrap("scan", err)
	}
	return found, nil
}
