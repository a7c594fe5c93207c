// SPDX-License-Identifier: Apache-2.0

package store

import "time"

// TopicID is the unique id of a topic; a topic that is deleted and recreated under the same
// name gets a new one.
type TopicID [16]byte

// Topic describes a topic. It is a copy; changing it has no effect on the store.
type Topic struct {
	ID         TopicID
	Name       string
	Partitions int32
	// Configs are the keys that were set explicitly; see ConfigKeys for the defaults.
	Configs map[string]string
}

// TopicPartition names a partition.
type TopicPartition struct {
	Topic     string
	Partition int32
}

// Isolation is the isolation level of a reader.
type Isolation int8

const (
	// ReadUncommitted returns all records.
	ReadUncommitted Isolation = 0
	// ReadCommitted returns records below the last stable offset and lists the aborted
	// transactions among them.
	ReadCommitted Isolation = 1
)

// Fetched is the result of Log.Read.
type Fetched struct {
	// Bytes are whole batches in offset order, appended to the caller's buffer. The first batch
	// may begin below the requested offset; there may be gaps.
	Bytes []byte
	// HighWatermark is the offset after the last batch. LastStable is the first offset of the
	// earliest open transaction, or the high watermark if there is none. LogStart is the log
	// start offset.
	HighWatermark, LastStable, LogStart int64
	// Aborted lists, by first offset, the aborted transactions with records in
	// Bytes; only for ReadCommitted.
	Aborted []AbortedTxn
}

// AbortedTxn is an aborted transaction in one partition: consumers skip all transactional
// records of the producer from FirstOffset up to the abort marker at LastOffset.
type AbortedTxn struct {
	ProducerID  int64
	FirstOffset int64
	LastOffset  int64
}

// Producer is a producer id and its epoch.
type Producer struct {
	ID    int64
	Epoch int16
}

// TxnState is the state of a transactional id, named as in Kafka's DescribeTransactions.
type TxnState string

// The states of a transactional id.
const (
	TxnEmpty          TxnState = "Empty"
	TxnOngoing        TxnState = "Ongoing"
	TxnPrepareCommit  TxnState = "PrepareCommit"
	TxnPrepareAbort   TxnState = "PrepareAbort"
	TxnCompleteCommit TxnState = "CompleteCommit"
	TxnCompleteAbort  TxnState = "CompleteAbort"
)

// TxnInfo describes a transactional id.
type TxnInfo struct {
	TransactionalID string
	Producer        Producer
	State           TxnState
	Timeout         time.Duration
	// Started is zero when no transaction is open.
	Started time.Time
	// Partitions are those of the open transaction, sorted.
	Partitions []TopicPartition
}

// ProducerInfo describes the state of a producer in a partition.
type ProducerInfo struct {
	Producer Producer
	// LastSequence is -1 if nothing was written in this epoch.
	LastSequence int32
	// LastTimestamp is the time of the last append in ms.
	LastTimestamp int64
	// TxnStartOffset is the first offset of the open transaction, -1 if none.
	TxnStartOffset int64
}

// GroupOffset is a committed offset of a consumer group.
type GroupOffset struct {
	Topic     string
	Partition int32
	// Offset is -1 in results if only Pending is set.
	Offset int64
	// LeaderEpoch is -1 if the client sent none.
	LeaderEpoch int32
	Metadata    string
	// Committed is the time of the commit; set by the store.
	Committed time.Time
	// Pending says that an open transaction holds a newer offset, so that a client that
	// requires stable offsets has to wait.
	Pending bool
}
