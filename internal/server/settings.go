// SPDX-License-Identifier: Apache-2.0

package server

import (
	"errors"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/exit"
)

// LoadSettings loads the worker settings, and returns them with those that are ignored. The error lists all invalid ones.
func LoadSettings(from config.Sources) (config.Settings, connect.ConfigErrors, error) {
	from.Resolve = resolveSettings
	s, warnings, err := config.Load(from)
	var mistakes connect.ConfigErrors
	if errors.As(err, &mistakes) {
		return s, nil, exit.Invalidf("worker configuration is invalid and contains the following %d error(s):\n%s", len(mistakes), Secrets(s).Hide(mistakes.Error()))
	}
	if err != nil {
		return s, nil, exit.Invalidf("%w", err)
	}
	return s, warnings, nil
}

// Secrets returns the secrets in the settings of a worker, to keep them out of messages.
func Secrets(s config.Settings) secrets.Redactor {
	return secretsOf(&connect.Plugins{}, s.Written, s.Raw())
}

func secretsOf(plugins *connect.Plugins, written, resolved map[string]string) secrets.Redactor {
	return secrets.Masker{Plugins: plugins, Elsewhere: true}.Redactor(written, resolved)
}

// resolveSettings replaces references to config providers in the worker's own settings, as Kafka Connect does. A missing
// value is an error, a placeholder without a config provider a literal value.
func resolveSettings(props map[string]string) (map[string]string, connect.ConfigErrors, error) {
	if len(connect.Unresolved(props)) == 0 {
		return props, nil, nil
	}
	c, _ := config.Keys.Parse(props) // config.Load reports invalid settings
	providers, errs := secrets.NewProviders(c.List("config.providers"), props, config.ParseProperties)
	if len(errs) > 0 {
		return nil, nil, errs
	}
	resolved, missing, unknown, err := providers.Values(props)
	if err == nil {
		err = missing.OrNil()
	}
	return resolved, unknown, err
}
