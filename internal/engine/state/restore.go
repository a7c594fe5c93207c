// SPDX-License-Identifier: Apache-2.0

package state

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"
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
	if err == nil && local.position().owner != local.position().incarnation {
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
		if len(key) != 1 || key[0] != tagCheckpoint {
			return nil
		}
		h, err := decodeCheckpoint(value)
		switch {
		case err != nil || h.incarnation != p.incarnation:
			return errDiverged
		case h.commits < p.commits:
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
	case p.incarnation != p.owner:
		return r.refuse(ErrCorrupt, "records of another incarnation", incarnationText(p.owner), hintOther)
	case hasOffsets && p.incarnation == known.incarnation && p.commits < known.commits:
		return r.refuse(ErrShorter, fmt.Sprintf("commit %d", p.commits), fmt.Sprintf("commit %d", known.commits), "restore the topic, or "+r.resetHint())
	}
	return nil
}

// begin generates the incarnation of an empty changelog.
func (r *restore) begin(s store) error {
	var b [8]byte
	if _, err := io.ReadFull(r.tables.o.Rand, b[:]); err != nil {
		return fmt.Errorf("generate incarnation: %w", err)
	}
	p := position{checkpoint: emptyCheckpoint, last: -1, at: r.tables.now()}
	p.incarnation = max(binary.BigEndian.Uint64(b[:]), 1)
	p.owner = p.incarnation
	return s.apply(newOverlay(false), p)
}

// replay applies the changelog to a store, starting at an offset.
func (r *restore) replay(ctx context.Context, s store, from int64) error {
	l := loader{restore: r, store: s, pending: newOverlay(false), pos: s.position()}
	if err := l.replay(ctx, from); err != nil {
		return err
	}
	return l.flush()
}

// replayAll applies the whole changelog to an empty store.
func (r *restore) replayAll(ctx context.Context, s store) (err error) {
	d, ok := s.(*diskStore)
	if !ok || r.start == r.end {
		return r.replay(ctx, s, r.start)
	}
	l := loader{restore: r, store: s, pending: newOverlay(false), pos: s.position(), disk: newDiskRestore(d, 2*int(r.tables.o.BufferBytes))}
	defer func() { err = errors.Join(err, l.disk.close()) }()
	if err := l.replay(ctx, r.start); err != nil {
		return err
	}
	l.pos.at = l.tables.now()
	return l.disk.finish(ctx, l.pos)
}

// loader applies changelog records to a store in batches.
type loader struct {
	*restore
	store   store
	pending *overlay
	disk    *diskRestore // takes the changes instead of pending, if it is not nil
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
	if err := checkKey(key); err != nil {
		return l.refuse(err, "", "", hintOther)
	}
	if err := l.apply(key, value); err != nil {
		return err
	}
	l.pos.last = offset
	if l.pending.size < restoreBytes {
		return nil
	}
	return l.flush()
}

func (l *loader) apply(key, value []byte) (err error) {
	switch key[0] {
	case tagOwner:
		return l.applyOwner(value)
	case tagReset:
		return l.applyReset(value)
	case tagCheckpoint:
		l.pos.checkpoint, err = decodeCheckpoint(value)
		if err != nil {
			return l.refuse(err, "", "", hintOther)
		}
		return nil
	}
	if l.disk != nil {
		return l.disk.add(key, value)
	}
	v := tombstone
	if value != nil {
		v = l.pending.newValue(value)
	}
	_, old := l.pending.write(l.tables.hash(key[0], key[1:]), key[0], key[1:], v)
	l.pending.freeValue(old)
	return nil
}

func (l *loader) applyOwner(value []byte) error {
	own, err := decodeOwner(value)
	if err != nil {
		return l.refuse(err, "", "", hintOther)
	}
	l.pos.owner, _ = own.incarnation() // decoding has checked it
	l.refused = l.checkOwner(own)
	return nil
}

// applyReset clears the state: the changelog starts over at a reset record.
func (l *loader) applyReset(value []byte) error {
	incarnation, err := decodeReset(value)
	if err != nil {
		return l.refuse(err, "", "", hintOther)
	}
	l.refused = nil
	l.pending.reset()
	l.pending.clears = true
	l.pos.checkpoint, l.pos.owner = emptyCheckpoint, incarnation
	l.pos.incarnation = incarnation
	if l.disk != nil {
		return l.disk.clear()
	}
	return nil
}

func (l *loader) flush() error {
	if l.refused != nil { // only a reset can follow, or the refusal
		l.pending.reset()
		return nil
	}
	l.pos.at = l.tables.now()
	if err := l.store.apply(l.pending, l.pos); err != nil {
		return err
	}
	l.pending.reset()
	return nil
}

func (r *restore) checkOwner(found owner) error {
	want := r.tables.o.owner(r.Table.step)
	if found.Group != want.Group || found.Connector != want.Connector || found.Step != want.Step {
		return r.refuse(ErrOwner, found.name(), want.name(),
			"configure another state.name for the transform, or another group.id for the worker")
	}
	if found.Version != want.Version {
		return r.refuse(ErrSpecVersion, fmt.Sprintf("%q", found.Version), fmt.Sprintf("%q", want.Version),
			"restore the previous settings, or "+r.resetHint())
	}
	return nil
}

func (o owner) name() string {
	return fmt.Sprintf("group %q, connector %q, transform %q", o.Group, o.Connector, o.Step)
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
