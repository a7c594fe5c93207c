// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
)

// lostDeletes reads the key, and rejects it if the topics do not show which rows a table has.
func (p *parser) lostDeletes() bool {
	c, props := p.c, p.c.Raw()
	if !c.Bool(KeyLostDeletes) {
		return false
	}
	if !c.Bool("tombstones.on.delete") {
		p.fail(KeyLostDeletes, "requires tombstones, which mark deleted keys in the topic", "set tombstones.on.delete=true")
	}
	if slices.ContainsFunc(c.List("skipped.operations"), func(op string) bool { return strings.TrimSpace(op) == "d" }) {
		p.fail(KeyLostDeletes, "skipped.operations drops deletes", "remove d from skipped.operations")
	}
	if strings.EqualFold(props["errors.tolerance"], "all") {
		p.fail(KeyLostDeletes, "errors.tolerance=all drops records, whose rows would be taken for deleted", "set errors.tolerance=none")
	}
	if p.choice(eventFailures) != "fail" {
		p.fail(KeyLostDeletes, "event.processing.failure.handling.mode drops rows, which would be taken for deleted", "set event.processing.failure.handling.mode=fail")
	}
	for _, name := range strings.Split(props["transforms"], ",") {
		if name = strings.TrimSpace(name); name == "" {
			continue
		}
		if why := changesKeys(props, "transforms."+name+"."); why != "" {
			p.fail(KeyLostDeletes, "the transform "+name+" "+why+", so the topic does not show which rows the table has", "remove the transform, or this key")
		}
	}
	return true
}

// harmless are transforms, besides those of values, that preserve keys, topics and tombstones.
var harmless = []string{"InsertHeader", "DropHeaders"}

// routes reports whether any transform may change topics. Those that it does not know may.
func routes(props map[string]string) bool {
	return slices.ContainsFunc(strings.Split(props["transforms"], ","), func(alias string) bool { return routesBy(props, alias) })
}

func routesBy(props map[string]string, alias string) bool {
	prefix := "transforms." + strings.TrimSpace(alias) + "."
	name, part, _ := strings.Cut(connect.SimpleName(props[prefix+"type"]), "$")
	switch {
	case name == "ExtractNewRecordState":
		return props[prefix+"route.by.field"] != ""
	case name == "" || name == "ValueToKey" || slices.Contains(harmless, name):
		return false
	}
	return part == "" || strings.Contains(name, "Topic")
}

// changesKeys returns why a transform may change keys or topics or drop tombstones; "" if it only
// changes values.
func changesKeys(props map[string]string, prefix string) string {
	name := connect.SimpleName(props[prefix+"type"])
	if strings.HasSuffix(name, "$Value") || slices.Contains(harmless, name) {
		return ""
	}
	if name != "ExtractNewRecordState" {
		return "may change keys or topics"
	}
	switch mode := strings.ToLower(props[prefix+"delete.tombstone.handling.mode"]); {
	case props[prefix+"route.by.field"] != "":
		return "changes topics by route.by.field"
	case strings.EqualFold(props[prefix+"drop.fields.from.key"], "true"):
		return "changes keys by drop.fields.from.key"
	case mode != "delete-to-tombstone" && mode != "rewrite-with-tombstone":
		return "drops tombstones unless its delete.tombstone.handling.mode is delete-to-tombstone or rewrite-with-tombstone"
	}
	return ""
}

// NullSettings returns the settings that would preserve null in columns with a default and are
// missing in props. worker has the converter settings of the worker, which apply if the connector
// has no converter. As in Kafka Connect 4.3, converters and transforms that copy a row replace
// nulls by the default unless configured otherwise.
func NullSettings(props, worker map[string]string) []string {
	from := props
	if from["value.converter"] == "" {
		from = worker
	}
	var out []string
	want := func(from map[string]string, key, value string) {
		if !strings.EqualFold(strings.TrimSpace(from[key]), value) {
			out = append(out, key+"="+value)
		}
	}
	// Users may write the class, its short name with or without "Converter", or the alias in lower case.
	switch strings.TrimSuffix(strings.ToLower(connect.SimpleName(from["value.converter"])), "converter") {
	case "avro", "jsonschema", "protobuf":
		want(from, "value.converter.ignore.default.for.nullables", "true")
	case "json", "":
		want(from, "value.converter.replace.null.with.default", "false")
	}
	for _, alias := range strings.Split(props["transforms"], ",") {
		prefix := "transforms." + strings.TrimSpace(alias)
		class, _, _ := strings.Cut(connect.SimpleName(props[prefix+".type"]), "$")
		if slices.Contains([]string{"Cast", "InsertField", "MaskField", "ReplaceField", "SetSchemaMetadata", "TimestampConverter"}, class) {
			want(props, prefix+".replace.null.with.default", "false")
		}
	}
	return out
}
