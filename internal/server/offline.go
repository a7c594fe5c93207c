// SPDX-License-Identifier: Apache-2.0

package server

import (
	"cmp"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/engine/validate"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/process"
)

// Task is what a task needs that runs without a worker.
type Task struct {
	plan.Options
	// Clusters are the connections of a dry run.
	Clusters *kafka.Clusters
	// Hide replaces the secrets of the connector and of the worker settings in a message.
	Hide func(text string) string
}

// DryRunTask returns a task that uses the same services as those of a worker.
func DryRunTask(plugins Plugins, settings config.Settings, c config.ConnectorFile, log *slog.Logger) (Task, error) {
	d := &Daemon{settings: settings, log: log}
	if err := d.readLogin(); err != nil {
		return Task{}, err
	}
	d.schemas = configuredRegistry(settings)
	var running process.Announcement
	if text, err := os.ReadFile(filepath.Join(settings.String(config.DataDir), process.AnnouncementFile)); err == nil {
		_ = json.Unmarshal(text, &running) // without it, the default addresses are tried
	}
	d.schemas.url = cmp.Or(d.schemas.url, running.Registry, defaultRegistry)
	providers, errs := secrets.NewProviders(settings.List("config.providers"), settings.Raw(), config.ParseProperties)
	if len(errs) > 0 {
		return Task{}, exit.Invalidf("%w", errs)
	}
	resolved, err := providers.Resolve(c.Config)
	if err != nil {
		return Task{}, exit.Invalidf("%w", err)
	}
	w := d.runtimeSettings()
	if d.embedded() {
		w.Common["bootstrap.servers"] = cmp.Or(running.Kafka, settings.String(config.BrokerListener))
	}
	o := plan.Options{Connector: c.Name, Group: settings.String("group.id"), Config: resolved, Plugins: plugins(Shared{Clusters: &d.pool, Registry: d.schemas}), Worker: w}
	hide := secretsOf(o.Plugins, c.Config, resolved).With(Secrets(settings)).Hide
	o.Log = connect.RedactingLogger(log, hide)
	return Task{Options: o, Clusters: &d.pool, Hide: hide}, nil
}

// NewValidator returns the validation of a worker with these settings, for use offline. It accepts exactly what tasks
// accept. Placeholders that cannot be resolved are warnings, since only the worker may have their values.
func NewValidator(plugins Plugins, s config.Settings) (*validate.Validator, error) {
	providers, errs := secrets.NewProviders(s.List("config.providers"), s.Raw(), config.ParseProperties)
	d := Daemon{settings: s}
	return &validate.Validator{
		Plugins: plugins.Offline(), Override: validate.OverridePolicy{Name: "All"},
		Providers: providers, Elsewhere: true, Settings: d.runtimeSettings(),
	}, errs.OrNil()
}

// DefaultValidator is NewValidator for a worker with default settings.
func DefaultValidator(plugins Plugins) (*validate.Validator, error) {
	s, _, err := config.Load(config.Sources{})
	if err != nil {
		return nil, err
	}
	return NewValidator(plugins, s)
}

// OfflineTask reads a connector file and returns what a task of it needs without a cluster.
func OfflineTask(plugins Plugins, path string) (Task, error) {
	c, err := config.ReadConnector(path)
	if err != nil {
		return Task{}, exit.Invalidf("%v", err)
	}
	s, _, err := config.Load(config.Sources{})
	if err != nil {
		return Task{}, err
	}
	d := Daemon{settings: s}
	o := plan.Options{Connector: c.Name, Group: s.String("group.id"), Config: c.Config, Plugins: plugins.Offline(), Worker: d.runtimeSettings(), Purpose: plan.ToValidate}
	return Task{Options: o, Hide: secretsOf(o.Plugins, c.Config, c.Config).Hide}, nil
}
