// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"maps"
	"strings"

	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/engine/validate"
)

// probed rejects a new configuration with which the connector would fail to start, according to the
// plugin's Probe. Since that may connect to other systems, it is called without a lock. Validation
// errors are left to check, which runs afterwards. strangers is that of conflicts.
func (w *Worker) probed(ctx context.Context, name string, config map[string]string, strangers bool) error {
	old, exists := w.config.Connector(strings.TrimSpace(name))
	config = maps.Clone(config)
	config["name"] = strings.TrimSpace(name)
	w.masker.Unmask(config, old.Config)
	if exists && maps.Equal(old.Config, config) {
		return nil
	}
	infos, err := w.validated(config)
	if err != nil || infos.ErrorCount > 0 {
		return nil
	}
	w.probe(ctx, infos, config, strangers)
	return infos.Refusal()
}

// patched applies a patch to the configuration of an existing connector. The secrets that it does not set are masked, so that
// the rules of unmask apply to them.
func (w *Worker) patched(name string, patch map[string]*string) map[string]string {
	old, _ := w.config.Connector(name)
	config := map[string]string{}
	maps.Copy(config, old.Config)
	if !w.o.ShowSecrets {
		config = w.masker.For(config).Values(config)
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

// probe adds conflicts over resources and the errors found by the plugin's Probe to a validation result without errors.
func (w *Worker) probe(ctx context.Context, infos *validate.ConfigInfos, config map[string]string, strangers bool) {
	if infos.AddConflicts(w.conflicts(ctx, config, strangers)); infos.ErrorCount > 0 {
		return
	}
	resolved, err := w.o.Providers.Resolve(config)
	if err != nil {
		return
	}
	w.checkInputs(ctx, infos, config, resolved)
	hidden := w.masker.Redactor(config, resolved)
	errs, _ := validate.Probe(ctx, w.o.Plugins, resolved)
	for _, e := range errs {
		if e.Warning {
			infos.Warnings = append(infos.Warnings, hidden.Hide(e.Error()))
		} else {
			infos.Add(e.Key, hidden.Hide(e.Error()))
		}
	}
}
