// SPDX-License-Identifier: Apache-2.0

package transforms

import (
	"fmt"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javaregex"
)

// regexRouterPlugin returns RegexRouter.
func regexRouterPlugin() connect.TransformPlugin {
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

// regexRouter is Kafka Connect's RegexRouter. It caches the results, since a task has few topics.
type regexRouter struct {
	regex       *javaregex.Pattern
	replacement *javaregex.Replacement
	known       map[string]string
}

// maxKnownTopics limits the cache of a regexRouter.
const maxKnownTopics = 10_000

func newRegexRouter(t connect.TransformContext) (connect.Transform, error) {
	return compileRegexRouter("regex", t.Config.String("regex"), "replacement", t.Config.String("replacement"))
}

// compileRegexRouter compiles the regular expression and the replacement. The names of the options
// are for errors.
func compileRegexRouter(regexKey, regex, replacementKey, replacement string) (*regexRouter, error) {
	re, err := javaregex.Compile(regex)
	if err != nil {
		return nil, fmt.Errorf("configure %s: %w", regexKey, err)
	}
	parsed, err := javaregex.ParseReplacement(re, replacement)
	if err != nil {
		return nil, fmt.Errorf("configure %s: %w", replacementKey, err)
	}
	return &regexRouter{regex: re, replacement: parsed, known: map[string]string{}}, nil
}

// Apply renames the topic. An empty topic is an error.
func (r *regexRouter) Apply(_ *connect.Context, rec *connect.Record, emit connect.Emit) error {
	topic := r.topic(rec.Topic)
	if topic == "" {
		return connect.DataErrorf("route by regex: replacement is an empty topic for %q", rec.Topic)
	}
	if topic != rec.Topic {
		rec.Topic = topic
	}
	emit(rec)
	return nil
}

// topic returns the new name of a topic, or the old one if it does not match.
func (r *regexRouter) topic(old string) string {
	topic, ok := r.known[old]
	if !ok {
		topic = r.rename(old)
		if len(r.known) >= maxKnownTopics {
			clear(r.known)
		}
		r.known[strings.Clone(old)] = topic
	}
	return topic
}

// rename follows RegexRouter.apply: the whole topic must match, but then Java's replaceFirst
// replaces the first match, which may be shorter.
func (r *regexRouter) rename(topic string) string {
	if !r.regex.MatchString(topic) {
		return strings.Clone(topic)
	}
	return r.replacement.First(topic)
}
