// SPDX-License-Identifier: Apache-2.0

package smt

import (
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javaregex"
	"github.com/connectd/connectd/transforms/internal/compat"
)

// RegexRouter returns the transform of that name.
func RegexRouter() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class: "org.apache.kafka.connect.transforms.RegexRouter",
			Doc:   "Renames the topic with a regular expression.",
			Config: connect.Define(
				connect.StringKey("regex", "", "Regular expression that must match the whole topic. Other topics are not changed.").
					Require().Validate(javaregex.Check).High(),
				connect.StringKey("replacement", "", "Replacement for the first match. $1 or ${name} refers to a group, and a backslash escapes the next character.").
					Require().High(),
			),
			Validate: func(c connect.Config) connect.ConfigErrors {
				re, err := javaregex.Compile(c.String("regex"))
				if err != nil {
					return nil // reported by the Check of the option
				}
				if _, err := javaregex.ParseReplacement(re, c.String("replacement")); err != nil {
					return connect.ConfigErrors{{Key: "replacement", Value: c.String("replacement"), Rule: err.Error()}}
				}
				return nil
			},
		},
		Routes: true,
		New:    newRegexRouter,
	}
}

// regexRouter is Kafka Connect's RegexRouter.
type regexRouter struct{ renamer *compat.Renamer }

func newRegexRouter(t connect.TransformContext) (connect.Transform, error) {
	renamer, err := compat.NewRenamer("regex", t.Config.String("regex"), "replacement", t.Config.String("replacement"))
	if err != nil {
		return nil, err
	}
	return &regexRouter{renamer}, nil
}

// Apply renames the topic. An empty topic is an error.
func (r *regexRouter) Apply(_ *connect.Context, rec *connect.Record, emit connect.Emit) error {
	topic, err := r.renamer.Topic(rec.Topic)
	if err != nil {
		return err
	}
	if topic == "" {
		return connect.DataErrorf("route by regex: replacement is an empty topic for %q", rec.Topic)
	}
	if topic != rec.Topic {
		rec.Topic = topic
	}
	emit(rec)
	return nil
}
