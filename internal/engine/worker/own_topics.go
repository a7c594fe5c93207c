// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"slices"
	"strings"

	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/engine/topics"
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
func (w *Worker) OwnTopics(mine func(connector string) bool) OwnTopics {
	out := OwnTopics{Shared: map[string][]string{}, group: w.o.Group}
	otherQueues := map[string]bool{}
	inUse := map[string]bool{w.o.Config.Topic: true, w.o.Offsets.Topic: true, w.o.Status.Topic: true}
	for _, name := range w.config.Names() {
		s, _ := w.config.Connector(name)
		queue := w.queueOf(s)
		if !mine(name) {
			out.others, otherQueues[queue] = append(out.others, name), true
			for _, topic := range w.activeTopics(name) {
				inUse[topic] = true
			}
			continue
		}
		out.mine = append(out.mine, name)
		if slices.Contains(w.status.Topics(name), queue) {
			out.Queues = append(out.Queues, queue)
		}
		headers, set := s.Config["errors.deadletterqueue.context.headers.enable"]
		if queue != "" && (strings.EqualFold(strings.TrimSpace(headers), "true") || !set && w.typeOf(s.Config["connector.class"]) != typeSink) {
			out.Shared[queue] = append(out.Shared[queue], name)
		}
	}
	for topic := range inUse {
		delete(out.Shared, topic)
	}
	out.Queues = slices.DeleteFunc(out.Queues, func(queue string) bool { return otherQueues[queue] || inUse[queue] })
	return out
}

// queueOf returns the dead letter queue of a connector; "" for none.
func (w *Worker) queueOf(s topics.ConnectorState) string {
	queue, _ := w.o.Providers.ResolveValue(s.Config["errors.deadletterqueue.topic.name"]) // tasks report the error
	return strings.TrimSpace(queue)
}

// activeTopics returns the topics that a connector uses. The status topic also has its dead letter queue if it has created
// that, which Kafka Connect does not count.
func (w *Worker) activeTopics(name string) []string {
	s, _ := w.config.Connector(name)
	queue := w.queueOf(s)
	return slices.DeleteFunc(append([]string{}, w.status.Topics(name)...), func(topic string) bool { return topic == queue })
}
