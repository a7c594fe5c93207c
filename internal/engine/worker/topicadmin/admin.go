// SPDX-License-Identifier: Apache-2.0

package topicadmin

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/browse"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker/catalog"
	"github.com/connectd/connectd/internal/kafka"
)

// Admin gives users access to the topics of the worker's cluster.
type Admin struct {
	Catalog  *catalog.Catalog
	Cluster  *kafka.Cluster
	Statuses *topics.Status
	// ConfigTopic, OffsetsTopic and StatusTopic are the names of the worker's own topics.
	ConfigTopic, OffsetsTopic, StatusTopic string
	// ServiceTopics are those of other services in the process. They cannot be deleted.
	ServiceTopics []string
	// Converters are the worker's converter settings.
	Converters map[string]string
	// Tracking is topic.tracking.enable, TrackingReset topic.tracking.allow.reset.
	Tracking, TrackingReset bool
}

// TopicInfo is a topic in the response of GET /connectd/v1/topics.
type TopicInfo struct {
	Name       string `json:"name"`
	Partitions int32  `json:"partitions"`
}

// AllTopics returns the topics of the worker's cluster whose records can be read.
func (a *Admin) AllTopics(ctx context.Context) ([]TopicInfo, error) {
	names, err := a.Cluster.Topics(ctx)
	if err != nil {
		return nil, problem.Internal("Cannot list the topics: %v", err)
	}
	found, err := a.Cluster.Find(ctx, names)
	if err != nil {
		return nil, problem.Internal("Cannot list the topics: %v", err)
	}
	out := []TopicInfo{}
	for _, name := range names {
		if t, exists := found[name]; exists && name != a.ConfigTopic {
			out = append(out, TopicInfo{name, t.Partitions})
		}
	}
	return out, nil
}

// Readable decides whether people may see the records of a topic. The config topic is refused, since it has secrets
// that all other responses mask.
func (a *Admin) Readable(topic string) error {
	if topic == a.ConfigTopic {
		return &problem.Error{Status: 403, Message: "Topic " + topic + " has the configurations of connectors with their secrets. GET /connectors/{name}/config returns them without."}
	}
	return nil
}

// Records returns records of a topic as text.
func (a *Admin) Records(ctx context.Context, topic string, q browse.Query) (browse.Result, error) {
	if err := a.Readable(topic); err != nil {
		return browse.Result{}, err
	}
	result, err := browse.Read(ctx, a.Cluster, a.Catalog.Plugins, a.Converters, topic, q)
	return result, a.Problem(ctx, "read", topic, err)
}

// Writable decides whether people may write records to a topic. The worker's own topics are refused.
func (a *Admin) Writable(topic string) error {
	if why := a.Catalog.Reserved(topic); why != "" {
		return &problem.Error{Status: 403, Message: "Topic " + topic + " " + why + "."}
	}
	return nil
}

// Write writes records to a topic.
func (a *Admin) Write(ctx context.Context, topic string, n browse.NewRecords) error {
	if err := a.Writable(topic); err != nil {
		return err
	}
	return a.Problem(ctx, "write to", topic, browse.Write(ctx, a.Cluster, topic, n))
}

// DeleteTopic deletes a topic that neither the worker nor a connector uses.
func (a *Admin) DeleteTopic(ctx context.Context, topic string) error {
	if err := a.Writable(topic); err != nil {
		return err
	}
	if strings.HasPrefix(topic, "_") || slices.Contains(a.ServiceTopics, topic) {
		return &problem.Error{Status: 403, Message: "Topic " + topic + " is an internal topic of the brokers or of a service such as the schema registry."}
	}
	for _, name := range a.Catalog.Names() {
		s, _ := a.Catalog.Connector(name)
		if slices.Contains(slices.Concat(a.Catalog.NamedTopics(s.Config), a.Statuses.Topics(name), a.Catalog.RepartitionTopics(name, s.Config)), topic) {
			return problem.Conflict("Connector %s uses topic %s: delete the connector first", name, topic)
		}
	}
	if _, err := a.Cluster.Topic(ctx, topic); err != nil {
		return a.Problem(ctx, "delete", topic, err)
	}
	return a.Problem(ctx, "delete", topic, a.Cluster.DeleteTopic(ctx, topic))
}

// Problem returns an error with its status; nil for nil.
func (a *Admin) Problem(ctx context.Context, operation, topic string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kafka.ErrUnknownTopic):
		return problem.NotFound("Topic %s does not exist%s", topic, a.nearestTopic(ctx, topic))
	case errors.Is(err, browse.ErrQuery):
		return problem.BadRequest("%v", err)
	default:
		return problem.Internal("Cannot %s topic %s: %v", operation, topic, err)
	}
}

func (a *Admin) nearestTopic(ctx context.Context, topic string) string {
	names, err := a.Cluster.Topics(ctx)
	if near := connect.Nearest(topic, names); err == nil && near != "" {
		return " (did you mean " + near + "?)"
	}
	return ""
}
