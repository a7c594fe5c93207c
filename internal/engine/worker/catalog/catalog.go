// SPDX-License-Identifier: Apache-2.0

package catalog

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/engine/state"
	"github.com/connectd/connectd/internal/engine/topics"
)

// Catalog is the config topic, together with what is needed to understand the configurations in it. It is safe for
// concurrent use.
type Catalog struct {
	*topics.Config
	// Group is group.id, with which the names of changelogs and transactional ids begin.
	Group     string
	Plugins   *connect.Plugins
	Providers secrets.Providers
	// OwnTopics are those that the worker and its embedded registry write.
	OwnTopics []string

	changes Locks
}

// Find returns a connector, or an error with status 404.
func (c *Catalog) Find(name string) (topics.ConnectorState, error) {
	s, exists := c.Connector(name)
	if !exists {
		return s, problem.NotFound("Connector %s not found", name)
	}
	return s, nil
}

// Reserved says why neither people nor connectors may write to a topic; "" if they may.
func (c *Catalog) Reserved(topic string) string {
	if slices.Contains(c.OwnTopics, topic) {
		return "belongs to the worker, which writes it itself"
	}
	for _, name := range c.Names() { // it could not restore its state, or read what it has written
		if state.MayBeChangelog(c.Group, name, topic) || state.MayBeRepartition(c.Group, name, topic) {
			return "has the state of connector " + name + ", which writes it itself"
		}
	}
	return ""
}

// Lock serializes the operations that read and modify a connector, its offsets or its leftovers.
func (c *Catalog) Lock(name string) (unlock func()) { return c.changes.Lock(name) }

// ErrNotLeader is returned for a change that this worker could not write, since another one has become the leader of the
// group. It can be repeated there.
var ErrNotLeader error = &problem.Error{Status: 409, Message: "Cannot complete request because of a conflicting operation (e.g. worker rebalance)"}

// NotWritten converts an error of a write to the config topic.
func NotWritten(err error) error {
	if errors.Is(err, topics.ErrNotLeader) {
		return ErrNotLeader
	}
	return problem.Internal("%v", err)
}

// Values of the member "type" in responses.
const (
	Source  = "source"
	Sink    = "sink"
	Unknown = "unknown"
)

// Type returns the type of a connector.
func (c *Catalog) Type(config map[string]string) string {
	switch class := config["connector.class"]; {
	case c.Plugins.Source(class) != nil:
		return Source
	case c.Plugins.Sink(class) != nil:
		return Sink
	default:
		return Unknown
	}
}

// Version returns the version of a connector's plugin; "" if it is not installed.
func (c *Catalog) Version(config map[string]string) string {
	if p := c.Plugins.Source(config["connector.class"]); p != nil {
		return p.Version
	}
	if p := c.Plugins.Sink(config["connector.class"]); p != nil {
		return p.Version
	}
	return ""
}

// Masker finds the secrets in configurations.
func (c *Catalog) Masker() secrets.Masker {
	return secrets.Masker{Plugins: c.Plugins, Providers: c.Providers}
}

// Resolve resolves the placeholders of a configuration, and returns its secrets. The status of the error is 500.
func (c *Catalog) Resolve(config map[string]string) (resolved map[string]string, hidden secrets.Redactor, err error) {
	if resolved, err = c.Providers.Resolve(config); err != nil {
		return nil, nil, problem.Internal("%v", err)
	}
	return resolved, c.Masker().Redactor(config, resolved), nil
}

// Transforms returns the aliases of a connector's transforms.
func Transforms(config map[string]string) []string { return list(config["transforms"]) }

// Describe returns the plan of a connector for questions about its steps. Its plugins are closed already.
func (c *Catalog) Describe(name string, resolved map[string]string) (*plan.Plan, error) {
	p, err := plan.Build(plan.Options{Connector: name, Group: c.Group, Config: resolved, Plugins: c.Plugins, Purpose: plan.ToDescribe})
	if err == nil {
		p.Close()
	}
	return p, err
}

// StatefulSteps returns the stateful transforms of a connector.
func (c *Catalog) StatefulSteps(config map[string]string) ([]state.Step, error) {
	if len(Transforms(config)) == 0 {
		return nil, nil
	}
	resolved, hidden, err := c.Resolve(config)
	if err != nil {
		return nil, err
	}
	p, err := c.Describe(config["name"], resolved)
	if err != nil {
		return nil, problem.Internal("Cannot determine the state of connector %s, because creating its transforms failed: %v", config["name"], hidden.HideInError(err))
	}
	return p.StateSteps(), nil
}

// NoStep returns the error for a request that names none of the stateful transforms of a connector.
func NoStep(name, step string, steps []string) error {
	text := fmt.Sprintf("Connector %s has no stateful transform %s", name, step)
	if near := connect.Nearest(step, steps); near != "" {
		text += fmt.Sprintf(": did you mean %s?", near)
	} else if len(steps) > 0 {
		text += fmt.Sprintf("; stateful transforms: %v", steps)
	}
	return problem.NotFound("%s", text)
}

// RepartitionTopics returns the topics between the transforms of a connector.
func (c *Catalog) RepartitionTopics(name string, config map[string]string) (out []string) {
	resolved := maps.Clone(config)
	for key := range config {
		resolved[key] = c.resolved(config, key)
	}
	described, err := c.Describe(name, resolved)
	if err != nil {
		return nil // the records of a connector with an invalid configuration have other topics
	}
	for _, p := range described.Explain() {
		if p.Repartition != "" {
			out = append(out, p.Repartition)
		}
	}
	return out
}

// NamedTopics returns the topics that the common settings of a connector name.
func (c *Catalog) NamedTopics(config map[string]string) []string {
	return append(list(c.resolved(config, "topics")), strings.TrimSpace(c.resolved(config, "topic")), c.Queue(config))
}

// Queue returns the dead letter queue of a connector; "" for none.
func (c *Catalog) Queue(config map[string]string) string {
	return strings.TrimSpace(c.resolved(config, "errors.deadletterqueue.topic.name"))
}

// resolved returns a setting as tasks read it. A placeholder whose provider fails stays as it is: tasks report the error.
func (c *Catalog) resolved(config map[string]string, key string) string {
	value, _ := c.Providers.ResolveValue(config[key])
	return value
}

// ActiveTopics returns the topics that a connector uses. The status topic also has its dead letter queue if it has created
// that, which Kafka Connect does not count.
func (c *Catalog) ActiveTopics(status *topics.Status, name string) []string {
	s, _ := c.Connector(name)
	queue := c.Queue(s.Config)
	return slices.DeleteFunc(append([]string{}, status.Topics(name)...), func(topic string) bool { return topic == queue })
}

func list(text string) []string {
	var out []string
	for _, s := range strings.Split(text, ",") {
		if s = strings.TrimSpace(s); s != "" {
			out = append(out, s)
		}
	}
	return out
}

// Locks has a lock for each name. The zero value is ready to use.
type Locks struct {
	mu    sync.Mutex
	locks map[string]*nameLock
}

type nameLock struct {
	sync.Mutex
	users int // that hold it or wait for it
}

// Lock locks a name, and returns the function that unlocks it.
func (n *Locks) Lock(name string) (unlock func()) {
	n.mu.Lock()
	l := n.locks[name]
	if l == nil {
		if n.locks == nil {
			n.locks = map[string]*nameLock{}
		}
		l = &nameLock{}
		n.locks[name] = l
	}
	l.users++
	n.mu.Unlock()
	l.Lock()
	return func() {
		l.Unlock()
		n.mu.Lock()
		defer n.mu.Unlock()
		if l.users--; l.users == 0 {
			delete(n.locks, name)
		}
	}
}
