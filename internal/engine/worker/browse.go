// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/browse"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/kafka"
)

// TopicInfo is a topic in the response of GET /connectd/v1/topics.
type TopicInfo struct {
	Name       string `json:"name"`
	Partitions int32  `json:"partitions"`
}

// AllTopics returns the topics of the worker's cluster whose records can be read.
func (w *Worker) AllTopics(ctx context.Context) ([]TopicInfo, error) {
	names, err := w.o.Cluster.Topics(ctx)
	if err != nil {
		return nil, problem.Internal("Cannot list the topics: %v", err)
	}
	found, err := w.o.Cluster.Find(ctx, names)
	if err != nil {
		return nil, problem.Internal("Cannot list the topics: %v", err)
	}
	out := []TopicInfo{}
	for _, name := range names {
		if t, exists := found[name]; exists && name != w.o.Config.Topic {
			out = append(out, TopicInfo{name, t.Partitions})
		}
	}
	return out, nil
}

// readable decides whether people may see the records of a topic. The config topic is refused, since it has secrets
// that all other responses mask.
func (w *Worker) readable(topic string) error {
	if topic == w.o.Config.Topic {
		return &problem.Error{Status: 403, Message: "Topic " + topic + " has the configurations of connectors with their secrets. GET /connectors/{name}/config returns them without."}
	}
	return nil
}

// Records returns records of a topic as text.
func (w *Worker) Records(ctx context.Context, topic string, q browse.Query) (browse.Result, error) {
	if err := w.readable(topic); err != nil {
		return browse.Result{}, err
	}
	result, err := browse.Read(ctx, w.o.Cluster, w.o.Plugins, w.o.Settings.Converters, topic, q)
	return result, w.topicProblem(ctx, "read", topic, err)
}

// writable decides whether people may write records to a topic. The worker's own topics are refused.
func (w *Worker) writable(topic string) error {
	if slices.Contains([]string{w.o.Config.Topic, w.o.Offsets.Topic, w.o.Status.Topic}, topic) {
		return &problem.Error{Status: 403, Message: "Topic " + topic + " belongs to the worker, which writes it itself."}
	}
	for _, name := range w.config.Names() {
		if state.MayBeChangelog(w.o.Group, name, topic) { // the connector could not restore its state
			return &problem.Error{Status: 403, Message: "Topic " + topic + " has the state of connector " + name + ", which writes it itself."}
		}
	}
	return nil
}

// Write writes records to a topic.
func (w *Worker) Write(ctx context.Context, topic string, n browse.NewRecords) error {
	if err := w.writable(topic); err != nil {
		return err
	}
	return w.topicProblem(ctx, "write to", topic, browse.Write(ctx, w.o.Cluster, topic, n))
}

// DeleteTopic deletes a topic that neither the worker nor a connector uses.
func (w *Worker) DeleteTopic(ctx context.Context, topic string) error {
	if err := w.writable(topic); err != nil {
		return err
	}
	if strings.HasPrefix(topic, "_") || slices.Contains(w.o.ServiceTopics, topic) {
		return &problem.Error{Status: 403, Message: "Topic " + topic + " is an internal topic of the brokers or of a service such as the schema registry."}
	}
	for _, name := range w.config.Names() {
		s, _ := w.config.Connector(name)
		named := slices.Concat(list(s.Config["topics"]), []string{s.Config["topic"], s.Config["errors.deadletterqueue.topic.name"]})
		if slices.Contains(slices.Concat(named, w.status.Topics(name), w.internalTopics(name, s)), topic) {
			return problem.Conflict("Connector %s uses topic %s: delete the connector first", name, topic)
		}
	}
	if _, err := w.o.Cluster.Topic(ctx, topic); err != nil {
		return w.topicProblem(ctx, "delete", topic, err)
	}
	return w.topicProblem(ctx, "delete", topic, w.o.Cluster.DeleteTopic(ctx, topic))
}

// topicProblem returns an error with its status; nil for nil.
func (w *Worker) topicProblem(ctx context.Context, operation, topic string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kafka.ErrUnknownTopic):
		return problem.NotFound("Topic %s does not exist%s", topic, w.nearestTopic(ctx, topic))
	case errors.Is(err, browse.ErrQuery):
		return problem.BadRequest("%v", err)
	default:
		return problem.Internal("Cannot %s topic %s: %v", operation, topic, err)
	}
}

func (w *Worker) nearestTopic(ctx context.Context, topic string) string {
	names, err := w.o.Cluster.Topics(ctx)
	if near := connect.Nearest(topic, names); err == nil && near != "" {
		return " (did you mean " + near + "?)"
	}
	return ""
}
