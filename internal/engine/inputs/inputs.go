// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/commit"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/statecodec"
)

// Options are the parts of a source task that New needs. All are required.
type Options struct {
	Plan     *plan.Plan
	Monitor  *control.Monitor
	Flow     *control.Flow
	Pipeline *pipeline.Pipeline
	Output   *commit.Source
	Cluster  *kafka.Cluster
	// Task is the connector's, which has been started, and Connector the input of its records.
	Task      connect.SourceTask
	Connector *pipeline.Input
}

// Inputs are the inputs of a source task besides its connector: the side inputs of transforms,
// and the topics between the stages of the chain. A stage begins after each Repartition; its task
// partitions are those of the topic before it.
//
// A record of a side input enters the chain at the step that has it. In a task partition the record
// with the smaller timestamp comes first: the task waits for records that the broker already has, and
// max.task.idle.ms for others.
type Inputs struct {
	plan     *plan.Plan
	m        *control.Monitor
	flow     *control.Flow
	pipeline *pipeline.Pipeline
	out      *commit.Source
	task     connect.SourceTask
	own      *pipeline.Input // of the connector

	silence   silence
	orderWait time.Duration // see longestOrderWait

	cluster *kafka.Cluster
	fetcher *kafka.OrderedFetcher // nil if there are no topics
	stages  []*stage              // the first is that of the connector
	all     []*topicInput
	read    map[*kafka.OrderedPartition]*topicPartition
	batch   connect.Batch // the records under way
	changed bool          // positions are not in a transaction yet
	now     time.Time     // about now, while records are processed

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
	step     int    // the first
	topic    string // before it; "" for the connector's
	target   commit.InternalTopic
	total    int32           // task partitions of the connector; 0 if they are not known
	own      []int32         // those of this task
	keys     *plan.Converter // of a side input, whose producers decide on the partition of a key; nil for none
	keysOf   string          // its topic
	times    map[int32]*partitionTimes
	seen     map[int32]time.Time // about when task partitions had their last record; not for the connector's
	reported map[int32]reported  // what the next stage knows of this one
}

// topicInput is a topic that is read.
type topicInput struct {
	input  *pipeline.Input
	reader *plan.Step // the Join that reads it, or the Repartition before it
	topic  string
	id     kafka.TopicID // of a side input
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

// New returns the inputs of a plan, which may have none. They read nothing before Open, and must be closed.
func New(o Options) *Inputs {
	ti := &Inputs{
		plan: o.Plan, m: o.Monitor, flow: o.Flow, pipeline: o.Pipeline, out: o.Output, cluster: o.Cluster, task: o.Task, own: o.Connector,
		silence: newSilence(o.Plan.Steps), orderWait: longestOrderWait(o.Plan), stages: []*stage{{reported: map[int32]reported{}}},
		read: map[*kafka.OrderedPartition]*topicPartition{}, seen: map[int32]time.Time{}, since: map[int32]time.Time{},
	}
	ti.batch.MaxBytes, ti.batch.MaxRecords = o.Plan.Worker.BatchBytes, o.Plan.Worker.BatchRecords
	for i := range o.Plan.Steps {
		s := &o.Plan.Steps[i]
		if s.Repartition != nil {
			ti.addStage(i, s)
		}
		for n, side := range s.SideInputs {
			if st := ti.stages[s.Stage]; st.keys == nil && !side.Everywhere {
				st.keys, st.keysOf = &s.Sides[n].Key, side.Topic
			}
			ti.all = append(ti.all, &topicInput{input: pipeline.SideInput(o.Plan, i, n), reader: s, topic: side.Topic, side: side, stage: s.Stage})
		}
	}
	if ti.Any() {
		ti.fetcher = o.Cluster.NewOrderedFetcher(kafka.FetcherOptions{
			MemoryLimit: o.Flow.FetchMemory(), Isolation: kafka.ReadCommitted, PartitionBytes: sideFetchBytes, Warnings: o.Monitor.Warnings, OnResponse: o.Flow.Wake,
		})
	}
	return ti
}

func (ti *Inputs) addStage(i int, s *plan.Step) {
	next := &stage{
		step: i + 1, topic: s.RepartitionTopic, target: commit.NewInternalTopic(s.RepartitionTopic), total: s.Repartition.Partitions,
		times: map[int32]*partitionTimes{}, seen: map[int32]time.Time{}, reported: map[int32]reported{},
	}
	for p := range next.total {
		if int(p)%ti.plan.Tasks == ti.plan.Task {
			next.own = append(next.own, p)
		}
	}
	ti.stages = append(ti.stages, next)
	ti.all = append(ti.all, &topicInput{input: pipeline.StageInput(ti.plan, i), reader: s, topic: next.topic, stage: s.Stage + 1})
}

// Any reports whether transforms read any topics.
func (ti *Inputs) Any() bool { return len(ti.all) > 0 }

// Open begins to read for the task partitions of the connector that the task owns, whose state must be open. Of total
// partitions 0 or 1 says that the connector has none: then it meets all partitions of a topic.
func (ti *Inputs) Open(ctx context.Context, own []int32, total int32) error {
	ti.stages[0].own, ti.stages[0].total = own, max(total, 1)
	if _, named := ti.task.(connect.TaskPartitioned); named && len(own) == 0 && total == 0 {
		for _, st := range ti.stages {
			st.own = nil // the topics of the connector do not exist yet, and no stage has state
		}
	}
	for _, in := range ti.all {
		if err := ti.openTopic(ctx, in); err != nil {
			return err
		}
	}
	if err := ti.fireDue(); err != nil {
		return err
	}
	return ti.readTables(ctx)
}

// fireDue fires the timers of later stages that became due before the task was stopped.
func (ti *Inputs) fireDue() error {
	for _, in := range ti.all {
		if in.side.Topic != "" {
			continue
		}
		for _, p := range ti.stages[in.stage].own {
			ti.pipeline.SetLimit(in.stage, p, ti.stages[in.stage].times[p].limit(ti.m.Now()))
			if err := ti.pipeline.FireDue(in.input, &ti.batch, p); err != nil {
				return err
			}
		}
	}
	return nil
}

func (ti *Inputs) openTopic(ctx context.Context, in *topicInput) error {
	st := ti.stages[in.stage]
	if in.side.Topic == "" { // between stages
		spec := kafka.TopicSpec{Name: in.topic, Partitions: st.total, Replication: ti.plan.Worker.Replication, Configs: state.RepartitionConfig()}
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
	errs := in.reader.CheckSide(in.side, st.total, n)
	if in.side.Topic == "" {
		errs = in.reader.CheckRepartition(n)
	}
	if len(errs) > 0 {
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
func (ti *Inputs) unknownTopic(ctx context.Context, in *topicInput) error {
	e := connect.ConfigError{Key: "transforms." + in.reader.Alias + ".with", Value: in.topic, Rule: "the topic does not exist", Hint: "create it"}
	if all, err := ti.cluster.Topics(ctx); err == nil {
		if near := connect.Nearest(in.topic, all); near != "" {
			e.Hint += ", or did you mean " + near + "?"
		}
	}
	return connect.ConfigErrors{e}
}

// openPartition begins at the stored offset, or at the start.
func (ti *Inputs) openPartition(ctx context.Context, in *topicInput, task, partition int32) error {
	tp := &topicPartition{topicInput: in, task: task, source: sideSource(in.reader.StateName(), in.topic, partition, task)}
	if in.side.Topic == "" {
		tp.source = repartitionSource(in.topic, partition)
	}
	stored, err := ti.out.Offsets().Get(ctx, []connect.Value{tp.source})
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
		kafka.WarnReplaced(ti.m.Warnings, in.topic)
		ti.moved(0)
	case ok && next.IsInt():
		if at.Offset = next.Int(); at.Offset < starts[partition] || at.Offset > ends[partition] { // retention, or created again
			kafka.WarnMissed(ti.m.Warnings, at.TopicPartition, at.Offset, starts[partition])
			at.Offset = starts[partition]
		}
	}
	if in.side.Table {
		tp.tableEnd = ends[partition]
	}
	if in.side.Topic == "" {
		times, _ := stored[0].Get("times")
		known, st := parseTimes(times.Str(), ti.stages[in.stage-1].total), ti.stages[in.stage]
		known.after = time.Duration(in.reader.Repartition.IdleAfter) * time.Millisecond
		known.doubtful, st.times[partition] = ti.m.Now().Add(known.after), known
	}
	tp.OrderedPartition = ti.fetcher.Add(group(in.stage, task), at, ends[partition])
	tp.committed = at.Offset
	if replaced {
		tp.committed = -1 // commit the offset with the new id
	}
	ti.read[tp.OrderedPartition] = tp
	return nil
}

// errInputChanged is returned when a side input was deleted and created again, or has got more partitions. The
// task resumes from the committed offsets. Those do not belong to a new topic, so that is read from its start.
// New partitions are read, or refused if their records would not meet those of the connector.
var errInputChanged = fmt.Errorf("a topic that a transform reads was created again or has more partitions: %w", commit.ErrResume)

// checkChanged returns errInputChanged if that has happened to a side input since the task started.
func (ti *Inputs) checkChanged(ctx context.Context) error {
	now := ti.m.Now()
	if now.Sub(ti.checkedAt) < ti.plan.Worker.RefreshInterval {
		return nil
	}
	ti.checkedAt = now
	var names []string
	for _, in := range ti.all {
		if in.side.Topic != "" {
			names = append(names, in.topic)
		}
	}
	if len(names) == 0 {
		return nil
	}
	found, err := ti.cluster.Find(ctx, names)
	if err != nil {
		return nil // the next check finds it
	}
	for _, in := range ti.all {
		t, exists := found[in.topic]
		if !exists || in.side.Topic == "" {
			continue
		}
		if in.id != (kafka.TopicID{}) && t.ID != in.id || t.Partitions > in.partitions {
			return errInputChanged
		}
	}
	return nil
}

// purgePace is how often records between stages are deleted that the next stage has committed.
const purgePace = 30 * time.Second

// purge deletes them. What it leaves, the next purge deletes.
func (ti *Inputs) purge(ctx context.Context) {
	if len(ti.stages) == 1 || ti.m.Now().Sub(ti.purgedAt) < purgePace {
		return
	}
	ti.purgedAt = ti.m.Now()
	for _, tp := range ti.read {
		if tp.side.Topic != "" {
			continue
		}
		stored, err := ti.out.Offsets().Get(ctx, []connect.Value{tp.source})
		next, ok := stored[0].Get("offset")
		if err != nil || !ok {
			continue
		}
		err = control.UnlessStopped(ctx, ti.cluster.DeleteRecords(ctx, tp.Topic, map[int32]int64{tp.Partition: next.Int()}))
		ti.m.Warnings.Check("repartition_not_purged", tp.Topic, "The topic "+tp.Topic+" grows, since processed records cannot be deleted from it", err)
		if err != nil {
			return
		}
	}
}

// Close stops reading.
func (ti *Inputs) Close() {
	if ti.fetcher != nil {
		ti.fetcher.Close()
	}
}
