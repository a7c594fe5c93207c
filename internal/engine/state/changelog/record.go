// SPDX-License-Identifier: Apache-2.0

package changelog

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"
)

// The first byte of each key in a changelog and in a store.
const (
	TagOwner      byte = 0x00
	TagCheckpoint byte = 0x01
	TagTimer      byte = 0x02
	TagValue      byte = 0x03
	TagReset      byte = 0x04
)

// Errors of the functions that decode and check records.
var (
	ErrFormat  = errors.New("changelog has a newer format")
	ErrCorrupt = errors.New("invalid changelog")
)

// Format is the version of the format of changelogs and local stores.
const Format = 1

const checkpointLen = 1 + 4*8

// Checkpoint is the last record of each batch of a table.
type Checkpoint struct {
	Incarnation uint64 // random number of the changelog, or of its last reset
	Commits     uint64 // number of batches so far
	Stream      int64  // stream time
	Closed      int64  // the time up to which windows have been closed
}

// EmptyCheckpoint is that of a table before its first batch.
var EmptyCheckpoint = Checkpoint{Stream: math.MinInt64, Closed: math.MinInt64}

// Encode returns the value of the record.
func (h Checkpoint) Encode() []byte {
	b := append(make([]byte, 0, checkpointLen), Format)
	b = binary.BigEndian.AppendUint64(b, h.Incarnation)
	b = binary.BigEndian.AppendUint64(b, h.Commits)
	b = binary.BigEndian.AppendUint64(b, uint64(h.Stream))
	return binary.BigEndian.AppendUint64(b, uint64(h.Closed))
}

// DecodeCheckpoint is the reverse of Checkpoint.Encode.
func DecodeCheckpoint(b []byte) (Checkpoint, error) {
	if len(b) > 0 && b[0] > Format {
		return Checkpoint{}, fmt.Errorf("%w: format %d", ErrFormat, b[0])
	}
	if len(b) != checkpointLen || b[0] != Format {
		return Checkpoint{}, fmt.Errorf("%w: checkpoint of %d bytes", ErrCorrupt, len(b))
	}
	return Checkpoint{
		Incarnation: binary.BigEndian.Uint64(b[1:]),
		Commits:     binary.BigEndian.Uint64(b[9:]),
		Stream:      int64(binary.BigEndian.Uint64(b[17:])),
		Closed:      int64(binary.BigEndian.Uint64(b[25:])),
	}, nil
}

// Owner is the record that identifies the transform a changelog belongs to. It is part of the first batch.
type Owner struct {
	Format      int    `json:"format"`
	Group       string `json:"group"`
	Connector   string `json:"connector"`
	Step        string `json:"step"` // the state name
	Version     string `json:"version"`
	Incarnation string `json:"incarnation"`
}

// Encode returns the value of the record.
func (o Owner) Encode() []byte {
	b, err := json.Marshal(o)
	if err != nil {
		panic(err) // strings and a number always encode
	}
	return b
}

// DecodeOwner is the reverse of Owner.Encode.
func DecodeOwner(b []byte) (Owner, error) {
	var o Owner
	if err := json.Unmarshal(b, &o); err != nil {
		return Owner{}, fmt.Errorf("%w: decode owner: %w", ErrCorrupt, err)
	}
	if o.Format > Format {
		return Owner{}, fmt.Errorf("%w: format %d", ErrFormat, o.Format)
	}
	if _, err := o.ParseIncarnation(); err != nil {
		return Owner{}, fmt.Errorf("%w: incarnation of owner: %w", ErrCorrupt, err)
	}
	return o, nil
}

// ParseIncarnation returns the incarnation as a number.
func (o Owner) ParseIncarnation() (uint64, error) { return strconv.ParseUint(o.Incarnation, 16, 64) }

// Name describes the owner in messages.
func (o Owner) Name() string {
	return fmt.Sprintf("group %q, connector %q, transform %q", o.Group, o.Connector, o.Step)
}

// IncarnationText returns an incarnation as Owner has it.
func IncarnationText(n uint64) string { return fmt.Sprintf("%016x", n) }

// AppendTimer appends the key of a timer without its tag: the time, encoded so that the keys sort by time, and
// the key that the transform has given.
func AppendTimer(b []byte, at int64, key []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(at)^1<<63)
	return append(b, key...)
}

// DecodeTimer is the reverse of AppendTimer.
func DecodeTimer(b []byte) (at int64, key []byte) {
	return int64(binary.BigEndian.Uint64(b) ^ 1<<63), b[8:]
}

// CheckKey returns an error if connectd cannot have written the key.
func CheckKey(key []byte) error {
	switch {
	case len(key) == 0:
		return fmt.Errorf("%w: empty key", ErrCorrupt)
	case key[0] > TagReset, (key[0] <= TagCheckpoint || key[0] == TagReset) && len(key) != 1, key[0] == TagTimer && len(key) < 9:
		return fmt.Errorf("%w: key %q", ErrCorrupt, key)
	}
	return nil
}

const resetLen = 1 + 8

// EncodeReset returns the value of a reset record, which starts a new incarnation.
func EncodeReset(incarnation uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{Format}, incarnation)
}

// DecodeReset is the reverse of EncodeReset.
func DecodeReset(b []byte) (incarnation uint64, err error) {
	if len(b) > 0 && b[0] > Format {
		return 0, fmt.Errorf("%w: format %d", ErrFormat, b[0])
	}
	if len(b) != resetLen || b[0] != Format {
		return 0, fmt.Errorf("%w: reset record of %d bytes", ErrCorrupt, len(b))
	}
	return binary.BigEndian.Uint64(b[1:]), nil
}
