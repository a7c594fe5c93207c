// SPDX-License-Identifier: Apache-2.0

package sink

import (
	"encoding/binary"
	"errors"
	"slices"
	"strings"

	"github.com/connectd/connectd/internal/kafka"
)

// This file has version 0 of the embedded consumer protocol of Kafka, which all members of consumer groups
// understand, and its range assignor.

// rangeProtocol is the name of the range assignor. It assigns each member a range of the partitions of each
// topic, so that partition n of co-partitioned topics has the same member.
const rangeProtocol = "range"

var errProtocol = errors.New("a member of the consumer group uses an unknown protocol")

// appendSubscription encodes the topics of a member's subscription.
func appendSubscription(b []byte, topics []string) []byte {
	b = binary.BigEndian.AppendUint16(b, 0)
	b = binary.BigEndian.AppendUint32(b, uint32(len(topics)))
	for _, t := range topics {
		b = appendString(b, t)
	}
	return binary.BigEndian.AppendUint32(b, ^uint32(0)) // no user data
}

func appendString(b []byte, s string) []byte {
	b = binary.BigEndian.AppendUint16(b, uint16(len(s)))
	return append(b, s...)
}

// cursor decodes the protocol. bad is set by the first field that is cut off.
type cursor struct {
	b   []byte
	bad bool
}

func (c *cursor) take(n int) []byte {
	if n < 0 || n > len(c.b) {
		c.bad, c.b = true, nil
		return nil
	}
	out := c.b[:n]
	c.b = c.b[n:]
	return out
}

func (c *cursor) int16() int {
	if b := c.take(2); b != nil {
		return int(int16(binary.BigEndian.Uint16(b)))
	}
	return 0
}

func (c *cursor) int32() int32 {
	if b := c.take(4); b != nil {
		return int32(binary.BigEndian.Uint32(b))
	}
	return 0
}

func (c *cursor) string() string { return string(c.take(c.int16())) }

// parseSubscription returns the topics of a member's subscription. It ignores the fields that later versions
// have added at the end.
func parseSubscription(b []byte) ([]string, error) {
	c := cursor{b: b}
	c.int16()
	var topics []string
	for n := c.int32(); n > 0 && !c.bad; n-- {
		topics = append(topics, c.string())
	}
	if c.bad {
		return nil, errProtocol
	}
	return topics, nil
}

// appendAssignment encodes partitions by topic.
func appendAssignment(b []byte, byTopic map[string][]int32) []byte {
	b = binary.BigEndian.AppendUint16(b, 0)
	b = binary.BigEndian.AppendUint32(b, uint32(len(byTopic)))
	for topic, partitions := range byTopic {
		b = appendString(b, topic)
		b = binary.BigEndian.AppendUint32(b, uint32(len(partitions)))
		for _, p := range partitions {
			b = binary.BigEndian.AppendUint32(b, uint32(p))
		}
	}
	return binary.BigEndian.AppendUint32(b, ^uint32(0))
}

// parseAssignment returns the partitions that are assigned to a member, sorted.
func parseAssignment(b []byte) ([]kafka.TopicPartition, error) {
	if len(b) == 0 {
		return nil, nil
	}
	c := cursor{b: b}
	c.int16()
	var out []kafka.TopicPartition
	for n := c.int32(); n > 0 && !c.bad; n-- {
		topic := c.string()
		for m := c.int32(); m > 0 && !c.bad; m-- {
			out = append(out, kafka.TopicPartition{Topic: topic, Partition: c.int32()})
		}
	}
	if c.bad {
		return nil, errProtocol
	}
	slices.SortFunc(out, compareTopicPartitions)
	return out, nil
}

func compareTopicPartitions(a, b kafka.TopicPartition) int {
	if c := strings.Compare(a.Topic, b.Topic); c != 0 {
		return c
	}
	return int(a.Partition - b.Partition)
}

// assignRanges returns the assignment of each member, by member id. The members that subscribe to a topic get
// ranges of nearly equal length in the order of their ids. metadata has their subscriptions.
func assignRanges(metadata map[string][]byte, partitions func(topic string) int32) (map[string][]byte, error) {
	subscribers := map[string][]string{} // member ids by topic
	assigned := make(map[string]map[string][]int32, len(metadata))
	for id, m := range metadata {
		topics, err := parseSubscription(m)
		if err != nil {
			return nil, err
		}
		assigned[id] = map[string][]int32{}
		for _, t := range topics {
			subscribers[t] = append(subscribers[t], id)
		}
	}
	for topic, ids := range subscribers {
		slices.Sort(ids)
		n, m := int(partitions(topic)), len(ids)
		at := 0
		for i, id := range ids {
			size := n / m
			if i < n%m {
				size++
			}
			for range size {
				assigned[id][topic] = append(assigned[id][topic], int32(at))
				at++
			}
		}
	}
	out := make(map[string][]byte, len(assigned))
	for id, byTopic := range assigned {
		out[id] = appendAssignment(nil, byTopic)
	}
	return out, nil
}
