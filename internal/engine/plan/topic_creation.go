// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javaregex"
	"github.com/connectd/connectd/internal/kafka"
)

// TopicCreation says how missing topics are created: by the groups of topic.creation.*, or, without any, with
// the defaults of the brokers.
type TopicCreation struct {
	groups []creationGroup // the default group is the last
}

type creationGroup struct {
	include, exclude []*javaregex.Pattern
	partitions       int32
	replication      int16
	configs          map[string]string
}

// Spec returns the settings for a new topic. They are those of the first group that includes the topic and
// does not exclude it.
func (c *TopicCreation) Spec(name string) (kafka.TopicSpec, error) {
	var m javaregex.Matcher
	matches := func(re *javaregex.Pattern) bool { return m.Match(re, name) }
	for _, g := range c.groups {
		found := slices.ContainsFunc(g.include, matches) && !slices.ContainsFunc(g.exclude, matches)
		if err := m.Err(); err != nil {
			return kafka.TopicSpec{}, fmt.Errorf("topic.creation.groups: %w", err)
		}
		if found {
			return kafka.TopicSpec{Name: name, Partitions: g.partitions, Replication: g.replication, Configs: g.configs}, nil
		}
	}
	return kafka.TopicSpec{Name: name, Partitions: -1, Replication: -1}, nil
}

const creationPrefix = "topic.creation."

// defaultGroup always exists and is always the last group, whether topic.creation.groups has it or not.
const defaultGroup = "default"

// CreationGroups returns the groups of topic.creation.groups in order, without the default group. listed reports
// whether the list has the default group too, which is redundant.
func CreationGroups(props map[string]string) (groups []string, listed bool) {
	for _, name := range strings.Split(props[keyCreationGroups], ",") {
		name = strings.TrimSpace(name)
		listed = listed || name == defaultGroup
		if name != "" && name != defaultGroup {
			groups = append(groups, name)
		}
	}
	return groups, listed
}

// parseTopicCreation parses topic.creation.*. Without any such key, or if the worker has
// topic.creation.enable=false, the brokers' defaults apply.
func parseTopicCreation(props map[string]string, enabled bool) (TopicCreation, connect.ConfigErrors) {
	c := TopicCreation{}
	if !enabled || len(connect.WithPrefix(props, creationPrefix)) == 0 {
		return c, nil
	}
	var errs connect.ConfigErrors
	defaults, more := parseGroup(props, defaultGroup, nil)
	errs = append(errs, more...)
	groups, _ := CreationGroups(props)
	if Oversized(groups) != "" {
		return c, errs // the check of the key refuses it
	}
	for _, name := range groups {
		g, more := parseGroup(props, name, &defaults)
		errs = append(errs, more...)
		c.groups = append(c.groups, g)
	}
	c.groups = append(c.groups, defaults)
	return c, errs
}

// TopicCreationKeys declares the keys of one group of topic.creation.groups with their full names. The keys of
// the group "default" are required if there are any others.
func TopicCreationKeys(group string) []connect.ConfigKey {
	p, title := creationPrefix+group+".", "Topic Creation: "+group
	key := func(k connect.ConfigKey, display string, check func(any) (string, string)) connect.ConfigKey {
		return k.Nullable().Validate(check).Low().In(title).Display(0, "LONG", display)
	}
	replication := key(connect.ShortKey(p+"replication.factor", 0,
		"The replication factor for new topics created for this connector using this group. This value may be -1 to use the broker's default replication factor, or may be a positive number not larger than the number of brokers in the Kafka cluster."), "Replication Factor for Topics in "+group, countOrDefault)
	partitions := key(connect.IntKey(p+"partitions", 0,
		"The number of partitions new topics created for this connector. This value may be -1 to use the broker's default number of partitions, or a positive number representing the desired number of partitions."), "Partition Count for Topics in "+group, countOrDefault)
	if group == defaultGroup {
		return []connect.ConfigKey{replication.Require(), partitions.Require()}
	}
	return []connect.ConfigKey{
		key(connect.ListKey(p+"include", "",
			"A list of regular expression literals used to match the topic names used by the source connector to include topics that should be created using this group."), "Inclusion Topic Pattern for "+group, javaregex.Check),
		key(connect.ListKey(p+"exclude", "",
			"A list of regular expression literals used to match the topic names used by the source connector to exclude topics from being created using this group."), "Exclusion Topic Pattern for "+group, javaregex.Check),
		replication, partitions,
	}
}

func countOrDefault(v any) (rule, hint string) {
	if n, _ := v.(int64); n == -1 || n >= 1 {
		return "", ""
	}
	return "Value must be -1 for the broker's default, or at least 1", ""
}

func parseGroup(props map[string]string, name string, defaults *creationGroup) (creationGroup, connect.ConfigErrors) {
	def := connect.Define(TopicCreationKeys(name)...)
	config, errs := def.Parse(props)
	p := creationPrefix + name + "."
	g := creationGroup{partitions: -1, replication: -1, configs: map[string]string{}}
	if defaults != nil {
		g.partitions, g.replication = defaults.partitions, defaults.replication
		g.include, g.exclude = compileAll(config.List(p+"include")), compileAll(config.List(p+"exclude"))
	} else {
		g.include = compileAll([]string{".*"})
	}
	if !config.IsNull(p + "partitions") {
		g.partitions = int32(config.Int(p + "partitions"))
	}
	if !config.IsNull(p + "replication.factor") {
		g.replication = int16(config.Int(p + "replication.factor"))
	}
	for key, value := range connect.WithPrefix(props, p) {
		if def.Key(p+key) != nil {
			continue
		}
		if ms, ok := connect.ParseMillis(value); ok && strings.HasSuffix(key, ".ms") {
			value = strconv.FormatInt(ms, 10) // the broker knows no units
		}
		g.configs[key] = value
	}
	return g, errs
}

// compileAll compiles regular expressions that have to match whole names. The check of the key has already
// reported invalid ones.
func compileAll(list []string) []*javaregex.Pattern {
	var out []*javaregex.Pattern
	for _, s := range list {
		if re, err := javaregex.Compile(s); err == nil {
			out = append(out, re)
		}
	}
	return out
}
