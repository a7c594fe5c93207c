// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/statecodec"
)

// topicInputs are the inputs of a source task besides its connector: the side inputs of transforms,
// and the topics between the stages of the chain. A stage begins after each Repartition; its task
// partitions are those of the topic before it.
//
// A record of a side input enters the chain at the step that has it. In a task partition the record
// with the smaller timestamp comes first: the task waits for records that the broker already has, and
// max.task.idle.ms for others.
type topicInputs struct {
	r       *sourceRun
	cluster *kafka.Cluster
	fetcher *kafka.OrderedFetcher
	stages  []*stage // the first is that of the connector
	all     []*topicInput
	read    map[*kafka.OrderedPartition]*topicPartition
	batch   *sharedBatch // the records under way
	changed bool         // positions are not in a transaction yet
	now     time.Time    // about now, while records are processed

	// What follows is by task partition of the connector.
	polledAt time.Time           // when the connector returned the current batch
	seen     map[int32]time.Time // when the last record came
	since    map[int32]time.Time // when records of side inputs began to wait for it
	current  int32               // of the last record; NoPartition for none
	nextAt   int64               // timestamp of the next record of a side input there

	// Of the topics between stages:
	key      []byte
	records  statecodec.RecordReader
	timesAt  time.Time // when times were reported last
	timesDue bool      // records have moved them since
	purgedAt time.Time

	checkedAt time.Time // see checkChanged
}

// stage is a part of the chain with task partitions of its own.
type stage struct {
	step     int     // the first
	topic    string  // before it; "" for the connector's
	target   string  // the same for the topic writer
	total    int32   // task partitions of the connector; 0 if they are not known
	own      []int32 // those of this task
	keys     *codec  // of a side input, whose producers decide on the partition of a key; nil for none
	keysOf   string  // its topic
	times    map[int32]*partitionTimes
	seen     map[int32]time.Time // about when task partitions had their last record; not for the connector's
	reported map[int32]reported  // what the next stage knows of this one
}

// topicInput is a topic that is read.
type topicInput struct {
	input
	topic string
	id    kafka.TopicID // of a side input
	// partitions is the number of partitions when the task started.
	partitions int32
	side       connect.SideInput
	stage      int
}

// topicPartition is one partition of a topic for one task partition.
type topicPartition struct {
	*topicInput
	*kafka.OrderedPartition
	task      int32         // task partition
	source    connect.Value // source partition under which its offset is stored
	tableEnd  int64         // a table is read up to here before anything else
	committed int64
}

// group is the number of a task partition for the fetcher.
func group(stage int, partition int32) int64 { return int64(stage)<<32 | int64(partition) }

// sideFetchBytes limits what is fetched of a partition at once. Records of these topics often wait in memory, decompressed,
// until the connector has reached their time.
const sideFetchBytes = 256 << 10

// newTopicInputs returns nil if the chain needs no further topics.
func (r *sourceRun) newTopicInputs(cluster *kafka.Cluster) *topicInputs {
	ti := &topicInputs{r: r, cluster: cluster, read: map[*kafka.OrderedPartition]*topicPartition{}, seen: map[int32]time.Time{}, since: map[int32]time.Time{}}
	first := &stage{reported: map[int32]reported{}}
	ti.stages = append(ti.stages, first)
	for i := range r.chain.steps {
		s := &r.chain.steps[i]
		if s.declared.Repartition != nil {
			ti.addStage(i, s)
		}
		for n, side := range s.declared.SideInputs {
			if st := ti.stages[s.stage]; st.keys == nil && !side.Everywhere {
				keys := r.t.p.sideKeys[entry{i, n}]
				st.keys, st.keysOf = &keys, side.Topic
			}
			in := &topicInput{topic: side.Topic, side: side, stage: s.stage}
			in.input = input{key: r.t.p.sideKeys[entry{i, n}], value: r.t.p.sideValues[entry{i, n}], header: r.t.p.header, serialized: true, entry: entry{i, n}}
			in.fromSide, in.output = true, r.outputTopic(side.Topic)
			in.headerValue = in.rawHeader
			ti.all = append(ti.all, in)
		}
	}
	if len(ti.all) == 0 {
		return nil
	}
	ti.fetcher = cluster.NewOrderedFetcher(kafka.FetcherOptions{
		MemoryLimit: r.t.fetchMemory(),
		Isolation:   kafka.ReadCommitted, PartitionBytes: sideFetchBytes, Warnings: r.t.o.warnings, OnResponse: r.t.waker.wake,
	})
	return ti
}

func (ti *topicInputs) addStage(i int, s *step) {
	t := ti.r.t
	topic := state.RepartitionTopic(t.o.Group, t.o.Connector, s.alias)
	next := &stage{
		step: i + 1, topic: topic, target: internalPrefix + topic, total: s.declared.Repartition.Partitions,
		times: map[int32]*partitionTimes{}, seen: map[int32]time.Time{}, reported: map[int32]reported{},
	}
	for p := range next.total {
		if int(p)%max(t.o.Tasks, 1) == t.o.Task {
			next.own = append(next.own, p)
		}
	}
	ti.stages = append(ti.stages, next)
	in := &topicInput{topic: next.topic, stage: s.stage + 1}
	in.input = input{entry: entry{i + 1, -1}, between: topic}
	ti.all = append(ti.all, in)
}

// outputTopic returns the topic of results that no record of the connector led to; "" if the connector has none.
func (r *sourceRun) outputTopic(input string) string {
	if f := r.t.p.source.OutputTopic; f != nil {
		return f(r.t.p.plugin, input)
	}
	return ""
}

// ownership returns the task partitions of a step after a Repartition; nil for the others.
func (ti *topicInputs) ownership(s *step) *state.Ownership {
	if ti == nil || s.stage == 0 {
		return nil
	}
	st := ti.stages[s.stage]
	return &state.Ownership{Partitions: st.own, HasOffsets: func(p int32) bool {
		stored, err := ti.r.out.c.offsets.get(context.Background(), []connect.Value{repartitionSource(st.topic, p)})
		return err == nil && !stored[0].IsNull()
	}, LacksOffsets: func(p int32) bool { return ti.r.out.c.offsets.lacks(p, true) }}
}

// isBeforeRepartition reports whether a source partition belongs to the task partitions of the connector: it is the
// connector's, or that of a topic that a step before the first Repartition reads. Later steps have task partitions of their own.
func (ti *topicInputs) isBeforeRepartition(source connect.Value) bool {
	if !IsTopicInput(source) {
		return true
	}
	topic, _ := source.Get(sideMember)
	step, _ := source.Get(stepMember)
	return ti != nil && topic.Kind() == connect.KindString && step.Kind() == connect.KindString && slices.ContainsFunc(ti.all, func(in *topicInput) bool {
		return in.stage == 0 && in.topic == topic.Str() && ti.reader(in).stateID() == step.Str()
	})
}

// open begins to read for the task partitions of the connector that the task owns. Of total
// partitions 0 or 1 says that the connector has none: then it meets all partitions of a topic.
func (ti *topicInputs) open(ctx context.Context, own []int32, total int32) error {
	if ti == nil {
		return nil
	}
	ti.stages[0].own, ti.stages[0].total = own, max(total, 1)
	for _, in := range ti.all {
		if err := ti.openTopic(ctx, in); err != nil {
			return err
		}
	}
	if err := ti.fireDue(ctx); err != nil {
		return err
	}
	return ti.readTables(ctx)
}

// fireDue fires the timers of later stages that became due before the task was stopped.
func (ti *topicInputs) fireDue(ctx context.Context) error {
	if len(ti.stages) == 1 || !ti.r.chain.timed() {
		return nil
	}
	ti.useBatch(ctx)
	for _, in := range ti.all {
		if in.side.Topic != "" {
			continue
		}
		for _, p := range ti.stages[in.stage].own {
			ti.setLimit(in.stage, p, ti.stages[in.stage].times[p].limit(ti.now))
			if err := ti.r.fireDue(ctx, &in.input, &ti.batch.Batch, p); err != nil {
				return err
			}
		}
	}
	return nil
}

func (ti *topicInputs) openTopic(ctx context.Context, in *topicInput) error {
	st := ti.stages[in.stage]
	if in.side.Topic == "" { // between stages
		spec := kafka.TopicSpec{Name: in.topic, Partitions: st.total, Replication: ti.r.t.o.Worker.Replication, Configs: state.RepartitionConfig()}
		if _, err := ti.cluster.EnsureTopic(ctx, spec); err != nil {
			return fmt.Errorf("create the topic after Repartition: %w", err)
		}
	}
	n, err := ti.cluster.Refresh(ctx, in.topic)
	if errors.Is(err, kafka.ErrUnknownTopic) && in.side.Topic != "" {
		return ti.unknownTopic(ctx, in)
	}
	if err != nil {
		return fmt.Errorf("look up topic %s, which a transform reads: %w", in.topic, err)
	}
	if errs := checkSide(ti.reader(in).alias, in, st.total, n); len(errs) > 0 {
		return errs
	}
	if in.side.Topic != "" {
		t, err := ti.cluster.Topic(ctx, in.topic)
		if err != nil {
			return fmt.Errorf("look up topic %s, which a transform reads: %w", in.topic, err)
		}
		in.id = t.ID
	}
	in.partitions = n
	for _, own := range st.own {
		for p := range n {
			if p == own || in.side.Everywhere || st.total <= 1 && in.side.Topic != "" {
				if err := ti.openPartition(ctx, in, own, p); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// unknownTopic makes the error of a topic that does not exist, with the most similar one.
func (ti *topicInputs) unknownTopic(ctx context.Context, in *topicInput) error {
	e := connect.ConfigError{Key: "transforms." + ti.reader(in).alias + ".with", Value: in.topic, Rule: "the topic does not exist", Hint: "create it"}
	if all, err := ti.cluster.Topics(ctx); err == nil {
		if near := connect.Nearest(in.topic, all); near != "" {
			e.Hint += ", or did you mean " + near + "?"
		}
	}
	return connect.ConfigErrors{e}
}

// reader returns the step whose settings describe a topic: a Join, or the Repartition before the topic. No
// step has to follow a Repartition.
func (ti *topicInputs) reader(in *topicInput) *step {
	if in.side.Topic == "" {
		return &ti.r.chain.steps[ti.stages[in.stage].step-1]
	}
	return &ti.r.chain.steps[in.entry.step]
}

// checkSide refuses a topic whose partitions do not match those that its records have to meet.
func checkSide(alias string, in *topicInput, total, partitions int32) connect.ConfigErrors {
	key := "transforms." + alias + ".with"
	switch {
	case in.side.Topic == "" && partitions != total:
		return connect.ConfigErrors{{Key: "transforms." + alias + ".partitions", Value: fmt.Sprint(total),
			Rule: fmt.Sprintf("topic %s has %d partitions from before", in.topic, partitions), Hint: "set it back, or give the transform another name to begin with empty state"}}
	case in.side.Topic != "" && !in.side.Everywhere && total > 1 && partitions != total:
		return connect.ConfigErrors{{Key: key, Value: in.topic,
			Rule: fmt.Sprintf("it has %d partitions, and its records meet those of %d: records with the same key would not meet", partitions, total),
			Hint: fmt.Sprintf("add a Repartition step with partitions=%d before, or use as=global for a table", partitions)}}
	}
	return nil
}

// openPartition begins at the stored offset, or at the start.
func (ti *topicInputs) openPartition(ctx context.Context, in *topicInput, task, partition int32) error {
	tp := &topicPartition{topicInput: in, task: task, source: sideSource(ti.reader(in).stateID(), in.topic, partition, task)}
	if in.side.Topic == "" {
		tp.source = repartitionSource(in.topic, partition)
	}
	stored, err := ti.r.out.c.offsets.get(ctx, []connect.Value{tp.source})
	if err != nil {
		return err
	}
	at := kafka.TopicOffset{TopicPartition: kafka.TopicPartition{Topic: in.topic, Partition: partition}}
	ends, err := ti.cluster.ListOffsets(ctx, in.topic, []int32{partition}, kafka.Latest, kafka.ReadCommitted)
	if err != nil {
		return err
	}
	starts, err := ti.cluster.ListOffsets(ctx, in.topic, []int32{partition}, kafka.Earliest, kafka.ReadCommitted)
	if err != nil {
		return err
	}
	at.Offset = starts[partition]
	next, ok := stored[0].Get("offset")
	replaced := in.isReplaced(stored[0])
	switch {
	case replaced:
		kafka.WarnReplaced(ti.r.t.o.warnings, in.topic)
		ti.changed, ti.r.tx.topicInputs = true, true
	case ok && next.IsInt():
		if at.Offset = next.Int(); at.Offset < starts[partition] || at.Offset > ends[partition] { // retention, or created again
			kafka.WarnMissed(ti.r.t.o.warnings, at.TopicPartition, at.Offset, starts[partition])
			at.Offset = starts[partition]
		}
	}
	if in.side.Table {
		tp.tableEnd = ends[partition]
	}
	if in.side.Topic == "" {
		times, _ := stored[0].Get("times")
		known, st := parseTimes(times.Str(), ti.stages[in.stage-1].total), ti.stages[in.stage]
		known.after = time.Duration(ti.r.chain.steps[st.step-1].declared.Repartition.IdleAfter) * time.Millisecond
		known.doubtful, st.times[partition] = ti.r.t.o.Now().Add(known.after), known
	}
	tp.OrderedPartition = ti.fetcher.Add(group(in.stage, task), at, ends[partition])
	tp.committed = at.Offset
	if replaced {
		tp.committed = -1 // commit the offset with the new id
	}
	ti.read[tp.OrderedPartition] = tp
	return nil
}

// Members of the source partitions under which the positions of these inputs are stored.
const (
	sideMember        = "connectd_side_input"
	repartitionMember = "connectd_repartition"
	stepMember        = "step"
	taskMember        = "task_partition"
)

// sideSource has the step too: two of them may read the same topic, and not be equally far.
func sideSource(step, topic string, partition, task int32) connect.Value {
	return connect.Map([]connect.MapEntry{
		{Key: connect.String(sideMember), Value: connect.String(topic)},
		{Key: connect.String(stepMember), Value: connect.String(step)},
		{Key: connect.String("partition"), Value: connect.Int64(int64(partition))},
		{Key: connect.String(taskMember), Value: connect.Int64(int64(task))},
	})
}

func repartitionSource(topic string, partition int32) connect.Value {
	return connect.Map([]connect.MapEntry{
		{Key: connect.String(repartitionMember), Value: connect.String(topic)},
		{Key: connect.String("partition"), Value: connect.Int64(int64(partition))},
	})
}

// IsTopicInput reports whether a source partition belongs to a topic that transforms read, and not to
// the connector.
func IsTopicInput(source connect.Value) bool {
	_, side := source.Get(sideMember)
	_, between := source.Get(repartitionMember)
	return side || between
}

// CheckTopicInputOffset checks the offset of such a partition, which a request wants to store.
func CheckTopicInputOffset(p connect.Position) error {
	if v, _ := p.Offset.Get("offset"); !p.Offset.IsNull() && (!v.IsInt() || v.Int() < 0) {
		return fmt.Errorf(`the offset of a topic that a transform reads needs "offset", the offset of its next record`)
	}
	return nil
}

// positions returns those that have changed since the last commit.
func (ti *topicInputs) positions() []connect.Position {
	if ti == nil || !ti.changed {
		return nil
	}
	ti.changed = false
	var out []connect.Position
	for _, tp := range ti.read {
		st := ti.stages[tp.stage]
		between := tp.side.Topic == ""
		if tp.Next == tp.committed && !(between && st.times[tp.Partition].changed) {
			continue
		}
		tp.committed = tp.Next
		offset := []connect.MapEntry{{Key: connect.String("offset"), Value: connect.Int64(tp.Next)}}
		if between {
			st.times[tp.Partition].changed = false
			offset = append(offset, connect.MapEntry{Key: connect.String("times"), Value: connect.String(st.times[tp.Partition].String())})
		} else if tp.id != (kafka.TopicID{}) {
			offset = append(offset, connect.MapEntry{Key: connect.String(topicIDMember), Value: connect.String(tp.id.String())})
		}
		p := connect.Position{Partition: tp.source, Offset: connect.Map(offset)}
		if !between && !tp.side.Everywhere {
			p.Group = kafka.TopicOffset{TopicPartition: tp.TopicPartition, Offset: tp.Next}
		}
		out = append(out, p)
	}
	return out
}

// purgePace is how often records between stages are deleted that the next stage has committed.
const purgePace = 30 * time.Second

// purge deletes them. What it leaves, the next purge deletes.
func (ti *topicInputs) purge(ctx context.Context) {
	if ti == nil || len(ti.stages) == 1 || ti.r.t.o.Now().Sub(ti.purgedAt) < purgePace {
		return
	}
	ti.purgedAt = ti.r.t.o.Now()
	for _, tp := range ti.read {
		if tp.side.Topic != "" {
			continue
		}
		stored, err := ti.r.out.c.offsets.get(ctx, []connect.Value{tp.source})
		next, ok := stored[0].Get("offset")
		if err != nil || !ok {
			continue
		}
		err = unlessStopped(ctx, ti.cluster.DeleteRecords(ctx, tp.Topic, map[int32]int64{tp.Partition: next.Int()}))
		ti.r.warnings.Check("repartition_not_purged", tp.Topic, "The topic "+tp.Topic+" grows, since processed records cannot be deleted from it", err)
		if err != nil {
			return
		}
	}
}

func (ti *topicInputs) close() {
	if ti == nil {
		return
	}
	if ti.batch != nil {
		ti.r.out.pool.release(ti.batch)
	}
	ti.fetcher.Close()
}

// sideConverters makes the converters of side inputs that have their own.
func (b *builder) sideConverters() {
	b.p.sideKeys, b.p.sideValues = map[entry]codec{}, map[entry]codec{}
	key, value := b.p.inKey, b.p.inValue
	if key.Converter == nil {
		key, value = b.p.key, b.p.value
	}
	for i := range b.p.chain.steps {
		s := &b.p.chain.steps[i]
		if b.p.source == nil && !b.checkSinkStep(s) {
			return
		}
		for n, side := range s.declared.SideInputs {
			if side.IdleAfter > 0 && s.stage > 0 {
				b.fail(connect.ConfigError{Key: "transforms." + s.alias + ".idle.ms", Value: strconv.FormatInt(side.IdleAfter, 10), Rule: "means nothing after a Repartition step, which reports the time of its input", Hint: "set idle.ms of the Repartition step"})
			}
			b.p.sideKeys[entry{i, n}] = b.sideConverter(s.alias, side, keyConverter, key, true)
			b.p.sideValues[entry{i, n}] = b.sideConverter(s.alias, side, valueConverter, value, false)
		}
	}
}

// checkSinkStep refuses steps of a sink that only sources can have.
func (b *builder) checkSinkStep(s *step) bool {
	prefix := "transforms." + s.alias + "."
	if len(s.declared.SideInputs) > 0 || s.declared.Repartition != nil {
		b.fail(connect.ConfigError{Key: prefix + "type", Value: s.class, Rule: "it reads a further topic, which only source connectors can",
			Hint: "use a KafkaSource connector for the join, and let the sink read its result"})
		return false
	}
	if after := s.declared.CloseAfter; after > 0 {
		b.fail(connect.ConfigError{Key: prefix + "close.idle.ms", Value: strconv.FormatInt(after, 10), Rule: "only source connectors notice that no records come",
			Hint: "use a KafkaSource connector for this step, and let the sink read its result"})
		return false
	}
	return true
}

func (b *builder) sideConverter(alias string, side connect.SideInput, key string, otherwise codec, isKey bool) codec {
	if side.Converters[key] == "" {
		return otherwise
	}
	class, prefix := side.Converters[key], "transforms."+alias+".with."
	return b.newCodec(prefix+key, class, connect.WithPrefix(side.Converters, key+"."), isKey)
}
