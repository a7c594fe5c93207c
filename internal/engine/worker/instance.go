// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/validate"
	"github.com/connectd/connectd/internal/engine/worker/catalog"
	"github.com/connectd/connectd/internal/engine/worker/offsets"
)

// instance is the plugin's connect.Connector, which plans the tasks. Only the leader of the group has one.
type instance struct {
	plugin    connect.Connector // nil if it is not running
	config    map[string]string // what it was started with, before placeholders are resolved
	resolved  map[string]string // config with placeholders resolved
	ignored   []connect.Warning // settings that have no effect
	replan    bool              // it has requested a task reconfiguration
	replanned chan struct{}
	failed    error // why the connector is FAILED
	failures  chan error
	back      backoff.Retries
	retryAt   time.Time
}

// forget removes what is left of a stopped instance.
func (i *instance) forget() {
	i.config, i.resolved, i.ignored = nil, nil, nil
	i.failed, i.retryAt, i.back = nil, time.Time{}, backoff.Retries{}
}

// lead starts the instance and commits the configurations that it returns for the tasks. It returns the new state. Tasks
// keep running with their old configurations until then, and if the connector fails.
func (c *connector) lead(s topics.ConnectorState) topics.ConnectorState {
	if c.plugin != nil && !maps.Equal(c.config, s.Config) {
		c.stopTasks(c.all()) // no record is handled in the old way longer than necessary
		c.stopInstance()
		c.failed, c.back = nil, backoff.Retries{}
	}
	if c.failed != nil && (c.retryAt.IsZero() || c.w.o.Now().Before(c.retryAt)) && maps.Equal(c.config, s.Config) {
		return s
	}
	err := connect.Guard(func() error { return c.start(s) })
	if err == nil {
		c.failed, c.retryAt = nil, time.Time{}
		if c.paused && s.Tasks == nil {
			return s // created in state PAUSED: tasks are created when it is resumed
		}
		err = c.plan(s)
	}
	if err != nil {
		c.fail(err)
	}
	s, _ = c.w.config.Connector(c.name)
	return s
}

// start creates and starts the instance if there is none.
func (c *connector) start(s topics.ConnectorState) error {
	if c.plugin != nil {
		return nil
	}
	c.config, c.replan = s.Config, true
	resolved, err := c.w.o.Providers.Resolve(s.Config)
	if err != nil {
		return err
	}
	c.resolved = resolved
	if err := c.checkSettings(s.Config); err != nil {
		return err
	}
	instance, cfg, err := c.w.instantiate(c.name, resolved)
	if err != nil {
		return err
	}
	c.plugin = instance
	return instance.Start(c.ctx, connect.ConnectorContext{
		Name: c.name, Config: cfg, Log: connect.RedactingLogger(c.log, c.hidden().Hide), Kafka: c.w.o.Settings.Common,
		Warnings:    c.warnings.forInstance(c.log, c.hidden().Hide),
		Reconfigure: func() { notify(c.replanned) },
		Fail: func(err error) {
			select {
			case c.failures <- err:
			default:
			}
		},
	})
}

// checkSettings collects the settings that have no effect, and returns an error for placeholders
// that can no longer be resolved.
func (c *connector) checkSettings(config map[string]string) error {
	infos, err := c.w.validator.Validate(config)
	if err != nil {
		return nil //nolint:nilerr // creating the connector returns a more specific error
	}
	c.ignored = infos.Ignored
	missing, _ := c.w.o.Providers.Unresolved(config)
	return slices.DeleteFunc(missing, func(e connect.ConfigError) bool { return !infos.Declares(e.Key) }).OrNil()
}

// instantiate creates the connector and parses its settings.
func (w *Worker) instantiate(name string, props map[string]string) (connect.Connector, connect.Config, error) {
	class := props["connector.class"]
	if p := w.o.Plugins.Source(class); p != nil {
		cfg, errs := p.Config.Parse(props)
		return p.New(), cfg, errs.OrNil()
	}
	if p := w.o.Plugins.Sink(class); p != nil {
		cfg, errs := p.Config.Parse(props)
		return p.New(), cfg, errs.OrNil()
	}
	return nil, connect.Config{}, fmt.Errorf("connector %s: %w", name, problem.BadRequest("%s", validate.UnknownConnector(w.o.Plugins, class)))
}

// plan asks the instance for task configurations, commits them if they have changed, and fences the producers of the
// previous tasks.
func (c *connector) plan(s topics.ConnectorState) error {
	applied := maps.Equal(s.AppliedConfig, s.Config) && !s.Inconsistent && s.Tasks != nil
	if c.replan || !applied {
		tasks, err := c.taskConfigs()
		if err != nil {
			return err
		}
		c.replan = false
		if !applied || !slices.EqualFunc(tasks, s.Tasks, maps.Equal) {
			c.stopTasks(c.all()) // gracefully, since they will be fenced
			if err := c.w.config.PutTasks(c.ctx, c.name, tasks); err != nil {
				return err
			}
			for id := len(tasks); id < len(s.Tasks); id++ {
				c.forgetTask(id)
			}
			s, _ = c.w.config.Connector(c.name)
		}
	}
	if s.Fenced || c.w.catalog.Type(c.config) != catalog.Source {
		return nil
	}
	return c.fence(s)
}

// taskConfigs returns the configurations of at most tasks.max tasks, in the form in which they are stored.
func (c *connector) taskConfigs() ([]map[string]string, error) {
	kind := connect.KindSource
	if c.w.catalog.Type(c.config) == catalog.Sink {
		kind = connect.KindSink
	}
	framework, errs := plan.ConnectorKeys(kind).Parse(c.resolved)
	if len(errs) > 0 {
		return nil, errs
	}
	most := framework.Int("tasks.max")
	var tasks []map[string]string
	err := connect.Guard(func() (err error) {
		tasks, err = c.plugin.Tasks(c.ctx, most)
		return err
	})
	if err != nil {
		return nil, err
	}
	if len(tasks) > most && framework.Bool("tasks.max.enforce") {
		return nil, fmt.Errorf("the connector %s has generated %d tasks, which is greater than %d, the maximum number of tasks it is configured to create", c.name, len(tasks), most)
	}
	if err := checkTaskConfigs(tasks); err != nil {
		return nil, err
	}
	for i := range tasks {
		tasks[i] = c.w.o.Providers.Unresolve(tasks[i], c.config, c.resolved)
		tasks[i]["task.class"] = c.w.taskClass(c.config["connector.class"])
	}
	return tasks, nil
}

// maxTaskConfigBytes limits the configurations of all tasks of a connector, which every worker of the group keeps in memory.
const maxTaskConfigBytes = 64 << 20

func checkTaskConfigs(tasks []map[string]string) error {
	size := 0
	for _, task := range tasks {
		for key, value := range task {
			size += len(key) + len(value) + 64
		}
	}
	if size > maxTaskConfigBytes {
		return fmt.Errorf("the configurations of %d tasks take more than %d MiB: lower tasks.max, or shorten the settings", len(tasks), maxTaskConfigBytes>>20)
	}
	return nil
}

// fence fences the producers of the previous task generation. All of them have to be fenced
// before any new task reads offsets, since work may have moved between tasks. It then stores the
// number of transactional ids in use, which is 0 for at-least-once delivery.
func (c *connector) fence(s topics.ConnectorState) error {
	if s.FencingCount > 0 {
		if err := offsets.FenceTasks(c.ctx, c.w.o.Cluster, c.w.o.Group, c.name, s.FencingCount); err != nil {
			return err
		}
	}
	tasks := len(s.Tasks)
	if c.resolved["delivery"] == "at-least-once" {
		tasks = 0
	}
	return c.w.config.PutFencingCount(c.ctx, c.name, tasks)
}

// fail sets the state to FAILED and schedules an automatic restart. As in Kafka Connect, tasks keep running.
func (c *connector) fail(err error) {
	if c.ctx.Err() != nil || !c.w.leads() {
		return
	}
	err = c.hidden().HideInError(err)
	c.log.Error("connector failed", "error", err)
	c.stopInstance()
	c.failed = err
	c.retryAt = c.restartRule().next(&c.back, c.w.o.Now(), false)
	c.writeStatus()
}

func (c *connector) stopInstance() {
	if c.plugin == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.ctx), c.w.o.GracefulStop)
	defer cancel()
	if err := connect.Guard(func() error { return c.plugin.Stop(ctx) }); err != nil {
		c.log.Info("connector did not stop cleanly", "error", c.hidden().HideInError(err))
	}
	c.plugin = nil
	c.warnings.plugin.Store(nil)
}

// taskClass returns the class name of a connector's tasks in Kafka Connect, so that it could run the
// stored task configurations.
func (w *Worker) taskClass(connector string) string {
	if _, info := validate.FindConnector(w.o.Plugins, connector); info != nil {
		connector = info.Class
	}
	if strings.HasPrefix(connector, "org.apache.kafka.connect.") {
		connector = strings.TrimSuffix(connector, "Connector")
	}
	return connector + "Task"
}
