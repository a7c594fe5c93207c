// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"errors"
	"maps"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/validate"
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
		return Info{}, problem.NotFound("Connector %s not found", name)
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
		return Info{}, problem.Conflict("Connector %s already exists", name)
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

// check validates a configuration and returns all errors as one.
func (w *Worker) check(config map[string]string) error {
	infos, err := w.validated(config)
	if err != nil {
		return err
	}
	return infos.Refusal()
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
	w.masker.Unmask(config, old.Config)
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
		return Info{}, problem.NotFound("Connector %s not found", name)
	}
	if err := permit(name, old, exists, conditions); err != nil {
		return Info{}, err
	}
	config := w.patched(name, patch)
	w.masker.Unmask(config, old.Config)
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
	return w.masker.For(config).Config(config)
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
		return nil, problem.NotFound("Connector %s not found", name)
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
		return problem.NotFound("Unknown connector %s", name)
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
		return Status{}, problem.NotFound("Unknown connector: %s", r.Connector)
	}
	status, err := w.Status(r.Connector)
	if err != nil {
		return Status{}, problem.NotFound("Status for connector %s not found", r.Connector)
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
		return problem.NotFound("Unknown connector: %s", name)
	}
	if task < 0 || task >= len(s.Tasks) {
		return problem.NotFound("Unknown task: %s-%d", name, task)
	}
	w.wakeTask(name, task)
	return nil
}

// Topics returns the topics that a connector uses.
func (w *Worker) Topics(name string) ([]string, error) {
	if !w.o.Tracking {
		return nil, &problem.Error{Status: 403, Message: "Topic tracking is disabled."}
	}
	return w.activeTopics(name), nil
}

// ResetTopics resets the active topics of a connector.
func (w *Worker) ResetTopics(ctx context.Context, name string) error {
	switch {
	case !w.o.Tracking:
		return &problem.Error{Status: 403, Message: "Topic tracking is disabled."}
	case !w.o.TrackingReset:
		return &problem.Error{Status: 403, Message: "Topic tracking reset is disabled."}
	}
	if err := w.status.DeleteTopics(ctx, name); err != nil {
		return problem.Internal("%v", err)
	}
	return nil
}

// Validate handles PUT /connector-plugins/{plugin}/config/validate.
func (w *Worker) Validate(ctx context.Context, plugin string, config map[string]string) (*validate.ConfigInfos, error) {
	class, ok := config["connector.class"]
	if ok && !validate.SameConnector(w.o.Plugins, class, plugin) {
		return nil, problem.BadRequest("Included connector type %s does not match request type %s", class, plugin)
	}
	if len(config) > validate.MostKeys {
		return nil, validate.TooManyKeys()
	}
	if old, exists := w.config.Connector(config["name"]); exists {
		config = maps.Clone(config)
		w.masker.Unmask(config, old.Config)
	}
	infos, err := w.validated(config)
	var p *problem.Error
	if errors.As(err, &p) {
		return nil, problem.Internal("org.apache.kafka.connect.runtime.rest.errors.BadRequestException: %s", p.Message)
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

// ErrNotLeader is returned for a change that this worker could not write, since another one has become the leader of the
// group. It can be repeated there.
var ErrNotLeader error = &problem.Error{Status: 409, Message: "Cannot complete request because of a conflicting operation (e.g. worker rebalance)"}

// notWritten converts an error of a write to the config topic.
func notWritten(err error) error {
	if errors.Is(err, topics.ErrNotLeader) {
		return ErrNotLeader
	}
	return problem.Internal("%v", err)
}

// validated validates a configuration with the settings of this worker.
func (w *Worker) validated(config map[string]string) (*validate.ConfigInfos, error) {
	o := validate.Validator{Plugins: w.o.Plugins, Override: w.o.Override, Providers: w.o.Providers, Settings: w.o.Settings, Group: w.o.Group}
	old, _ := w.config.Connector(config["name"])
	return o.ValidateChange(config, old.Config)
}
