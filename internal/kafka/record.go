// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javahash"
	"github.com/connectd/connectd/internal/recordbatch"
)

// Record is a record of a partition.
type Record = recordbatch.Record

// Header is a record header.
type Header = recordbatch.Header

// Isolation is the isolation level of reads.
type Isolation int8

// The isolation levels. ReadCommitted is the default of this package.
const (
	ReadCommitted Isolation = iota
	ReadUncommitted
)

// TopicPartition names a partition.
type TopicPartition = connect.TopicPartition

// TopicOffset is an offset in a partition, with the metadata of a commit.
type TopicOffset = connect.TopicOffset

// PartitionFor returns the partition that the Java client's default partitioner selects for a
// key: murmur2 of its bytes, made positive, modulo the number of partitions.
func PartitionFor(key []byte, partitions int32) int32 {
	return int32(javahash.Murmur2(key)&0x7fffffff) % partitions
}
