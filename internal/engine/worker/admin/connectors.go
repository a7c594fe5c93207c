// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"log/slog"
	"maps"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/validate"
	"github.com/connectd/connectd/internal/engine/worker/catalog"
	"github.com/connectd/connectd/internal/engine/worker/resources"
	"github.com/connectd/connectd/internal/engine/worker/status"
	"github.com/connectd/connectd/internal/kafka"
)

// Connectors creates, changes and deletes connectors.
type Connectors struct {
	Catalog   *catalog.Catalog
	Validator *validate.Validator
	Resources *resources.Tracker
	// Cluster and Clusters are asked about the input topics of stateful transforms.
	Cluster  *kafka.Cluster
	Clusters *kafka.Clusters
	// StartAt stores the first offsets of a new connector.
	StartAt func(context.Context, topics.ConnectorState, []connect.Position) error
	// Status returns the status that the response to a restart is based on.
	Status func(name string) (status.Status, error)
	// Removal is called before a connector is deleted. It returns a function that waits until the connector has stopped.
	Removal func(name string) func(context.Context) error
	// ShowSecrets says that responses contain configurations as they were written.
	ShowSecrets bool
	Log         *slog.Logger
}

// TaskID names a task.
type TaskID struct {
	Connector string `json:"connector"`
	Task      int    `json:"task"`
}

// Info describes a connector in responses. Secrets are masked.
type Info struct {
	Name   string            `json:"name"`
	Config map[string]string `json:"config"`
	Tasks  []TaskID          `json:"tasks"`
	Type   string            `json:"type"`
	// Version differs for each change of Config.
	Version int64 `json:"-"`
}

// Info describes a connector.
func (c *Connectors) Info(name string) (Info, error) {
	s, err := c.Catalog.Find(name)
	if err != nil {
		return Info{}, err
	}
	return c.info(name, s), nil
}

func (c *Connectors) info(name string, s topics.ConnectorState) Info {
	out := Info{Name: name, Version: s.Version, Config: c.shown(s.Config), Tasks: []TaskID{}, Type: c.Catalog.Type(s.Config)}
	for i := range s.Tasks {
		out.Tasks = append(out.Tasks, TaskID{name, i})
	}
	return out
}

// Create creates a connector with an initial target state; "" is STARTED. Initial offsets replace those of an earlier
// connector of this name, together with its state.
func (c *Connectors) Create(ctx context.Context, name string, config map[string]string, target topics.Target, initial ...connect.Position) (Info, error) {
	// A connector that gets offsets, now or while it is stopped, may be the successor of whoever uses its resources.
	if err := c.probed(ctx, name, config, len(initial) == 0 && target != topics.Stopped); err != nil {
		return Info{}, err
	}
	name = strings.TrimSpace(name)
	defer c.Catalog.Lock(name)()
	config = maps.Clone(config)
	if err := nameFits(name, config); err != nil {
		return Info{}, err
	}
	if err := c.check(config); err != nil {
		return Info{}, err
	}
	if _, exists := c.Catalog.Connector(name); exists {
		return Info{}, problem.Conflict("Connector %s already exists", name)
	}
	release, err := c.Resources.Reserve(ctx, config)
	if err != nil {
		return Info{}, err
	}
	defer release()
	if target == "" {
		target = topics.Started
	}
	if len(initial) > 0 {
		if err := c.StartAt(ctx, topics.ConnectorState{Config: config}, initial); err != nil {
			return Info{}, err
		}
	}
	if err := c.Catalog.PutConnector(ctx, name, config, target, c.Resources.Leaving(name, nil, config)...); err != nil {
		return Info{}, catalog.NotWritten(err)
	}
	return c.written(name, topics.ConnectorState{Config: config}), nil
}

// written returns the info of a connector whose configuration has just been written, with its new version.
func (c *Connectors) written(name string, s topics.ConnectorState) Info {
	now, _ := c.Catalog.Connector(name)
	s.Version = now.Version
	return c.info(name, s)
}

// Condition restricts a change to some versions of the configuration.
type Condition func(version int64, exists bool) bool

// permit returns an error unless all conditions hold for the present configuration.
func permit(name string, s topics.ConnectorState, exists bool, conditions []Condition) error {
	for _, holds := range conditions {
		if !holds(s.Version, exists) {
			return &problem.Error{Status: 412, Message: "Connector " + name + " has been created, changed or deleted since its configuration was read. Nothing was changed: read it again."}
		}
	}
	return nil
}

// nameFits sets the name in the configuration, or returns an error if it has a different one.
func nameFits(name string, config map[string]string) error {
	if other, ok := config["name"]; ok && other != name {
		return problem.BadRequest("Connector name configuration (%s) doesn't match connector name in the URL (%s)", other, name)
	}
	config["name"] = name
	return nil
}

// Put creates a connector or replaces its configuration.
func (c *Connectors) Put(ctx context.Context, name string, config map[string]string, conditions ...Condition) (info Info, created bool, err error) {
	if err := c.probed(ctx, name, config, true); err != nil {
		return Info{}, false, err
	}
	defer c.Catalog.Lock(name)()
	config = maps.Clone(config)
	if err := nameFits(name, config); err != nil {
		return Info{}, false, err
	}
	old, exists := c.Catalog.Connector(name)
	if err := permit(name, old, exists, conditions); err != nil {
		return Info{}, false, err
	}
	c.Catalog.Masker().Unmask(config, old.Config)
	info, err = c.put(ctx, name, config, old, exists)
	return info, !exists, err
}

func (c *Connectors) put(ctx context.Context, name string, config map[string]string, old topics.ConnectorState, exists bool) (Info, error) {
	if err := c.check(config); err != nil {
		return Info{}, err
	}
	if !exists || !maps.Equal(old.Config, config) {
		release, err := c.Resources.Reserve(ctx, config)
		if err != nil {
			return Info{}, err
		}
		defer release()
		if err := c.Catalog.PutConnector(ctx, name, config, "", c.Resources.Leaving(name, old.Config, config)...); err != nil {
			return Info{}, catalog.NotWritten(err)
		}
	}
	old.Config = config
	return c.written(name, old), nil
}

// Patch changes some settings; nil removes one, or, if its name ends with a dot, all that begin with it.
func (c *Connectors) Patch(ctx context.Context, name string, patch map[string]*string, conditions ...Condition) (Info, error) {
	if err := c.probed(ctx, name, c.patched(name, patch), true); err != nil {
		return Info{}, err
	}
	defer c.Catalog.Lock(name)()
	old, err := c.Catalog.Find(name)
	if err != nil {
		return Info{}, err
	}
	if err := permit(name, old, true, conditions); err != nil {
		return Info{}, err
	}
	config := c.patched(name, patch)
	c.Catalog.Masker().Unmask(config, old.Config)
	if err := nameFits(name, config); err != nil {
		return Info{}, err
	}
	return c.put(ctx, name, config, old, true)
}

// shown returns a configuration as in responses.
func (c *Connectors) shown(config map[string]string) map[string]string {
	if c.ShowSecrets {
		return maps.Clone(config)
	}
	return c.Catalog.Masker().For(config).Config(config)
}

// Delete deletes a connector and waits for its tasks to stop. Its offsets and resources are kept. Requests for
// other connectors are not blocked meanwhile.
func (c *Connectors) Delete(ctx context.Context, name string, conditions ...Condition) error {
	ended, err := c.forget(ctx, name, conditions)
	if err != nil {
		return err
	}
	return ended(ctx)
}

// forget removes a connector from the config topic, and returns a function that waits for it to stop.
func (c *Connectors) forget(ctx context.Context, name string, conditions []Condition) (ended func(context.Context) error, err error) {
	defer c.Catalog.Lock(name)()
	s, err := c.Catalog.Find(name)
	if err != nil {
		return nil, err
	}
	if err := permit(name, s, true, conditions); err != nil {
		return nil, err
	}
	ended = c.Removal(name)
	if err := c.Catalog.DeleteConnector(ctx, name, c.Resources.Leaving(name, s.Config, nil)...); err != nil {
		return nil, catalog.NotWritten(err)
	}
	return ended, nil
}

// SetTarget pauses, resumes or stops a connector.
func (c *Connectors) SetTarget(ctx context.Context, name string, target topics.Target) error {
	defer c.Catalog.Lock(name)()
	s, exists := c.Catalog.Connector(name)
	if !exists {
		return problem.NotFound("Unknown connector %s", name)
	}
	if s.Target == target {
		return nil
	}
	if err := c.Catalog.PutTarget(ctx, name, target); err != nil {
		return catalog.NotWritten(err)
	}
	return nil
}

// Restart restarts a connector, its tasks, or only the failed ones, and returns the status with
// RESTARTING for those affected.
func (c *Connectors) Restart(ctx context.Context, r topics.Restart) (status.Status, error) {
	if _, exists := c.Catalog.Connector(r.Connector); !exists {
		return status.Status{}, problem.NotFound("Unknown connector: %s", r.Connector)
	}
	st, err := c.Status(r.Connector)
	if err != nil {
		return status.Status{}, problem.NotFound("Status for connector %s not found", r.Connector)
	}
	markRestarting(&st, r)
	if err := c.Catalog.PutRestart(ctx, r); err != nil {
		return status.Status{}, catalog.NotWritten(err)
	}
	return st, nil
}

// Revision changes whenever Info returns something else for a connector.
type Revision struct {
	Config int64
	Tasks  int
}

// Revision returns the revision of a connector's info. It takes less than a microsecond.
func (c *Connectors) Revision(name string) Revision {
	s, _ := c.Catalog.Connector(name)
	return Revision{s.Version, len(s.Tasks)}
}

// TaskConfig is a task and its configuration, with secrets masked.
type TaskConfig struct {
	ID     TaskID            `json:"id"`
	Config map[string]string `json:"config"`
}

// TaskConfigs returns the tasks of a connector with their configurations.
func (c *Connectors) TaskConfigs(name string) ([]TaskConfig, error) {
	s, err := c.Catalog.Find(name)
	if err != nil {
		return nil, err
	}
	out := []TaskConfig{}
	m := c.Catalog.Masker().For(s.Config, s.AppliedConfig) // tasks need not name their plugins
	for i, t := range s.Tasks {
		shown := maps.Clone(t)
		if !c.ShowSecrets {
			shown = m.Config(t)
		}
		out = append(out, TaskConfig{TaskID{name, i}, shown})
	}
	return out, nil
}

func markRestarting(s *status.Status, r topics.Restart) {
	if !r.OnlyFailed || s.Connector.State == string(topics.StateFailed) {
		s.Connector.State = string(topics.StateRestarting)
	}
	for i := range s.Tasks {
		if r.IncludeTasks && (!r.OnlyFailed || s.Tasks[i].State == string(topics.StateFailed)) {
			s.Tasks[i].State = string(topics.StateRestarting)
		}
	}
}

// patched applies a patch to the configuration of an existing connector. The secrets that it does not set are masked, so that
// the rules of Unmask apply to them.
func (c *Connectors) patched(name string, patch map[string]*string) map[string]string {
	old, _ := c.Catalog.Connector(name)
	config := map[string]string{}
	maps.Copy(config, old.Config)
	if !c.ShowSecrets {
		config = c.Catalog.Masker().For(config).Values(config)
	}
	patch = maps.Clone(patch)
	for key, shown := range secrets.MaskedKeys(old.Config) {
		if v, ok := patch[shown]; ok {
			patch[key] = v
			delete(patch, shown)
		}
	}
	for k, v := range patch {
		switch {
		case v == nil && strings.HasSuffix(k, "."):
			maps.DeleteFunc(config, func(key, _ string) bool { return strings.HasPrefix(key, k) })
		case v == nil:
			delete(config, k)
		}
	}
	for k, v := range patch {
		if v != nil {
			config[k] = *v
		}
	}
	return config
}
