// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/recordbatch"
)

// sourceTask reads the assigned partitions with one fetcher.
type sourceTask struct {
	pool *kafka.Clusters

	t         connect.SourceTaskContext
	cluster   *kafka.Cluster
	release   func()
	fetcher   *kafka.Fetcher
	isolation kafka.Isolation
	own       bool // reads from the worker's own cluster

	inputs       []input
	indexes      map[kafka.TopicPartition]int32
	pending      []kafka.Run        // fetched runs that did not fit into the last batch
	merger       *merger            // has the fetched runs instead, if several inputs are read in time order
	startOffsets []connect.Position // initial offsets that have to be committed

	layouts map[string]connect.TopicLayout // by output topic; nil unless partitions are preserved

	names   []string // configured topics and those of the inputs
	missing kafka.Missing
	checked time.Time // time of the last checkTopics

	lag atomic.Int64 // largest lag of an input, for Metrics
}

// input is a partition that is read, with everything that all of its records have in common.
type input struct {
	kafka.TopicPartition
	partition connect.Value
	id        kafka.TopicID
	to        string // output topic
	target    int32  // output partition, or NoPartition
	hasMore   bool   // the broker has more records than were read
	lag       int64  // records that the broker has and Poll has not returned, as far as known
}

// Start seeks to the committed offsets.
func (s *sourceTask) Start(ctx context.Context, t connect.SourceTaskContext) error {
	if s.release != nil {
		s.release()
	}
	s.t, s.release, s.inputs, s.startOffsets, s.missing, s.checked, s.merger = t, nil, nil, nil, nil, time.Time{}, nil
	settings, foreign, err := clientSettings(t.Config, sourcePrefix, t.Kafka)
	if err != nil {
		return err
	}
	s.own = !foreign
	if strings.EqualFold(t.Config.String(isolationKey), "read_uncommitted") {
		s.isolation = kafka.ReadUncommitted
	}
	if s.cluster, s.release, err = open(ctx, s.pool, settings, t.Warnings); err != nil {
		return connect.Retriable(err)
	}
	assigned, err := parseAssigned(t.Config.String(partitionsKey))
	if err != nil {
		return err
	}
	s.prepare(assigned)
	if err := s.findLayouts(ctx); err != nil {
		return err
	}
	at, err := s.positions(ctx)
	if err != nil {
		return err
	}
	err = s.findBacklog(ctx, at)
	if t.TimeOrder {
		s.merger = newMerger(s, t.MaxIdle)
	}
	if err != nil && s.merger != nil { // it would not wait for a backlog that it does not know
		return err
	}
	s.fetcher = s.cluster.NewFetcher(kafka.FetcherOptions{Isolation: s.isolation, Warnings: t.Warnings, MemoryLimit: t.MemoryLimit})
	s.fetcher.Assign(at...)
	return nil
}

func (s *sourceTask) prepare(assigned []kafka.TopicPartition) {
	cluster := s.t.Config.String(aliasKey)
	s.names = slices.Clone(s.t.Config.List(topicsKey))
	s.indexes = make(map[kafka.TopicPartition]int32, len(assigned))
	for i, tp := range assigned {
		in := input{TopicPartition: tp, partition: partitionOf(cluster, tp), target: connect.NoPartition}
		in.to = outputTopic(s.t.Config, tp.Topic)
		if s.t.Config.Bool(preserveKey) {
			in.target = tp.Partition
		}
		s.inputs = append(s.inputs, in)
		s.indexes[tp] = int32(i)
		if !slices.Contains(s.names, tp.Topic) {
			s.names = append(s.names, tp.Topic)
		}
	}
}

// findLayouts looks up the partitions of the input topics, if the output topics need them.
func (s *sourceTask) findLayouts(ctx context.Context) error {
	if !s.t.Config.Bool(preserveKey) {
		return nil
	}
	found, err := s.cluster.Find(ctx, s.names)
	if err != nil {
		return connect.Retriable(err)
	}
	s.layouts = map[string]connect.TopicLayout{}
	for _, in := range s.inputs {
		s.layouts[in.to] = connect.TopicLayout{Partitions: max(s.layouts[in.to].Partitions, found[in.Topic].Partitions, in.Partition+1)}
	}
	return nil
}

// Layouts implements connect.TopicCopier.
func (s *sourceTask) Layouts() map[string]connect.TopicLayout { return s.layouts }

// TaskPartitions implements connect.TaskPartitioned. The task partition of a record is the
// number of the partition that it was read from.
func (s *sourceTask) TaskPartitions() (own []int32, total int32) {
	for i := range s.inputs {
		if p := s.inputs[i].Partition; !slices.Contains(own, p) {
			own = append(own, p)
		}
	}
	return own, int32(s.t.Config.Int(countKey))
}

// ReadToEnd implements connect.EndReporter.
func (s *sourceTask) ReadToEnd(partition int32) bool {
	for i := range s.inputs {
		if s.inputs[i].Partition == partition && s.inputs[i].hasMore {
			return false
		}
	}
	return !s.merger.holds(partition) && !slices.ContainsFunc(s.pending, func(r kafka.Run) bool { return r.Partition == partition })
}

// backlogTimeout limits the time to find out which partitions have a backlog.
const backlogTimeout = time.Second

// findBacklog sets hasMore of the partitions that are to be read from these offsets, so that ReadToEnd is
// right before their first records arrive. If the end of a topic cannot be found in time, it returns an error,
// and the topic counts as read to its end.
func (s *sourceTask) findBacklog(ctx context.Context, at []kafka.TopicOffset) (failed error) {
	ctx, cancel := context.WithTimeout(ctx, backlogTimeout)
	defer cancel()
	partitions := map[string][]int32{}
	for _, o := range at {
		partitions[o.Topic] = append(partitions[o.Topic], o.Partition)
		s.inputs[s.indexes[o.TopicPartition]].hasMore = false
	}
	for topic, ps := range partitions {
		ends, err := s.cluster.ListOffsets(ctx, topic, ps, kafka.Latest, s.isolation)
		if err != nil {
			if !errors.Is(err, kafka.ErrUnknownTopic) {
				failed = connect.Retriable(fmt.Errorf("find the end of topic %s: %w", topic, err))
			}
			continue
		}
		for _, o := range at {
			if o.Topic == topic {
				s.inputs[s.indexes[o.TopicPartition]].hasMore = o.Offset < ends[o.Partition]
			}
		}
	}
	return failed
}

// partitionOf returns the source partition in the format of MirrorMaker.
func partitionOf(cluster string, tp kafka.TopicPartition) connect.Value {
	return connect.Map([]connect.MapEntry{
		{Key: connect.String("cluster"), Value: connect.String(cluster)},
		{Key: connect.String("partition"), Value: connect.Int64(int64(tp.Partition))},
		{Key: connect.String("topic"), Value: connect.String(tp.Topic)},
	})
}

// offsetOf returns the source offset in the format of MirrorMaker: the offset of the last processed
// record. The topic id is added.
func offsetOf(last int64, id kafka.TopicID) connect.Value {
	entries := []connect.MapEntry{{Key: connect.String("offset"), Value: connect.Int64(last)}}
	if id != (kafka.TopicID{}) {
		entries = append(entries, connect.MapEntry{Key: connect.String(idField), Value: connect.String(id.String())})
	}
	return connect.Map(entries)
}

// idField is the key of the topic id in source offsets. MirrorMaker ignores it.
const idField = "connectd_topic_id"

func checkOffset(p connect.Position) error {
	for _, name := range []string{"cluster", "topic"} {
		if v, _ := p.Partition.Get(name); v.Kind() != connect.KindString {
			return fmt.Errorf("source partition requires a string %q", name)
		}
	}
	if v, _ := p.Partition.Get("partition"); !v.IsInt() || v.Int() < 0 {
		return errors.New(`source partition requires a non-negative number "partition"`)
	}
	if p.Offset.IsNull() {
		return nil
	}
	if v, _ := p.Offset.Get("offset"); !v.IsInt() || v.Int() < -1 {
		return errors.New(`source offset requires a number "offset", the offset of the last processed record`)
	}
	return nil
}

// translateOffset implements connect.SourcePlugin.TranslateOffset. The id of the old topic is left out.
func translateOffset(c connect.Config, p connect.Position, translate connect.OffsetTranslator) (connect.Position, error) {
	if c.Has(sourceServers) || p.Offset.IsNull() {
		return p, nil
	}
	if err := checkOffset(p); err != nil {
		return p, err
	}
	topic, _ := p.Partition.Get("topic")
	number, _ := p.Partition.Get("partition")
	last, _ := p.Offset.Get("offset")
	next, exists := translate(connect.TopicOffset{TopicPartition: connect.TopicPartition{Topic: topic.Str(), Partition: int32(number.Int())}, Offset: last.Int() + 1})
	if p.Offset = connect.Null(); exists {
		p.Offset = offsetOf(next-1, kafka.TopicID{})
	}
	return p, nil
}

// positions returns the first offset to read in each partition.
func (s *sourceTask) positions(ctx context.Context) ([]kafka.TopicOffset, error) {
	partitions := make([]connect.Value, len(s.inputs))
	for i := range s.inputs {
		partitions[i] = s.inputs[i].partition
	}
	stored, err := s.t.Offsets(ctx, partitions)
	if err != nil {
		return nil, err
	}
	var at []kafka.TopicOffset
	for i, in := range s.inputs {
		if last, ok := stored[i].Get("offset"); ok && last.IsInt() {
			id, _ := stored[i].Get(idField)
			s.inputs[i].id = kafka.ParseTopicID(id.Str())
			at = append(at, kafka.TopicOffset{TopicPartition: in.TopicPartition, Offset: last.Int() + 1})
			continue
		}
		o, err := s.startOffset(ctx, in.TopicPartition)
		if err != nil {
			return nil, err
		}
		at = append(at, o)
		if kafka.OffsetReset(s.t.Config.String(startKey)).Moves() {
			// Committing it ensures that a restart does not skip records that arrive in the meantime.
			s.startOffsets = append(s.startOffsets, s.position(int32(i), o.Offset-1))
		}
	}
	return at, nil
}

// startOffset returns the first offset to read in a partition without a valid committed offset.
func (s *sourceTask) startOffset(ctx context.Context, tp kafka.TopicPartition) (kafka.TopicOffset, error) {
	at, err := s.cluster.StartOffset(ctx, tp, kafka.OffsetReset(s.t.Config.String(startKey)), s.isolation)
	if errors.Is(err, kafka.ErrNoOffset) {
		return kafka.TopicOffset{}, fmt.Errorf("no valid offset for %s-%d and %s=none: set one with PATCH /connectors/%s/offsets, or use earliest or latest",
			tp.Topic, tp.Partition, startKey, s.t.Connector)
	}
	if err != nil {
		return kafka.TopicOffset{}, connect.Retriable(err)
	}
	return kafka.TopicOffset{TopicPartition: tp, Offset: at}, nil
}

// Poll returns fetched records.
func (s *sourceTask) Poll(ctx context.Context, b *connect.Batch) error {
	if len(s.startOffsets) > 0 {
		b.Progress, s.startOffsets = append(b.Progress, s.startOffsets...), nil
		return nil
	}
	for len(s.inputs) == 0 { // new topics cause a restart with new tasks
		if err := s.checkTopics(ctx, b); err != nil || !backoff.Wait(ctx, topicCheckInterval) {
			return err
		}
	}
	if s.merger != nil {
		return s.merger.poll(ctx, b)
	}
	for b.Empty() && ctx.Err() == nil {
		if len(s.pending) == 0 {
			if err := s.checkTopics(ctx, b); err != nil || !b.Empty() {
				return err
			}
		}
		if len(s.pending) == 0 {
			if err := s.fetch(ctx); err != nil {
				return err
			}
		}
		if err := s.fill(ctx, b); err != nil {
			return err
		}
	}
	return nil
}

// fetch waits for records.
func (s *sourceTask) fetch(ctx context.Context) error {
	runs, err := s.fetcher.Poll(ctx)
	if err != nil {
		return connect.Retriable(err)
	}
	s.pending = runs
	return nil
}

// fill moves fetched records into the batch until it is full. It returns errors only with an empty
// batch, because the engine discards the batch otherwise.
func (s *sourceTask) fill(ctx context.Context, b *connect.Batch) error {
	for len(s.pending) > 0 && !b.Full() {
		run := &s.pending[0]
		switch {
		case run.Err == nil:
			if !s.addRun(b, run) {
				return nil
			}
			s.pending = s.pending[1:]
		case !b.Empty():
			return nil
		default:
			s.pending = s.pending[1:]
			if err := s.recover(ctx, b, run); err != nil {
				return err
			}
		}
	}
	if len(s.pending) == 0 {
		s.pending = nil
	}
	return nil
}

// addRun moves records into the batch. It reports whether all records of the run have been moved.
func (s *sourceTask) addRun(b *connect.Batch, run *kafka.Run) bool {
	index, last, n := s.indexes[run.TopicPartition], int64(-1), 0
	for ; n < len(run.Records) && !b.Full(); n++ {
		s.add(b, index, &run.Records[n])
		last = run.Records[n].Offset
	}
	run.Records = run.Records[n:]
	s.setLag(index, int64(len(run.Records))+max(run.End-run.Next, 0))
	if len(run.Records) > 0 {
		s.inputs[index].hasMore = true
		return false
	}
	s.fetcher.Reuse(run)
	s.inputs[index].hasMore = run.Next < run.End
	if last < run.Next-1 { // transaction markers or aborted records
		b.Progress = append(b.Progress, s.position(index, run.Next-1))
	}
	return true
}

func (s *sourceTask) setLag(index int32, lag int64) {
	s.inputs[index].lag = lag
	for i := range s.inputs {
		lag = max(lag, s.inputs[i].lag)
	}
	s.lag.Store(lag)
}

// Metrics implements connect.MetricsReporter.
func (s *sourceTask) Metrics() []connect.Metric {
	return []connect.Metric{{Name: "records_lag_max", Help: "Largest lag of an input partition, in records.", Value: float64(s.lag.Load())}}
}

// recover handles a partition that cannot be read. If the offset is out of range, auto.offset.reset
// applies. If the topic was deleted, the task continues when it is created again. After an error, the
// partition is requested again.
func (s *sourceTask) recover(ctx context.Context, b *connect.Batch, run *kafka.Run) error {
	index, at := s.indexes[run.TopicPartition], kafka.TopicOffset{TopicPartition: run.TopicPartition, Offset: run.Next}
	var err error
	switch {
	case errors.Is(run.Err, kafka.ErrUnknownTopic):
		s.checked = time.Time{}         // makes checkTopics report it
		s.inputs[index].hasMore = false // nothing waits for records that are lost
	case errors.As(run.Err, new(*recordbatch.BatchTooLargeError)):
		err = fmt.Errorf("read %s-%d: %w", run.Topic, run.Partition, run.Err)
	case !errors.Is(run.Err, kafka.ErrOffsetOutOfRange):
		err = connect.Retriable(fmt.Errorf("read %s-%d: %w", run.Topic, run.Partition, run.Err))
	default:
		var o kafka.TopicOffset
		if o, err = s.startOffset(ctx, run.TopicPartition); err != nil {
			break
		}
		if err = s.findBacklog(ctx, []kafka.TopicOffset{o}); err != nil {
			break
		}
		kafka.WarnMissed(s.t.Warnings, run.TopicPartition, run.Next, o.Offset)
		at, s.checked = o, time.Time{} // the topic may have been created again
		b.Progress = append(b.Progress, s.position(index, o.Offset-1))
	}
	s.fetcher.Assign(at)
	return err
}

func (s *sourceTask) add(b *connect.Batch, index int32, r *kafka.Record) {
	in := &s.inputs[index]
	out := b.Add(len(r.Key) + len(r.Value))
	out.Topic, out.Partition, out.Source, out.TaskPartition = in.to, in.target, index, in.Partition
	high, low := splitID(in.id)
	out.Timestamp, out.Pos, out.Offset = r.Timestamp, [3]int64{r.Offset, high, low}, r.Offset
	if r.LogAppendTime {
		out.TimestampType = connect.LogAppendTime
	}
	out.RawKey, out.RawValue = r.Key, r.Value
	if r.Key != nil {
		out.Key = connect.Bytes(r.Key)
	}
	if r.Value != nil {
		out.Value = connect.Bytes(r.Value)
	}
	if len(r.Headers) > 0 {
		out.Headers = b.Arena.Headers(len(r.Headers))
		for i, h := range r.Headers {
			out.Headers[i].Key = h.Key
			if h.Value != nil {
				out.Headers[i].Schema, out.Headers[i].Value = connect.OptionalBytesSchema, connect.Bytes(h.Value)
			}
		}
	}
}

// position returns the position after the last processed record of an input, with the current topic
// id.
func (s *sourceTask) position(index int32, last int64) connect.Position {
	return s.positionIn(index, last, s.inputs[index].id)
}

func (s *sourceTask) positionIn(index int32, last int64, id kafka.TopicID) connect.Position {
	in := &s.inputs[index]
	p := connect.Position{Partition: in.partition, Offset: offsetOf(last, id)}
	if s.own {
		p.Group = connect.TopicOffset{TopicPartition: in.TopicPartition, Offset: last + 1}
	}
	return p
}

// Position implements connect.SourceTask.
func (s *sourceTask) Position(b *connect.Batch, i int) connect.Position {
	r := &b.Records[i]
	return s.positionIn(r.Source, r.Pos[0], joinID(r.Pos[1], r.Pos[2]))
}

// Commit implements connect.SourceTask. The offsets of the consumer group are part of the
// transaction.
func (s *sourceTask) Commit(context.Context, []connect.Position) error { return nil }

// Stop stops fetching and disconnects.
func (s *sourceTask) Stop(context.Context) error {
	if s.fetcher != nil {
		s.fetcher.Close()
	}
	if s.release != nil {
		s.release()
	}
	return nil
}
