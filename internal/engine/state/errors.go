// SPDX-License-Identifier: Apache-2.0

package state

import (
	"errors"
	"fmt"

	"github.com/connectd/connectd/internal/engine/state/changelog"
)

// Reasons for a RefusedError, for use with errors.Is.
var (
	// ErrOwner means that the changelog belongs to another connector or transform.
	ErrOwner = errors.New("changelog belongs to another connector or transform")
	// ErrSpecVersion means that settings have changed on which the stored format depends.
	ErrSpecVersion = errors.New("state was written with incompatible settings of the transform")
	// ErrFormat means that the changelog was written by a newer version of connectd.
	ErrFormat = changelog.ErrFormat
	// ErrMissing means that the connector has committed offsets but an empty changelog.
	ErrMissing = errors.New("connector has offsets but its state is missing")
	// ErrNoOffsets means that the changelog has state but the connector no offsets.
	ErrNoOffsets = errors.New("connector has state but its offsets are missing")
	// ErrShorter means that the changelog ends before the last known commit.
	ErrShorter = errors.New("changelog ends before the last commit")
	// ErrPartitions means that the partition count of the input has changed, so that keys would no
	// longer be processed with their state.
	ErrPartitions = errors.New("partition count of the input has changed since the state was written")
	// ErrCorrupt means that the changelog contains records that connectd did not write.
	ErrCorrupt = changelog.ErrCorrupt
)

// ErrClosed is returned by Committed after Close.
var ErrClosed = errors.New("state is closed")

// RefusedError means that existing state cannot be used. Hint says how to fix it; retrying does not help.
type RefusedError struct {
	Reason    error // one of the sentinels above
	Step      string
	Topic     string
	Partition int32
	Found     string // what was found; may be empty
	Want      string // what was expected; may be empty
	Hint      string // the next step
}

// Error returns all details in one line.
func (e *RefusedError) Error() string {
	text := fmt.Sprintf("cannot use the state of transform %q: %v (changelog %s, partition %d", e.Step, e.Reason, e.Topic, e.Partition)
	if e.Found != "" || e.Want != "" {
		text += fmt.Sprintf("; found %s, expected %s", e.Found, e.Want)
	}
	return text + "): " + e.Hint
}

// Unwrap returns the reason.
func (e *RefusedError) Unwrap() error { return e.Reason }
