// SPDX-License-Identifier: Apache-2.0

package state

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/connectd/connectd/internal/engine/state/changelog"
)

// The functions in this file work on a changelog without opening the state.

// Change is one changelog record.
type Change struct {
	Key   []byte
	Value []byte // nil is a tombstone
}

// Reset returns the record that resets the state of one changelog partition. It must be written while no task
// of the connector runs, in the transaction that changes the connector's offsets. A restore discards everything
// before it: values, timers and stream time. It has its own key, so that log compaction keeps it as long as
// older records may exist.
func Reset() Change {
	var b [8]byte
	rand.Read(b[:]) // never fails
	incarnation := max(binary.BigEndian.Uint64(b[:]), 1)
	return Change{Key: []byte{changelog.TagReset}, Value: changelog.EncodeReset(incarnation)}
}

// HasState reports whether a changelog partition contains a committed batch after the last reset. It reads the
// whole partition.
func HasState(ctx context.Context, log Changelog, topic string, partition int32) (bool, error) {
	start, end, err := log.Bounds(ctx, topic, partition)
	if err != nil || start >= end {
		return false, err
	}
	found := false
	_, err = log.Replay(ctx, topic, partition, start, func(_ int64, key, _ []byte) error {
		if len(key) == 1 && key[0] <= changelog.TagReset {
			found = key[0] != changelog.TagReset
		}
		return nil
	})
	return found, err
}

// Owner returns the connector that owns a changelog, and the group.id of its worker. ok is false if the topic
// has no state or is not a changelog.
func Owner(ctx context.Context, log Changelog, topic string) (group, connector string, ok bool, err error) {
	start, _, err := log.Bounds(ctx, topic, 0)
	if err != nil {
		return "", "", false, err
	}
	_, err = log.Replay(ctx, topic, 0, start, func(_ int64, key, value []byte) error {
		if changelog.CheckKey(key) != nil {
			return errFound // not a changelog
		}
		if key[0] != changelog.TagOwner {
			return nil
		}
		if own, err := changelog.DecodeOwner(value); err == nil {
			group, connector, ok = own.Group, own.Connector, true
		}
		return errFound
	})
	if errors.Is(err, errFound) {
		err = nil
	}
	return group, connector, ok, err
}

// Translate returns the value of a changelog record for the copy of the changelog on another cluster. The copy is another
// incarnation of the state: its offsets differ, so that local stores must not be used with both.
func Translate(key, value []byte, cluster string) ([]byte, error) {
	if err := changelog.CheckKey(key); err != nil || value == nil || key[0] == changelog.TagTimer || key[0] == changelog.TagValue {
		return value, err
	}
	switch key[0] {
	case changelog.TagOwner:
		o, err := changelog.DecodeOwner(value)
		if err != nil {
			return nil, err
		}
		n, _ := o.ParseIncarnation() // decoding has checked it
		o.Incarnation = changelog.IncarnationText(incarnationOn(cluster, n))
		return o.Encode(), nil
	case changelog.TagCheckpoint:
		c, err := changelog.DecodeCheckpoint(value)
		c.Incarnation = incarnationOn(cluster, c.Incarnation)
		return c.Encode(), err
	}
	n, err := changelog.DecodeReset(value)
	return changelog.EncodeReset(incarnationOn(cluster, n)), err
}

func incarnationOn(cluster string, n uint64) uint64 {
	sum := sha256.Sum256(fmt.Appendf(nil, "%016x %s", n, cluster))
	return max(binary.BigEndian.Uint64(sum[:]), 1)
}
