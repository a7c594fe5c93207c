// SPDX-License-Identifier: Apache-2.0

package smt

import (
	"fmt"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javaregex"
)

// Predicates returns the predicates of Kafka Connect.
func Predicates() []connect.PredicatePlugin {
	return []connect.PredicatePlugin{
		hasHeaderKeyPlugin(),
		recordIsTombstonePlugin(),
		topicNameMatchesPlugin(),
	}
}

// predicatePackage is the Java package of Kafka Connect's predicates.
const predicatePackage = "org.apache.kafka.connect.transforms.predicates."

// topicNameMatchesPlugin returns TopicNameMatches.
func topicNameMatchesPlugin() connect.PredicatePlugin {
	return connect.PredicatePlugin{
		PluginInfo: connect.PluginInfo{
			Class: predicatePackage + "TopicNameMatches",
			Doc:   "True for records whose whole topic matches a regular expression.",
			Config: connect.Define(connect.StringKey("pattern", "", "A Java regular expression for matching against the name of a record's topic.").
				Require().Validate(connect.All(connect.NonEmpty, javaregex.Check))),
		},
		New: func(t connect.TransformContext) (connect.Predicate, error) {
			re, err := javaregex.Compile(t.Config.String("pattern"))
			if err != nil {
				return nil, fmt.Errorf("configure pattern: %w", err)
			}
			return &topicNameMatches{re: re}, nil
		},
	}
}

// topicNameMatches caches the last result, since consecutive records usually have the same topic.
type topicNameMatches struct {
	re    *javaregex.Pattern
	topic string
	match bool
	valid bool
}

// Test implements connect.Predicate.
func (p *topicNameMatches) Test(_ *connect.Context, r *connect.Record) (bool, error) {
	if !p.valid || r.Topic != p.topic {
		match, err := p.re.Match(r.Topic)
		if err != nil {
			return false, fmt.Errorf("pattern: %w", err)
		}
		p.topic, p.match, p.valid = strings.Clone(r.Topic), match, true
	}
	return p.match, nil
}

// hasHeaderKeyPlugin returns HasHeaderKey.
func hasHeaderKeyPlugin() connect.PredicatePlugin {
	return connect.PredicatePlugin{
		PluginInfo: connect.PluginInfo{
			Class:  predicatePackage + "HasHeaderKey",
			Doc:    "True for records that have a header with this name.",
			Config: connect.Define(connect.StringKey("name", "", "Name of the header.").Require().Validate(connect.NonEmpty)),
		},
		New: func(t connect.TransformContext) (connect.Predicate, error) {
			return hasHeaderKey(t.Config.String("name")), nil
		},
	}
}

type hasHeaderKey string

// Test implements connect.Predicate.
func (p hasHeaderKey) Test(_ *connect.Context, r *connect.Record) (bool, error) {
	for i := range r.Headers {
		if r.Headers[i].Key == string(p) {
			return true, nil
		}
	}
	return false, nil
}

// recordIsTombstonePlugin returns RecordIsTombstone.
func recordIsTombstonePlugin() connect.PredicatePlugin {
	return connect.PredicatePlugin{
		PluginInfo: connect.PluginInfo{
			Class:  predicatePackage + "RecordIsTombstone",
			Doc:    "True for records with a null value.",
			Config: connect.Define(),
		},
		New: func(connect.TransformContext) (connect.Predicate, error) { return recordIsTombstone{}, nil },
	}
}

type recordIsTombstone struct{}

// Test implements connect.Predicate.
func (recordIsTombstone) Test(_ *connect.Context, r *connect.Record) (bool, error) {
	return r.Value.IsNull(), nil
}
