// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/kafka"
)

// Members of the source partitions under which the positions of these inputs are stored.
const (
	sideMember        = "connectd_side_input"
	repartitionMember = "connectd_repartition"
	stepMember        = "step"
	taskMember        = "task_partition"
)

// topicIDMember is the key of the topic id in the offsets of side inputs, as in those of KafkaSource.
const topicIDMember = "connectd_topic_id"

// isReplaced reports whether a stored offset belongs to an earlier topic of the same name.
func (in *topicInput) isReplaced(offset connect.Value) bool {
	text, _ := offset.Get(topicIDMember)
	id, unknown := kafka.ParseTopicID(text.Str()), kafka.TopicID{}
	return in.id != unknown && id != unknown && id != in.id
}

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

// TaskPartition returns the task partition of a source partition, whose state its records use. It is the
// number in its member "partition", or 0.
func TaskPartition(source connect.Value) int32 {
	if v, ok := source.Get(taskMember); ok && v.IsInt() {
		return int32(v.Int())
	}
	if v, ok := source.Get("partition"); ok && v.IsInt() {
		return int32(v.Int())
	}
	return 0
}

// CheckOffset checks the offset of such a partition, which a request wants to store.
func CheckOffset(p connect.Position) error {
	if v, _ := p.Offset.Get("offset"); !p.Offset.IsNull() && (!v.IsInt() || v.Int() < 0) {
		return fmt.Errorf(`the offset of a topic that a transform reads needs "offset", the offset of its next record`)
	}
	return nil
}

// Positions implements commit.Inputs.
func (ti *Inputs) Positions() []connect.Position {
	if !ti.changed {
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

// moved notes that a position has changed, with a record of this many bytes.
func (ti *Inputs) moved(bytes int) {
	ti.changed = true
	ti.out.Moved(bytes)
}

// Ownership returns the task partitions of each stage, given those of the connector, and which of them have offsets.
func (ti *Inputs) Ownership(ctx context.Context, own []int32) []state.Ownership {
	stored, _ := ti.out.Offsets().All(ctx) // they are in memory
	all := []state.Ownership{{
		Partitions: own,
		HasOffsets: func(p int32) bool {
			return slices.ContainsFunc(stored, func(s connect.Position) bool {
				return TaskPartition(s.Partition) == p && ti.isBeforeRepartition(s.Partition)
			})
		},
		LacksOffsets: func(p int32) bool { return lacksOffsets(stored, p, false) },
	}}
	for _, st := range ti.stages[1:] {
		all = append(all, state.Ownership{
			Partitions: st.own,
			HasOffsets: func(p int32) bool {
				found, err := ti.out.Offsets().Get(ctx, []connect.Value{repartitionSource(st.topic, p)})
				return err == nil && !found[0].IsNull()
			},
			LacksOffsets: func(p int32) bool { return lacksOffsets(stored, p, true) },
		})
	}
	return all
}

// isBeforeRepartition reports whether a source partition belongs to the task partitions of the connector: it is the
// connector's, or that of a topic that a step before the first Repartition reads. Later steps have task partitions of their own.
func (ti *Inputs) isBeforeRepartition(source connect.Value) bool {
	if !IsTopicInput(source) {
		return true
	}
	topic, _ := source.Get(sideMember)
	step, _ := source.Get(stepMember)
	return topic.Kind() == connect.KindString && step.Kind() == connect.KindString && slices.ContainsFunc(ti.all, func(in *topicInput) bool {
		return in.stage == 0 && in.topic == topic.Str() && in.reader.StateName() == step.Str()
	})
}

// lacksOffsets reports whether no stored offset can belong to a task partition of the connector, or to one after a Repartition.
// A source partition without a number may belong to any task partition of the connector.
func lacksOffsets(stored []connect.Position, partition int32, repartitioned bool) bool {
	for _, p := range stored {
		_, between := p.Partition.Get(repartitionMember)
		number, _ := p.Partition.Get("partition")
		switch {
		case p.Offset.IsNull(), repartitioned && !IsTopicInput(p.Partition), !repartitioned && between:
		case !number.IsInt(), TaskPartition(p.Partition) == partition:
			return false
		}
	}
	return true
}

// Translate returns the position of a topic that transforms read for a copy of the cluster; see
// connect.SourcePlugin.TranslateOffset. The id of the old topic is left out.
func Translate(p connect.Position, translate connect.OffsetTranslator) connect.Position {
	topic, side := p.Partition.Get(sideMember)
	if !side {
		topic, _ = p.Partition.Get(repartitionMember)
	}
	number, _ := p.Partition.Get("partition")
	at, ok := p.Offset.Get("offset")
	if !ok || !at.IsInt() || !number.IsInt() || topic.Kind() != connect.KindString {
		return connect.Position{Partition: p.Partition}
	}
	next, exists := translate(kafka.TopicOffset{TopicPartition: kafka.TopicPartition{Topic: topic.Str(), Partition: int32(number.Int())}, Offset: at.Int()})
	if !exists {
		return connect.Position{Partition: p.Partition}
	}
	var entries []connect.MapEntry
	for _, e := range p.Offset.Map() {
		switch e.Key.Str() {
		case "offset":
			e.Value = connect.Int64(next)
		case topicIDMember:
			continue
		}
		entries = append(entries, e)
	}
	p.Offset = connect.Map(entries)
	return p
}

// Reset returns the offsets that the topics of a connector's transforms have to get when its
// state is emptied. Tables are read again from their start, since their rows are state. With all, which
// is for connectors that begin again, streams are as well, and the records between two steps that are
// left of the old input are skipped. stored are the offsets of the connector. If only the state of one step is
// emptied, only is its alias, otherwise "".
func Reset(ctx context.Context, p *plan.Plan, cluster *kafka.Cluster, stored []connect.Position, all bool, only string) ([]connect.Position, error) {
	type input struct{ step, topic string }
	tables := map[input]bool{}
	var out []connect.Position
	for i := range p.Steps {
		s := &p.Steps[i]
		if only == "" || only == s.Alias {
			for _, side := range s.SideInputs {
				tables[input{s.StateName(), side.Topic}] = side.Table
			}
		}
		if s.Repartition == nil || !all {
			continue
		}
		ends, err := skipRepartitioned(ctx, cluster, s.RepartitionTopic)
		if err != nil {
			return nil, err
		}
		out = append(out, ends...)
	}
	for _, p := range stored {
		topic, ok := p.Partition.Get(sideMember)
		step, _ := p.Partition.Get(stepMember)
		if ok && (all || tables[input{step.Str(), topic.Str()}]) {
			out = append(out, connect.Position{Partition: p.Partition})
		}
	}
	return out, nil
}

// skipRepartitioned returns the ends of a topic between two steps as its offsets.
func skipRepartitioned(ctx context.Context, cluster *kafka.Cluster, topic string) ([]connect.Position, error) {
	n, err := cluster.Refresh(ctx, topic)
	if errors.Is(err, kafka.ErrUnknownTopic) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	partitions := make([]int32, n)
	for p := range partitions {
		partitions[p] = int32(p)
	}
	ends, err := cluster.ListOffsets(ctx, topic, partitions, kafka.Latest, kafka.ReadUncommitted)
	if err != nil {
		return nil, err
	}
	var out []connect.Position
	for _, p := range partitions {
		offset := connect.Map([]connect.MapEntry{{Key: connect.String("offset"), Value: connect.Int64(ends[p])}})
		out = append(out, connect.Position{Partition: repartitionSource(topic, p), Offset: offset})
	}
	return out, nil
}
