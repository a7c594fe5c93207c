// SPDX-License-Identifier: Apache-2.0

package transforms

import (
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/debezium"
	"github.com/connectd/connectd/internal/java/javaregex"
)

// byTablePlugins returns ByLogicalTableRouter and its successor, which differ in the names of two
// options and in one default.
func byTablePlugins() []connect.TransformPlugin {
	one := func(class, cacheKey, keyField string) connect.TransformPlugin {
		return connect.TransformPlugin{
			PluginInfo: connect.PluginInfo{
				Class:    "io.debezium.transforms." + class,
				Doc:      "Routes the events of several tables, such as shards, to one topic, by a regular expression for their topics. Renames the schemas, and can add the name of the table to the key.",
				Config:   connect.Define(byTableKeys(cacheKey, keyField)...),
				Validate: validateByTable,
			},
			Routes: true,
			New:    func(t connect.TransformContext) (connect.Transform, error) { return newByTable(t, keyField) },
		}
	}
	return []connect.TransformPlugin{
		one("ByLogicalTableRouter", "logical.table.cache.size", "__dbz__physicalTableIdentifier"),
		one("ToLogicalTopicRouter", "logical.destination.cache.size", "__dbz__sourceIdentifier"),
	}
}

func byTableKeys(cacheKey, keyField string) []connect.ConfigKey {
	return []connect.ConfigKey{
		connect.StringKey("topic.regex", "", "Regular expression that must match the whole topic. Records with other topics are not changed.").
			Require().Validate(connect.All(connect.NonEmpty, javaregex.Check)).Low(),
		connect.StringKey("topic.replacement", "", "The new topic. $1 or ${name} refers to a group.").
			Require().Validate(connect.NonEmpty).Low(),
		connect.BoolKey("key.enforce.uniqueness", true, "Whether to add a field with the name of the table to the key.").Low(),
		connect.StringKey("key.field.name", keyField, "Name of that field.").Low(),
		connect.StringKey("key.field.regex", "",
			"Regular expression for the old topic, from which key.field.replacement derives the name of the table. If it is not set or does not match, the name is the old topic.").
			Nullable().Validate(javaregex.Check).Low(),
		connect.StringKey("key.field.replacement", "", "The name of the table. $1 or ${name} refers to a group.").Nullable().Low(),
		connect.StringKey("schema.name.adjustment.mode", string(debezium.AdjustNone), "How to make schema names valid for Avro.").
			Validate(connect.OneOf(string(debezium.AdjustNone), string(debezium.AdjustAvro), string(debezium.AdjustUnicode))).Low(),
		connect.IntKey(cacheKey, 16, "Accepted but ignored. The cache grows with the number of tables up to a fixed limit.").
			Validate(connect.AtLeast(1)).Low(),
	}
}

func validateByTable(c connect.Config) connect.ConfigErrors {
	var errs connect.ConfigErrors
	keyed := strings.TrimSpace(c.String("key.field.regex")) != ""
	if keyed && strings.TrimSpace(c.String("key.field.replacement")) == "" {
		errs = append(errs, connect.ConfigError{Key: "key.field.replacement", Text: "key.field.replacement must be non-empty if key.field.regex is set."})
		keyed = false
	}
	check := func(regexKey, replacementKey string) {
		re, err := javaregex.Compile(c.String(regexKey))
		if err != nil {
			return // reported by the Check of the option
		}
		if _, err := javaregex.ParseReplacement(re, c.String(replacementKey)); err != nil {
			errs = append(errs, connect.ConfigError{Key: replacementKey, Value: c.String(replacementKey), Rule: err.Error()})
		}
	}
	check("topic.regex", "topic.replacement")
	if keyed {
		check("key.field.regex", "key.field.replacement")
	}
	return errs
}
