// SPDX-License-Identifier: Apache-2.0

// Package repartition is the transform Repartition, which brings the records of each group together in one partition.
package repartition

import (
	"fmt"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/expr"
	"github.com/connectd/connectd/transforms/internal/grouped"
)

// Plugin returns Repartition.
func Plugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class: "Repartition",
			Doc:   "Brings records together that belong to one group, over an internal topic. The steps after it see all records of a group in one partition, and their time is that of the partition before which is furthest behind.",
			Config: connect.Define(grouped.Keys(
				connect.IntKey("partitions", 0,
					"Number of partitions of the internal topic. Not set, it is 1 for group.by=none and 4 otherwise. It cannot be changed later.").
					Nullable().Validate(connect.Between(1, 10_000)).High(),
				connect.DurationKey("idle.ms", 5*time.Second,
					"A partition that is read to its end and has had no records for this long no longer holds time back.").
					Validate(connect.Between(100, grouped.MaxMillis)),
			)...),
			Validate: grouped.Validate,
		},
		New: newRepartition,
	}
}

// repartition is Repartition. Its state is stream time alone; the engine does the rest.
type repartition struct {
	*grouped.Reader
	partitions int32
	idle       int64
	env        expr.Env
}

var _ connect.Stateful = (*repartition)(nil)

func newRepartition(t connect.TransformContext) (connect.Transform, error) {
	r := &repartition{partitions: int32(t.Config.Int("partitions")), idle: t.Config.Int64("idle.ms")}
	var err error
	if r.Reader, err = grouped.NewReader(t, "repartition"); err != nil {
		return nil, err
	}
	if r.partitions == 0 {
		r.partitions = 4
		if r.Group.Single() {
			r.partitions = 1
		}
	}
	return r, nil
}

// StateSpec lets the settings change: stream time does not depend on them.
func (r *repartition) StateSpec() connect.StateSpec {
	return connect.StateSpec{Version: "repartition/1", ByRecordKey: true}
}

// Declare implements connect.Declarer.
func (r *repartition) Declare() connect.Declaration {
	return connect.Declaration{
		GroupedBy:   r.GroupedBy(),
		Repartition: &connect.Repartition{Partitions: r.partitions, IdleAfter: r.idle},
		Explanation: r.explain(),
	}
}

func (r *repartition) explain() string {
	if r.Group.Single() {
		return "bring all records together in one partition"
	}
	return fmt.Sprintf("bring the records of each %s together, in %d partitions", r.Group, r.partitions)
}

// Apply emits the record with the key of its group and its event time.
func (r *repartition) Apply(c *connect.Context, in *connect.Record, emit connect.Emit) error {
	r.env.Record, r.env.Arena = in, c.Arena
	if ok, err := r.ReadInTime(c, &r.env); !ok {
		return err
	}
	c.State.Advance(r.Time)
	if !r.Group.ByRecordKey() && !r.Group.Single() {
		in.Key, in.KeySchema = expr.Schemaless(c.Arena, r.Key), expr.SchemaOf(r.Key)
	}
	in.Timestamp, in.Partition = r.Time, connect.NoPartition
	emit(in)
	return nil
}
