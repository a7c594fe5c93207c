// SPDX-License-Identifier: Apache-2.0

// Package filter is the transform Filter, which keeps the records for which a condition is true. Without a condition it
// is the Filter of Kafka Connect.
package filter

import (
	"fmt"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/expr"
)

// Plugin returns Filter.
func Plugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class: "org.apache.kafka.connect.transforms.Filter",
			Doc:   "Keeps records for which a condition is true. Without a condition, drops all records that its predicate selects.",
			Config: connect.Define(connect.StringKey("condition", "", "Expression that is true for records to keep, such as value.status == \"Paid\".").
				Nullable().Validate(expr.CheckCondition()).High()),
		},
		New: newFilter,
	}
}

// filter drops records. The offsets of dropped records are committed like those of any other.
type filter struct {
	condition *expr.Program // nil drops all records
	env       expr.Env
}

func newFilter(t connect.TransformContext) (connect.Transform, error) {
	if t.Config.IsNull("condition") {
		return &filter{}, nil
	}
	p, err := expr.CompileCondition(t.Config.String("condition"))
	if err != nil {
		return nil, fmt.Errorf("configure condition: %w", err)
	}
	return &filter{condition: p}, nil
}

// Declare implements connect.Declarer.
func (f *filter) Declare() connect.Declaration {
	return connect.Declaration{Explanation: f.explain()}
}

func (f *filter) explain() string {
	if f.condition == nil {
		return "drop records"
	}
	return "keep records where " + f.condition.Source()
}

// Apply emits the record if the condition is true.
func (f *filter) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	if f.condition == nil {
		return nil
	}
	f.env.Record, f.env.Arena = r, c.Arena
	keep, err := f.condition.Test(&f.env)
	if err != nil {
		return fmt.Errorf("filter: %w", err)
	}
	if keep {
		emit(r)
	}
	return nil
}
