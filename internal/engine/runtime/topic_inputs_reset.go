// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"errors"
	"log/slog"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/kafka"
)

// ResetTopicInputs returns the offsets that the topics of a connector's transforms have to get when its
// state is emptied. Tables are read again from their start, since their rows are state. With all, which
// is for connectors that begin again, streams are as well, and the records between two steps that are
// left of the old input are skipped. stored are the offsets of the connector. If only the state of one step is
// emptied, only is its alias, otherwise "".
func ResetTopicInputs(ctx context.Context, o TaskOptions, cluster *kafka.Cluster, stored []connect.Position, all bool, only string) ([]connect.Position, error) {
	c, err := buildChain(o.Plugins, o.Connector, o.Config)
	if c != nil {
		defer c.close(slog.New(slog.DiscardHandler))
	}
	if err != nil {
		return nil, err
	}
	type input struct{ step, topic string }
	tables := map[input]bool{}
	var out []connect.Position
	for i := range c.steps {
		s := &c.steps[i]
		if only == "" || only == s.alias {
			for _, side := range s.declared.SideInputs {
				tables[input{s.stateID(), side.Topic}] = side.Table
			}
		}
		if s.declared.Repartition == nil || !all {
			continue
		}
		ends, err := skipRepartitioned(ctx, cluster, state.RepartitionTopic(o.Group, o.Connector, s.alias))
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
