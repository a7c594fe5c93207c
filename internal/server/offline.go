// SPDX-License-Identifier: Apache-2.0

package server

import (
	"cmp"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/internal/cli/exit"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/engine/validate"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/process"
)

// DryRunTask returns the options of a task that uses the same services as those of a worker.
func DryRunTask(plugins Plugins, settings config.Settings, c config.ConnectorFile, log *slog.Logger) (plan.Options, *kafka.Clusters, error) {
	d := &Daemon{settings: settings, log: log}
	if err := d.readLogin(); err != nil {
		return plan.Options{}, nil, err
	}
	d.schemas = configuredRegistry(settings)
	var running process.Announcement
	if text, err := os.ReadFile(filepath.Join(settings.String(config.DataDir), process.AnnouncementFile)); err == nil {
		_ = json.Unmarshal(text, &running) // without it, the default addresses are tried
	}
	d.schemas.url = cmp.Or(d.schemas.url, running.Registry, defaultRegistry)
	providers, errs := secrets.NewProviders(settings.List("config.providers"), settings.Raw(), config.ParseProperties)
	if len(errs) > 0 {
		return plan.Options{}, nil, exit.Invalidf("%w", errs)
	}
	resolved, err := providers.Resolve(c.Config)
	if err != nil {
		return plan.Options{}, nil, exit.Invalidf("%w", err)
	}
	w := d.runtimeSettings()
	if d.embedded() {
		w.Common["bootstrap.servers"] = cmp.Or(running.Kafka, settings.String(config.BrokerListener))
	}
	return plan.Options{
		Connector: c.Name, Group: settings.String("group.id"), Config: resolved, Plugins: plugins(Shared{Clusters: &d.pool, Registry: d.schemas}),
		Worker: w, Log: log,
	}, &d.pool, nil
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
func OfflineTask(plugins Plugins, path string) (plan.Options, error) {
	c, err := config.ReadConnector(path)
	if err != nil {
		return plan.Options{}, exit.Invalidf("%v", err)
	}
	s, _, err := config.Load(config.Sources{})
	if err != nil {
		return plan.Options{}, err
	}
	d := Daemon{settings: s}
	return plan.Options{
		Connector: c.Name, Group: s.String("group.id"), Config: c.Config, Plugins: plugins.Offline(), Worker: d.runtimeSettings(), Purpose: plan.ToValidate,
	}, nil
}
