// SPDX-License-Identifier: Apache-2.0

package topicadmin

import (
	"context"
	"slices"
	"strings"

	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/engine/worker/catalog"
)

// OwnTopics are the topics that belong to some connectors, but are not among their active topics. Anybody can write the name
// of a topic into a configuration, so that alone makes none their own.
type OwnTopics struct {
	// Queues are the dead letter queues that one of them has created, and that no other connector has.
	Queues []string
	// Shared are their other dead letter queues, each with those of them that have it and name themselves in its records.
	Shared map[string][]string

	group        string
	mine, others []string
}

// Internal reports whether a topic is a changelog or a repartition topic of the connectors, and cannot be one of another.
func (o OwnTopics) Internal(topic string) bool {
	of := func(name string) bool {
		return state.MayBeChangelog(o.group, name, topic) || state.MayBeRepartition(o.group, name, topic)
	}
	return slices.ContainsFunc(o.mine, of) && !slices.ContainsFunc(o.others, of)
}

// OwnTopics returns those of the connectors that mine selects.
func (a *Admin) OwnTopics(mine func(connector string) bool) OwnTopics {
	out := OwnTopics{Shared: map[string][]string{}, group: a.Catalog.Group}
	otherQueues := map[string]bool{}
	inUse := map[string]bool{a.ConfigTopic: true, a.OffsetsTopic: true, a.StatusTopic: true}
	for _, name := range a.Catalog.Names() {
		s, _ := a.Catalog.Connector(name)
		queue := a.Catalog.Queue(s.Config)
		if !mine(name) {
			out.others, otherQueues[queue] = append(out.others, name), true
			for _, topic := range a.Catalog.ActiveTopics(a.Statuses, name) {
				inUse[topic] = true
			}
			continue
		}
		out.mine = append(out.mine, name)
		if slices.Contains(a.Statuses.Topics(name), queue) {
			out.Queues = append(out.Queues, queue)
		}
		headers, set := s.Config["errors.deadletterqueue.context.headers.enable"]
		if queue != "" && (strings.EqualFold(strings.TrimSpace(headers), "true") || !set && a.Catalog.Type(s.Config) != catalog.Sink) {
			out.Shared[queue] = append(out.Shared[queue], name)
		}
	}
	for topic := range inUse {
		delete(out.Shared, topic)
	}
	out.Queues = slices.DeleteFunc(out.Queues, func(queue string) bool { return otherQueues[queue] || inUse[queue] })
	return out
}

// ActiveTopics returns the topics that a connector uses.
func (a *Admin) ActiveTopics(name string) ([]string, error) {
	if !a.Tracking {
		return nil, &problem.Error{Status: 403, Message: "Topic tracking is disabled."}
	}
	return a.Catalog.ActiveTopics(a.Statuses, name), nil
}

// ResetTopics resets the active topics of a connector.
func (a *Admin) ResetTopics(ctx context.Context, name string) error {
	switch {
	case !a.Tracking:
		return &problem.Error{Status: 403, Message: "Topic tracking is disabled."}
	case !a.TrackingReset:
		return &problem.Error{Status: 403, Message: "Topic tracking reset is disabled."}
	}
	if err := a.Statuses.DeleteTopics(ctx, name); err != nil {
		return problem.Internal("%v", err)
	}
	return nil
}
