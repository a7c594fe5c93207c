// SPDX-License-Identifier: Apache-2.0

package validate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/secrets"
)

// MostKeys limits the number of settings of a connector.
const MostKeys = 10_000

// TooManyKeys returns the error for a configuration that exceeds MostKeys.
func TooManyKeys() error {
	return problem.BadRequest("The connector configuration exceeds the limit of %d settings", MostKeys)
}

// Validator validates connector configurations. The mistakes are those that plan.Build finds, so that it accepts
// exactly what the worker can run. It is immutable and does not connect to other systems.
type Validator struct {
	Plugins  *connect.Plugins
	Override OverridePolicy
	// Providers resolve placeholders. One without a value is an error, or a warning if Elsewhere
	// is set, which means that the worker runs in another environment.
	Providers secrets.Providers
	Elsewhere bool
	// Settings are the worker settings, which are defaults for those of the connector.
	Settings plan.Worker
	// Group is group.id, which sinks cannot use as their consumer group; "" disables the check.
	Group string
}

// Validate validates a configuration. Invalid settings are reported in the result; an error means
// that the request itself is invalid. Neither contains secrets.
func (o *Validator) Validate(config map[string]string) (*ConfigInfos, error) {
	return o.ValidateChange(config, nil)
}

// ValidateChange is Validate for a connector that has a stored configuration, whose masks have been restored as far as
// possible.
func (o *Validator) ValidateChange(config, stored map[string]string) (*ConfigInfos, error) {
	if len(config) > MostKeys {
		return nil, TooManyKeys()
	}
	resolved, err := o.Providers.Resolve(config)
	if err != nil {
		return nil, problem.BadRequest("%v", err)
	}
	missing, unknown := o.Providers.Unresolved(config)
	pending := map[string]bool{}
	for _, e := range slices.Concat(missing, unknown) {
		pending[e.Key] = o.Elsewhere
	}
	masker := secrets.Masker{Plugins: o.Plugins, Providers: o.Providers, Elsewhere: o.Elsewhere}
	shown, hidden := masker.For(config).Values(config), masker.Redactor(config, resolved)
	for i, e := range unknown {
		if !strings.Contains(shown[e.Key], e.Value) { // a secret, or a part of one
			unknown[i].Value, unknown[i].Rule = connect.Hidden, "unknown config provider; the placeholder is used as a literal value"
		}
	}
	infos, err := o.check(resolved, pending)
	if err != nil {
		return nil, hidden.HideInError(err)
	}
	for _, e := range missing {
		if o.Elsewhere || !infos.Declares(e.Key) {
			unknown = append(unknown, e)
			continue
		}
		infos.Add(e.Key, e.Error())
	}
	for _, e := range unknown {
		infos.Warnings = append(infos.Warnings, e.Error())
	}
	for _, e := range masker.MasksLeft(config, stored) {
		infos.Add(e.Key, e.Error())
	}
	infos.redact(hidden, shown, secrets.MaskedKeys(config))
	return infos, nil
}

// Declares reports whether a setting is declared by a plugin or the framework.
func (i *ConfigInfos) Declares(key string) bool {
	return slices.ContainsFunc(i.Configs, func(c ConfigInfo) bool { return c.Value.Name == key && c.Definition != nil })
}

// build builds the plan as a task does, and adds its errors and warnings.
func (v *validation) build() {
	warnings := connect.NewWarnings(slog.New(slog.DiscardHandler))
	p, err := plan.Build(plan.Options{Connector: v.props["name"], Group: v.Group, Config: v.props, Plugins: v.Plugins, Worker: v.Settings, Warnings: warnings, Purpose: plan.ToValidate})
	if err == nil {
		p.Close()
	}
	for _, w := range warnings.List() {
		if w.Kind != plan.PlaceholderUnresolved { // Validate has a better message
			v.infos.Warnings = append(v.infos.Warnings, w.Message)
		}
	}
	var errs connect.ConfigErrors
	switch {
	case errors.As(err, &errs):
		v.addErrors(errs)
	case err != nil:
		text, _, _ := strings.Cut(err.Error(), "\n")
		v.add("connector.class", "Creating the task failed: "+text)
	}
	if name, ok := v.props["name"]; ok && strings.TrimSpace(name) == "" {
		v.infos.Configs[v.index["name"]].Value.Errors = []string{"Invalid value  for configuration name: String may not be empty"}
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

// redact removes the secrets from a validation result. shown has the values with their masks and placeholders,
// names the masks of keys.
func (i *ConfigInfos) redact(s secrets.Redactor, shown, names map[string]string) {
	i.Name = s.Hide(i.Name)
	for n := range i.Configs {
		v := &i.Configs[n].Value
		text, ok := shown[v.Name]
		if short, found := shown[strings.TrimSuffix(v.Name, ".ms")]; found && !ok {
			text, ok = short, true
		}
		if ok && v.Value != nil && *v.Value != connect.Hidden {
			v.Value = &text
		}
		for e := range v.Errors {
			v.Errors[e] = s.Hide(v.Errors[e])
		}
		v.Name = cmp.Or(names[v.Name], v.Name)
	}
	for n := range i.Warnings {
		i.Warnings[n] = s.Hide(i.Warnings[n])
	}
	for n := range i.Ignored {
		x := &i.Ignored[n]
		x.Subject, x.Message = cmp.Or(names[x.Subject], x.Subject), s.Hide(x.Message)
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

// SameConnector reports whether the plugin in the request path is the class of the configuration.
func SameConnector(plugins *connect.Plugins, class, plugin string) bool {
	_, a := FindConnector(plugins, class)
	_, b := FindConnector(plugins, plugin)
	if a == nil || b == nil {
		return a == b && strings.HasSuffix(class, plugin)
	}
	return a == b
}
