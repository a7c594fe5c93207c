// SPDX-License-Identifier: Apache-2.0

package store

import (
	"errors"
	"log/slog"
	"time"

	"github.com/connectd/connectd/connect"
)

// Options configure a store. Only Dir is required.
type Options struct {
	// Dir is created if it does not exist. Only one process can open it.
	Dir string
	// Now is the clock for retention, transaction timeouts and expiry; time.Now when nil.
	Now func() time.Time
	// Log receives events of recovery and maintenance; nil discards them.
	Log *slog.Logger
	// Warnings receives failures of the work in the background; nil for none.
	Warnings *connect.Warnings
	// FS is the file system; that of the operating system when nil.
	FS FS
	// Crash, if set, is called with the name of each crash point of CrashPoints as it is
	// passed, so that a test can kill the process there.
	Crash func(point string)

	// BootID identifies the current boot of the machine, "" if unknown. After it has changed,
	// unsynced writes may be lost; otherwise everything written survives the process. When nil,
	// the operating system is asked.
	BootID func() string

	// SegmentBytes is the size at which a segment is sealed and a new one is rolled; default 64
	// MiB.
	SegmentBytes int64
	// MaxBatchBytes is the default of max.message.bytes, 1 MiB and 12 bytes as in Kafka. Topics
	// can raise it to at most 100 MiB.
	MaxBatchBytes int32
	// CheckRecords validates every record of an appended batch, also of compressed ones, as
	// Kafka does. By default only batches for compacted topics are validated completely, and of
	// other uncompressed batches the first record.
	CheckRecords bool
	// Retention is the default of retention.ms (7 days after a record was written). A negative
	// value means no limit, which is the default of retention.bytes.
	Retention time.Duration
	// Unread is called from the maintenance goroutine with the number of offsets of a topic
	// that retention has removed before any group had committed them. It may be nil.
	Unread func(topic string, offsets int64)
	// DeleteRetention is the default of delete.retention.ms (24 h).
	DeleteRetention time.Duration
	// ProducerExpiry is how long idle producers and transactional ids are kept; default 7 days.
	ProducerExpiry time.Duration
	// MaxTxnTimeout limits the transaction timeout that a producer can request; default 15
	// minutes.
	MaxTxnTimeout time.Duration

	// TickEvery is the interval at which transaction timeouts are checked; default 500 ms. If
	// negative, nothing runs in the background, and the owner calls Tick and Clean.
	TickEvery time.Duration
	// CleanEvery is the interval between rounds of retention and log compaction; default 15 s.
	CleanEvery time.Duration
	// CleanBytesPerSecond limits what background compaction reads and writes; default 32 MiB.
	// Clean itself is not limited.
	CleanBytesPerSecond int64
	// CleanKeys limits the number of keys that one compaction pass of a partition holds in
	// memory, about 50 bytes each; default 1,000,000. A partition with more keys is compacted
	// in several passes.
	CleanKeys int

	// MaxPartitions (default 10,000), MaxProducers (default 20,000, for producer states summed
	// over partitions and for transactional ids), MaxGroups (default 10,000) and
	// MaxGroupOffsets (default 100,000 over all groups) limit the memory that clients can use.
	MaxPartitions   int
	MaxProducers    int
	MaxGroups       int
	MaxGroupOffsets int
}

func (o Options) withDefaults() (Options, error) {
	if o.Dir == "" {
		return o, errors.New("open store: Options.Dir is empty")
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.FS == nil {
		o.FS = osFS{}
	}
	if o.BootID == nil {
		o.BootID = bootID
	}
	if o.Unread == nil {
		o.Unread = func(string, int64) {}
	}
	if o.Crash == nil {
		o.Crash = func(string) {}
	}
	setDefault(&o.SegmentBytes, 64<<20)
	setDefault(&o.MaxBatchBytes, 1<<20+12)
	setDefault(&o.Retention, 7*24*time.Hour)
	setDefault(&o.DeleteRetention, 24*time.Hour)
	setDefault(&o.ProducerExpiry, 7*24*time.Hour)
	setDefault(&o.MaxTxnTimeout, 15*time.Minute)
	setDefault(&o.TickEvery, 500*time.Millisecond)
	setDefault(&o.CleanEvery, 15*time.Second)
	setDefault(&o.CleanBytesPerSecond, 32<<20)
	setDefault(&o.CleanKeys, 1_000_000)
	setDefault(&o.MaxPartitions, 10_000)
	setDefault(&o.MaxProducers, 20_000)
	setDefault(&o.MaxGroups, 10_000)
	setDefault(&o.MaxGroupOffsets, 100_000)
	return o, nil
}

func setDefault[T int | int32 | int64 | time.Duration](v *T, d T) {
	if *v == 0 {
		*v = d
	}
}

// CrashPoints lists the names that Options.Crash is called with, in the order of a batch's
// life.
var CrashPoints = []string{
	crashEndBeforeWrite, crashEndBeforeSync, crashEndAfterSync,
	crashRollBeforeCreate, crashRollBeforeSync, crashRollAfterSync,
	crashCleanBeforeCopy, crashCleanBeforeSync, crashCleanBeforeDrop, crashCleanBeforeRemove, crashCleanAfterRemove,
	crashRecoverBeforeCut, crashRecoverBeforeAbort, crashRecoverBeforeSync,
}

const (
	crashEndBeforeWrite     = "end-before-write"
	crashEndBeforeSync      = "end-before-sync"
	crashEndAfterSync       = "end-after-sync"
	crashRollBeforeCreate   = "roll-before-create"
	crashRollBeforeSync     = "roll-before-sync"
	crashRollAfterSync      = "roll-after-sync"
	crashCleanBeforeCopy    = "clean-before-copy"
	crashCleanBeforeSync    = "clean-before-sync"
	crashCleanBeforeDrop    = "clean-before-drop"
	crashCleanBeforeRemove  = "clean-before-remove"
	crashCleanAfterRemove   = "clean-after-remove"
	crashRecoverBeforeCut   = "recover-before-cut"
	crashRecoverBeforeAbort = "recover-before-abort"
	crashRecoverBeforeSync  = "recover-before-sync"
)
