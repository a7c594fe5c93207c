// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"context"
	"errors"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/commit"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/kafka"
)

// Check refuses a connector that would commit on two Kafka clusters at once, and one with stateful transforms if its
// topics are not co-partitioned, or have more than one partition although a transform has state for all keys. Topics that
// do not exist yet are checked when the tasks start. The error is not nil if the topics could not be looked up. cluster is
// that of the worker.
func Check(ctx context.Context, p *plan.Plan, clusters *kafka.Clusters, cluster *kafka.Cluster) (errs connect.ConfigErrors, err error) {
	err = commit.CheckCluster(ctx, p, control.NewMonitor(p.Connector, p.Task, control.Monitor{}), clusters)
	if errors.As(err, &errs) {
		return errs, nil
	}
	if err != nil || !p.Stateful() {
		return nil, err
	}
	var topics map[string]int32
	switch {
	case p.Sink != nil:
		sub := NewSubscription(p, cluster)
		_, err = sub.Refresh(ctx)
		topics = sub.Counts()
	case p.Source.InputTopics == nil:
		return nil, nil
	default:
		topics, err = p.Source.InputTopics(ctx, p.Config, p.Worker.Common)
	}
	if errs = p.CheckTopics(topics); err != nil || len(errs) > 0 {
		return errs, err
	}
	total := int32(0)
	for _, n := range topics {
		total = max(total, n)
	}
	for i := range p.Steps {
		s := &p.Steps[i]
		for _, side := range s.SideInputs {
			n, err := cluster.Refresh(ctx, side.Topic)
			if errors.Is(err, kafka.ErrUnknownTopic) {
				continue // the start of the task says so
			}
			if err != nil {
				return errs, err
			}
			errs = append(errs, s.CheckSide(side, total, n)...)
		}
		if s.Repartition != nil {
			total = s.Repartition.Partitions
		}
	}
	return errs, nil
}
