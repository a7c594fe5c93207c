// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/compression"
	"github.com/connectd/connectd/internal/testkit"
)

func TestTransactionIsVisibleOnlyAfterCommit(t *testing.T) {
	c := openCluster(t)
	topic := newTopic(t, c, 2)
	p := newProducer(t, c, brokertest.Name(t, "txn"))
	ctx := testkit.Deadline(t)
	for i, part := range []int32{0, 1} {
		p.Send(TopicPartition{Topic: topic, Partition: part}, texts(fmt.Sprint("committed ", i)))
	}
	if err := p.Flush(ctx); err != nil {
		t.Fatal(err)
	}
	ends, err := c.ListOffsets(ctx, topic, []int32{0, 1}, Latest, ReadCommitted)
	if err != nil || ends[0] != 0 || ends[1] != 0 {
		t.Fatalf("stable ends before the commit: %v, %v", ends, err)
	}
	if err := p.Commit(ctx); err != nil {
		t.Fatal(err)
	}
	for part := range int32(2) {
		if got := replayed(t, c, topic, part); !slices.Equal(got, []string{fmt.Sprint("committed ", part)}) {
			t.Errorf("partition %d holds %q", part, got)
		}
	}
}

func TestAbortHidesRecordsAndTheProducerContinues(t *testing.T) {
	c := openCluster(t)
	topic := newTopic(t, c, 1)
	tp := TopicPartition{Topic: topic}
	p := newProducer(t, c, brokertest.Name(t, "txn"))
	ctx := testkit.Deadline(t)
	p.Send(tp, texts("aborted"))
	if err := p.Flush(ctx); err != nil {
		t.Fatal(err)
	}
	if err := p.Abort(ctx); err != nil {
		t.Fatal(err)
	}
	p.Send(tp, texts("committed"))
	if err := errors.Join(p.Flush(ctx), p.Commit(ctx)); err != nil {
		t.Fatal(err)
	}
	if got := replayed(t, c, topic, 0); !slices.Equal(got, []string{"committed"}) {
		t.Errorf("visible: %q", got)
	}
}

func TestSuccessorFencesPermanently(t *testing.T) {
	c := openCluster(t)
	topic := newTopic(t, c, 1)
	id := brokertest.Name(t, "txn")
	ctx := testkit.Deadline(t)
	old := newProducer(t, c, id)
	old.Send(TopicPartition{Topic: topic}, texts("of the old one"))
	if err := old.Flush(ctx); err != nil {
		t.Fatal(err)
	}
	if err := c.Fence(ctx, []string{id}); err != nil {
		t.Fatal(err)
	}
	if err := old.Commit(ctx); !errors.Is(err, ErrFenced) {
		t.Errorf("commit of the fenced producer: %v", err)
	}
	if err := old.Reinit(ctx); !errors.Is(err, ErrFenced) {
		t.Errorf("a successor has the id, and Reinit says %v", err)
	}
	if got := replayed(t, c, topic, 0); len(got) > 0 {
		t.Errorf("visible: %q", got)
	}
}

func TestCommitFlushesPendingRecords(t *testing.T) {
	c := openCluster(t)
	topic := newTopic(t, c, 1)
	p := newProducer(t, c, brokertest.Name(t, "txn"))
	p.Send(TopicPartition{Topic: topic}, texts("noted only"))
	if err := p.Commit(testkit.Deadline(t)); err != nil {
		t.Fatal(err)
	}
	if got := replayed(t, c, topic, 0); !slices.Equal(got, []string{"noted only"}) {
		t.Errorf("visible after a commit that returned nil: %q", got)
	}
}

func TestTooLargeRecordIsNamedByItsIndex(t *testing.T) {
	c := openCluster(t, "max.request.size", "8388608")
	topic := brokertest.Topic(t, "kafka")
	ctx := testkit.Deadline(t)
	spec := TopicSpec{Name: topic, Partitions: 1, Replication: 1, Configs: map[string]string{"max.message.bytes": "4096"}}
	if _, err := c.EnsureTopic(ctx, spec); err != nil {
		t.Fatal(err)
	}
	p := newProducer(t, c, brokertest.Name(t, "txn"))
	rs := texts("a", "b", "c", strings.Repeat("x", 10_000), "e")
	p.Send(TopicPartition{Topic: topic}, rs)
	var refused *RecordError
	if err := p.Flush(ctx); !errors.As(err, &refused) || refused.Index != 3 || !IsTooLarge(err) {
		t.Fatalf("flush: %v", err)
	}
	if err := p.Abort(ctx); err != nil {
		t.Fatal(err)
	}
	p.Send(TopicPartition{Topic: topic}, slices.Delete(rs, 3, 4))
	if err := errors.Join(p.Flush(ctx), p.Commit(ctx)); err != nil {
		t.Fatal(err)
	}
	if got := replayed(t, c, topic, 0); !slices.Equal(got, []string{"a", "b", "c", "e"}) {
		t.Errorf("visible: %q", got)
	}
}

func TestFlushNamesAnUnknownTopic(t *testing.T) {
	t.Parallel()
	c := openCluster(t)
	p := newProducer(t, c, "")
	p.Send(TopicPartition{Topic: brokertest.Topic(t, "nowhere")}, texts("lost"))
	start := time.Now()
	if err := p.Flush(testkit.Deadline(t)); !errors.Is(err, ErrUnknownTopic) {
		t.Errorf("after %v: %v", time.Since(start), err)
	}
}

func TestGroupOffsetsAreCommittedWithTheTransaction(t *testing.T) {
	c := openCluster(t)
	topic, group := newTopic(t, c, 1), brokertest.Name(t, "group")
	tp := TopicPartition{Topic: topic}
	p := newProducer(t, c, brokertest.Name(t, "txn"))
	ctx := testkit.Deadline(t)
	send := func(offset int64) {
		t.Helper()
		if err := p.SendOffsets(ctx, Memberless(group), []TopicOffset{{TopicPartition: tp, Offset: offset, Metadata: "m"}}); err != nil {
			t.Fatal(err)
		}
	}
	send(7)
	if err := p.Commit(ctx); err != nil {
		t.Fatal(err)
	}
	send(99)
	if err := p.Abort(ctx); err != nil {
		t.Fatal(err)
	}
	got, err := c.GroupOffsets(ctx, group, nil)
	if err != nil || len(got) != 1 || got[0] != (TopicOffset{TopicPartition: tp, Offset: 7, Metadata: "m"}) {
		t.Errorf("committed: %v, %v", got, err)
	}
}

func TestOtherClientsReadWhatIsProduced(t *testing.T) {
	for _, name := range compression.Names {
		t.Run(name, func(t *testing.T) {
			c := openCluster(t, "compression.type", name)
			tp := TopicPartition{Topic: newTopic(t, c, 1)}
			p := newProducer(t, c, brokertest.Name(t, "txn"))
			want := unusual()
			p.Send(tp, want)
			ctx := testkit.Deadline(t)
			if err := errors.Join(p.Flush(ctx), p.Commit(ctx)); err != nil {
				t.Fatal(err)
			}
			same(t, "kgo", byKgo(t, c.settings.Brokers, tp, len(want)), want)
			var bySarama []Record
			if _, err := c.Replay(ctx, tp.Topic, []int32{0}, nil, func(_ int32, r *Record) error {
				bySarama = append(bySarama, Record{Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp})
				return nil
			}); err != nil {
				t.Fatal(err)
			}
			same(t, "sarama", bySarama, want)
		})
	}
}

func byKgo(t *testing.T, brokers []string, tp TopicPartition, n int) []Record {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{tp.Topic: {tp.Partition: kgo.NewOffset().AtStart()}}))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	var out []Record
	for ctx := testkit.Deadline(t); len(out) < n; {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		for _, r := range fetches.Records() {
			got := Record{Key: r.Key, Value: r.Value, Timestamp: r.Timestamp.UnixMilli()}
			for _, h := range r.Headers {
				got.Headers = append(got.Headers, Header{Key: h.Key, Value: h.Value})
			}
			out = append(out, got)
		}
	}
	return out
}

// same compares records and distinguishes nil from empty.
func same(t *testing.T, client string, got, want []Record) {
	t.Helper()
	text := func(rs []Record) []string {
		var out []string
		for _, r := range rs {
			line := fmt.Sprintf("%d %#v %d %#v", r.Timestamp, r.Key, len(r.Value), r.Value == nil)
			for _, h := range r.Headers {
				line += fmt.Sprintf(" %q=%#v", h.Key, h.Value)
			}
			out = append(out, line)
		}
		return out
	}
	if g, w := text(got), text(want); !slices.Equal(g, w) {
		t.Errorf("%s reads\n%s\nof\n%s", client, strings.Join(g, "\n"), strings.Join(w, "\n"))
	}
	for i := range min(len(got), len(want)) {
		if !bytes.Equal(got[i].Value, want[i].Value) {
			t.Errorf("%s reads another value of record %d", client, i)
		}
	}
}

// unusual returns records with everything that is easily encoded wrong.
func unusual() []Record {
	shared := []Header{{Key: "", Value: []byte("of an empty key")}, {Key: "null", Value: nil}, {Key: "empty", Value: []byte{}}}
	return []Record{
		{Key: []byte("k"), Value: []byte("v"), Timestamp: 1_700_000_000_000},
		{Key: nil, Value: []byte("null key"), Timestamp: 1_700_000_000_005, Headers: shared},
		{Key: []byte("null value"), Value: nil, Timestamp: 1_699_999_999_000, Headers: shared},
		{Key: []byte{}, Value: []byte{}, Timestamp: 0, Headers: shared[:1]},
		{Key: []byte("again"), Value: []byte(strings.Repeat("long ", 40_000)), Timestamp: 1_700_000_000_001, Headers: []Header{{Key: strings.Repeat("h", 300), Value: []byte("x")}}},
	}
}

func TestTimestampBefore1970IsNamed(t *testing.T) {
	c := openCluster(t)
	tp := TopicPartition{Topic: newTopic(t, c, 1)}
	p := newProducer(t, c, brokertest.Name(t, "txn"))
	rs := texts("a", "b", "c")
	rs[2].Timestamp = -2
	p.Send(tp, rs)
	var refused *RecordError
	if err := p.Flush(testkit.Deadline(t)); !errors.As(err, &refused) || refused.Index != 2 || !errors.Is(err, sarama.ErrInvalidTimestamp) {
		t.Fatalf("flush: %v", err)
	}
	if err := p.Abort(testkit.Deadline(t)); err != nil {
		t.Fatal(err)
	}
}
