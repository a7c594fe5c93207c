// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

// TestTranslationNeverSkips copies a partition with gaps in random transactions, and translates every offset with the
// offset syncs between them. From there on, the copy must have all records from that offset on.
func TestTranslationNeverSkips(t *testing.T) {
	seed := testkit.Seed(t)
	random := rand.New(rand.NewPCG(seed, 0))
	tp := kafka.TopicPartition{Topic: "orders"}
	tr := translator{syncs: map[kafka.TopicPartition][]offsetPair{}, restarts: map[kafka.TopicPartition]int{}}
	var copies [][2]int64 // offsets in the input and in its copy
	next, end := int64(0), int64(0)
	tr.add(offsetSync{tp, next, end - 1})
	for range 3000 {
		for range 1 + random.IntN(5) {
			next += int64(random.IntN(3)) // compacted or aborted
			copies = append(copies, [2]int64{next, end})
			next, end = next+1, end+1
		}
		end++ // the marker
		if random.IntN(2) == 0 {
			tr.add(offsetSync{tp, next, end - 1})
		}
	}
	first := len(copies)
	for offset := next; offset >= 0; offset-- {
		for first > 0 && copies[first-1][0] >= offset {
			first--
		}
		got, ok := tr.translate(tp, offset)
		if !ok || first < len(copies) && got > copies[first][1] {
			t.Fatalf("seed %d: offset %d becomes %d, %t; the next record is at %v", seed, offset, got, ok, copies[first])
		}
		if first < len(copies) && copies[first][1]-got > 150+(end-got)/16 {
			t.Fatalf("seed %d: offset %d becomes %d, far before the next record at %v", seed, offset, got, copies[first])
		}
	}
	if len(tr.syncs[tp]) > maxSyncs {
		t.Errorf("%d offset syncs are kept", len(tr.syncs[tp]))
	}
	tr.add(offsetSync{tp, next + 10, 5}) // the copy was created again
	if got, ok := tr.translate(tp, next); ok {
		t.Errorf("offset %d becomes %d, which belongs to the previous topic", next, got)
	}
}

// TestRecordsOfMirrorMaker compares the encoding with that of the classes OffsetSync and Checkpoint.
func TestRecordsOfMirrorMaker(t *testing.T) {
	tp := kafka.TopicPartition{Topic: "a", Partition: 2}
	s := offsetSync{tp, 258, 3}
	r := s.record(0)
	if got, want := fmt.Sprintf("%x %x", r.Key, r.Value), "00016100000002 00000000000001020000000000000003"; got != want {
		t.Errorf("offset sync %s, want %s", got, want)
	}
	decoded, err := decodeSync(&r)
	testkit.Must(t, err)
	if decoded != s {
		t.Errorf("decoded %v, want %v", decoded, s)
	}
	if _, err := decodeSync(&kafka.Record{Key: r.Key, Value: r.Value[:9]}); err == nil {
		t.Error("a truncated offset sync is accepted")
	}
	c := checkpoint{checkpointKey{"g", tp}, 258, 3, "m"}
	if got, want := fmt.Sprintf("%x %x", c.key(), c.value()), "00016700016100000002 00000000000000000102000000000000000300016d"; got != want {
		t.Errorf("checkpoint %s, want %s", got, want)
	}
}
