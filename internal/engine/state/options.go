// SPDX-License-Identifier: Apache-2.0

package state

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/connectd/connectd/connect"
)

// Kind is a store type, as in the configuration.
type Kind string

// The store types.
const (
	// Memory keeps the state in memory, with snapshots in a local file.
	Memory Kind = "memory"
	// Disk keeps the state in a local database, for state that does not fit into memory.
	Disk Kind = "disk"
)

// Crash points of this package; see Options.Crash.
const (
	// CrashInApply is reached when the changes of one table have been applied to its store.
	CrashInApply = "in-apply"
	// CrashDuringRestore is reached for each record that is read from a changelog.
	CrashDuringRestore = "during-restore"
)

// Step is a stateful transform of a connector.
type Step struct {
	// Alias is the name of the transform in the connector's configuration.
	Alias string
	// Name is its state.name, which is part of the changelog's name; empty means the alias.
	Name string
	// Spec is the state that the transform has declared.
	Spec connect.StateSpec
	// AllowEmpty allows the transform to start with empty state although the connector has committed
	// offsets. It is set by the user, for example for a new transform.
	AllowEmpty bool
	// Own overrides the task partitions of Options, for a step after a repartition.
	Own *Ownership
}

// Ownership lists the task partitions of a step that a task owns.
type Ownership struct {
	Partitions []int32
	// HasOffsets and LacksOffsets are the same as in Options, for these partitions.
	HasOffsets, LacksOffsets func(partition int32) bool
}

// Changelog reads changelog topics. They must exist, with a partition for each task partition, before Open is
// called; see TopicName and TopicConfig. Its methods are called from the goroutine that opens the tables.
type Changelog interface {
	// Bounds returns the log start offset and the log end offset of a partition. The end includes open
	// transactions.
	Bounds(ctx context.Context, topic string, partition int32) (start, end int64, err error)
	// Replay calls fn with the committed records of a partition in order, starting at offset from and ending
	// at the log end offset at the time of the call, which it returns. A nil value is a tombstone, an empty
	// one is not. The bytes are only valid during the call of fn. If fn returns an error, Replay stops and
	// returns it unchanged.
	Replay(ctx context.Context, topic string, partition int32, from int64,
		fn func(offset int64, key, value []byte) error) (end int64, err error)
}

// Options are the options of Open.
type Options struct {
	// Group and Connector own the state, and are part of the changelogs' names.
	Group, Connector string
	// Steps are the stateful transforms of the task, in the order of the chain.
	Steps []Step
	// Partitions are the task partitions that the task owns.
	Partitions []int32
	// Changelog reads the changelog topics.
	Changelog Changelog
	// HasOffsets reports whether the connector has committed offsets for a task partition. If so, Open fails
	// when the state is missing or older than its last known commit. Nil means that there are no offsets.
	HasOffsets func(partition int32) bool
	// LacksOffsets reports whether no offset can belong to a task partition. If so, Open fails when it has state. Nil accepts
	// all state.
	LacksOffsets func(partition int32) bool

	// Kind is the kind of store; empty means Memory.
	Kind Kind
	// Dir is the directory for the connector's local stores. It is created if it does not exist. The files
	// are named by topic and task partition, so that they are found again when a partition moves to another
	// task of the same worker. A partition must not be open in two Tables at a time. If Dir is empty, no
	// snapshots are written; Disk requires it.
	Dir string
	// SnapshotBytes is the number of changed bytes after which a snapshot is written, provided that at least
	// as many bytes have changed as the table contains. Zero means 16 MiB.
	SnapshotBytes int64
	// SnapshotEvery is the interval after which a snapshot is written even if less has changed, but at least
	// an eighth of the table. Zero means five minutes.
	SnapshotEvery time.Duration
	// MaxAge is the maximum age of a usable local store. Tombstones that it has not seen may have been
	// removed from the changelog after that. Zero means six days, one less than the
	// delete.retention.ms of TopicConfig.
	MaxAge time.Duration
	// CacheBytes is the size of the block cache for Disk. Zero means 32 MiB.
	CacheBytes int64
	// BufferBytes is the size of the committed changes that the tables for Disk collect in memory, before they
	// write them to their databases. A restore from a whole changelog takes four times as much. Zero means 16 MiB.
	BufferBytes int64

	refreshes bool // set by Refresh

	// Rand generates the incarnation of a new changelog; nil means crypto/rand.
	Rand io.Reader
	// Now is the clock; nil means time.Now.
	Now func() time.Time
	// Log receives the reasons why local stores are not used; nil means slog.Default.
	Log *slog.Logger
	// Warnings receives problems with writing local stores; nil for none.
	Warnings *connect.Warnings
	// Crash is called at the crash points, from any goroutine; nil disables them.
	Crash func(point string)

	fs vfs.FS // of the databases; nil means that of the operating system
}

// withDefaults returns the options with their defaults.
func (o Options) withDefaults() Options {
	o.Kind = cmp.Or(o.Kind, Memory)
	o.SnapshotBytes = cmp.Or(o.SnapshotBytes, 16<<20)
	o.SnapshotEvery = cmp.Or(o.SnapshotEvery, 5*time.Minute)
	o.MaxAge = cmp.Or(o.MaxAge, 6*24*time.Hour)
	o.CacheBytes = cmp.Or(o.CacheBytes, 32<<20)
	o.BufferBytes = cmp.Or(o.BufferBytes, 16<<20)
	if o.HasOffsets == nil {
		o.HasOffsets = func(int32) bool { return false }
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Log = cmp.Or(o.Log, slog.Default())
	if o.Rand == nil {
		o.Rand = rand.Reader
	}
	if o.fs == nil {
		o.fs = privateFS{vfs.Default}
	}
	return o
}

// ownership returns the partitions of a step that are to be opened.
func (o Options) ownership(step int) Ownership {
	if own := o.Steps[step].Own; own != nil {
		return *own
	}
	return Ownership{o.Partitions, o.HasOffsets, o.LacksOffsets}
}

func (o Options) check() error {
	if o.Kind != Memory && o.Kind != Disk {
		return fmt.Errorf("open state: invalid store type %q: must be %q or %q", o.Kind, Memory, Disk)
	}
	if o.Kind == Disk && o.Dir == "" {
		return errors.New("open state: a disk store needs a directory")
	}
	return nil
}

// Changelog returns the name of the step's changelog topic.
func (s Step) Changelog(group, connector string) string {
	return TopicName(group, connector, s.stateName())
}

// stateName is the name of the step's state.
func (s Step) stateName() string {
	if s.Name != "" {
		return s.Name
	}
	return s.Alias
}
