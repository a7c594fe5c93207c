// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/commit"
	"github.com/connectd/connectd/internal/engine/inputs"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker/replay"
	"github.com/connectd/connectd/internal/kafka"
)

// findRead finds the offsets of topics that connectors have stored.
func (p *Plan) findRead(context.Context) error {
	add := func(at kafka.TopicOffset) (int64, bool) {
		if _, exists := p.existing[at.Topic]; !exists {
			return 0, false
		}
		p.read[at.Topic] = true
		p.marks.add(at)
		return at.Offset, true
	}
	_, errs := p.translate(add, func(string) kafka.TopicID { return kafka.TopicID{} })
	for _, err := range errs {
		p.problem("%v", err)
	}
	for name, s := range p.connectors {
		if p.o.Plugins.Source(s.Config["connector.class"]) != nil {
			continue
		}
		for _, at := range p.groups[plan.ConsumerGroup(name, s.Config)] {
			add(at)
		}
	}
	return nil
}

// findGroups finds the offsets of all consumer groups that move, and topics that are missing in the selection.
func (p *Plan) findGroups(context.Context) error {
	for _, group := range slices.Sorted(maps.Keys(p.groups)) {
		p.groups[group] = slices.DeleteFunc(p.groups[group], func(at kafka.TopicOffset) bool { return !p.copies(at.Topic) })
		for _, at := range p.groups[group] {
			p.marks.add(at)
		}
		if len(p.groups[group]) > 0 {
			p.Groups = append(p.Groups, group)
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(p.read)) {
		if !p.copies(topic) {
			p.problem("topic %s is not selected, but connectors have offsets for it", topic)
		}
	}
	return nil
}

// translate returns the source offsets for the target. id returns the ids of topics there.
func (p *Plan) translate(translate connect.OffsetTranslator, id func(topic string) kafka.TopicID) (out []topics.StoredOffset, errs []error) {
	for _, o := range p.offsets {
		before := o.Position
		switch {
		case replay.IsKey(o.Connector):
			o.Position = replay.Translate(o.Position, id, translate)
		case inputs.IsTopicInput(o.Position.Partition):
			o.Position = inputs.Translate(o.Position, translate)
		default:
			var err error
			if o.Position, err = p.translateSource(o.Connector, o.Position, translate); err != nil {
				errs = append(errs, fmt.Errorf("connector %s: %w", o.Connector, err))
				continue
			}
		}
		if o.Offset.IsNull() {
			continue
		}
		if changed := !commit.SamePartition(before.Partition, o.Position.Partition); changed || !connect.Equal(before.Offset, o.Offset) {
			o.Encode(changed)
		}
		out = append(out, o)
	}
	return out, errs
}

// translateSource translates an offset of a source connector. What the offset means is only known to its plugin.
func (p *Plan) translateSource(connector string, at connect.Position, translate connect.OffsetTranslator) (connect.Position, error) {
	s, exists := p.connectors[connector]
	plugin := p.o.Plugins.Source(s.Config["connector.class"])
	if plugin == nil {
		if _, reads := at.Partition.Get("topic"); !reads {
			return at, nil
		}
		if exists {
			return at, fmt.Errorf("its plugin %s is not available, and its offsets may refer to topics: delete the connector, or migrate it with a binary that has the plugin", s.Config["connector.class"])
		}
		p.note("the offsets of connector %s, which was deleted, refer to topics and are not copied", connector)
		return connect.Position{Partition: at.Partition}, nil
	}
	if plugin.TranslateOffset == nil {
		if plugin.InputTopics != nil {
			return at, fmt.Errorf("its plugin %s reads topics, but cannot translate their offsets: it lacks TranslateOffset", plugin.Class)
		}
		return at, nil
	}
	resolved, err := p.o.Resolve(s.Config)
	if err != nil {
		resolved = s.Config // secrets of the worker, which are not needed here
	}
	config, errs := plugin.Config.Parse(resolved)
	if len(errs) > 0 {
		return at, errs
	}
	return plugin.TranslateOffset(config, at, translate)
}
