// SPDX-License-Identifier: Apache-2.0

package validate

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
)

// mostUnknown limits the unknown settings in a response; further ones are only counted.
const mostUnknown = 100

// mostIgnored limits the ignored settings in a task's status.
const mostIgnored = 10

// scope is a prefix that the settings of a part of the configuration have in common.
type scope struct {
	prefix string
	// names are those under which the keys of the part can be set, without the prefix.
	names []string
	// strict means that there are no other settings with this prefix. Otherwise a setting is only
	// considered unknown if its name is one or two letters away from a declared one.
	strict bool
}

// lists are the settings that list aliases, and the prefixes of the settings of these aliases.
var lists = []struct{ prefix, key string }{
	{"transforms.", "transforms"}, {"predicates.", "predicates"}, {"topic.creation.", "topic.creation.groups"},
}

// warnUnknown adds warnings about unknown settings. As in Kafka Connect they are not errors, since a
// plugin may read undeclared settings. names are the declared settings without a scope, free the
// prefixes with which the connector accepts any name.
func (v *validation) warnUnknown(names, free []string) {
	for _, p := range append(slices.Clone(free), overridePrefixes...) {
		v.scopes = append(v.scopes, scope{prefix: p})
	}
	more := 0
	for _, key := range slices.Sorted(maps.Keys(v.props)) {
		if v.declared(key) {
			continue
		}
		if len(v.infos.Warnings) >= mostUnknown {
			more++
			continue
		}
		if text := v.unknown(key, names); text != "" {
			v.ignore(key, text)
		}
	}
	if more > 0 {
		v.infos.Warnings = append(v.infos.Warnings, fmt.Sprintf("%d further settings were not checked", more))
	}
}

// declared reports whether a plugin or the framework has the setting, whose name can lack .ms.
func (v *validation) declared(key string) bool {
	_, full := v.index[key]
	_, short := v.index[key+".ms"]
	return full || short
}

// misspelt looks for a misspelt form of a missing setting among the undeclared ones.
func (v *validation) misspelt(key string) (hint string) {
	prefix := v.scopeOf(key, nil).prefix
	missing, local := strings.TrimPrefix(key, prefix), connect.WithPrefix(v.props, prefix)
	var strange []string
	for _, name := range slices.Sorted(maps.Keys(local)) {
		if v.renamed[prefix+name] == prefix+missing {
			return "found " + prefix + name + ", its name in earlier versions: rename it to " + prefix + missing
		}
		if !v.declared(prefix + name) {
			strange = append(strange, name)
		}
	}
	for _, name := range []string{missing, strings.TrimSuffix(missing, ".ms")} { // a duration can lack .ms
		if near := connect.NearestWithin(min(2, (len(name)+1)/3), name, strange); near != "" {
			return "found " + prefix + near + ": did you mean " + prefix + name + "?"
		}
	}
	return ""
}

// scopeOf returns the narrowest scope that has a setting. names are those of the connector as a whole.
func (v *validation) scopeOf(key string, names []string) scope {
	in := scope{names: names, strict: true}
	for _, s := range v.scopes {
		if strings.HasPrefix(key, s.prefix) && len(s.prefix) > len(in.prefix) {
			in = s
		}
	}
	return in
}

// unknown returns the warning about an undeclared setting; "" if it may have an effect.
func (v *validation) unknown(key string, names []string) string {
	in := v.scopeOf(key, names)
	e := connect.ConfigError{Key: key, Text: fmt.Sprintf("Unknown configuration %q", key)}
	if now := v.renamed[key]; now != "" {
		e.Hint = "it is a setting of earlier versions and has no effect: use " + now
		return e.Error()
	}
	if in.prefix == "" {
		for _, l := range lists {
			if alias, _, ok := strings.Cut(strings.TrimPrefix(key, l.prefix), "."); ok && strings.HasPrefix(key, l.prefix) {
				e.Hint = l.key + " does not name " + alias
				return e.Error()
			}
		}
	}
	local, near := strings.TrimPrefix(key, in.prefix), ""
	if in.strict {
		near = connect.Nearest(local, in.names)
	} else if near = connect.NearestWithin(2, local, in.names); near == "" {
		return ""
	}
	if near != "" {
		e.Hint = "did you mean " + in.prefix + near + "?"
	}
	return e.Error()
}
