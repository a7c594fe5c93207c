// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/state"
)

// StepPlan describes one transform of a connector for people.
type StepPlan struct {
	Alias, Type string
	// Text says in a sentence what the transform does with its settings.
	Text string
	// Changelog is the topic of its state; "" for none.
	Changelog string
	// Reads are further topics that it reads. Tables are those of them that hold tables.
	Reads, Tables []string
	// Repartition is the topic after it, with this many partitions; "" for none.
	Repartition string
	Partitions  int32
}

// Explain describes the transforms of a configuration in their order. Mistakes are
// connect.ConfigErrors.
func Explain(o TaskOptions) ([]StepPlan, error) {
	c, err := buildChain(o.Plugins, o.Connector, o.Config)
	if c != nil {
		defer c.close(slog.New(slog.DiscardHandler))
	}
	if err != nil {
		return nil, err
	}
	var out []StepPlan
	for i := range c.steps {
		s := &c.steps[i]
		plan := StepPlan{Alias: s.alias, Type: connect.SimpleName(s.class), Text: explainStep(s, o.Config)}
		if s.stateful >= 0 {
			plan.Changelog = state.Step{Alias: s.alias, Name: s.stateName}.Changelog(o.Group, o.Connector)
		}
		for _, side := range s.declared.SideInputs {
			plan.Reads = append(plan.Reads, side.Topic)
			if side.Table {
				plan.Tables = append(plan.Tables, side.Topic)
			}
		}
		if s.declared.Repartition != nil {
			plan.Repartition, plan.Partitions = state.RepartitionTopic(o.Group, o.Connector, s.alias), s.declared.Repartition.Partitions
		}
		out = append(out, plan)
	}
	return out, nil
}

// Endpoints returns what a connector reads and what it writes, as its configuration says.
func Endpoints(plugins *connect.Plugins, config map[string]string) (from, to string) {
	class := connect.SimpleName(config["connector.class"])
	first := func(keys ...string) string {
		for _, k := range keys {
			if config[k] != "" {
				return config[k]
			}
		}
		return ""
	}
	topics := first("topics", "topics.regex")
	if plugins.Sink(config["connector.class"]) != nil {
		return "topics " + topics, strings.TrimSpace(class + " " + first("file", "topic"))
	}
	to = "topics of " + class
	if t := first("topic"); t != "" {
		to = "topic " + t
	}
	return strings.TrimSpace(class + " " + first("topics", "topics.regex", "file", "table.include.list", "database.dbname")), to
}

// explainStep returns the sentence of a transform, or else its settings.
func explainStep(s *step, config map[string]string) string {
	text := s.declared.Explanation
	if text == "" {
		props := connect.WithPrefix(config, "transforms."+s.alias+".")
		var settings []string
		for _, key := range slices.Sorted(maps.Keys(props)) {
			if !slices.Contains([]string{"type", "predicate", "negate", "state.name"}, key) {
				settings = append(settings, key+"="+props[key])
			}
		}
		text = connect.SimpleName(s.class) + " with " + strings.Join(settings, ", ")
		if len(settings) == 0 {
			text = connect.SimpleName(s.class)
		}
	}
	if s.predicate != nil {
		not := ""
		if s.negate {
			not = "not "
		}
		text = fmt.Sprintf("if %s is %strue: %s", config["transforms."+s.alias+".predicate"], not, text)
	}
	return text
}
