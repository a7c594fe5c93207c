// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javaregex"
)

// Provider resolves ${name:path:key}; ok is false if it has no value.
type Provider func(path, key string) (value string, ok bool, err error)

// Providers are the config providers by name. Placeholders are resolved when connectors and tasks
// start; resolved values are never stored.
type Providers map[string]Provider

// builtIn are the providers that need no class setting, by their usual names.
var builtIn = map[string]string{"env": "EnvVarConfigProvider", "file": "FileConfigProvider", "directory": "DirectoryConfigProvider"}

// NewProviders creates the providers of the worker settings. parse parses a properties file.
func NewProviders(names []string, props map[string]string, parse func(string) (map[string]string, error)) (Providers, connect.ConfigErrors) {
	out := Providers{}
	var errs connect.ConfigErrors
	for _, name := range names {
		prefix := "config.providers." + name + "."
		class := props[prefix+"class"]
		if class == "" {
			class = builtIn[name]
		}
		params := connect.WithPrefix(props, prefix+"param.")
		switch connect.SimpleName(class) {
		case "FileConfigProvider":
			out[name] = fileProvider(allowedPaths(params), parse)
		case "DirectoryConfigProvider":
			out[name] = directoryProvider(allowedPaths(params))
		case "EnvVarConfigProvider":
			pattern, err := javaregex.Compile(params["allowlist.pattern"])
			if err != nil {
				errs = append(errs, connect.ConfigError{Key: prefix + "param.allowlist.pattern", Value: params["allowlist.pattern"], Rule: "Invalid regex: " + err.Error()})
				continue
			}
			if params["allowlist.pattern"] == "" {
				pattern = nil
			}
			out[name] = envProvider(pattern)
		default:
			e := connect.ConfigError{Key: prefix + "class", Value: class, Rule: "Class " + class + " could not be found."}
			if near := connect.Nearest(connect.SimpleName(class), []string{"FileConfigProvider", "EnvVarConfigProvider", "DirectoryConfigProvider"}); near != "" {
				e.Hint = "did you mean " + near + "?"
			}
			errs = append(errs, e)
		}
	}
	return out, errs
}

func allowedPaths(params map[string]string) []string {
	return list(params["allowed.paths"], math.MaxInt)
}

// list returns the first elements of a list.
func list(text string, most int) (out []string) {
	for s := range strings.SplitSeq(text, ",") {
		if s = strings.TrimSpace(s); s != "" && len(out) < most {
			out = append(out, s)
		}
	}
	return out
}

// within reports whether a path is in one of the allowed directories; without any, all are allowed.
func within(path string, allowed []string) bool {
	clean, err := filepath.Abs(path)
	if err != nil {
		return false
	}
	return len(allowed) == 0 || slices.ContainsFunc(allowed, func(a string) bool {
		rel, err := filepath.Rel(a, clean)
		return err == nil && rel != ".." && !strings.HasPrefix(rel, "../")
	})
}

func fileProvider(allowed []string, parse func(string) (map[string]string, error)) Provider {
	return func(path, key string) (string, bool, error) {
		if !within(path, allowed) {
			return "", false, nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return "", false, fmt.Errorf("resolve placeholder: %w", err)
		}
		props, err := parse(string(text))
		if err != nil {
			return "", false, fmt.Errorf("resolve placeholder: %s: %w", path, err)
		}
		v, ok := props[key]
		return v, ok, nil
	}
}

func directoryProvider(allowed []string) Provider {
	return func(path, key string) (string, bool, error) {
		if !within(path, allowed) || key != filepath.Base(key) {
			return "", false, nil
		}
		text, err := os.ReadFile(filepath.Join(path, key))
		if os.IsNotExist(err) {
			return "", false, nil
		}
		if err != nil {
			return "", false, fmt.Errorf("resolve placeholder: %w", err)
		}
		return string(text), true, nil
	}
}

func envProvider(allowed *javaregex.Pattern) Provider {
	return func(_, key string) (string, bool, error) {
		if allowed != nil {
			if matches, err := allowed.Match(key); !matches {
				return "", false, err
			}
		}
		v, ok := os.LookupEnv(key)
		return v, ok, nil
	}
}

// Resolve returns a copy with all placeholders resolved. As in Kafka Connect, placeholders without
// a value are left as they are.
func (p Providers) Resolve(props map[string]string) (map[string]string, error) {
	out := maps.Clone(props)
	for k, v := range props {
		resolved, err := p.ResolveValue(v)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", k, err)
		}
		out[k] = resolved
	}
	return out, nil
}

// resolves reports whether a provider has a value for a placeholder.
func (p Providers) resolves(placeholder string) bool {
	value, _ := p.ResolveValue(placeholder) // after an error it stays as it is
	return value != placeholder
}

// ResolveValue is Resolve for a single value.
func (p Providers) ResolveValue(v string) (string, error) {
	if len(p) == 0 || !strings.Contains(v, "${") {
		return v, nil
	}
	var failed error
	out := connect.Placeholder.ReplaceAllStringFunc(v, func(m string) string {
		parts := connect.Placeholder.FindStringSubmatch(m)
		provider := p[parts[1]]
		if provider == nil {
			return m
		}
		value, ok, err := provider(parts[2], parts[3])
		if err != nil {
			failed = err
		}
		if err != nil || !ok {
			return m
		}
		return value
	})
	return out, failed
}

// Values is like Resolve, but also returns the placeholders that could not be resolved: missing are those whose provider
// has no value, unknown those without a provider.
func (p Providers) Values(props map[string]string) (resolved map[string]string, missing, unknown connect.ConfigErrors, err error) {
	if resolved, err = p.Resolve(props); err != nil {
		return nil, nil, nil, err
	}
	missing, unknown = p.Unresolved(props)
	return resolved, missing, unknown, nil
}

// Unresolved returns the placeholders that cannot be resolved: missing are those whose provider has
// no value, unknown those without a provider.
func (p Providers) Unresolved(props map[string]string) (missing, unknown connect.ConfigErrors) {
	for _, k := range connect.Unresolved(props) {
		for _, parts := range connect.Placeholder.FindAllStringSubmatch(props[k], -1) {
			e := connect.ConfigError{Key: k, Value: parts[0]}
			provider := p[parts[1]]
			if provider == nil {
				e.Rule = "unknown config provider " + parts[1] + "; the placeholder is used as a literal value"
				e.Hint = "the worker's config.providers are " + strings.Join(slices.Sorted(maps.Keys(p)), ", ")
				unknown = append(unknown, e)
				continue
			}
			if _, ok, err := provider(parts[2], parts[3]); !ok && err == nil {
				e.Rule = "the config provider " + parts[1] + " has no value for " + parts[3]
				e.Hint = "set it in the worker's environment or in the given file, and check that the provider allows this name or path"
				missing = append(missing, e)
			}
		}
	}
	return missing, unknown
}

// Unresolve restores placeholders in a task configuration, where a value equals the resolved value
// of the connector's setting.
func (p Providers) Unresolve(task, written, resolved map[string]string) map[string]string {
	out := maps.Clone(task)
	for k, v := range task {
		if w, ok := written[k]; ok && w != v && resolved[k] == v {
			out[k] = w
		}
	}
	return out
}
