// SPDX-License-Identifier: Apache-2.0

package avro

import (
	"errors"
	"fmt"
)

// bodyError reports a message that cannot be decoded, or a value that cannot be encoded, with the
// path of the field.
type bodyError struct {
	text   string
	path   string
	offset int // in the body; -1 when encoding
	cause  error
}

// Unwrap returns what led to the error, if that was another one.
func (e *bodyError) Unwrap() error { return e.cause }

// Error returns the rule, the field and, when decoding, the offset.
func (e *bodyError) Error() string {
	s := e.text
	if e.path != "" {
		s += " (field " + e.path + ")"
	}
	if e.offset >= 0 {
		s += fmt.Sprintf(" at byte %d", e.offset)
	}
	return s
}

func valueErrorf(format string, args ...any) error {
	return &bodyError{offset: -1, text: fmt.Sprintf(format, args...)}
}

// inField prepends a field name to the path of the error.
func inField(err error, name string) error {
	var b *bodyError
	if !errors.As(err, &b) {
		return err
	}
	out := *b
	if out.path != "" && out.path[0] != '[' {
		name += "."
	}
	out.path = name + out.path
	return &out
}

// inElement prepends the index of an element to the path of the error.
func inElement(err error, i int) error {
	return inField(err, fmt.Sprintf("[%d]", i))
}

// fieldOf is the path of a bodyError; "" for other errors.
func fieldOf(err error) string {
	var b *bodyError
	if errors.As(err, &b) {
		return b.path
	}
	return ""
}

// confluentErrorf is fmt.Errorf for messages of the Confluent converter, which users search for and
// which start with a capital letter.
func confluentErrorf(format string, args ...any) error { return fmt.Errorf(format, args...) }
