// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"errors"

	"github.com/connectd/connectd/connect"
)

var errNoConverter = errors.New("unknown converter")

// validateTarget checks the rules that involve several options, and the converters of the sink.
func validateTarget(plugins *connect.Plugins, c connect.Config) connect.ConfigErrors {
	errs := validateSink(c)
	check := func(key string, err error) {
		if err == nil {
			return
		}
		e := connect.ConfigError{Key: key, Value: c.String(key), Rule: err.Error()}
		var names []string
		for i := range plugins.Converters {
			names = append(names, connect.SimpleName(plugins.Converters[i].Class))
		}
		if near := connect.Nearest(connect.SimpleName(c.String(key)), names); near != "" && errors.Is(err, errNoConverter) {
			e.Hint = "did you mean " + near + "?"
		}
		errs = append(errs, e)
	}
	for _, key := range []string{targetKeyConv, targetValConv} {
		_, err := newConverter(plugins, c, key, connect.ConverterContext{})
		check(key, err)
	}
	_, err := newHeaderConverter(plugins, c, nil)
	check(targetHeadConv, err)
	return errs
}

// newConverter creates the converter of a setting. task has what the converter gets from the task, if there is one.
func newConverter(plugins *connect.Plugins, c connect.Config, key string, task connect.ConverterContext) (connect.Converter, error) {
	p := plugins.Converter(c.String(key))
	if p == nil || p.New == nil {
		return nil, errNoConverter
	}
	cfg, errs := p.Config.Parse(c.WithPrefix(key + "."))
	if len(errs) > 0 {
		return nil, errs
	}
	task.Key, task.Config = key == targetKeyConv, cfg
	return p.New(task)
}

func newHeaderConverter(plugins *connect.Plugins, c connect.Config, warnings *connect.Warnings) (connect.HeaderConverter, error) {
	for i := range plugins.Converters {
		p := &plugins.Converters[i]
		if p.NewHeader == nil || !p.Matches(connect.KindHeaderConverter, c.String(targetHeadConv)) {
			continue
		}
		cfg, errs := p.Config.Parse(c.WithPrefix(targetHeadConv + "."))
		if len(errs) > 0 {
			return nil, errs
		}
		return p.NewHeader(connect.ConverterContext{Config: cfg, Warnings: warnings})
	}
	return nil, errNoConverter
}
