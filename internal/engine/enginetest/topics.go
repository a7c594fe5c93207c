// SPDX-License-Identifier: Apache-2.0

package enginetest

import (
	"context"
	"errors"
	"fmt"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/commit"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

// Topic returns the full name of a topic of this test.
func (h *Harness) Topic(name string) string { return h.Name + "-" + name }

// Create creates a topic and returns its full name.
func (h *Harness) Create(name string, partitions int32, configs map[string]string) string {
	h.T.Helper()
	if _, err := h.Cluster.EnsureTopic(h.T.Context(), kafka.TopicSpec{Name: h.Topic(name), Partitions: partitions, Replication: 1, Configs: configs}); err != nil {
		h.T.Fatal(err)
	}
	return h.Topic(name)
}

// Remove deletes a topic and waits until the broker does not know it any more.
func (h *Harness) Remove(topic string) {
	h.T.Helper()
	if err := h.Cluster.DeleteTopic(h.T.Context(), topic); err != nil {
		h.T.Fatal(err)
	}
	h.Until(topic+" is gone", func() bool {
		_, err := h.Cluster.Refresh(h.T.Context(), topic)
		return errors.Is(err, kafka.ErrUnknownTopic)
	})
}

// Produce writes records to a partition. The values are the keys too.
func (h *Harness) Produce(topic string, partition int32, vs ...string) {
	h.T.Helper()
	p, err := h.Cluster.NewProducer(h.T.Context(), kafka.ProducerOptions{})
	if err != nil {
		h.T.Fatal(err)
	}
	var rs []kafka.Record
	for _, v := range vs {
		rs = append(rs, kafka.Record{Key: []byte("k" + v), Value: []byte(v), Timestamp: 1000, Headers: []kafka.Header{{Key: "h", Value: []byte("1")}}})
	}
	p.Send(kafka.TopicPartition{Topic: topic, Partition: partition}, rs)
	if err := p.Flush(h.T.Context()); err != nil {
		h.T.Fatal(err)
	}
}

// Read returns the committed records of a topic, ordered by partition. It waits for the end of open transactions.
func (h *Harness) Read(topic string) []kafka.Record {
	h.T.Helper()
	return h.ReadWith(h.Cluster.Replay, topic)
}

// replay is Cluster.Replay or Cluster.ReplayStable.
type replay func(ctx context.Context, topic string, partitions []int32, from map[int32]int64, fn func(int32, *kafka.Record) error) (map[int32]int64, error)

// ReadWith is Read with another way to replay the topic.
func (h *Harness) ReadWith(replay replay, topic string) []kafka.Record {
	h.T.Helper()
	n, err := h.Cluster.Refresh(h.T.Context(), topic)
	if errors.Is(err, kafka.ErrUnknownTopic) {
		return nil
	}
	if err != nil {
		h.T.Fatal(err)
	}
	var all []int32
	for p := range n {
		all = append(all, p)
	}
	ctx, cancel := context.WithTimeout(h.T.Context(), testkit.Patience)
	defer cancel()
	byPartition := make([][]kafka.Record, n)
	if _, err = replay(ctx, topic, all, nil, func(p int32, r *kafka.Record) error {
		byPartition[p] = append(byPartition[p], *r)
		return nil
	}); err != nil {
		h.T.Fatal(err)
	}
	var out []kafka.Record
	for _, rs := range byPartition {
		out = append(out, rs...)
	}
	return out
}

// Await reads a topic until it holds n records. The task may have an open transaction.
func (h *Harness) Await(topic string, n int) []kafka.Record {
	h.T.Helper()
	var rs []kafka.Record
	h.Until(fmt.Sprintf("%d records in %s", n, topic), func() bool {
		rs = h.ReadWith(h.Cluster.ReplayStable, topic)
		return len(rs) >= n
	})
	if len(rs) > n {
		h.T.Fatalf("%s holds %d records, want %d: %q", topic, len(rs), n, Values(rs))
	}
	return rs
}

// CommittedTo returns a function that reads the values of a topic, without waiting for open transactions.
func (h *Harness) CommittedTo(topic string) func() []string {
	return func() []string { return Values(h.ReadWith(h.Cluster.ReplayStable, topic)) }
}

// Values returns the values of records as texts.
func Values(rs []kafka.Record) []string {
	var out []string
	for i := range rs {
		if rs[i].Value == nil {
			out = append(out, "<null>")
			continue
		}
		out = append(out, string(rs[i].Value))
	}
	return out
}

// Header returns the value of a header; "<none>" if the record has none of this name.
func Header(r kafka.Record, name string) string {
	for _, h := range r.Headers {
		if h.Key == name {
			return string(h.Value)
		}
	}
	return "<none>"
}

// Offset returns the committed position of the memory source; -1 for none.
func (h *Harness) Offset() int64 {
	h.T.Helper()
	ps, err := h.Offsets.Load(h.T.Context(), h.Name)
	if err != nil {
		h.T.Fatal(err)
	}
	if len(ps) == 0 {
		return -1
	}
	v, _ := ps[0].Offset.Get("position")
	return v.Int()
}

// Store is an OffsetStore with a real topic, for one connector.
type Store struct {
	cluster *kafka.Cluster
	topic   string
}

// Topic implements commit.OffsetStore.
func (s *Store) Topic() string { return s.topic }

// Load implements commit.OffsetStore.
func (s *Store) Load(ctx context.Context, _ string) ([]connect.Position, error) {
	last := map[string][]byte{}
	_, err := s.cluster.Replay(ctx, s.topic, []int32{0}, nil, func(_ int32, r *kafka.Record) error {
		last[string(r.Key)] = r.Value
		return nil
	})
	if err != nil {
		return nil, err
	}
	var ps []connect.Position
	for key, value := range last {
		k, err := connectjson.Parse(&connect.Arena{}, []byte(key))
		if err != nil {
			return nil, err
		}
		v, err := connectjson.Parse(&connect.Arena{}, value)
		if err != nil {
			return nil, err
		}
		ps = append(ps, connect.Position{Partition: k.Array()[1], Offset: v})
	}
	return ps, nil
}

// Records implements commit.OffsetStore.
func (s *Store) Records(connector string, ps []connect.Position) ([]commit.OffsetRecord, error) {
	var out []commit.OffsetRecord
	for _, p := range ps {
		key := connectjson.Append(nil, connect.Array([]connect.Value{connect.String(connector), p.Partition}))
		out = append(out, commit.OffsetRecord{Key: key, Value: connectjson.Append(nil, p.Offset)})
	}
	return out, nil
}

// GroupOffset returns the offset that the sink's group has committed for a partition; -1 for none.
func (h *Harness) GroupOffset(topic string, partition int32) connect.TopicOffset {
	h.T.Helper()
	tp := kafka.TopicPartition{Topic: topic, Partition: partition}
	found, err := h.Cluster.GroupOffsets(h.T.Context(), "connect-"+h.Name, []kafka.TopicPartition{tp})
	if err != nil {
		h.T.Fatal(err)
	}
	if len(found) == 0 {
		return connect.TopicOffset{TopicPartition: tp, Offset: -1}
	}
	return found[0]
}
