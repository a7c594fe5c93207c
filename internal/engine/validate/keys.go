// SPDX-License-Identifier: Apache-2.0

package validate

import (
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/plan"
)

// Settings whose defaults depend on the plugins and the worker, as in Kafka Connect.
const (
	connectorVersion = "connector.plugin.version"
	simpleHeaders    = "org.apache.kafka.connect.storage.SimpleHeaderConverter"
)

// PluginKeys returns the settings of a plugin of any kind; for connectors, those of the framework
// follow. ok is false for an unknown plugin.
func PluginKeys(p *connect.Plugins, name string) (keys []connect.ConfigKey, ok bool) {
	if kind, info := FindConnector(p, name); info != nil {
		framework := slices.Clone(plan.ConnectorKeys(kind).Keys())
		versioned(framework, connectorVersion, info.Version)
		return append(slices.Clone(info.Config.Keys()), framework...), true
	}
	if t := p.Transform(name); t != nil {
		return t.Config.Keys(), true
	}
	if t := p.Predicate(name); t != nil {
		return t.Config.Keys(), true
	}
	if c := p.Converter(name); c != nil {
		return converterKeysOf(c), true
	}
	return nil, false
}

// converterKeysOf returns the settings of a converter. The first one is set by the framework.
func converterKeysOf(c *connect.ConverterPlugin) []connect.ConfigKey {
	use := connect.StringKey("converter.type", "", "How this converter will be used.").Require().Low()
	return append([]connect.ConfigKey{use}, c.Config.Keys()...)
}

// versioned makes a plugin's version the default and only recommended value of a setting.
func versioned(keys []connect.ConfigKey, name, version string) {
	if version == "" {
		return
	}
	defaulted(keys, name, version, []string{version})
}

// defaulted sets the default, unless it is empty, and the recommended values of a setting.
func defaulted(keys []connect.ConfigKey, name, def string, recommended []string) {
	for i := range keys {
		if keys[i].Name != name {
			continue
		}
		keys[i].Recommended = recommended
		if def != "" {
			keys[i].Null, keys[i].Default = false, def
		}
	}
}

// frameworkKeys returns the framework's settings with the worker's converters as defaults and its
// plugins as recommended values.
func (v *validation) frameworkKeys(kind connect.PluginKind, info *connect.PluginInfo) []connect.ConfigKey {
	keys := topicsFirst(slices.Clone(plan.ConnectorKeys(kind).Keys()))
	versioned(keys, connectorVersion, info.Version)
	for _, key := range []string{"key.converter", "value.converter", "header.converter"} {
		headers, of := key == "header.converter", connect.KindConverter
		if headers {
			of = connect.KindHeaderConverter
		}
		def := v.Settings.Converters[key]
		if def == "" && headers {
			def = simpleHeaders
		}
		if p := v.Plugins.Converter(def); p != nil {
			def = p.Class
		}
		defaulted(keys, key, def, slices.Sorted(slices.Values(plan.Classes(v.Plugins, of))))
		used := def
		if own := v.props[key]; own != "" {
			used = own
		}
		if p := v.Plugins.Converter(used); p != nil {
			versioned(keys, key+".plugin.version", p.Version)
		}
	}
	return keys
}

// topicsFirst moves the topics of a sink before its dead letter queue, as in responses of Kafka
// Connect. The settings of sources are in order already.
func topicsFirst(keys []connect.ConfigKey) []connect.ConfigKey {
	at := slices.IndexFunc(keys, func(k connect.ConfigKey) bool { return strings.HasPrefix(k.Name, "errors.deadletterqueue.") })
	var read []connect.ConfigKey
	for _, k := range keys {
		if k.Name == "topics" || k.Name == "topics.regex" {
			read = append(read, k)
		}
	}
	if at < 0 || len(read) == 0 {
		return keys
	}
	keys = slices.DeleteFunc(keys, func(k connect.ConfigKey) bool { return k.Name == "topics" || k.Name == "topics.regex" })
	return slices.Insert(keys, min(at, len(keys)), read...)
}

// partKeys returns the settings of a transform or predicate, without the prefix. The order is that of
// Kafka Connect: type, version, then the others by name. Settings that it does not have are last.
func partKeys(framework []connect.ConfigKey, prefix, what, alias string, info *connect.PluginInfo, classes []string) []connect.ConfigKey {
	slices.Sort(classes)
	first := framework[0]
	first.Name, first.Recommended = "type", classes
	out := []connect.ConfigKey{first}
	if info == nil {
		info = &connect.PluginInfo{}
	}
	version := connect.StringKey("plugin.version", "", "Version of the '"+alias+"' "+strings.ToLower(what)+".").
		Nullable().High().Display(0, "LONG", what+" version for "+alias)
	out = append(out, version)
	versioned(out, "plugin.version", info.Version)
	var rest []connect.ConfigKey
	for _, k := range framework[1:] {
		k.Name = strings.TrimPrefix(k.Name, prefix)
		rest = append(rest, k)
	}
	rest = append(rest, info.Config.Keys()...)
	slices.SortStableFunc(rest, func(a, b connect.ConfigKey) int {
		if ours := isOurs(a.Name) - isOurs(b.Name); ours != 0 {
			return ours
		}
		return strings.Compare(a.Name, b.Name)
	})
	out = append(out, rest...)
	for i := range out {
		out[i].Group, out[i].Order = first.Group, i
	}
	return out
}

// isOurs returns 1 for framework settings of transforms that Kafka Connect does not have, otherwise 0.
func isOurs(name string) int {
	if name == "state.name" || name == plan.StateMissing {
		return 1
	}
	return 0
}
