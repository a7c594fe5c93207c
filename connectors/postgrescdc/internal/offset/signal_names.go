// SPDX-License-Identifier: Apache-2.0

package offset

import (
	"regexp"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/pattern"
	"github.com/connectd/connectd/internal/java/javaregex"
)

// qualifiedName matches schema.table, of which each part may be in double quotes.
var qualifiedName = regexp.MustCompile(`^("(?:[^"]|"")+"|[^".]+)\.("(?:[^"]|"")+"|[^".]+)$`)

// unquoted returns a name such as public."Sales.2024" without its quotes, and any other text as it is.
func unquoted(expression string) string {
	m := qualifiedName.FindStringSubmatch(expression)
	if m == nil {
		return expression
	}
	for i, part := range m[1:] {
		if part[0] == '"' {
			m[i+1] = strings.ReplaceAll(part[1:len(part)-1], `""`, `"`)
		}
	}
	return m[1] + "." + m[2]
}

// checkCollection returns an error unless an expression of a signal is a quoted name or a regular expression.
func checkCollection(expression string) error {
	if unquoted(expression) != expression {
		return nil
	}
	_, err := pattern.Compile(nil, expression)
	return err
}

// exactly returns which names of tables an expression of a signal means if case counts, as it does in Debezium's
// incremental snapshots. The expression is a regular expression, or a name with or without quotes.
func exactly(m *javaregex.Matcher, expression string) func(table string) bool {
	name := unquoted(expression)
	re, err := javaregex.Compile(expression)
	return func(table string) bool { return table == name || err == nil && m.Match(re, table) }
}

// Named returns the tables that an expression of an incremental snapshot means.
func Named(m *javaregex.Matcher, expression string, tables []server.CapturedTable) []server.CapturedTable {
	means := exactly(m, expression)
	return slices.DeleteFunc(slices.Clone(tables), func(t server.CapturedTable) bool { return !means(t.Name.String()) })
}

// namedInAnyCase returns the tables that an expression of a blocking snapshot means. For these Debezium ignores case, and
// also matches "schema"."table".
func namedInAnyCase(m *javaregex.Matcher, expression string, tables []server.CapturedTable) []server.CapturedTable {
	name := unquoted(expression)
	re, err := pattern.Compile(m, expression)
	return slices.DeleteFunc(slices.Clone(tables), func(t server.CapturedTable) bool {
		return t.Name.String() != name && (err != nil || !re.MatchString(t.Name.String()) && !re.MatchString(t.Name.SQL()))
	})
}

// Filters returns the filter of the first matching condition by name of table. A condition ignores case only if it
// matches none of the tables otherwise.
func Filters(m *javaregex.Matcher, conditions []Condition, tables []server.CapturedTable) map[string]string {
	out := map[string]string{}
	for _, c := range slices.Backward(conditions) {
		meant := Named(m, c.Collection, tables)
		if len(meant) == 0 {
			meant = namedInAnyCase(m, c.Collection, tables)
		}
		for _, t := range meant {
			out[t.Name.String()] = c.Filter
		}
	}
	return out
}

// NearestTable returns the captured table with the most similar name to an expression that matches none.
func NearestTable(expression string, tables []server.CapturedTable) string {
	if other := namedInAnyCase(new(javaregex.Matcher), expression, tables); len(other) > 0 {
		return other[0].Name.String()
	}
	names := make([]string, len(tables))
	for i, t := range tables {
		names[i] = t.Name.String()
	}
	return connect.Nearest(strings.NewReplacer("[.]", ".", `\.`, ".").Replace(unquoted(expression)), names)
}
