// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/runtime"
	"github.com/connectd/connectd/internal/kafka"
)

// MostKeys limits the number of settings of a connector.
const MostKeys = 10_000

// TooManyKeys returns the error for a configuration that exceeds MostKeys.
func TooManyKeys() error {
	return badRequest("The connector configuration exceeds the limit of %d settings", MostKeys)
}

// Validator validates connector configurations. It also creates the task, so that it accepts exactly
// what the worker can run. It is immutable and does not connect to other systems.
type Validator struct {
	Plugins  *connect.Plugins
	Override OverridePolicy
	// Providers resolve placeholders. One without a value is an error, or a warning if Elsewhere
	// is set, which means that the worker runs in another environment.
	Providers Providers
	Elsewhere bool
	// Settings are the worker settings, which are defaults for those of the connector.
	Settings runtime.WorkerSettings
	// Group is group.id, which sinks cannot use as their consumer group; "" disables the check.
	Group string

	stored map[string]string // the present configuration of the connector
}

// Validate validates a configuration. Invalid settings are reported in the result; an error means
// that the request itself is invalid. Neither contains secrets.
func (o *Validator) Validate(config map[string]string) (*ConfigInfos, error) {
	if len(config) > MostKeys {
		return nil, TooManyKeys()
	}
	resolved, err := o.Providers.Resolve(config)
	if err != nil {
		return nil, badRequest("%v", err)
	}
	missing, unknown := o.Providers.unresolved(config)
	pending := map[string]bool{}
	for _, e := range slices.Concat(missing, unknown) {
		pending[e.Key] = o.Elsewhere
	}
	hidden := secretsOf(o.Plugins, config, resolved)
	infos, err := o.check(resolved, pending)
	if err != nil {
		return nil, hidden.hideInError(err)
	}
	for _, e := range missing {
		if o.Elsewhere || !infos.declares(e.Key) {
			unknown = append(unknown, e)
			continue
		}
		infos.Add(e.Key, e.Error())
	}
	for _, e := range unknown {
		infos.Warnings = append(infos.Warnings, e.Error())
	}
	for _, e := range masksLeft(o.Plugins, config, o.stored) {
		infos.Add(e.Key, e.Error())
	}
	infos.redact(hidden, masksOf(o.Plugins, config), config)
	return infos, nil
}

// declares reports whether a setting is declared by a plugin or the framework.
func (i *ConfigInfos) declares(key string) bool {
	return slices.ContainsFunc(i.Configs, func(c ConfigInfo) bool { return c.Value.Name == key && c.Definition != nil })
}

// task creates a task as the worker does, and adds its errors.
func (v *validation) task() {
	m := &metrics.Task{}
	_, err := runtime.NewTask(runtime.TaskOptions{
		Connector: v.props["name"], Group: v.Group, Config: v.props, Plugins: v.Plugins, Clusters: &kafka.Clusters{}, Worker: v.Settings, Metrics: m, Offline: true,
	})
	for _, w := range m.Warnings() {
		if w.Kind != runtime.PlaceholderUnresolved { // Validate has a better message
			v.infos.Warnings = append(v.infos.Warnings, w.Message)
		}
	}
	var errs connect.ConfigErrors
	switch {
	case errors.As(err, &errs):
		v.addErrors(errs, "")
	case err != nil:
		text, _, _ := strings.Cut(err.Error(), "\n")
		v.add("connector.class", "Creating the task failed: "+text)
	}
}

// checkGroup rejects a sink whose consumer group is the worker group.
func (v *validation) checkGroup(kind connect.PluginKind) {
	if kind != connect.KindSink || v.Group == "" {
		return
	}
	key, group := "name", "connect-"+v.props["name"]
	if g, ok := v.props["consumer.override.group.id"]; ok {
		key, group = "consumer.override.group.id", g
	}
	if group == v.Group {
		v.add(key, fmt.Sprintf("Consumer group for sink connector named %s conflicts with Connect worker group %s", v.props["name"], v.Group))
	}
}

// validated validates a configuration with the settings of this worker.
func (w *Worker) validated(config map[string]string) (*ConfigInfos, error) {
	o := Validator{Plugins: w.o.Plugins, Override: w.o.Override, Providers: w.o.Providers, Settings: w.o.Settings, Group: w.o.Group}
	if old, exists := w.config.Connector(config["name"]); exists {
		o.stored = old.Config
	}
	return o.Validate(config)
}
