// SPDX-License-Identifier: Apache-2.0

package registered

import (
	"fmt"
	"maps"

	"github.com/connectd/connectd/connect"
)

var (
	_ connect.Converter = (*Converter)(nil)
	_ connect.Closer    = (*Converter)(nil)
)

// Version is the release of Confluent's converters that these match.
const Version = "8.5.0"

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
			Class: class, Aliases: []string{alias}, Version: Version, Doc: doc,
			Config:   Keys(o.DefaultURL != "").And(o.Keys...),
			Validate: Validate,
			Prefixes: []string{"schema.registry."},
		},
		New: func(c connect.ConverterContext) (connect.Converter, error) { return o.create(c) },
	}
}

func (o Options) create(c connect.ConverterContext) (*Converter, error) {
	if errs := Validate(c.Config); len(errs) > 0 {
		return nil, errs
	}
	f, err := o.Format(c.Config)
	if err != nil {
		return nil, err
	}
	props := maps.Clone(c.Config.Raw())
	if props == nil {
		props = map[string]string{}
	}
	if props[KeyURL] == "" {
		props[KeyURL] = o.DefaultURL
	}
	r, err := o.Open(props)
	if err != nil {
		return nil, fmt.Errorf("open schema registry: %w", err)
	}
	s := NewSettings(c.Config, c.Key)
	s.Attach(c)
	return NewConverter(f, r, s), nil
}
