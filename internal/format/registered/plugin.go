// SPDX-License-Identifier: Apache-2.0

package registered

import (
	"fmt"
	"maps"
	"time"

	"github.com/connectd/connectd/connect"
)

var (
	_ connect.Converter = (*Converter)(nil)
	_ connect.Closer    = (*Converter)(nil)
)

// version is the release of Confluent's converters that these match.
const version = "8.5.0"

// Options describe a plugin.
type Options struct {
	// Open creates the registry client from the converter's properties, which always contain a
	// schema.registry.url. It must not wait for the registry.
	Open func(settings map[string]string) (Registry, error)
	// DefaultURL is the registry of the worker; with it schema.registry.url need not be set.
	DefaultURL string
	// Keys are those of the format.
	Keys []connect.ConfigKey
	// Format creates the format from a configuration.
	Format func(c connect.Config) (Format, error)
}

// Plugin declares a converter under its Java name.
func Plugin(class, alias, doc string, o Options) connect.ConverterPlugin {
	return connect.ConverterPlugin{
		PluginInfo: connect.PluginInfo{
			Class: class, Aliases: []string{alias}, Version: version, Doc: doc,
			Config:   keys(o.DefaultURL != "").And(o.Keys...),
			Validate: validate,
			Prefixes: []string{"schema.registry."},
		},
		New: func(c connect.ConverterContext) (connect.Converter, error) {
			f, err := o.Format(c.Config)
			if err != nil {
				return nil, err
			}
			return o.NewConverter(c, func(s *Settings, r Registry) Planner { return formatPlanner{s, f, r} })
		},
	}
}

// NewConverter opens the registry, and returns a converter that closes it.
func (o Options) NewConverter(c connect.ConverterContext, planner func(*Settings, Registry) Planner) (*Converter, error) {
	if errs := validate(c.Config); len(errs) > 0 {
		return nil, errs
	}
	props := maps.Clone(c.Config.Raw())
	if props == nil {
		props = map[string]string{}
	}
	if props[keyURL] == "" {
		props[keyURL] = o.DefaultURL
	}
	r, err := o.Open(props)
	if err != nil {
		return nil, fmt.Errorf("open schema registry: %w", err)
	}
	s := newSettings(c)
	m := &metered{Registry: r}
	p := planner(&s, m)
	return &Converter{
		Now: time.Now, settings: s, planner: p, encodesNull: p.EncodesNull(), registry: m,
		writes:  NewCache[writeKey, *writing](s.cacheSize),
		targets: NewCache[targetKey, *target](s.latestSize),
		reads:   NewCache[readKey, *reading](s.cacheSize),
	}, nil
}
