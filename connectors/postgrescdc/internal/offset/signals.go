// SPDX-License-Identifier: Apache-2.0

package offset

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/pattern"
	"github.com/connectd/connectd/internal/java/javaregex"
)

// The types of signals.
const (
	SignalExecute = "execute-snapshot"
	SignalStop    = "stop-snapshot"
	SignalPause   = "pause-snapshot"
	SignalResume  = "resume-snapshot"
	SignalLog     = "log"
	// SignalDismiss is connectd's own. It ends the warnings about gaps and stopped snapshots of tables.
	SignalDismiss = "dismiss-gap"
)

var signalTypes = []string{SignalExecute, SignalStop, SignalPause, SignalResume, SignalLog, SignalDismiss}

// unsupportedSignals are signal types of Debezium 3.7 that are for other connectors or internal, with
// the reason why they are not supported.
var unsupportedSignals = map[string]string{
	"schema-changes":        "there is no schema history: table schemas come from the stream",
	"set-binlog-position":   "there is no binary log; alter the connector's offset while it is stopped",
	"set-offset":            "alter the connector's offset while it is stopped",
	"snapshot-window-open":  "incremental snapshots work without watermark signals",
	"snapshot-window-close": "incremental snapshots work without watermark signals",
}

// The snapshot types of SignalExecute.
const (
	executeIncremental = "incremental"
	executeBlocking    = "blocking"
)

// WarnIgnored is the kind of the warning that a signal was invalid. Its subject is the channel.
const WarnIgnored = "signal_ignored"

// MaxSignalBytes limits the data of a signal. Requests become part of the offset, which must fit into a
// record.
const MaxSignalBytes = 64 << 10

// Requests are the pending requests of signals. They are part of the offset.
type Requests struct {
	Incremental *Incremental
	Blocking    *Blocking
	Lacking     *Lacking
	// Pending are the notifications that are still to be sent.
	Pending *Notifications
}

// signalData is the data of a signal.
type signalData struct {
	Type        string      `json:"type"`
	Collections []string    `json:"data-collections"`
	Condition   string      `json:"additional-condition"`
	Conditions  []Condition `json:"additional-conditions"`
	Surrogate   string      `json:"surrogate-key"`
	Message     string      `json:"message"`

	matcher javaregex.Matcher // of the expressions in Collections
}

// ParseSignal parses and validates a signal.
func ParseSignal(s connect.Signal) (*signalData, error) {
	d := &signalData{}
	if err := checkSignalType(s.Type); err != nil {
		return d, err
	}
	if len(s.Data) > MaxSignalBytes {
		return d, fmt.Errorf("read data of signal %s: it has %d bytes, limit %d", s.Type, len(s.Data), MaxSignalBytes)
	}
	if strings.TrimSpace(s.Data) != "" {
		if err := json.Unmarshal([]byte(s.Data), d); err != nil {
			return d, fmt.Errorf("read data of signal %s: %w", s.Type, err)
		}
	}
	if err := d.check(s.Type); err != nil {
		return d, fmt.Errorf("read data of signal %s: %w", s.Type, err)
	}
	return d, nil
}

func checkSignalType(kind string) error {
	if slices.Contains(signalTypes, kind) {
		return nil
	}
	if reason, ok := unsupportedSignals[kind]; ok {
		return fmt.Errorf("read signal: type %q is not supported: %s", kind, reason)
	}
	near := ""
	if n := connect.Nearest(kind, signalTypes); n != "" {
		near = "; did you mean " + n + "?"
	}
	return fmt.Errorf("read signal: unknown type %q, must be one of %s%s", kind, strings.Join(signalTypes, ", "), near)
}

// check validates the members and fills in the snapshot type.
func (d *signalData) check(kind string) error {
	if kind != SignalExecute && kind != SignalStop && kind != SignalDismiss {
		return nil
	}
	d.Type = strings.ToLower(strings.TrimSpace(d.Type))
	if d.Type == "" {
		d.Type = executeIncremental
	}
	if d.Type != executeIncremental && d.Type != executeBlocking {
		return fmt.Errorf("unknown snapshot type %q, must be incremental or blocking", d.Type)
	}
	if kind == SignalExecute && len(d.Collections) == 0 {
		return errors.New("data-collections is empty")
	}
	if d.Surrogate != "" && d.Type == executeIncremental {
		return errors.New("surrogate-key is not supported: tables are read by their primary key")
	}
	for i, name := range d.Collections {
		d.Collections[i] = strings.TrimSpace(name)
		if err := checkCollection(d.Collections[i]); err != nil {
			return err
		}
	}
	for i, c := range d.Conditions {
		d.Conditions[i].Collection = strings.TrimSpace(c.Collection)
		if err := cmp.Or(checkCollection(d.Conditions[i].Collection), checkFilter(c.Filter, d.Type)); err != nil {
			return err
		}
	}
	return checkFilter(d.Condition, d.Type)
}

// Apply returns the requests after a signal. message is the text of a log signal. With an error the
// requests are returned unchanged.
func (r Requests) Apply(s connect.Signal) (next Requests, message string, err error) {
	d, err := ParseSignal(s)
	if err != nil {
		return r, "", err
	}
	next = r
	switch s.Type {
	case SignalExecute:
		if d.Type == executeBlocking {
			next.Blocking = r.Blocking.add(s.ID, d)
			break
		}
		next.Incremental = r.Incremental.execute(d)
		next.Incremental.ID = s.ID
	case SignalStop:
		if d.Type == executeBlocking {
			next.Blocking = r.Blocking.stop(d)
		} else {
			next.Incremental = r.Incremental.stop(d)
		}
		next = r.keepStopped(next)
	case SignalDismiss:
		next.Lacking = r.Lacking.dismiss(d)
	case SignalPause, SignalResume:
		next.Incremental = r.Incremental.pause(s.Type == SignalPause)
	case SignalLog:
		message = d.Message
	}
	if err := d.matcher.Err(); err != nil {
		return r, "", err
	}
	return next, message, err
}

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
