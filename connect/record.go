// SPDX-License-Identifier: Apache-2.0

package connect

// NoTimestamp and NoPartition mean that a record has none. It is then produced with the current
// time, or to the partition that the hash of its key selects.
const (
	NoTimestamp int64 = -1
	NoPartition int32 = -1
)

// TimestampType says what a record's timestamp means, as in Kafka's TimestampType.
type TimestampType uint8

// The timestamp types.
const (
	CreateTime TimestampType = iota
	LogAppendTime
	NoTimestampType
)

// String returns the name that Kafka's TimestampType has: CreateTime, LogAppendTime or
// NoTimestampType.
func (t TimestampType) String() string {
	switch t {
	case CreateTime:
		return "CreateTime"
	case LogAppendTime:
		return "LogAppendTime"
	default:
		return "NoTimestampType"
	}
}

// Header is one header of a record. Headers are ordered, and keys may repeat. A nil Schema means
// schemaless.
type Header struct {
	Key    string
	Schema *Schema
	Value  Value
}

// Record is one record on its path through a task. It belongs to a [Batch]: the Record and all
// memory that it refers to are valid until the batch has been committed.
//
// Keys, values and headers are never modified in place. To change one, assign a new [Value]. The
// engine relies on this: a key or value that is still the one it has deserialized is produced with
// its original bytes.
type Record struct {
	// Topic is the topic that the record is produced to or, in a sink, was consumed from.
	Topic string
	// Partition is the partition of Topic, or NoPartition.
	Partition int32

	// Source is an index that the source task assigns to each source partition that it reads: 0, 1,
	// 2 and so on. Of all records of a transaction that have the same Source, only the last one's
	// position is committed, so records of different source partitions must not share one. The index
	// must not change while the task runs. Sinks do not use it.
	Source int32
	// TaskPartition is the partition of the state that transforms read and write for this record;
	// see [TaskPartitioned].
	TaskPartition int32

	TimestampType TimestampType
	// Timestamp is in milliseconds since the epoch, or NoTimestamp.
	Timestamp int64

	KeySchema, ValueSchema *Schema
	Key, Value             Value
	Headers                []Header

	// Offset is the record's offset in Topic and Partition if it was consumed from there.
	Offset int64
	// Pos is for the source task that created the record, which can keep there what
	// SourceTask.Position needs.
	Pos [3]int64

	// RawKey and RawValue are the serialized key and value, if the source has them, and otherwise
	// nil. They are what is sent to the dead letter queue if the record fails.
	RawKey, RawValue []byte
	// Err is set by a source for a record that it could not decode. The record is not processed;
	// errors.tolerance decides whether it goes to the dead letter queue, with the stage TASK_POLL,
	// or the task fails.
	Err error
}

// Position is a source offset: Partition identifies what is read, such as a file, and Offset how
// far it has been read. Both are maps with string keys whose values are strings, numbers, booleans
// or null. A task that restarts with this offset continues with the first record after the one that
// the offset belongs to.
type Position struct {
	Partition, Offset Value
	// Group is for sources that read from Kafka. If its Topic is set, it is committed for the
	// consumer group connect-NAME in the same transaction, so that Kafka's tools show the lag.
	Group TopicOffset
}

// TopicPartition identifies a partition of a topic.
type TopicPartition struct {
	Topic     string
	Partition int32
}

// TopicOffset is a consumer offset: the offset of the next record to read from a partition.
type TopicOffset struct {
	TopicPartition
	Offset int64
	// Metadata is a short text that is stored with a committed offset.
	Metadata string
}

// Batch holds records in the order in which they were read, and the arena that their values live
// in. The engine owns batches and reuses them after their commit: neither the plugin that fills a
// batch nor one that reads it may keep any part of it.
type Batch struct {
	Records []Record
	Arena   Arena

	// Progress are positions that were reached without a record, for example because everything up
	// to them was filtered out. They are committed after the records of the batch.
	Progress []Position
	// Urgent means that the external system retains something, such as WAL, until Progress has been
	// committed. It is then committed immediately; otherwise, progress without records is committed
	// every offset.flush.interval.ms.
	Urgent bool
	// EndsTransaction marks the last batch of a transaction of the external system. It only matters
	// if transaction.boundary is "connector". A transaction that takes longer than half of
	// transaction.timeout.ms is committed in parts.
	EndsTransaction bool
	// Heartbeat marks a batch whose records only say that the connector is running. It does not count as
	// input for transforms that wait for a time without records; see [Declaration.CloseAfter].
	Heartbeat bool
	// Tag is for the plugin that fills the batch, which can keep there what SourceTask.Position
	// needs.
	Tag any

	// MaxRecords and MaxBytes are the limits that Full checks. The engine sets them.
	MaxRecords, MaxBytes int

	bytes int
}

// Add appends a record and returns it to be filled in. Partition is NoPartition, Timestamp is
// NoTimestamp, and all other fields are zero. The pointer is valid until the next Add. size is the
// approximate size of the record in bytes, which counts towards MaxBytes.
func (b *Batch) Add(size int) *Record {
	if len(b.Records) < cap(b.Records) {
		b.Records = b.Records[:len(b.Records)+1]
	} else {
		b.Records = append(b.Records, Record{})
	}
	r := &b.Records[len(b.Records)-1]
	*r = Record{Partition: NoPartition, Timestamp: NoTimestamp}
	b.bytes += size
	return r
}

// Full reports whether the batch has reached one of its limits and no more records should be added.
// The last record may exceed MaxBytes.
func (b *Batch) Full() bool {
	return len(b.Records) >= b.MaxRecords || b.bytes >= b.MaxBytes
}

// Bytes returns the sum of the sizes passed to Add.
func (b *Batch) Bytes() int { return b.bytes }

// Empty reports whether the batch has neither records nor progress.
func (b *Batch) Empty() bool { return len(b.Records) == 0 && len(b.Progress) == 0 }

// Reset empties the batch for reuse. It keeps the limits.
func (b *Batch) Reset() {
	clear(b.Records)
	b.Records, b.Progress = b.Records[:0], b.Progress[:0]
	b.EndsTransaction, b.Urgent, b.Heartbeat, b.Tag, b.bytes = false, false, false, nil, 0
	b.Arena.Reset()
}
