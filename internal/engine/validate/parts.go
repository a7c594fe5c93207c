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

// chain describes the transforms and predicates that the configuration names.
func (v *validation) chain() {
	plugins := v.Plugins
	for _, alias := range plan.Aliases(v.props["transforms"]) {
		prefix := "transforms." + alias + "."
		var info *connect.PluginInfo
		if p := plugins.Transform(v.props[prefix+"type"]); p != nil {
			info = &p.PluginInfo
		}
		v.part(info, prefix, partKeys(plan.TransformKeys(alias), prefix, "Transformation", alias, info, plan.Classes(plugins, connect.KindTransformation)))
	}
	for _, alias := range plan.Aliases(v.props["predicates"]) {
		prefix := "predicates." + alias + "."
		var info *connect.PluginInfo
		if p := plugins.Predicate(v.props[prefix+"type"]); p != nil {
			info = &p.PluginInfo
		}
		v.part(info, prefix, partKeys(plan.PredicateKeys(alias), prefix, "Predicate", alias, info, plan.Classes(plugins, connect.KindPredicate)))
	}
}

// part describes the settings of a transform or predicate; info is nil for an unknown class.
func (v *validation) part(info *connect.PluginInfo, prefix string, keys []connect.ConfigKey) {
	local := connect.WithPrefix(v.props, prefix)
	v.declare(local, keys, prefix, true)
	if info == nil {
		v.scopes = append(v.scopes, scope{prefix: prefix})
		return
	}
	v.scopes = append(v.scopes, scope{prefix: prefix, names: connect.Define(keys...).Spellings(), strict: true})
	for _, free := range info.Prefixes {
		v.scopes = append(v.scopes, scope{prefix: prefix + free})
	}
}

// converterKeys are the settings for converter classes.
var converterKeys = []string{"key.converter", "value.converter", "header.converter", "source.key.converter", "source.value.converter"}

// converters describes the converters that are set by the connector.
func (v *validation) converters(kind connect.PluginKind) {
	plugins := v.Plugins
	for _, key := range converterKeys {
		if kind == connect.KindSink && strings.HasPrefix(key, "source.") {
			continue
		}
		class, ok := v.props[key]
		if !ok || class == "" {
			v.withoutClass(key)
			continue
		}
		p := plugins.Converter(class)
		if p == nil || key == "header.converter" && p.NewHeader == nil || key != "header.converter" && p.New == nil {
			continue
		}
		local := connect.WithPrefix(v.props, key+".")
		if _, set := local["converter.type"]; !set {
			local["converter.type"] = converterUse(key)
		}
		v.declare(local, converterKeysOf(p), key+".", false)
		v.scopes = append(v.scopes, scope{prefix: key + ".", names: p.Config.Spellings()})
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

// topicCreation describes topic.creation.*.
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
