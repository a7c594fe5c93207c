// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"fmt"
	"sort"

	"github.com/connectd/connectd/internal/kafka"
)

// translator translates offsets with the offset syncs of a MirrorSourceConnector or of MirrorMaker.
type translator struct {
	cluster *kafka.Cluster
	topic   string

	id       kafka.TopicID
	next     map[int32]int64 // offset of the next offset sync to read
	syncs    map[kafka.TopicPartition][]offsetPair
	restarts map[kafka.TopicPartition]int // how often copying has started again
}

// offsetPair is an offsetSync without its partition.
type offsetPair struct{ upstream, downstream int64 }

// maxSyncs limits the offset syncs of a partition that are kept.
const maxSyncs = 1024

// read reads new offset syncs. It reports whether their topic exists.
func (t *translator) read(ctx context.Context) (found bool, err error) {
	topics, err := t.cluster.Find(ctx, []string{t.topic})
	if err != nil {
		return false, fmt.Errorf("read offset syncs: %w", err)
	}
	topic, found := topics[t.topic]
	if !found || t.syncs == nil || topic.ID != t.id {
		t.id, t.next, t.syncs, t.restarts = topic.ID, nil, map[kafka.TopicPartition][]offsetPair{}, map[kafka.TopicPartition]int{}
	}
	if !found {
		return false, nil
	}
	next, err := t.cluster.Replay(ctx, t.topic, []int32{0}, t.next, func(_ int32, r *kafka.Record) error {
		if r.Value == nil {
			return nil
		}
		s, err := decodeSync(r)
		if err != nil {
			return fmt.Errorf("%s, offset %d: %w", t.topic, r.Offset, err)
		}
		t.add(s)
		return nil
	})
	if err != nil {
		return true, err
	}
	t.next = next
	return true, nil
}

// add keeps an offset sync. An offset that goes back means that the input is copied again or that a topic was
// created again, so that earlier offset syncs no longer apply.
func (t *translator) add(s offsetSync) {
	list := t.syncs[s.TopicPartition]
	if n := len(list); n > 0 && (s.upstream < list[n-1].upstream || s.downstream < list[n-1].downstream) {
		list = nil
		t.restarts[s.TopicPartition]++
	}
	if n := len(list); n > 0 && s.upstream == list[n-1].upstream {
		list = list[:n-1] // the later one is closer
	}
	if len(list) == maxSyncs {
		for ratio := int64(256); ratio > 0 && len(list) > maxSyncs*3/4; ratio /= 2 {
			list = thin(list, ratio)
		}
	}
	t.syncs[s.TopicPartition] = append(list, offsetPair{s.upstream, s.downstream})
}

// thin removes offset syncs as long as the gap is at most 1/ratio of its distance from the end: what a group repeats is
// in proportion to its lag. With a ratio of 1, fewer than 130 are left.
func thin(list []offsetPair, ratio int64) []offsetPair {
	kept, last := list[:1], list[len(list)-1]
	for i := 1; i < len(list)-1; i++ {
		next := list[i+1].upstream
		if next-kept[len(kept)-1].upstream > (last.upstream-next)/ratio {
			kept = append(kept, list[i])
		}
	}
	return append(kept, last)
}

// translate returns an offset of the copy at or before the copies of all records from this offset on. It is false if
// copying began later.
func (t *translator) translate(tp kafka.TopicPartition, offset int64) (int64, bool) {
	list := t.syncs[tp]
	i := sort.Search(len(list), func(i int) bool { return list[i].upstream > offset }) - 1
	if i < 0 {
		return 0, false
	}
	translated := list[i].downstream
	if offset > list[i].upstream {
		translated++
	}
	return max(translated, 0), true
}
