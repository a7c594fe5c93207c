// SPDX-License-Identifier: Apache-2.0

package connect

// Emit passes a record to the next transform, or to the converters after the last one. It may be
// called any number of times, but only before Apply or OnTimer returns. r may be the input record,
// modified or not, or a new one; the caller must not use it afterwards. Emit returns no error: if a
// later step fails, the engine rolls back the whole input record.
type Emit func(*Record)

// Context gives a transform access to everything but the record. It is valid only during the call
// that it is passed to.
type Context struct {
	// Arena allocates memory for new values. It is valid until the batch has been committed.
	Arena *Arena
	// State is the transform's own state in the record's task partition. It is nil unless the
	// transform is [Stateful].
	State State
	// ReadAt is the time at which the batch of the record was read, in milliseconds since the
	// epoch, or 0 if that is unknown. Use it only to detect timestamps in the future: it is
	// different when records are reprocessed.
	ReadAt int64
	// ReportDropped reports that the transform has dropped n records, or parts of records. It
	// becomes a warning of the task once the input record has passed all transforms.
	ReportDropped func(n int, reason *DropReason)
}

// DropReason says why a transform drops records. Create one for each reason in advance, not for
// each record.
type DropReason struct {
	// Kind and Message are those of [Warnings.Add]. The subject is the name of the transform in the
	// configuration.
	Kind, Message string
	// Late adds the records to the metric connectd_task_records_late_total.
	Late bool
}

// Transform is one step of the transforms chain. Each task has its own instances and calls them
// from one goroutine.
type Transform interface {
	// Apply processes one record. It calls emit once, several times, or not at all, which drops the
	// record. After an error, everything that any transform has emitted and written to state for
	// the input record is rolled back, and errors.tolerance applies.
	//
	// The result must depend only on the record, the state and Context.ReadAt, not on random
	// numbers or the clock, so that reprocessing gives the same output.
	Apply(c *Context, r *Record, emit Emit) error
}

// Stateful is implemented by transforms that keep state.
type Stateful interface {
	Transform
	// StateSpec declares the state. It is called once, before the first record.
	StateSpec() StateSpec
}

// Timed is implemented by stateful transforms that use timers.
type Timed interface {
	Stateful
	// OnTimer is called for each timer once stream time has reached it, ordered by time, then by
	// key. What it emits is processed independently of the record that has advanced stream time: if
	// a later step fails, errors.tolerance applies to the emitted records, and the timer does not
	// fire again.
	OnTimer(c *Context, at int64, key []byte, emit Emit) error
}

// Predicate decides whether a transform is applied to a record. Each task has its own instances and
// calls them from one goroutine.
type Predicate interface {
	// Test must depend on the record alone. An error is handled like one of Transform.Apply.
	Test(c *Context, r *Record) (bool, error)
}
