// SPDX-License-Identifier: Apache-2.0

package offset

import "encoding/json"

// StaleKeys is the progress of writing deletes for rows that were deleted while the connector was not
// streaming. It is created when a new snapshot starts. After the rows of the snapshot are committed, a
// key has no row any more if its latest record in the topic is older than the snapshot and is not a
// tombstone. This depends only on the topics, so an interruption repeats no delete. StaleKeys is part
// of the offset and never modified.
type StaleKeys struct {
	// Before has the end offsets of the topics from before the snapshot, by topic.
	Before map[string]TopicMark `json:"before"`
	// Repairs are the names of tables with gaps that are read in chunks for this; nil after a snapshot of all tables.
	Repairs []string `json:"repairs,omitempty"`
	// Written reports that all rows have been written. The stream waits until the deletes are written too.
	Written bool `json:"written,omitempty"`
	// Open is the key whose delete was written without its tombstone yet, and Topic its topic.
	Open  []byte `json:"open,omitempty"`
	Topic string `json:"topic,omitempty"`
}

// text returns the member of the offset.
func (k *StaleKeys) text() string {
	b, _ := json.Marshal(k) // never fails for these types
	return string(b)
}

// Size returns the size of the member of the offset in bytes.
func (k *StaleKeys) Size() int { return len(packMember(k.text())) }

func parseStaleKeys(text string) (*StaleKeys, error) {
	k := &StaleKeys{}
	return k, json.Unmarshal([]byte(text), k)
}

// TopicMark has the end offsets of a topic's partitions. ID distinguishes the topic from a later one
// with the same name.
type TopicMark struct {
	ID   []byte  `json:"id"`
	Ends []int64 `json:"ends"`
}
