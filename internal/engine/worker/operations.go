// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"errors"
	"maps"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/topics"
)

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

// Names returns the connectors, sorted.
func (w *Worker) Names() []string { return w.config.Names() }

// Info describes a connector.
func (w *Worker) Info(name string) (Info, error) {
	s, ok := w.config.Connector(name)
	if !ok {
		return Info{}, notFound("Connector %s not found", name)
	}
	return w.info(name, s), nil
}

func (w *Worker) info(name string, s topics.ConnectorState) Info {
	out := Info{Name: name, Version: s.Version, Config: w.shown(s.Config), Tasks: []TaskID{}, Type: w.typeOf(s.Config["connector.class"])}
	for i := range s.Tasks {
		out.Tasks = append(out.Tasks, TaskID{name, i})
	}
	return out
}

// Create creates a connector with an initial target state; "" is STARTED. Initial offsets replace those of an earlier
// connector of this name, together with its state.
func (w *Worker) Create(ctx context.Context, name string, config map[string]string, target topics.Target, initial ...connect.Position) (Info, error) {
	// A connector that gets offsets, now or while it is stopped, may be the successor of whoever uses its resources.
	if err := w.probed(ctx, name, config, len(initial) == 0 && target != topics.Stopped); err != nil {
		return Info{}, err
	}
	name = strings.TrimSpace(name)
	defer w.changes.lock(name)()
	config = maps.Clone(config)
	if err := nameFits(name, config); err != nil {
		return Info{}, err
	}
	if err := w.check(config); err != nil {
		return Info{}, err
	}
	if _, exists := w.config.Connector(name); exists {
		return Info{}, conflict("Connector %s already exists", name)
	}
	release, err := w.reserve(ctx, config)
	if err != nil {
		return Info{}, err
	}
	defer release()
	if target == "" {
		target = topics.Started
	}
	if len(initial) > 0 {
		if err := w.startAt(ctx, topics.ConnectorState{Config: config}, initial); err != nil {
			return Info{}, err
		}
	}
	if err := w.config.PutConnector(ctx, name, config, target, w.leaving(name, nil, config)...); err != nil {
		return Info{}, notWritten(err)
	}
	return w.written(name, topics.ConnectorState{Config: config}), nil
}

// written returns the info of a connector whose configuration has just been written, with its new version.
func (w *Worker) written(name string, s topics.ConnectorState) Info {
	now, _ := w.config.Connector(name)
	s.Version = now.Version
	return w.info(name, s)
}

// Condition restricts a change to some versions of the configuration.
type Condition func(version int64, exists bool) bool

// permit returns an error unless all conditions hold for the present configuration.
func permit(name string, s topics.ConnectorState, exists bool, conditions []Condition) error {
	for _, holds := range conditions {
		if !holds(s.Version, exists) {
			return &Problem{412, "Connector " + name + " has been created, changed or deleted since its configuration was read. Nothing was changed: read it again."}
		}
	}
	return nil
}

// nameFits sets the name in the configuration, or returns an error if it has a different one.
func nameFits(name string, config map[string]string) error {
	if other, ok := config["name"]; ok && other != name {
		return badRequest("Connector name configuration (%s) doesn't match connector name in the URL (%s)", other, name)
	}
	config["name"] = name
	return nil
}

// check validates a configuration and returns all errors as one.
func (w *Worker) check(config map[string]string) error {
	infos, err := w.validated(config)
	if err != nil {
		return err
	}
	return refusal(infos)
}

// refusal combines the errors of a validation result into one; nil if there are none.
func refusal(infos *ConfigInfos) error {
	if errs := infos.Errors(); len(errs) > 0 {
		return badRequest("Connector configuration is invalid and contains the following %d error(s):\n%s\nYou can also find the above list of errors at the endpoint `/connector-plugins/{connectorType}/config/validate`",
			len(errs), strings.Join(errs, "\n"))
	}
	return nil
}

// Put creates a connector or replaces its configuration.
func (w *Worker) Put(ctx context.Context, name string, config map[string]string, conditions ...Condition) (info Info, created bool, err error) {
	if err := w.probed(ctx, name, config, true); err != nil {
		return Info{}, false, err
	}
	defer w.changes.lock(name)()
	config = maps.Clone(config)
	if err := nameFits(name, config); err != nil {
		return Info{}, false, err
	}
	old, exists := w.config.Connector(name)
	if err := permit(name, old, exists, conditions); err != nil {
		return Info{}, false, err
	}
	unmask(w.o.Plugins, config, old.Config)
	info, err = w.put(ctx, name, config, old, exists)
	return info, !exists, err
}

func (w *Worker) put(ctx context.Context, name string, config map[string]string, old topics.ConnectorState, exists bool) (Info, error) {
	if err := w.check(config); err != nil {
		return Info{}, err
	}
	if !exists || !maps.Equal(old.Config, config) {
		release, err := w.reserve(ctx, config)
		if err != nil {
			return Info{}, err
		}
		defer release()
		if err := w.config.PutConnector(ctx, name, config, "", w.leaving(name, old.Config, config)...); err != nil {
			return Info{}, notWritten(err)
		}
	}
	old.Config = config
	return w.written(name, old), nil
}

// Patch changes some settings; nil removes one, or, if its name ends with a dot, all that begin with it.
func (w *Worker) Patch(ctx context.Context, name string, patch map[string]*string, conditions ...Condition) (Info, error) {
	if err := w.probed(ctx, name, w.patched(name, patch), true); err != nil {
		return Info{}, err
	}
	defer w.changes.lock(name)()
	old, exists := w.config.Connector(name)
	if !exists {
		return Info{}, notFound("Connector %s not found", name)
	}
	if err := permit(name, old, exists, conditions); err != nil {
		return Info{}, err
	}
	config := w.patched(name, patch)
	unmask(w.o.Plugins, config, old.Config)
	if err := nameFits(name, config); err != nil {
		return Info{}, err
	}
	return w.put(ctx, name, config, old, true)
}

// shown returns a configuration as in responses.
func (w *Worker) shown(config map[string]string) map[string]string {
	if w.o.ShowSecrets {
		return maps.Clone(config)
	}
	return w.mask(config)
}

// mask masks the secrets of a configuration.
func (w *Worker) mask(config map[string]string) map[string]string {
	return masksOf(w.o.Plugins, config).config(config)
}

// Delete deletes a connector and waits for its tasks to stop. Its offsets and resources are kept. Requests for
// other connectors are not blocked meanwhile.
func (w *Worker) Delete(ctx context.Context, name string, conditions ...Condition) error {
	ended, err := w.forget(ctx, name, conditions)
	if err != nil {
		return err
	}
	return ended(ctx)
}

// forget removes a connector from the config topic, and returns a function that waits for it to stop.
func (w *Worker) forget(ctx context.Context, name string, conditions []Condition) (ended func(context.Context) error, err error) {
	defer w.changes.lock(name)()
	s, exists := w.config.Connector(name)
	if !exists {
		return nil, notFound("Connector %s not found", name)
	}
	if err := permit(name, s, exists, conditions); err != nil {
		return nil, err
	}
	ended = w.removal(name)
	if err := w.config.DeleteConnector(ctx, name, w.leaving(name, s.Config, nil)...); err != nil {
		return nil, notWritten(err)
	}
	return ended, nil
}

// SetTarget pauses, resumes or stops a connector.
func (w *Worker) SetTarget(ctx context.Context, name string, target topics.Target) error {
	defer w.changes.lock(name)()
	s, exists := w.config.Connector(name)
	if !exists {
		return notFound("Unknown connector %s", name)
	}
	if s.Target == target {
		return nil
	}
	if err := w.config.PutTarget(ctx, name, target); err != nil {
		return notWritten(err)
	}
	return nil
}

// Restart restarts a connector, its tasks, or only the failed ones, and returns the status with
// RESTARTING for those affected.
func (w *Worker) Restart(ctx context.Context, r topics.Restart) (Status, error) {
	if _, exists := w.config.Connector(r.Connector); !exists {
		return Status{}, notFound("Unknown connector: %s", r.Connector)
	}
	status, err := w.Status(r.Connector)
	if err != nil {
		return Status{}, notFound("Status for connector %s not found", r.Connector)
	}
	status.markRestarting(r)
	if err := w.config.PutRestart(ctx, r); err != nil {
		return Status{}, notWritten(err)
	}
	return status, nil
}

// RestartTask restarts one task.
func (w *Worker) RestartTask(_ context.Context, name string, task int) error {
	s, exists := w.config.Connector(name)
	if !exists {
		return notFound("Unknown connector: %s", name)
	}
	if task < 0 || task >= len(s.Tasks) {
		return notFound("Unknown task: %s-%d", name, task)
	}
	w.wakeTask(name, task)
	return nil
}

// Topics returns the topics that a connector uses.
func (w *Worker) Topics(name string) ([]string, error) {
	if !w.o.Tracking {
		return nil, &Problem{403, "Topic tracking is disabled."}
	}
	return w.activeTopics(name), nil
}

// ResetTopics resets the active topics of a connector.
func (w *Worker) ResetTopics(ctx context.Context, name string) error {
	switch {
	case !w.o.Tracking:
		return &Problem{403, "Topic tracking is disabled."}
	case !w.o.TrackingReset:
		return &Problem{403, "Topic tracking reset is disabled."}
	}
	if err := w.status.DeleteTopics(ctx, name); err != nil {
		return internal("%v", err)
	}
	return nil
}

// Validate handles PUT /connector-plugins/{plugin}/config/validate.
func (w *Worker) Validate(ctx context.Context, plugin string, config map[string]string) (*ConfigInfos, error) {
	class, ok := config["connector.class"]
	if ok && !sameConnector(w.o.Plugins, class, plugin) {
		return nil, badRequest("Included connector type %s does not match request type %s", class, plugin)
	}
	if len(config) > MostKeys {
		return nil, TooManyKeys()
	}
	if old, exists := w.config.Connector(config["name"]); exists {
		config = maps.Clone(config)
		unmask(w.o.Plugins, config, old.Config)
	}
	infos, err := w.validated(config)
	var p *Problem
	if errors.As(err, &p) {
		return nil, internal("org.apache.kafka.connect.runtime.rest.errors.BadRequestException: %s", p.Message)
	}
	if err != nil {
		return nil, err
	}
	if infos.ErrorCount == 0 {
		w.probe(ctx, infos, config, true)
	}
	infos.Suggestions = w.suggestions(config)
	return infos, nil
}

// sameConnector reports whether the plugin in the request path is the class of the configuration.
func sameConnector(plugins *connect.Plugins, class, plugin string) bool {
	_, a := findConnector(plugins, class)
	_, b := findConnector(plugins, plugin)
	if a == nil || b == nil {
		return a == b && strings.HasSuffix(class, plugin)
	}
	return a == b
}
