// SPDX-License-Identifier: Apache-2.0

// Package payload has what the converters share when they read or write a value by its schema: errors
// that name the field, and integers of a given kind.
package payload

import (
	"errors"
	"fmt"

	"github.com/connectd/connectd/connect"
)

// mismatch is a value that does not match its schema, with the path of the field.
type mismatch struct {
	text string
	path string
}

func (e *mismatch) Error() string {
	if e.path == "" {
		return e.text
	}
	return e.text + " (field " + e.path + ")"
}

// Errorf returns an error about a value that does not match its schema, to which InField adds
// the path.
func Errorf(format string, args ...any) error {
	return &mismatch{text: fmt.Sprintf(format, args...)}
}

// InField prepends a field name to the path of an error of Errorf. Other errors stay as they are.
func InField(err error, name string) error {
	var p *mismatch
	if !errors.As(err, &p) {
		return err
	}
	if p.path == "" {
		return &mismatch{p.text, name}
	}
	return &mismatch{p.text, name + "." + p.path}
}

// FieldOf returns the path that InField has built, or "".
func FieldOf(err error) string {
	var p *mismatch
	if errors.As(err, &p) {
		return p.path
	}
	return ""
}

// AsDataError converts an error of Errorf to a data error; nil stays nil.
func AsDataError(err error) error {
	if err == nil {
		return nil
	}
	var p *mismatch
	if !errors.As(err, &p) {
		return err
	}
	return &connect.DataError{Field: p.path, Err: err}
}

// Integer returns n as a value of an integer, date or time kind, and as an int64 for all other
// kinds. Numbers out of range are truncated.
func Integer(kind connect.Kind, n int64) connect.Value {
	switch kind {
	case connect.KindInt8:
		return connect.Int8(int8(n))
	case connect.KindInt16:
		return connect.Int16(int16(n))
	case connect.KindInt32:
		return connect.Int32(int32(n))
	case connect.KindDate:
		return connect.Date(int32(n))
	case connect.KindTime:
		return connect.Time(int32(n))
	case connect.KindTimestamp:
		return connect.Timestamp(n)
	default:
		return connect.Int64(n)
	}
}
