// SPDX-License-Identifier: Apache-2.0

package validate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/java/javatext"
)

// Definition describes a setting in validation responses.
type Definition struct {
	Name          string   `json:"name"`
	Type          string   `json:"type"`
	Required      bool     `json:"required"`
	Default       *string  `json:"default_value"`
	Importance    string   `json:"importance"`
	Documentation string   `json:"documentation"`
	Group         *string  `json:"group"`
	Order         int      `json:"order_in_group"`
	Width         string   `json:"width"`
	DisplayName   string   `json:"display_name"`
	Dependents    []string `json:"dependents"`
}

// ConfigValue is the value of a setting and its errors.
type ConfigValue struct {
	Name        string   `json:"name"`
	Value       *string  `json:"value"`
	Recommended []string `json:"recommended_values"`
	Errors      []string `json:"errors"`
	Visible     bool     `json:"visible"`
}

// ConfigInfo is a setting with its value.
type ConfigInfo struct {
	Definition *Definition `json:"definition"`
	Value      ConfigValue `json:"value"`
}

// ConfigInfos is the response of PUT /connector-plugins/{plugin}/config/validate.
type ConfigInfos struct {
	Name       string       `json:"name"`
	ErrorCount int          `json:"error_count"`
	Groups     []string     `json:"groups"`
	Configs    []ConfigInfo `json:"configs"`
	// Warnings are messages about settings that have no effect, with the nearest valid name.
	Warnings []string `json:"connectd_config_warnings,omitempty"`
	// Conflicts are the errors and warnings about resources that others use, such as a replication slot.
	Conflicts []Conflict `json:"connectd_conflicts,omitempty"`
	// Suggestions are settings that give a new connector resources of its own.
	Suggestions map[string]string `json:"connectd_suggestions,omitempty"`
	// Ignored are the settings without effect that the task should report as warnings.
	Ignored []connect.Warning `json:"-"`
}

// Errors returns all messages in order.
func (i *ConfigInfos) Errors() []string {
	var out []string
	for _, c := range i.Configs {
		out = append(out, c.Value.Errors...)
	}
	return out
}

// validation validates one configuration.
type validation struct {
	*Validator
	props   map[string]string // with placeholders resolved
	infos   ConfigInfos
	index   map[string]int // of the entries of infos, by key
	scopes  []scope
	renamed map[string]string // of the connector
	// pending are settings with placeholders that only the worker can resolve. They are not
	// validated.
	pending map[string]bool
}

// check validates a configuration whose placeholders are resolved. Invalid settings are reported in
// the result; an error means that the request itself is invalid.
func (o *Validator) check(props map[string]string, pending map[string]bool) (*ConfigInfos, error) {
	class, ok := props["connector.class"]
	if !ok || strings.TrimSpace(class) == "" {
		return nil, problem.BadRequest("Connector config %s contains no connector type", javatext.Settings(secrets.Masks{}.Config(props)))
	}
	v := &validation{Validator: o, props: props, index: map[string]int{}, pending: pending}
	v.infos.Name, v.infos.Groups, v.infos.Configs = class, []string{}, []ConfigInfo{}
	kind, info := FindConnector(o.Plugins, class)
	if info == nil {
		return nil, problem.BadRequest("%s", UnknownConnector(o.Plugins, class))
	}
	v.renamed = info.Renamed
	v.declare(props, v.frameworkKeys(kind, info), "", true)
	v.chain()
	v.declare(props, info.Config.Keys(), "", false)
	v.converters(kind)
	v.topicCreation(kind)
	v.build()
	v.overrides(o.Override)
	v.checkGroup(kind)
	v.warnUnknown(append(plan.ConnectorKeys(kind).Spellings(), info.Config.Spellings()...), info.Prefixes)
	for _, c := range v.infos.Configs {
		v.infos.ErrorCount += len(c.Value.Errors)
	}
	return &v.infos, nil
}

// FindConnector returns the source or sink of a class; nil if there is none.
func FindConnector(plugins *connect.Plugins, class string) (connect.PluginKind, *connect.PluginInfo) {
	if p := plugins.Source(class); p != nil {
		return connect.KindSource, &p.PluginInfo
	}
	if p := plugins.Sink(class); p != nil {
		return connect.KindSink, &p.PluginInfo
	}
	return "", nil
}

// UnknownConnector names the nearest class first, then all of them.
func UnknownConnector(plugins *connect.Plugins, class string) string {
	var simple []string
	names := append(plan.Classes(plugins, connect.KindSource), plan.Classes(plugins, connect.KindSink)...)
	for _, n := range names {
		simple = append(simple, strings.TrimSuffix(connect.SimpleName(n), "Connector"))
	}
	hint := ""
	if near := connect.Nearest(strings.TrimSuffix(connect.SimpleName(class), "Connector"), simple); near != "" {
		hint = " (did you mean " + near + "?)"
	}
	if other := connect.AlternativeTo(class); other != "" {
		hint = " (" + other + ")"
	}
	return fmt.Sprintf("Failed to find any class that implements Connector and which name matches %s%s, available connectors are: %s", class, hint, strings.Join(names, ", "))
}

// declare adds settings with their values. local has the properties with this prefix,
// which is removed from their names.
func (v *validation) declare(local map[string]string, keys []connect.ConfigKey, prefix string, groups bool) {
	parsed, _ := connect.Define(keys...).Parse(local)
	local = parsed.Raw()
	positions := map[string]int{}
	for i := range keys {
		k := &keys[i]
		order := positions[k.Group]
		positions[k.Group]++
		if groups && k.Group != "" && !slices.Contains(v.infos.Groups, k.Group) {
			v.infos.Groups = append(v.infos.Groups, k.Group)
		}
		if _, twice := v.index[prefix+k.Name]; twice {
			continue
		}
		v.index[prefix+k.Name] = len(v.infos.Configs)
		v.infos.Configs = append(v.infos.Configs, ConfigInfo{define(k, prefix, order), value(k, prefix, local)})
	}
}

// define describes a setting; position is its position in its group.
func define(k *connect.ConfigKey, prefix string, position int) *Definition {
	d := &Definition{
		Name: prefix + k.Name, Type: string(k.Type), Required: k.Required, Importance: string(k.Importance), Documentation: k.Doc,
		Order: k.Order, Width: k.Width, DisplayName: k.DisplayName, Dependents: k.Dependents,
	}
	if !k.Required && !k.Null {
		def := k.Default
		d.Default = &def
	}
	switch {
	case k.Group == "":
		d.Order = -1
	case k.Order == 0:
		d.Group, d.Order = &k.Group, position
	default:
		d.Group = &k.Group
	}
	if d.Importance == "" {
		d.Importance = string(connect.ImportanceMedium)
	}
	if d.Width == "" {
		d.Width = "NONE"
	}
	if d.DisplayName == "" {
		d.DisplayName = k.Name
	}
	if d.Dependents == nil {
		d.Dependents = []string{}
	}
	return d
}

func value(k *connect.ConfigKey, prefix string, local map[string]string) ConfigValue {
	out := ConfigValue{Name: prefix + k.Name, Recommended: k.Recommended, Errors: []string{}, Visible: true}
	if out.Recommended == nil {
		out.Recommended = []string{}
	}
	text, set := local[k.Name]
	switch {
	case set && k.Type == connect.TypeConfigPassword:
		text = connect.Hidden
	case !set && (k.Required || k.Null):
		return out
	case !set:
		text = k.Default
	}
	out.Value = &text
	return out
}

// addErrors adds errors to their settings. Undeclared settings get an entry of their own.
func (v *validation) addErrors(errs connect.ConfigErrors) {
	for _, e := range errs {
		_, set := v.props[e.Key]
		if _, short := v.props[strings.TrimSuffix(e.Key, ".ms")]; !set && !short {
			e.Hint = cmp.Or(v.misspelt(e.Key), e.Hint)
		}
		if i, ok := v.index[e.Key]; ok && e.Text == "" && v.isList(i) {
			parts := strings.Split(e.Value, ",")
			for i := range parts {
				parts[i] = strings.TrimSpace(parts[i])
			}
			e.Value = "[" + strings.Join(parts, ", ") + "]"
		}
		v.add(e.Key, e.Error())
	}
}

// ignore adds a warning about a setting that has no effect.
func (v *validation) ignore(key, text string) {
	v.infos.Warnings = append(v.infos.Warnings, text)
	if len(v.infos.Ignored) < mostIgnored {
		v.infos.Ignored = append(v.infos.Ignored, connect.Warning{Kind: "setting_ignored", Subject: key, Message: text})
	}
}

func (v *validation) isList(i int) bool {
	d := v.infos.Configs[i].Definition
	return d != nil && d.Type == string(connect.TypeConfigList)
}

func (v *validation) add(key, text string) {
	if v.pending[key] || v.pending[strings.TrimSuffix(key, ".ms")] {
		return
	}
	i, ok := v.index[key]
	if !ok {
		i = len(v.infos.Configs)
		v.index[key] = i
		val := ConfigValue{Name: key, Recommended: []string{}, Errors: []string{}, Visible: true}
		if set, ok := v.props[key]; ok {
			val.Value = &set
		}
		v.infos.Configs = append(v.infos.Configs, ConfigInfo{nil, val})
	}
	e := &v.infos.Configs[i].Value.Errors
	*e = append(*e, text)
}

// Describe describes settings for GET /connector-plugins/{plugin}/config.
func Describe(keys []connect.ConfigKey) []*Definition {
	out := make([]*Definition, len(keys))
	positions := map[string]int{}
	for i := range keys {
		out[i] = define(&keys[i], "", positions[keys[i].Group])
		positions[keys[i].Group]++
	}
	return out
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

// Conflict is a resource of a configuration that somebody else uses.
type Conflict struct {
	// Key is the setting that names the resource.
	Key     string `json:"key"`
	Message string `json:"message"`
	// Refused means that it is an error, not a warning.
	Refused bool `json:"refused"`
}

// AddConflicts adds conflicts as errors and warnings.
func (i *ConfigInfos) AddConflicts(all []Conflict) {
	i.Conflicts = all
	for _, c := range all {
		if c.Refused {
			i.Add(c.Key, c.Message)
		} else {
			i.Warnings = append(i.Warnings, c.Message)
		}
	}
}

// Refusal combines the errors of a validation result into one; nil if there are none.
func (i *ConfigInfos) Refusal() error {
	if errs := i.Errors(); len(errs) > 0 {
		return problem.BadRequest("Connector configuration is invalid and contains the following %d error(s):\n%s\nYou can also find the above list of errors at the endpoint `/connector-plugins/{connectorType}/config/validate`",
			len(errs), strings.Join(errs, "\n"))
	}
	return nil
}
