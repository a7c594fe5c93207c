// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/postgres"
)

// Shape has digests of the settings that decide which records a row has. Records that were written with another shape do
// not fit the new ones.
type Shape struct {
	// These concern all tables. Topics is 0 if the topics have their default names.
	Topics, Keys, Values, Operations uint32
	// KeyRules and ColumnRules concern the tables for which TableShape differs as well.
	KeyRules, ColumnRules uint32
	// Writer changes with the Kafka cluster. On another one, the copies of topics have other ids.
	Writer uint32
}

// digest returns 0 for no parts. It has only 16 bits, so that it does not identify a salt.
func digest(parts []string) uint32 {
	if len(parts) == 0 {
		return 0
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	return max(1, uint32(binary.BigEndian.Uint16(sum[:])))
}

// ShapeOf returns the shape of the settings, which were parsed from c. worker has the converter settings of the worker.
// identity is that of connect.SourceTaskContext.
func (s *Settings) ShapeOf(c connect.Config, worker map[string]string, identity string) Shape {
	props := c.Raw()
	var topics, values, columnRules []string
	keyRules := []string{s.Format.Decimal, s.Format.Time, s.Format.Binary, s.Format.Interval}
	keys := keyFormat(props, worker)
	if s.Topics.Delimiter != "." {
		topics = append(topics, s.Topics.Delimiter)
	}
	for _, alias := range strings.Split(props["transforms"], ",") {
		alias = strings.TrimSpace(alias)
		prefix := "transforms." + alias + "."
		class, text := connect.SimpleName(props[prefix+"type"]), stepText(c, prefix)
		switch {
		case class == "" || slices.Contains(harmless, class):
		case class == "RegexRouter" || class == "TimestampRouter":
			topics = append(topics, text)
		case routesBy(props, alias):
			topics, keys = append(topics, text), append(keys, text)
		case strings.HasSuffix(class, "$Value") || class == "ExtractNewRecordState" && !strings.EqualFold(props[prefix+"drop.fields.from.key"], "true"):
			values = append(values, text)
		default:
			keys = append(keys, text)
		}
	}
	for _, key := range sortedKeys(props) {
		switch text := listText(c, key); {
		case text == "":
		case key == "message.key.columns":
			keyRules = append(keyRules, text)
		case key == "column.include.list" || key == "column.exclude.list" || strings.HasPrefix(key, "column.mask.") || strings.HasPrefix(key, "column.truncate."):
			columnRules = append(columnRules, key, text)
		}
	}
	f := s.Filter
	operations := fmt.Sprint(f.Skips('c'), f.Skips('u'), f.Skips('d'), s.Format.Tombstones)
	return Shape{digest(topics), digest(keys), digest(values), digest([]string{operations}), digest(keyRules), digest(columnRules), digest([]string{identity})}
}

// stepText describes a transform with its predicate, whatever their aliases are.
func stepText(c connect.Config, prefix string) string {
	props := maps.Clone(c.WithPrefix(prefix))
	if len(props) == 0 {
		return ""
	}
	props["type"] = connect.SimpleName(props["type"])
	if alias := props["predicate"]; alias != "" && strings.HasPrefix(prefix, "transforms.") {
		props["predicate"] = stepText(c, "predicates."+alias+".")
	}
	return fmt.Sprintf("%q", props)
}

// keyFormat describes the key converter, without addresses, credentials and caches.
func keyFormat(props, worker map[string]string) []string {
	const key = "key.converter"
	if props[key] == "" { // the two are never mixed
		props = worker
	}
	get := func(name, otherwise string) string {
		return strings.ToLower(cmp.Or(strings.TrimSpace(props[name]), otherwise))
	}
	class := strings.TrimSuffix(connect.SimpleName(get(key, "json")), "converter")
	if class == "json" {
		return []string{class, get(key+".schemas.enable", "true"), get(key+".decimal.format", "base64")}
	}
	return []string{class}
}

// TableShape returns digests of what the rules for keys and for columns do to a table; 0 for nothing. keyTypes are
// the columns of its primary key, as "name type". Unless a rule replaces that key, the upper half of key is its digest.
func (s *Settings) TableShape(n postgres.TableName, columns, keyTypes []string) (key, value uint32) {
	keys := s.Filter.KeyColumns(n.Schema, n.Table, columns)
	if len(keys) == 0 {
		key = digest(keyTypes) << 16
	}
	for _, column := range keyTypes {
		switch column[strings.LastIndexByte(column, ' ')+1:] {
		case "numeric", "money":
			keys = append(keys, s.Format.Decimal)
		case "date", "time", "timestamp":
			keys = append(keys, s.Format.Time)
		case "bytea":
			keys = append(keys, s.Format.Binary)
		case "interval":
			keys = append(keys, s.Format.Interval)
		}
	}
	if s.Shape.ColumnRules == 0 {
		return key | digest(keys), 0
	}
	var effects []string
	for _, c := range columns {
		if !s.Filter.Column(n.Schema, n.Table, c) {
			effects = append(effects, c, "")
		} else if rule := s.Columns.rule(n.String() + "." + c); rule != nil {
			effects = append(effects, c, rule.Key)
		}
	}
	return key | digest(keys), digest(effects)
}
