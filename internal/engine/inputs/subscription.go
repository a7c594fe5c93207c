// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/java/javaregex"
	"github.com/connectd/connectd/internal/kafka"
)

// Subscription has the topics that a sink reads: those of topics, or those that match topics.regex.
type Subscription struct {
	cluster *kafka.Cluster
	names   []string
	regex   *javaregex.Pattern
	// Found has the topics that existed at the last Refresh. Callers do not change it.
	Found map[string]kafka.Topic
	// ids are those of all topics that existed since the start of the task: one that is gone may be
	// created again.
	ids map[string]kafka.Topic
	// Replaced are the topics that were deleted and created again, and whose offsets are still those
	// of the old ones. The caller removes those that it has dealt with.
	Replaced []string
}

// NewSubscription returns the subscription of a sink, before its first Refresh.
func NewSubscription(p *plan.Plan, cluster *kafka.Cluster) *Subscription {
	return &Subscription{cluster: cluster, names: p.Topics, regex: p.TopicsPattern}
}

// Refresh looks the topics up, and reports whether others, or other numbers of partitions, exist than
// before.
func (s *Subscription) Refresh(ctx context.Context) (changed bool, err error) {
	names := s.names
	if s.regex != nil {
		all, err := s.cluster.Topics(ctx)
		if err != nil {
			return false, fmt.Errorf("list topics: %w", err)
		}
		var m javaregex.Matcher
		if names = slices.DeleteFunc(all, func(t string) bool { return !m.Match(s.regex, t) }); m.Err() != nil {
			return false, fmt.Errorf("topics.regex: %w", m.Err())
		}
	}
	now, err := s.cluster.Find(ctx, names)
	if err != nil {
		return false, err
	}
	if s.ids == nil {
		s.ids = map[string]kafka.Topic{}
	}
	for name, t := range now {
		if before, known := s.ids[name]; known && before.ID != t.ID && before.ID != (kafka.Topic{}).ID && !slices.Contains(s.Replaced, name) {
			s.Replaced = append(s.Replaced, name)
		}
		s.ids[name] = t
	}
	changed = !maps.Equal(now, s.Found)
	s.Found = now
	return changed, nil
}

// Missing returns the topics that do not exist, or topics.regex if it matches no topic.
func (s *Subscription) Missing() []string {
	if s.regex != nil && len(s.Found) == 0 {
		return []string{s.regex.String()}
	}
	return slices.DeleteFunc(slices.Clone(s.names), func(name string) bool { _, exists := s.Found[name]; return exists })
}

// Incomplete reports whether a topic that the sink names does not exist.
func (s *Subscription) Incomplete() bool { return s.regex == nil && len(s.Found) != len(s.names) }

// Topics returns the topics that exist, sorted.
func (s *Subscription) Topics() []string { return slices.Sorted(maps.Keys(s.Found)) }

// Counts returns the numbers of partitions of the topics that exist.
func (s *Subscription) Counts() map[string]int32 {
	out := make(map[string]int32, len(s.Found))
	for name, t := range s.Found {
		out[name] = t.Partitions
	}
	return out
}
