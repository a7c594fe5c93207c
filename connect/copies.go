// SPDX-License-Identifier: Apache-2.0

package connect

// TopicLayout is what the copy of a topic needs in order to keep the partitions of its records.
type TopicLayout struct {
	// Partitions is the number of partitions of the input topic.
	Partitions int32
	// Replication is the replication factor of a new topic; 0 leaves it to topic.creation.*.
	Replication int16
	// Configs are the configurations of a new topic; nil leaves them to topic.creation.*.
	Configs map[string]string
}

// TopicCopier is implemented by source tasks whose records have the partitions of the topics that they were read from.
// The engine creates the topics that the records are finally written to, whatever transforms name them, with these
// partitions, and adds partitions to those that have fewer.
type TopicCopier interface {
	// Layouts returns the layouts by the Record.Topic that Poll sets. It is called once, after Start.
	Layouts() map[string]TopicLayout
}

// CopyTracker is a [TopicCopier] that needs to know the offsets of its copies.
type CopyTracker interface {
	// TracksCopies reports whether Copied is to be called. It is called once, after Start.
	TracksCopies() bool
	// Copied is called before SourceTask.Commit, for each partition that the transaction has written to. inputs has the
	// Record.Offset of each record there in order, or -1 if transforms have moved it from another topic or partition. The
	// copy of inputs[i] has the offset first+i, or a higher one if others write to the partition too. inputs is reused.
	Copied(to TopicPartition, first int64, inputs []int64)
}
