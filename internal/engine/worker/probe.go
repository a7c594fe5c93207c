// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"maps"
	"strings"

	"github.com/connectd/connectd/connect"
)

// probed rejects a new configuration with which the connector would fail to start, according to the
// plugin's Probe. Since that may connect to other systems, it is called without a lock. Validation
// errors are left to check, which runs afterwards. strangers is that of conflicts.
func (w *Worker) probed(ctx context.Context, name string, config map[string]string, strangers bool) error {
	old, exists := w.config.Connector(strings.TrimSpace(name))
	config = maps.Clone(config)
	config["name"] = strings.TrimSpace(name)
	unmask(w.o.Plugins, config, old.Config)
	if exists && maps.Equal(old.Config, config) {
		return nil
	}
	infos, err := w.validated(config)
	if err != nil || infos.ErrorCount > 0 {
		return nil
	}
	w.probe(ctx, infos, config, strangers)
	return refusal(infos)
}

// patched applies a patch to the configuration of an existing connector. The secrets that it does not set are masked, so that
// the rules of unmask apply to them.
func (w *Worker) patched(name string, patch map[string]*string) map[string]string {
	old, _ := w.config.Connector(name)
	config := map[string]string{}
	maps.Copy(config, old.Config)
	if !w.o.ShowSecrets {
		config = masksOf(w.o.Plugins, config).values(config)
	}
	patch = maps.Clone(patch)
	for key, shown := range maskedKeys(old.Config) {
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

// probe adds conflicts over resources and the errors found by the plugin's Probe to a validation result without errors.
func (w *Worker) probe(ctx context.Context, infos *ConfigInfos, config map[string]string, strangers bool) {
	if infos.addConflicts(w.conflicts(ctx, config, strangers)); infos.ErrorCount > 0 {
		return
	}
	resolved, err := w.o.Providers.Resolve(config)
	if err != nil {
		return
	}
	w.checkInputs(ctx, infos, config, resolved)
	hidden := secretsOf(w.o.Plugins, config, resolved)
	errs, _ := Probe(ctx, w.o.Plugins, resolved)
	for _, e := range errs {
		if e.Warning {
			infos.Warnings = append(infos.Warnings, hidden.hide(e.Error()))
		} else {
			infos.Add(e.Key, hidden.hide(e.Error()))
		}
	}
}

// Probe calls the plugin's Probe with a configuration whose placeholders are resolved. It may
// connect to other systems. ok is false if the plugin has no Probe.
func Probe(ctx context.Context, plugins *connect.Plugins, config map[string]string) (errs connect.ConfigErrors, ok bool) {
	var look func(context.Context, connect.Config) connect.ConfigErrors
	var keys *connect.ConfigDef
	class := config["connector.class"]
	if p := plugins.Source(class); p != nil {
		look, keys = p.Probe, p.Config
	} else if p := plugins.Sink(class); p != nil {
		look, keys = p.Probe, p.Config
	}
	if look == nil {
		return nil, false
	}
	parsed, errs := keys.Parse(config)
	if len(errs) > 0 {
		return errs, true
	}
	return look(ctx, parsed), true
}

// Add adds an error to a setting.
func (i *ConfigInfos) Add(key, text string) {
	i.ErrorCount++
	for n := range i.Configs {
		if v := &i.Configs[n].Value; v.Name == key {
			v.Errors = append(v.Errors, text)
			return
		}
	}
	i.Configs = append(i.Configs, ConfigInfo{Value: ConfigValue{Name: key, Recommended: []string{}, Errors: []string{text}, Visible: true}})
}
