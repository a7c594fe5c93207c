// SPDX-License-Identifier: Apache-2.0

package validate

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/plan"
)

// chain checks the transforms and predicates that the configuration names.
func (v *validation) chain() {
	plugins := v.Plugins
	for _, alias := range aliases(v.props["transforms"]) {
		prefix := "transforms." + alias + "."
		var info *connect.PluginInfo
		if p := plugins.Transform(v.props[prefix+"type"]); p != nil {
			info = &p.PluginInfo
		}
		v.part(info, prefix, partKeys(plan.TransformKeys(alias), prefix, "Transformation", alias, info, transformClasses(plugins)), transformNames(plugins))
		if info != nil {
			v.checkPredicate(prefix)
		}
	}
	for _, alias := range aliases(v.props["predicates"]) {
		prefix := "predicates." + alias + "."
		var info *connect.PluginInfo
		if p := plugins.Predicate(v.props[prefix+"type"]); p != nil {
			info = &p.PluginInfo
		}
		v.part(info, prefix, partKeys(plan.PredicateKeys(alias), prefix, "Predicate", alias, info, predicateClasses(plugins)), predicateNames(plugins))
	}
}

// part validates the settings of a transform or predicate; info is nil for an unknown class.
func (v *validation) part(info *connect.PluginInfo, prefix string, keys []connect.ConfigKey, names []string) {
	local := connect.WithPrefix(v.props, prefix)
	v.declare(local, keys, prefix, true)
	if info == nil {
		v.scopes = append(v.scopes, scope{prefix: prefix})
		if class := v.props[prefix+"type"]; class != "" {
			v.add(prefix+"type", missingClass(class, prefix+"type", names))
		}
		return
	}
	v.scopes = append(v.scopes, scope{prefix: prefix, names: connect.Define(keys...).Spellings(), strict: true})
	for _, free := range info.Prefixes {
		v.scopes = append(v.scopes, scope{prefix: prefix + free})
	}
	cfg, errs := info.Config.Parse(local)
	if len(errs) == 0 && info.Validate != nil {
		v.addErrors(v.withMisspelt(info.Validate(cfg), prefix, cfg.Raw()), prefix)
	}
}

// checkPredicate checks that the predicate of a transform exists.
func (v *validation) checkPredicate(prefix string) {
	name, guarded := v.props[prefix+"predicate"]
	if _, negated := v.props[prefix+"negate"]; negated && !guarded {
		v.add(prefix+"type", "Configuration "+prefix+"negate has no meaning without "+prefix+"predicate")
	}
	if !guarded {
		return
	}
	names := aliases(v.props["predicates"])
	for _, n := range names {
		if n == name {
			return
		}
	}
	e := connect.ConfigError{Key: prefix + "predicate", Value: name, Rule: "there is no predicate with this alias"}
	if near := connect.Nearest(name, names); near != "" {
		e.Hint = "did you mean " + near + "?"
	}
	v.add(e.Key, e.Error())
}

func missingClass(class, key string, known []string) string {
	e := connect.ConfigError{Key: key, Value: class, Rule: "Class " + class + " could not be found."}
	if e.Hint = connect.AlternativeTo(class); e.Hint != "" {
		return e.Error()
	}
	if near := connect.Nearest(connect.SimpleName(class), known); near != "" {
		e.Hint = "did you mean " + near + "?"
	}
	return e.Error()
}

func transformClasses(p *connect.Plugins) (classes []string) {
	for i := range p.Transforms {
		classes = append(classes, p.Transforms[i].Class)
	}
	return classes
}

func predicateClasses(p *connect.Plugins) (classes []string) {
	for i := range p.Predicates {
		classes = append(classes, p.Predicates[i].Class)
	}
	return classes
}

func transformNames(p *connect.Plugins) []string { return simpleNames(transformClasses(p)) }
func predicateNames(p *connect.Plugins) []string { return simpleNames(predicateClasses(p)) }

func simpleNames(classes []string) []string {
	for i := range classes {
		classes[i] = connect.SimpleName(classes[i])
	}
	return classes
}

func converterNames(p *connect.Plugins) (names []string) {
	for i := range p.Converters {
		names = append(names, connect.SimpleName(p.Converters[i].Class))
	}
	return names
}

// converterKeys are the settings for converter classes.
var converterKeys = []string{"key.converter", "value.converter", "header.converter", "source.key.converter", "source.value.converter"}

// converters validates the converters that are set by the connector.
func (v *validation) converters() {
	plugins := v.Plugins
	for _, key := range converterKeys {
		class, ok := v.props[key]
		if !ok || class == "" {
			v.withoutClass(key)
			continue
		}
		p := plugins.Converter(class)
		if p == nil {
			v.add(key, missingClass(class, key, converterNames(plugins)))
			continue
		}
		if key == "header.converter" && p.NewHeader == nil || key != "header.converter" && p.New == nil {
			v.add(key, connect.ConfigError{Key: key, Value: class, Rule: "Class " + class + " does not implement this type of converter"}.Error())
			continue
		}
		local := connect.WithPrefix(v.props, key+".")
		if _, set := local["converter.type"]; !set {
			local["converter.type"] = converterUse(key)
		}
		v.declare(local, converterKeysOf(p), key+".", false)
		v.scopes = append(v.scopes, scope{prefix: key + ".", names: p.Config.Spellings()})
		if cfg, errs := p.Config.Parse(connect.WithPrefix(v.props, key+".")); len(errs) == 0 && p.Validate != nil {
			v.addErrors(p.Validate(cfg), key+".")
		}
	}
}

// withoutClass adds warnings about converter settings without a converter class. As in Kafka Connect,
// they do not apply to the worker's converter.
func (v *validation) withoutClass(key string) {
	v.scopes = append(v.scopes, scope{prefix: key + "."})
	p := v.Plugins.Converter(v.Settings.Converters[key])
	if p == nil {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(connect.WithPrefix(v.props, key+"."))) {
		if p.Config.Key(name) != nil {
			v.ignore(key+"."+name, fmt.Sprintf("%s.%s has no effect without %s: the worker's default converter only uses worker settings (add %s=%s)",
				key, name, key, key, p.Class))
		}
	}
}

// converterUse returns the converter.type of a setting: key, value or header.
func converterUse(key string) string {
	use, _, _ := strings.Cut(strings.TrimPrefix(key, "source."), ".")
	return use
}

// topicCreation validates topic.creation.*.
func (v *validation) topicCreation(kind connect.PluginKind) {
	if kind != connect.KindSource || len(connect.WithPrefix(v.props, "topic.creation.")) == 0 {
		return
	}
	groups, listed := plan.CreationGroups(v.props)
	if listed {
		v.ignore("topic.creation.groups", "topic.creation.groups contains the group default, which always exists: remove it")
	}
	if plan.Oversized(groups) != "" {
		return // reported as an error of topic.creation.groups
	}
	for _, group := range append(groups, "default") {
		keys := plan.TopicCreationKeys(group)
		v.declare(v.props, keys, "", true)
		s := scope{prefix: "topic.creation." + group + "."} // also the prefix of topic settings
		for _, k := range keys {
			s.names = append(s.names, strings.TrimPrefix(k.Name, s.prefix))
		}
		v.scopes = append(v.scopes, s)
	}
}

// aliases returns the distinct names in a list; none if the list is too long, which is reported as an
// error of the setting.
func aliases(names string) []string {
	all := list(names)
	if plan.Oversized(all) != "" {
		return nil
	}
	var out []string
	for _, a := range all {
		if !slices.Contains(out, a) {
			out = append(out, a)
		}
	}
	return out
}

func list(text string) []string {
	var out []string
	for _, s := range strings.Split(text, ",") {
		if s = strings.TrimSpace(s); s != "" {
			out = append(out, s)
		}
	}
	return out
}
