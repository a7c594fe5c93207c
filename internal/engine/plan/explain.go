// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
)

// Explanation describes one transform of a connector for people.
type Explanation struct {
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

// Explain describes the transforms in their order.
func (p *Plan) Explain() []Explanation {
	var out []Explanation
	for i := range p.Steps {
		s := &p.Steps[i]
		e := Explanation{Alias: s.Alias, Type: connect.SimpleName(s.Class), Text: explainStep(s, p.options.Config), Repartition: s.RepartitionTopic}
		if s.State != nil {
			e.Changelog = p.Changelog(*s.State)
		}
		for _, side := range s.SideInputs {
			e.Reads = append(e.Reads, side.Topic)
			if side.Table {
				e.Tables = append(e.Tables, side.Topic)
			}
		}
		if s.Repartition != nil {
			e.Partitions = s.Repartition.Partitions
		}
		out = append(out, e)
	}
	return out
}

// explainStep returns the sentence of a transform, or else its settings.
func explainStep(s *Step, config map[string]string) string {
	text := s.Explanation
	if text == "" {
		props := connect.WithPrefix(config, "transforms."+s.Alias+".")
		var settings []string
		for _, key := range slices.Sorted(maps.Keys(props)) {
			if !slices.Contains([]string{"type", "predicate", "negate", "state.name"}, key) {
				settings = append(settings, key+"="+props[key])
			}
		}
		text = connect.SimpleName(s.Class) + " with " + strings.Join(settings, ", ")
		if len(settings) == 0 {
			text = connect.SimpleName(s.Class)
		}
	}
	if s.Predicate != nil {
		not := ""
		if s.Negate {
			not = "not "
		}
		text = fmt.Sprintf("if %s is %strue: %s", config["transforms."+s.Alias+".predicate"], not, text)
	}
	return text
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
