// SPDX-License-Identifier: Apache-2.0

package store

import (
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/connectd/connectd/internal/compression"
	"github.com/connectd/connectd/internal/recordbatch"
)

// checkBatch validates a batch received from a producer.
func checkBatch(p []byte) (recordbatch.Head, error) {
	if len(p) < recordbatch.HeadSize {
		return recordbatch.Head{}, errorf(CodeCorruptMessage, "record batch of %d bytes is shorter than its header", len(p))
	}
	if p[16] != 2 {
		return recordbatch.Head{}, errorf(CodeUnsupportedForFormat, "record batch has magic %d: only 2 is supported", p[16])
	}
	b := recordbatch.Parse(p)
	switch {
	case b.Size != len(p):
		return b, errorf(CodeInvalidRecord, "record batch declares %d bytes but has %d: exactly one batch is expected", b.Size, len(p))
	case !recordbatch.Valid(p):
		return b, errorf(CodeCorruptMessage, "record batch has an invalid checksum")
	case b.Count <= 0 || b.LastDelta != b.Count-1:
		return b, errorf(CodeInvalidRecord, "record batch of %d records has last offset delta %d", b.Count, b.LastDelta)
	case b.Control():
		return b, errorf(CodeInvalidRecord, "clients are not allowed to write control records")
	case b.Codec() > compression.Zstd:
		return b, errorf(CodeCorruptMessage, "record batch has unknown compression type %d", b.Codec())
	case b.Attributes&recordbatch.AttrLogAppendTime != 0:
		return b, errorf(CodeInvalidRecord, "record batch has timestamp type LogAppendTime, which only the broker sets")
	case b.ProducerID >= 0 && (b.ProducerEpoch < 0 || b.Sequence < 0):
		return b, errorf(CodeInvalidRecord, "record batch of producer %d has epoch %d and sequence %d", b.ProducerID, b.ProducerEpoch, b.Sequence)
	case b.ProducerID < 0 && b.Transactional():
		return b, errorf(CodeInvalidRecord, "transactional record batch without producer id")
	}
	return b, nil
}

// checkRecords validates the records of a batch before it is appended, as Kafka 4.x does
// (LogValidator, DefaultRecord.readFrom), so that everything in the log is readable. Batches
// whose offset deltas do not count up from 0 are rejected; Kafka appends them, or rewrites the
// batch.
//
// For compacted topics, and with Options.CheckRecords for all topics, every record of the batch
// is validated; compressed records are decompressed in chunks. For other topics only the first
// record of an uncompressed batch is validated, since the records of a batch are usually alike;
// docs/decisions/0001-own-broker.md has the cost of validating all.
func (l *Log) checkRecords(b recordbatch.Head, p []byte) error {
	compact := l.topic.policy.Load().compact
	switch {
	case compact || l.s.o.CheckRecords:
	case b.Codec() != compression.None:
		return nil
	default:
		return recordsError(recordbatch.CheckFirst(b, p))
	}
	keyless, err := l.s.checker.Check(b, p)
	if err == nil && compact && keyless.Total > 0 {
		return l.keylessError(keyless)
	}
	return recordsError(err)
}

// keylessError returns the error with Kafka's message.
func (l *Log) keylessError(k recordbatch.Keyless) error {
	e := &Error{Code: CodeInvalidRecord, Records: make([]RecordError, len(k.Indexes))}
	text := fmt.Sprintf("Compacted topic cannot accept message without key in topic partition %s-%d", l.topic.name, l.part)
	var first []string
	for i, index := range k.Indexes {
		e.Records[i] = RecordError{Index: index, Text: text}
		if i < 3 {
			first = append(first, fmt.Sprintf("RecordError(batchIndex=%d, message='%s')", index, text))
		}
	}
	e.Err = errors.New(fmt.Sprint("One or more records have been rejected due to ", k.Total,
		" record errors in total, and only showing the first three errors at most: [", strings.Join(first, ", "), "]"))
	return e
}

// checkTimestamps rejects a batch with timestamps outside of the range that the topic's
// message.timestamp.before.max.ms and message.timestamp.after.max.ms allow, as Kafka 4.x does
// (LogValidator). Usually the batch header shows that there are none.
func (l *Log) checkTimestamps(b recordbatch.Head, p []byte, now int64) error {
	pol := l.topic.policy.Load()
	least, most := now-pol.timestampBefore, now+min(pol.timestampAfter, math.MaxInt64-now)
	if pol.timestampBefore == math.MaxInt64 && max(b.FirstTimestamp, b.MaxTimestamp) <= most {
		return nil
	}
	strays, err := l.s.checker.Strays(b, p, least, most)
	if err != nil || len(strays) == 0 {
		return recordsError(err)
	}
	faults := make([]RecordError, len(strays))
	for i, s := range strays {
		faults[i] = RecordError{Index: s.Index, Text: fmt.Sprintf(
			"Timestamp %d of message with offset %d is out of range. The timestamp should be within [%d, %d]", s.Timestamp, s.Index, least, most)}
	}
	//lint:ignore ST1005 the text is that of Kafka
	return &Error{Code: CodeInvalidTimestamp, Records: faults, Err: errors.New("One or more records have been rejected due to invalid timestamp")}
}

// recordsError adds the protocol code to an error of the checker. When a batch is too large, the code must be
// MESSAGE_TOO_LARGE, upon which Java producers split it.
func recordsError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, compression.ErrTooLarge):
		return errorf(CodeMessageTooLarge, "record batch has more than %d bytes after decompression", compression.MaxSize)
	case errors.Is(err, recordbatch.ErrCompression):
		return &Error{Code: CodeCorruptMessage, Err: err}
	}
	return &Error{Code: CodeInvalidRecord, Err: err}
}
