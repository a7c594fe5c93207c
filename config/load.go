// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/textfile"
)

// Sources are where settings come from. Each overrides the ones before it.
type Sources struct {
	// File is a path; .yaml and .yml are YAML, everything else is Java's
	// properties form. "" reads no file.
	File string
	// Env is the environment, in the form of os.Environ.
	Env []string
	// Flags are settings given on the command line.
	Flags map[string]string
	// Strict makes unknown keys an error.
	Strict bool
	// Resolve replaces the references to config providers in the settings of all sources; nil keeps them. Placeholders
	// without a config provider are returned as warnings.
	Resolve func(props map[string]string) (resolved map[string]string, warnings connect.ConfigErrors, err error)
}

// Settings are the decoded settings of a worker. They are immutable.
type Settings struct {
	connect.Config
	// Written are the settings before their references to config providers were replaced.
	Written map[string]string
}

// Load reads and decodes the settings. Unknown keys are returned as warnings unless Strict is
// set. An error of type connect.ConfigErrors lists all invalid settings; any other error means
// that the file could not be read.
func Load(s Sources) (Settings, connect.ConfigErrors, error) {
	props := make(map[string]string)
	if s.File != "" {
		fromFile, err := readFile(s.File)
		if err != nil {
			return Settings{}, nil, err
		}
		maps.Copy(props, fromFile)
	}
	maps.Copy(props, fromEnv(s.Env))
	maps.Copy(props, s.Flags)
	written := props
	var literal connect.ConfigErrors
	if s.Resolve != nil {
		var err error
		if props, literal, err = s.Resolve(props); err != nil {
			return Settings{}, nil, err
		}
	}
	c, errs := Keys.Parse(props)
	unknown := append(Keys.Unknown(props, Prefixes...), literal...)
	errs = append(errs, checkListeners(c)...)
	if s.Strict {
		errs, unknown = append(errs, unknown...), nil
	}
	return Settings{c, written}, unknown, errs.OrNil()
}

func readFile(path string) (map[string]string, error) {
	text, err := textfile.Read(path)
	if err != nil {
		return nil, fmt.Errorf("read settings: %w", err)
	}
	var props map[string]string
	switch strings.ToLower(filepath.Ext(path)) {
	case ".yaml", ".yml":
		props, err = parseYAML(text)
	default:
		props, err = ParseProperties(string(text))
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return props, nil
}

// parseYAML flattens nested maps with dots and joins lists with commas, so that
// "offset: {storage: {topic: x}}" and "offset.storage.topic: x" are the same.
func parseYAML(text []byte) (map[string]string, error) {
	var root map[string]any
	if err := unmarshalYAML(text, &root); err != nil {
		return nil, err
	}
	props := make(map[string]string)
	if err := flatten(props, "", root); err != nil {
		return nil, err
	}
	return props, nil
}

// yamlQuote matches where the errors of the YAML library quote a value.
var yamlQuote = regexp.MustCompile("(?s)`.*`|(anchor )'.*'|(invalid map key: ).*")

// unmarshalYAML keeps values out of its errors. A value that it cannot read is often a password.
func unmarshalYAML(text []byte, to any) error {
	err := yaml.Unmarshal(text, to)
	switch {
	case err == nil:
		return nil
	case yamlQuote.MatchString(err.Error()):
		return fmt.Errorf("read YAML: %s: the file must be an object, with values that begin with *, ! or { in quotes", yamlQuote.ReplaceAllString(err.Error(), "$1$2"+connect.Hidden))
	}
	return fmt.Errorf("read YAML: %w", err)
}

func flatten(props map[string]string, prefix string, m map[string]any) error {
	for _, k := range slices.Sorted(maps.Keys(m)) {
		name := prefix + k
		switch v := m[k].(type) {
		case map[string]any:
			if err := flatten(props, name+".", v); err != nil {
				return err
			}
		case []any:
			parts := make([]string, len(v))
			for i, e := range v {
				parts[i] = fmt.Sprint(e)
			}
			props[name] = strings.Join(parts, ",")
		case nil:
			props[name] = ""
		default:
			if _, twice := props[name]; twice {
				return fmt.Errorf("read YAML: %s is set twice: nested and in dotted form", name)
			}
			props[name] = fmt.Sprint(v)
		}
	}
	return nil
}

// fromEnv reads CONNECT_GROUP_ID as group.id, as container images of Kafka Connect
// do: one underscore is a dot, two an underscore, three a dash.
func fromEnv(env []string) map[string]string {
	props := make(map[string]string)
	for _, kv := range env {
		name, value, ok := strings.Cut(kv, "=")
		rest, ours := strings.CutPrefix(name, "CONNECT_")
		if !ok || !ours || rest == "" {
			continue
		}
		props[envKey(rest)] = value
	}
	return props
}

func envKey(name string) string {
	return strings.NewReplacer("___", "-", "__", "_", "_", ".").Replace(strings.ToLower(name))
}

func checkListeners(c connect.Config) connect.ConfigErrors {
	var errs connect.ConfigErrors
	for _, key := range []string{"listeners", "admin.listeners"} {
		for _, l := range c.List(key) {
			if _, _, err := ListenAddress(l); err != nil {
				errs = append(errs, connect.ConfigError{Key: key, Value: l, Rule: err.Error()})
			}
		}
	}
	if len(c.List("listeners")) == 0 {
		errs = append(errs, connect.ConfigError{Key: "listeners", Value: "", Rule: "must name at least one address", Hint: "http://127.0.0.1:8083"})
	}
	return errs
}

// ListenAddress turns a listener (http://host:port or https://host:port, host may be empty) into an
// address to listen on, and reports whether it uses TLS. An empty host means loopback; use 0.0.0.0 to listen on all
// interfaces.
func ListenAddress(listener string) (address string, secure bool, err error) {
	scheme, addr, err := Listener(listener, "", "http", "https")
	return addr, scheme == "https", err
}

// Listener splits a listener into one of the given schemes, in any case, and an address to listen on. otherwise is the
// scheme of a listener without one; "" if it must have one.
func Listener(listener, otherwise string, schemes ...string) (scheme, address string, err error) {
	given, addr, ok := strings.Cut(strings.TrimSpace(listener), "://")
	if !ok {
		given, addr = otherwise, given
	}
	i := slices.IndexFunc(schemes, func(s string) bool { return strings.EqualFold(s, given) })
	if i < 0 {
		return "", "", fmt.Errorf("must be of the form %s://host:port", strings.Join(schemes, "://host:port or "))
	}
	addr = strings.ToLower(strings.TrimSuffix(addr, "/"))
	colon := strings.LastIndexByte(addr, ':')
	if colon < 0 {
		return "", "", fmt.Errorf("must have a port")
	}
	for _, r := range addr[colon+1:] {
		if r < '0' || r > '9' {
			return "", "", fmt.Errorf("must have a numeric port")
		}
	}
	if colon == 0 {
		addr = "127.0.0.1" + addr
	}
	return schemes[i], addr, nil
}

// ClientProps returns the settings for Kafka clients of one role (producer,
// consumer, admin): the worker's own client settings, then those with the role's
// prefix.
func (s Settings) ClientProps(role string) map[string]string {
	out := make(map[string]string)
	for k, v := range s.Raw() {
		if isClientKey(k) {
			out[k] = v
		}
	}
	maps.Copy(out, s.WithPrefix(role+"."))
	return out
}

var clientKeys = []string{
	"bootstrap.servers", "client.id", "request.timeout.ms", "retry.backoff.ms", "metadata.max.age.ms", "connections.max.idle.ms",
	"reconnect.backoff.ms", "reconnect.backoff.max.ms", "send.buffer.bytes", "receive.buffer.bytes", "client.dns.lookup",
}

func isClientKey(k string) bool {
	return slices.Contains(clientKeys, k) || strings.HasPrefix(k, "ssl.") || strings.HasPrefix(k, "sasl.") ||
		strings.HasPrefix(k, "security.") || strings.HasPrefix(k, "socket.connection.setup.timeout")
}
