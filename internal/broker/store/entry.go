// SPDX-License-Identifier: Apache-2.0

package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math"

	"github.com/connectd/connectd/internal/recordbatch"
)

// An entry of the log consists of a header of 24 bytes and a body:
//
//	magic     3 bytes  "cdL"
//	type      1 byte
//	length    uint32   of the body
//	crc       uint32   CRC-32C of the other header fields and the body
//	position  uint64   where the entry lies in the log
//	unsynced  uint32   how much of the log before it was not known to be on
//	                   stable storage when it was written; all ones: 4 GiB or more
//
// The position makes an entry valid only where it was written, so that log bytes inside a
// record are never mistaken for entries. The sync state distinguishes an incomplete write from
// damage: bytes that a later entry declares durable had once been complete.
//
// The checksum of an append entry covers only the partition and the batch up to the batch's own
// checksum field, which covers the rest. No byte is summed twice.
const (
	headerSize = 24
	// formatVersion is the format of new logs. Format 1 has no boot, transaction and members
	// entries, format 2 no ages entries. Opening an older log converts it to format 3.
	formatVersion = 3
	// maxEntryBytes limits the length that is accepted from a header; the largest batch and the
	// largest snapshot are far smaller.
	maxEntryBytes = 1 << 30
)

var entryMagic = []byte("cdL")

type entryType uint8

const (
	entrySnapshot entryType = 1 + iota
	entryAppend
	entryEnd
	entryProducer
	entryProducerIDs
	entryOffsets
	entryTopic
	entryTopicDeleted
	entryLogStart
	entryRewrite
	entryCleaned
	entryDrop
	entryFence
	entryClosed
	entryBoot
	entryTxn
	entryMembers
	// entryGap replaces bytes that a repair could not read.
	entryGap
	entryAges
	entryTypes // one past the last
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// appendPrefix is the part of an append entry's body covered by the entry checksum: the log id
// and the batch up to and including its own checksum field.
const appendPrefix = 4 + recordbatch.CRCEnd

// summed returns the part of body covered by the entry checksum.
func summed(t entryType, body []byte) []byte {
	if t == entryAppend && len(body) > appendPrefix {
		return body[:appendPrefix]
	}
	return body
}

func entryCRC(header, covered []byte) uint32 {
	crc := crc32.Update(0, castagnoli, header[3:8])
	crc = crc32.Update(crc, castagnoli, header[12:headerSize])
	return crc32.Update(crc, castagnoli, covered)
}

// putHeader fills in header for an entry at pos whose body has length bytes, of which covered
// are included in the checksum.
func putHeader(header []byte, t entryType, pos, durable int64, length int, covered []byte) {
	copy(header, entryMagic)
	header[3] = byte(t)
	binary.LittleEndian.PutUint32(header[4:], uint32(length))
	binary.LittleEndian.PutUint64(header[12:], uint64(pos))
	binary.LittleEndian.PutUint32(header[20:], uint32(min(pos-durable, math.MaxUint32)))
	binary.LittleEndian.PutUint32(header[8:], entryCRC(header, covered))
}

// entry is a decoded header with its body, which aliases the parsed buffer.
type entry struct {
	typ     entryType
	pos     int64
	durable int64
	body    []byte
}

func (e entry) end() int64 { return e.pos + headerSize + int64(len(e.body)) }

// parseHeader reads the header at the start of b without verifying the checksum.
func parseHeader(b []byte) (entry, bool) {
	le := binary.LittleEndian
	if len(b) < headerSize || !bytes.Equal(b[:3], entryMagic) {
		return entry{}, false
	}
	t, n := entryType(b[3]), le.Uint32(b[4:])
	if t < entrySnapshot || t >= entryTypes || n > maxEntryBytes || int(n) > len(b)-headerSize {
		return entry{}, false
	}
	e := entry{typ: t, pos: int64(le.Uint64(b[12:])), body: b[headerSize : headerSize+int(n)]}
	if unsynced := le.Uint32(b[20:]); unsynced < math.MaxUint32 {
		e.durable = e.pos - int64(unsynced)
	}
	return e, true
}

// parseEntry reads and fully verifies the entry at the start of b, which is at log position
// pos.
func parseEntry(b []byte, pos int64) (entry, bool) {
	e, ok := parseAnywhere(b)
	return e, ok && e.pos == pos
}

// parseAnywhere verifies an entry except for its position.
func parseAnywhere(b []byte) (entry, bool) {
	e, ok := parseHeader(b)
	if !ok || entryCRC(b, summed(e.typ, e.body)) != binary.LittleEndian.Uint32(b[8:]) {
		return entry{}, false
	}
	if e.typ != entryAppend {
		return e, true
	}
	if len(e.body) <= appendPrefix || !recordbatch.Valid(e.body[4:]) {
		return entry{}, false
	}
	return e, true
}

// classifyTail classifies the bytes in b, which are at log position pos and file offset at and
// do not begin with a valid entry. It returns nil if they are incomplete writes, or an error
// that says why they must be damage.
//
// Later entries prove damage if one of them says that the log was synced beyond pos. This
// includes entries at unexpected positions, since no entry can know of future syncs. Otherwise
// everything was written after the last sync, and a power failure may have lost some sectors
// and kept later ones; lost sectors read as zeros. An invalid entry followed by valid ones,
// without a lost sector, is damage.
func classifyTail(b []byte, pos, at int64) error {
	next := -1
	for i := 0; ; {
		n := bytes.Index(b[i:], entryMagic)
		if n < 0 {
			break
		}
		i += n
		e, ok := parseAnywhere(b[i:])
		if !ok {
			i++
			continue
		}
		if e.durable > pos {
			return errWasDurable
		}
		if next < 0 && e.pos == pos+int64(i) {
			next = i
		}
		i += headerSize + len(e.body)
	}
	if next >= 0 && !sectorLost(b[:next], at) {
		return errUnreadable
	}
	return nil
}

var (
	errWasDurable = errors.New("an entry that had been synced is unreadable")
	errUnreadable = errors.New("an unreadable entry is followed by valid ones")
)

// isPartialEntry reports whether b, which does not begin with a valid entry, is the beginning
// of one: what a kill leaves of the last write.
func isPartialEntry(b []byte) bool {
	if len(b) < headerSize {
		return bytes.HasPrefix(entryMagic, b[:min(len(b), len(entryMagic))])
	}
	return bytes.HasPrefix(b, entryMagic) && int64(binary.LittleEndian.Uint32(b[4:])) > int64(len(b)-headerSize)
}

// sectorLost reports whether one of the complete sectors in b, which begins at file offset at,
// is all zeros.
func sectorLost(b []byte, at int64) bool {
	const sector = 512
	for len(b) > 0 {
		n := int(sector - at%sector)
		if n > len(b) {
			return false
		}
		if bytes.Count(b[:n], []byte{0}) == n {
			return true
		}
		b, at = b[n:], at+int64(n)
	}
	return false
}
