// SPDX-License-Identifier: Apache-2.0

package offset

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// Condition restricts the rows of matching tables.
type Condition struct {
	Collection string `json:"data-collection"`
	Filter     string `json:"filter"`
}

var wholeStatement = regexp.MustCompile(`(?is)^\s*(select|with|table)\s`)

// IsStatement reports whether a filter is a query and not a condition. In Debezium 3.7 the filter of a blocking
// snapshot is always one.
func IsStatement(filter string) bool { return wholeStatement.MatchString(filter) }

// sqlToken matches the next token of PostgreSQL as far as checkFilter must distinguish them: a string with escapes,
// which may be continued after blanks; a string; a quoted identifier; a word; the opening of a dollar-quoted string;
// the opening of a comment; or any other character.
var sqlToken = regexp.MustCompile(`(?s)^(?:[eE]'(?:[^'\\]|\\.|'[\s\v]*')*'|'[^']*'|"[^"]*"|[A-Za-z_[:^ascii:]][\w$[:^ascii:]]*|` +
	`\$(?:[A-Za-z_[:^ascii:]][\w[:^ascii:]]*)?\$|--|/\*|.)`)

// checkFilter returns an error if a filter could reach beyond the brackets that it is put into. It lets the sender know
// at once; the server has the last word when the table is read.
func checkFilter(filter, snapshotType string) error {
	text := filter
	if IsStatement(filter) {
		if snapshotType != executeBlocking {
			return fmt.Errorf("filter %q is a query, but that of an incremental snapshot must be a condition, such as id > 100", filter)
		}
		text = strings.TrimRight(strings.TrimSpace(filter), ";")
	}
	if err := selfContained(text); err != nil {
		return fmt.Errorf("filter %q must be one condition, such as id > 100, but %w", filter, err)
	}
	return nil
}

func selfContained(sql string) error {
	if strings.ContainsRune(sql, 0) {
		return errors.New("it has a zero byte")
	}
	depth := 0
	for sql != "" {
		token := sqlToken.FindString(sql)
		sql = sql[len(token):]
		closed := token != "'" && token != `"` && !(strings.EqualFold(token, "e") && strings.HasPrefix(sql, "'"))
		switch {
		case token == ";":
			return errors.New("it has a semicolon")
		case token == "--" || token == "/*":
			return errors.New("it has a comment")
		case token == "(":
			depth++
		case token == ")":
			if depth--; depth < 0 {
				return errors.New("it closes a bracket that it has not opened")
			}
		case len(token) > 1 && token[0] == '$':
			_, sql, closed = strings.Cut(sql, token)
		}
		if !closed {
			return errors.New("a quote is not closed")
		}
	}
	if depth > 0 {
		return errors.New("a bracket is not closed")
	}
	return nil
}
