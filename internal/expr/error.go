// SPDX-License-Identifier: Apache-2.0

package expr

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/file"

	"github.com/connectd/connectd/connect"
)

// Error reports what is wrong with an expression, either at Compile or for a record at Eval.
type Error struct {
	// Source is the text of the expression.
	Source string
	// Column is the position in Source in characters, from 1; 0 if it is unknown.
	Column int
	// Field is the field of the record that caused the error, such as customer.name or key.id; ""
	// if there is none.
	Field string
	// Reason says what is wrong and what is expected.
	Reason string
}

// Error is one line: the expression, the column, the reason, the field.
func (e *Error) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "expression %q", e.Source)
	if e.Column > 0 {
		fmt.Fprintf(&b, ", column %d", e.Column)
	}
	b.WriteString(": ")
	b.WriteString(e.Reason)
	if e.Field != "" {
		fmt.Fprintf(&b, " (field %s)", e.Field)
	}
	return b.String()
}

// Value returns the value that Reason quotes; "" for none. It may have been computed from the content of a record.
func (e *Error) Value() string {
	quoted, _ := strconv.QuotedPrefix(e.Reason[max(0, strings.IndexByte(e.Reason, '"')):])
	value, _ := strconv.Unquote(quoted) // "" if there is no quotation
	return value
}

// position is the source position and field of a node, for errors.
type position struct {
	source string
	column int
	field  string
}

// fail turns err into an Error with the source position, unless it already has one.
func (p *position) fail(err error) error {
	var placed *Error
	if errors.As(err, &placed) {
		return err
	}
	return &Error{Source: p.source, Column: p.column, Field: p.field, Reason: err.Error()}
}

// failOn is fail for an operation on two values. The field of the error is that of a null operand,
// if there is one.
func (p *position) failOn(err error, left, right connect.Value, leftField, rightField string) error {
	q := *p
	switch {
	case left.IsNull() && leftField != "":
		q.field = leftField
	case right.IsNull() && rightField != "":
		q.field = rightField
	}
	return q.fail(err)
}

// dataError converts an error of Eval to a data error that names the field.
func dataError(err error) error {
	var e *Error
	if !errors.As(err, &e) {
		return &connect.DataError{Err: err}
	}
	return &connect.DataError{Rule: e.Source, Field: e.Field, Err: e}
}

func (c *compiler) positionOf(n ast.Node) *position {
	return &position{source: c.source, column: n.Location().From + 1, field: c.firstField(n)}
}

func (c *compiler) errorf(n ast.Node, format string, args ...any) error {
	return &Error{Source: c.source, Column: n.Location().From + 1, Reason: fmt.Sprintf(format, args...)}
}

// parseError converts an error of the parser.
func parseError(source string, err error) error {
	var f *file.Error
	if !errors.As(err, &f) {
		return &Error{Source: source, Reason: err.Error()}
	}
	reason := f.Message
	if strings.HasPrefix(reason, "unexpected token EOF") {
		reason = "the expression ends too early"
	}
	if strings.HasPrefix(reason, "unrecognized character: U+007E") {
		reason = "Groovy's ==~ is not part of this language: write text.matches('pattern')"
	}
	return &Error{Source: source, Column: f.From + 1, Reason: reason}
}
