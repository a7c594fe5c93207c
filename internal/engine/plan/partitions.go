// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
)

// Totals returns the number of task partitions of each stateful step, where the connector has total.
func (p *Plan) Totals(total int32) []int32 {
	var out []int32
	for i := range p.Steps {
		s := &p.Steps[i]
		if s.State != nil {
			out = append(out, total)
		}
		if s.Repartition != nil {
			total = s.Repartition.Partitions
		}
	}
	return out
}

// CheckTopics checks stateful steps against topics with these numbers of partitions.
func (p *Plan) CheckTopics(topics map[string]int32) connect.ConfigErrors {
	steps, props := p.StateSteps(), p.props
	if len(steps) == 0 {
		return nil
	}
	var counts []string
	least, most := int32(0), int32(0)
	for _, t := range slices.Sorted(maps.Keys(topics)) {
		n := topics[t]
		counts = append(counts, fmt.Sprintf("%s has %d", t, n))
		if least == 0 || n < least {
			least = n
		}
		most = max(most, n)
	}
	if errs := p.CheckKeyed(most); len(errs) > 0 || least == most {
		return errs
	}
	key := keyTopics
	if props[keyTopics] == "" {
		key = keyTopicsRegex
	}
	return connect.ConfigErrors{{Key: key, Value: props[key],
		Rule: fmt.Sprintf("transform %s keeps state per partition, but the topics have different partition counts (%s): records with the same key would use separate state", steps[0].Alias, strings.Join(counts, ", ")),
		Hint: fmt.Sprintf("use topics with equal partition counts; a KafkaSource connector without stateful transforms can copy a topic into a new one, with topic.creation.default.partitions=%d", most)}}
}

// CheckKeyed refuses steps whose state is not kept by the record key if there are several partitions, since
// records that belong together would then use separate state. total is the number of task partitions of the
// connector.
func (p *Plan) CheckKeyed(total int32) connect.ConfigErrors {
	props, totals := p.props, p.Totals(total)
	for i, s := range p.StateSteps() {
		partitions := totals[i]
		if s.Spec.ByRecordKey || partitions <= 1 {
			continue
		}
		key := "transforms." + s.Alias + ".type"
		return connect.ConfigErrors{{Key: key, Value: props[key],
			Rule: fmt.Sprintf("its state is not kept by the record key, and the input has %d partitions: each partition would have separate state", partitions),
			Hint: keyedHint(props, "transforms."+s.Alias+".")}}
	}
	return nil
}

// keyedHint says what brings the records of a step together.
func keyedHint(props map[string]string, prefix string) string {
	with, on := props[prefix+"with"], props[prefix+"on"]
	switch {
	case with == "":
		return "keep the state by the record key (group.by=key), or read a topic with one partition. In a KafkaSource connector, a Repartition step with the same group.by right before the transform brings the records together"
	case on != "" && props[prefix+"input"] == "table":
		return "join tables by on only where each topic has one partition"
	case on != "":
		return fmt.Sprintf("add a Repartition step with group.by=%s right before, or use as=global", on)
	}
	return fmt.Sprintf("put group.by into a Repartition step right before, and leave it out here: the records of %s stay where their keys belong", with)
}

// CheckSide refuses a side input whose partitions do not match the total that its records have to meet.
func (s *Step) CheckSide(side connect.SideInput, total, partitions int32) connect.ConfigErrors {
	if side.Everywhere || total <= 1 || partitions == total {
		return nil
	}
	return connect.ConfigErrors{{Key: "transforms." + s.Alias + ".with", Value: side.Topic,
		Rule: fmt.Sprintf("it has %d partitions, and its records meet those of %d: records with the same key would not meet", partitions, total),
		Hint: fmt.Sprintf("add a Repartition step with partitions=%d before, or use as=global for a table", partitions)}}
}

// CheckRepartition refuses the topic after a step if it exists with another number of partitions.
func (s *Step) CheckRepartition(partitions int32) connect.ConfigErrors {
	if partitions == s.Repartition.Partitions {
		return nil
	}
	return connect.ConfigErrors{{Key: "transforms." + s.Alias + ".partitions", Value: fmt.Sprint(s.Repartition.Partitions),
		Rule: fmt.Sprintf("topic %s has %d partitions from before", s.RepartitionTopic, partitions), Hint: "set it back, or give the transform another name to begin with empty state"}}
}
