// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
)

// secretWords mark settings whose values are secrets. Separators and case are ignored: api.key,
// api_key and apiKey all match.
var secretWords = []string{
	"password", "passwd", "passphrase", "secret", "token", "credential", "apikey", "accesskey", "privatekey", "keystorekey", "jaas", "userinfo",
	"authorization", "cookie", "requestheader", "accountkey", "encryptionkey", "signingkey",
}

// isSecret reports whether the value of a setting is a secret, judging by its name. The aliases of
// transforms and predicates are chosen by the user and are ignored.
func isSecret(key string) bool {
	for _, prefix := range []string{"transforms.", "predicates.", "topic.creation."} {
		if rest, ok := strings.CutPrefix(key, prefix); ok {
			_, key, _ = strings.Cut(rest, ".")
			break
		}
	}
	key, _, _ = strings.Cut(key, saltMark)
	word := oneWord(key)
	if strings.HasSuffix(word, "credentialssource") {
		return false // USER_INFO, URL, …
	}
	return strings.HasSuffix(word, "pass") || strings.HasSuffix(word, "pwd") || strings.HasSuffix(word, "salt") ||
		slices.ContainsFunc(secretWords, func(s string) bool { return strings.Contains(word, s) })
}

// oneWord returns a name in lower case and without separators.
func oneWord(name string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune("._- ", r) {
			return -1
		}
		return r
	}, strings.ToLower(name))
}

// MaskKeys masks only the secrets in the keys of a configuration.
func MaskKeys(config map[string]string) map[string]string {
	return withKeys(config, MaskedKeys(config))
}

// Masker finds the secrets in the configurations of a worker.
type Masker struct {
	Plugins *connect.Plugins
	// Providers decide which placeholders refer to a secret. Any other one is used literally, and so is a secret itself.
	Providers Providers
	// Elsewhere means that the providers of the worker are not known. Then each placeholder counts as a reference.
	Elsewhere bool
}

// Mask masks the secrets in a configuration for a client, which does not know the providers of the worker. Settings of
// unknown plugins are judged by their names, unless they are among passwords.
func Mask(plugins *connect.Plugins, config map[string]string, passwords ...string) map[string]string {
	var keys []connect.ConfigKey
	for _, name := range slices.Compact(slices.Sorted(slices.Values(passwords))) {
		keys = append(keys, connect.PasswordKey(name, ""))
	}
	m := Masker{Plugins: plugins, Elsewhere: true}.For(config)
	m.plugins = slices.Insert(m.plugins, 0, declared{"", connect.Define(keys...)})
	return m.Config(config)
}

// Masks determine which values of a configuration are secrets. The zero value judges settings by their names, and takes
// placeholders literally.
type Masks struct {
	plugins []declared
	// refers reports whether a placeholder stands for a value of a provider; nil if none does.
	refers func(placeholder string) bool
}

// mostParts limits the transforms and predicates that are looked up. Validation refuses a configuration with more.
const mostParts = 1000

// For returns the masks for settings of the plugins that the configurations name.
func (k Masker) For(configs ...map[string]string) Masks {
	m := Masks{refers: func(placeholder string) bool { return k.Elsewhere || k.Providers.resolves(placeholder) }}
	add := func(info *connect.PluginInfo, prefix string) {
		m.plugins = append(m.plugins, declared{prefix, info.Config})
	}
	for _, config := range configs {
		if p := k.Plugins.Source(config["connector.class"]); p != nil {
			add(&p.PluginInfo, "")
		} else if p := k.Plugins.Sink(config["connector.class"]); p != nil {
			add(&p.PluginInfo, "")
		}
		for _, alias := range list(config["transforms"], mostParts) {
			if p := k.Plugins.Transform(config["transforms."+alias+".type"]); p != nil {
				add(&p.PluginInfo, "transforms."+alias+".")
			}
		}
		for _, alias := range list(config["predicates"], mostParts) {
			if p := k.Plugins.Predicate(config["predicates."+alias+".type"]); p != nil {
				add(&p.PluginInfo, "predicates."+alias+".")
			}
		}
		for _, key := range []string{"key.converter", "value.converter", "header.converter", "source.key.converter", "source.value.converter"} {
			if p := k.Plugins.Converter(config[key]); p != nil {
				add(&p.PluginInfo, key+".")
			}
		}
	}
	return m
}

// declared are the settings of a plugin, and their prefix in the configuration.
type declared struct {
	prefix string
	keys   *connect.ConfigDef
}

// typeOf returns the type of a declared setting; "" for others.
func (m Masks) typeOf(key string) connect.ConfigType {
	for _, d := range m.plugins {
		if name, ok := strings.CutPrefix(key, d.prefix); ok && d.keys.Key(name) != nil {
			return d.keys.Key(name).Type
		}
	}
	return ""
}

// secret reports whether the whole value of a setting is a secret.
func (m Masks) secret(key string) bool {
	switch m.typeOf(key) {
	case connect.TypeConfigPassword:
		return true
	case "": // also if it is misspelt
		return isSecret(key) || connect.NearestWithin(1, key[strings.LastIndexByte(key, '.')+1:], []string{"password"}) != ""
	case connect.TypeConfigString:
		return isSecret(key)
	default:
		return false
	}
}

// spans returns where a value has secrets. It is the one definition of them: responses mask these ranges, and messages are
// searched for their texts. References to providers are not secrets, but text next to them is.
func (m Masks) spans(key, value string) []span {
	if !m.secret(key) {
		return m.secretParts(key, value)
	}
	if value == "" || m.onlyRefers(key, value) {
		return nil
	}
	return []span{{0, len(value)}}
}

// Value masks the secrets in a value.
func (m Masks) Value(key, value string) string {
	var out strings.Builder
	end := 0
	for _, at := range m.spans(key, value) {
		out.WriteString(value[end:at.from] + connect.Hidden)
		end = at.to
	}
	return out.String() + value[end:]
}

// Values masks the secrets in the values of a configuration.
func (m Masks) Values(config map[string]string) map[string]string {
	out := maps.Clone(config)
	for k, v := range config {
		out[k] = m.Value(k, v)
	}
	return out
}

// Config masks the secrets in the keys and values of a configuration.
func (m Masks) Config(config map[string]string) map[string]string {
	return withKeys(m.Values(config), MaskedKeys(config))
}

// withKeys returns a copy of a configuration in which some keys are renamed.
func withKeys(config, names map[string]string) map[string]string {
	out := maps.Clone(config)
	for old, name := range names {
		out[name] = config[old]
		delete(out, old)
	}
	return out
}

// saltMark is followed by a secret in the name of a setting, as in column.mask.hash.SHA-256.with.salt.SALT.
const saltMark = ".with.salt."

// MaskedKeys returns the keys that have a secret, each with its mask. Masks that would be equal are numbered from the second
// one on, in the order of the values: that of the keys would say something about the secrets.
func MaskedKeys(config map[string]string) map[string]string {
	var keys []string
	for key := range config {
		if _, salt, _ := strings.Cut(key, saltMark); salt != "" && !strings.Contains(salt, connect.Hidden) {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, func(a, b string) int { return cmp.Or(cmp.Compare(config[a], config[b]), cmp.Compare(a, b)) })
	out, count := map[string]string{}, map[string]int{}
	for _, key := range keys {
		before, _, _ := strings.Cut(key, saltMark)
		out[key] = before + saltMark + connect.Hidden
		if count[before]++; count[before] > 1 {
			out[key] += strconv.Itoa(count[before])
		}
	}
	return out
}
