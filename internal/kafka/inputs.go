// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"fmt"
	"slices"

	"github.com/connectd/connectd/connect"
)

// Kinds of warnings about input topics.
const (
	WarnTopicMissing  = "input_topic_missing"
	WarnTopicReplaced = "input_topic_replaced"
	WarnRecordsMissed = "input_records_lost"
)

// Missing are the input topics that do not exist.
type Missing []string

// Update adds a warning to w for each topic of now, and clears the warnings of topics that
// exist again.
func (m *Missing) Update(w *connect.Warnings, now []string) {
	for _, name := range *m {
		if !slices.Contains(now, name) {
			w.Clear(WarnTopicMissing, name)
		}
	}
	for _, name := range now {
		if !slices.Contains(*m, name) {
			w.Set(WarnTopicMissing, name, "The topic "+name+" does not exist; it is read as soon as it is created.")
		}
	}
	*m = now
}

// WarnReplaced adds a warning that a topic was deleted and recreated, so that the positions are
// no longer valid.
func WarnReplaced(w *connect.Warnings, topic string) {
	w.Add(WarnTopicReplaced, topic, "The topic was deleted and recreated; it is read from the beginning. Unread records of the deleted topic are lost. "+
		"Stateful transforms keep the state built from the deleted topic: reset the connector's offsets to clear it.", 1)
}

// WarnMissed adds a warning that offset next is out of range and that reading resumes at offset
// at.
func WarnMissed(w *connect.Warnings, tp TopicPartition, next, at int64) {
	why := "The records in between were deleted before they were read: set retention.ms and retention.bytes of the topic to cover the longest downtime of the connector."
	if at < next {
		why = "The end of the log was lost, or the topic was recreated; there may be duplicates."
	}
	w.Add(WarnRecordsMissed, tp.Topic, fmt.Sprintf("Offset %d of partition %d is out of range; reading resumes at offset %d. %s", next, tp.Partition, at, why), max(1, at-next))
}
