// SPDX-License-Identifier: Apache-2.0

package state

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/connectd/connectd/internal/engine/state/changelog"
)

var (
	// errNoLocal means that there is no local store for a table.
	errNoLocal = errors.New("no local store")
	// errLocal means that the local store of a table is unusable.
	errLocal = errors.New("local store is unusable")
)

// label identifies the state in a local store.
type label struct {
	Format    int             `json:"format"`
	Owner     changelog.Owner `json:"owner"`
	Topic     string          `json:"topic"`
	Partition int32           `json:"partition"`
}

func (t *Table) label() label {
	return label{Format: changelog.Format, Owner: t.tables.o.owner(t.step), Topic: t.topic, Partition: t.partition}
}

// check returns an error if a local store contains other state.
func (l label) check(want label) error {
	if l.Format > changelog.Format {
		return fmt.Errorf("%w: format %d is newer than %d", errLocal, l.Format, changelog.Format)
	}
	if l != want {
		return fmt.Errorf("%w: it belongs to %s, version %q", errLocal, l.Owner.Name(), l.Owner.Version)
	}
	return nil
}

// filePosition is the JSON form of a position in local stores.
type filePosition struct {
	Head  []byte `json:"head"`
	Owner uint64 `json:"owner"`
	Last  int64  `json:"last"`
	At    int64  `json:"at"`
}

func (p position) file() filePosition {
	return filePosition{Head: p.Checkpoint.Encode(), Owner: p.owner, Last: p.last, At: p.at}
}

func (f filePosition) position() (position, error) {
	h, err := changelog.DecodeCheckpoint(f.Head)
	return position{Checkpoint: h, owner: f.Owner, last: f.Last, at: f.At}, err
}

// header says what a local store contains. A database has it as the value of TagCheckpoint. In a snapshot it is the first
// frame, and Position is that of the store when writing started. Entries may be newer; the changelog is replayed from Position.
type header struct {
	Label    label        `json:"label"`
	Position filePosition `json:"position"`
}

// path is the path of the local store.
func (t *Table) path(ending string) string {
	return t.tables.o.storePath(t.topic, t.partition) + "." + ending
}

// oldSuffix is the suffix of an unusable database. It is kept until its replacement is complete, because it
// has the position of the last known commit.
const oldSuffix = "old"

// openLocal opens the local store of the table. known is the position of the last commit when the store was
// written; the store itself may be older.
func (t *Table) openLocal() (s store, known position, err error) {
	if t.tables.o.Dir == "" {
		return nil, known, errNoLocal
	}
	if t.tables.o.Kind == Memory {
		return t.loadSnapshot()
	}
	if err := t.recoverLocal(); err != nil {
		return nil, known, err
	}
	dir := t.path(diskSuffix)
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil, known, errNoLocal
	}
	d, err := t.openDisk(dir)
	if err != nil {
		return nil, known, err
	}
	if err := d.loadPosition(); err != nil {
		return nil, known, errors.Join(err, d.close())
	}
	return d, d.position(), nil
}

// newStore creates an empty store. An existing disk store is renamed, so that recoverLocal can restore it.
func (t *Table) newStore() (store, error) {
	if t.tables.o.Kind == Memory {
		return newMemoryStore(t.tables.hasher, t.ordered), nil
	}
	dir := t.path(diskSuffix)
	if err := os.Rename(dir, t.path(oldSuffix)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return t.openDisk(dir)
}

// removeOldLocal deletes the disk store that newStore has renamed.
func (t *Table) removeOldLocal() error {
	if t.tables.o.Kind == Memory {
		return nil // the next snapshot replaces it
	}
	return os.RemoveAll(t.path(oldSuffix))
}

// recoverLocal puts back a disk store that newStore has renamed, if its replacement was not completed.
func (t *Table) recoverLocal() error {
	if _, err := os.Stat(t.path(oldSuffix)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := os.RemoveAll(t.path(diskSuffix)); err != nil {
		return err
	}
	return os.Rename(t.path(oldSuffix), t.path(diskSuffix))
}
