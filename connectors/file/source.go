// SPDX-License-Identifier: Apache-2.0

package file

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/connectd/connectd/connect"
)

// sourceTask reads the files of one connector.
type sourceTask struct {
	now    func() time.Time
	set    settings
	log    *slog.Logger
	watch  watcher
	stream *streamReader

	warnings *connect.Warnings
	limit    *fileLimit
	open     list.List // of *tail with an open file, least recently read first
	inodes   inodeIndex

	offsetByPath   map[string]*storedOffset  // committed offsets at the start
	offsetsByInode map[inode][]*storedOffset // those with a valid identity
	first          bool                      // there were no committed offsets
	glob           bool
	warned         bool // there is a warning that no file matches
	done           map[inode]finished
	rescan         time.Time     // when to check for new paths and changes of any file
	compareFrom    time.Time     // from when the next file may be compared completely
	scans          int           // number of scans so far
	cost           time.Duration // duration of the last scan
	turn           int           // index of the tail that reads first in the next Poll
	paths          map[string]*tail
	owners         map[inode]*tail // the last tail that has read a file

	// mu protects what Position reads concurrently with Poll.
	mu    sync.RWMutex
	tails []*tail
	ids   []string // encoded identities of files; index 0 is unused
}

// finished is a file that was read to its end. It may reappear under a different name.
type finished struct {
	id identity
	at filePosition
}

func newSourceTask(now func() time.Time) *sourceTask {
	return &sourceTask{
		now: now, done: map[inode]finished{}, ids: []string{""}, paths: map[string]*tail{}, owners: map[inode]*tail{}, inodes: inodeIndex{},
		offsetByPath: map[string]*storedOffset{}, offsetsByInode: map[inode][]*storedOffset{},
	}
}

// Start loads the committed offsets. Files are opened by the first Poll and need not exist yet.
func (t *sourceTask) Start(ctx context.Context, c connect.SourceTaskContext) error {
	t.set, t.log, t.warnings = readSettings(c.Config), c.Log, c.Warnings
	stream, err := t.openStream()
	if err == nil && stream && t.stream.pipe && c.DryRun {
		err = fmt.Errorf("%s is a pipe: a dry run would take the lines away from the connector", t.stream.path)
	}
	if stream || err != nil {
		return err
	}
	positions, err := c.AllOffsets(ctx)
	if err != nil {
		return fmt.Errorf("load offsets: %w", err)
	}
	for _, p := range positions {
		s, ok := readOffset(p)
		if !ok {
			continue
		}
		if t.offsetByPath[s.path] == nil {
			t.offsetByPath[s.path] = &s
		}
		if s.known {
			t.offsetsByInode[s.id.inode()] = append(t.offsetsByInode[s.id.inode()], &s)
		}
	}
	t.first = len(t.offsetByPath) == 0
	t.glob = isGlob(t.set.pattern)
	t.watch = newWatcher(t.log)
	if t.glob {
		return nil
	}
	t.add(t.set.pattern)
	return nil
}

// add creates a tail for a path.
func (t *sourceTask) add(path string) {
	tl := &tail{task: t, path: path, source: int32(len(t.tails)), width: 128, due: true}
	t.paths[path] = tl
	t.mu.Lock()
	t.tails = append(t.tails, tl)
	t.mu.Unlock()
	t.watch.addDir(dirOf(path))
}

// addID stores the identity of a file and returns its index, which records refer to.
func (t *sourceTask) addID(id identity) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ids = append(t.ids, id.String())
	return int64(len(t.ids) - 1)
}

// longestIdle is the maximum interval between scans on systems without file system notifications.
const longestIdle = 50 * time.Millisecond

// Poll reads from all files in turn.
func (t *sourceTask) Poll(ctx context.Context, b *connect.Batch) error {
	if t.stream != nil {
		return t.stream.poll(ctx, b)
	}
	limit := b.MaxRecords
	if t.set.batch > 0 {
		limit = min(limit, len(b.Records)+t.set.batch)
	}
	idle := time.Millisecond
	t.handleChanges(t.watch.wait(ctx, 0))
	for ctx.Err() == nil {
		if err := t.readChanged(b, limit); err != nil && b.Empty() {
			return err // with records in the batch, the next Poll returns it
		}
		if !b.Empty() {
			return nil
		}
		pause := t.pause()
		if !t.watch.reports() {
			pause = min(pause, max(idle, 20*t.cost)) // scan for at most 5 % of the time
			idle = min(2*idle, longestIdle)
		}
		t.handleChanges(t.watch.wait(ctx, pause))
	}
	return nil
}

// handleChanges marks the files that have changed as due. If names have changed, it triggers a
// scan.
func (t *sourceTask) handleChanges(c changes) {
	if c.names {
		t.rescan = time.Time{}
	}
	for _, path := range c.files {
		if tl := t.paths[path]; tl != nil {
			tl.due = true
		}
	}
}

// alwaysScan is the number of files up to which every check is a scan, since that is cheap and
// finds lines without a notification.
const alwaysScan = 16

// readChanged reads the files that have changed. From time to time it scans all files, because the
// system does not report every change.
func (t *sourceTask) readChanged(b *connect.Batch, limit int) error {
	if len(t.tails) <= alwaysScan || !t.watch.reports() || !t.now().Before(t.rescan) {
		return t.scan(b, limit)
	}
	return t.readDue(b, limit)
}

// scan finds new paths and checks all files.
func (t *sourceTask) scan(b *connect.Batch, limit int) error {
	begin := t.now()
	defer func() { t.cost = t.now().Sub(begin) }()
	t.scans++
	if err := t.findPaths(); err != nil {
		return err
	}
	for _, tl := range t.tails {
		tl.due = true
	}
	return t.readDue(b, limit)
}

// readDue lets the tails that are due read in turn, until there is nothing left to read or the
// batch is full.
func (t *sourceTask) readDue(b *connect.Batch, limit int) error {
	defer t.report(b)
	for any := true; any; {
		any = false
		for i := range t.tails {
			at := (t.turn + i) % len(t.tails)
			tl := t.tails[at]
			if !tl.due {
				continue
			}
			if b.Full() || len(b.Records) >= limit {
				t.turn = at
				return nil
			}
			did, err := tl.read(b, limit)
			if err != nil {
				return err
			}
			if did && tl.f != nil {
				t.open.MoveToBack(tl.held)
			}
			tl.due = did
			any = any || did
		}
	}
	return nil
}

// report adds positions that were reached without a record to the batch. They are committed after
// its records, so positions that a record has passed are omitted.
func (t *sourceTask) report(b *connect.Batch) {
	for _, tl := range t.tails {
		if tl.progress && (tl.f != nil || tl.suspended) {
			b.Progress = append(b.Progress, t.position(tl.source, tl.idIndex, tl.at))
		}
		tl.progress = false
	}
}

// pause returns how long Poll may wait: until a renamed file has been idle for long enough, or
// until the next scan.
func (t *sourceTask) pause() time.Duration {
	d := t.set.interval
	for _, tl := range t.tails {
		if tl.retry {
			d = min(d, max(5*time.Millisecond, 20*t.cost))
			tl.due = true
		}
		if !tl.rotated.IsZero() {
			d = min(d, max(tl.quietFor(), time.Millisecond))
			tl.due = true
		}
	}
	return d
}

// claimed reports whether another tail is reading this file.
func (t *sourceTask) claimed(in inode, by *tail) bool {
	tl := t.owners[in]
	return tl != nil && tl != by && (tl.f != nil || tl.suspended) && tl.id.inode() == in
}

// Position implements connect.SourceTask. Besides the batch, it uses only paths and identities,
// which are never changed or removed.
func (t *sourceTask) Position(b *connect.Batch, i int) connect.Position {
	if t.stream != nil {
		return t.stream.position()
	}
	r := &b.Records[i]
	at := filePosition{bytes: r.Pos[0], lines: r.Pos[1]&linesMask - 1, sum: b.Tag.([]span)[r.Pos[2]].sumAt(r.Pos[0])}
	return t.position(r.Source, r.Pos[1]>>linesBits, at)
}

func (t *sourceTask) position(source int32, mark int64, at filePosition) connect.Position {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return connect.Position{Partition: partitionOf(t.tails[source].path), Offset: offsetOf(at, t.ids[mark])}
}

// Commit implements connect.SourceTask. There is nothing to release.
func (t *sourceTask) Commit(context.Context, []connect.Position) error { return nil }

// Stop closes the files.
func (t *sourceTask) Stop(context.Context) error {
	errs := []error{t.stream.close()}
	for _, tl := range t.tails {
		errs = append(errs, tl.close())
	}
	if t.watch != nil {
		errs = append(errs, t.watch.close())
		t.watch = nil
	}
	return errors.Join(errs...)
}

var _ connect.SourceTask = (*sourceTask)(nil)
