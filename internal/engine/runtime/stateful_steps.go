// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"log/slog"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/state"
)

// StatefulSteps returns the stateful transforms of a connector's configuration in their order. Placeholders
// in config must have been resolved. Mistakes are returned as connect.ConfigErrors.
func StatefulSteps(plugins *connect.Plugins, connector string, config map[string]string) ([]state.Step, error) {
	c, err := buildChain(plugins, connector, config)
	if c == nil {
		return nil, err
	}
	defer c.close(slog.New(slog.DiscardHandler))
	return c.stateSteps(), err
}

// buildChain makes the transforms of a configuration alone. The caller closes the chain, which may
// lack steps if there is an error.
func buildChain(plugins *connect.Plugins, connector string, config map[string]string) (*chain, error) {
	o := TaskOptions{Connector: connector, Config: config, Plugins: plugins, Log: slog.New(slog.DiscardHandler)}
	o.setDefaults()
	p := &parts{class: config[keyClass], props: config}
	kind, _, _, err := p.find(plugins)
	if err != nil {
		return nil, err
	}
	b := builder{o: &o, p: p}
	p.framework, b.errs = ConnectorKeys(kind).Parse(config)
	b.chain()
	return p.chain, b.errs.OrNil()
}

// totals returns the number of task partitions of each stateful step, where the connector has total.
func (c *chain) totals(total int32) []int32 {
	var out []int32
	for i := range c.steps {
		s := &c.steps[i]
		if s.stateful >= 0 {
			out = append(out, total)
		}
		if s.declared.Repartition != nil {
			total = s.declared.Repartition.Partitions
		}
	}
	return out
}

// SamePartition reports whether two source partitions are equivalent: the order of members and the width of
// numbers make no difference.
func SamePartition(a, b connect.Value) bool { return canonical(a) == canonical(b) }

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
