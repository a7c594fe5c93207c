// SPDX-License-Identifier: Apache-2.0

package connect

// StateSpec declares the state of a transform.
type StateSpec struct {
	// Version identifies the encoding of the state and all settings that it depends on, such as the
	// size of a window. A task whose stored state has a different version fails at start, with a
	// hint how to proceed.
	Version string
	// Ordered enables State.Scan.
	Ordered bool
	// ByRecordKey means that the keys of the state are derived from the record key alone. Without
	// it, the transform is restricted to one task partition, since records that share state could
	// be in different ones.
	ByRecordKey bool
}

// State is the key-value state of one transform in one task partition. Reads see all earlier
// writes, including those that are not committed yet. If a record fails, its writes are rolled
// back. Only the goroutine that calls the transform may use it.
//
// The methods return no errors: if the store fails, they behave as if keys were absent, and the
// engine fails the task after the call.
type State interface {
	// Get returns the value of a key, and false if it is absent. The slice is valid until the
	// transform returns, and must not be modified.
	Get(key []byte) ([]byte, bool)
	// Put sets the value of a key. It copies both.
	Put(key, value []byte)
	// Delete removes a key if it is present.
	Delete(key []byte)
	// Scan calls fn for each key in the range [from, to), in byte order, until fn returns false. If
	// to is nil, there is no upper bound. The transform must have declared StateSpec.Ordered, and
	// must not write during the scan.
	Scan(from, to []byte, fn func(key, value []byte) bool)

	// StreamTime returns the largest time passed to Advance, in milliseconds since the epoch, or
	// math.MinInt64 before the first call.
	StreamTime() int64
	// Advance sets stream time to ts if that is later, and calls OnTimer for all timers that are
	// due before it returns. It must not be called from OnTimer.
	Advance(ts int64)
	// SetTimer schedules a call of OnTimer with at and key for when stream time reaches at. Setting
	// the same timer twice has no effect. If stream time has already reached at, the timer fires
	// with the next call of Advance.
	SetTimer(at int64, key []byte)
	// DeleteTimer removes a timer if it is set.
	DeleteTimer(at int64, key []byte)
}

// StateEntry is an entry of a transform's state in the words of the transform; see
// [Declaration.DescribeState].
type StateEntry struct {
	// Key is what the entry belongs to, usually the key of records; null if all records share the state.
	Key Value
	// Members follow the key in JSON. Their names are strings; the last one is usually "value".
	Members []MapEntry
	// Start and End are the time that the entry is about, for queries by time, in milliseconds since the epoch.
	// End is exclusive. Both are 0 if it has none.
	Start, End int64
}

// StateKey is a key in the state of a transform.
type StateKey struct {
	Key []byte
	// Prefix means all keys that begin with Key.
	Prefix bool
}

// Member returns a member of a StateEntry.
func Member(name string, v Value) MapEntry { return MapEntry{Key: String(name), Value: v} }
