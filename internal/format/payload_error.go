// SPDX-License-Identifier: Apache-2.0

package format

import (
	"errors"
	"fmt"

	"github.com/connectd/connectd/connect"
)

// payloadError is a value that does not match its schema, with the path of the field.
type payloadError struct {
	text string
	path string
}

func (e *payloadError) Error() string {
	if e.path == "" {
		return e.text
	}
	return e.text + " (field " + e.path + ")"
}

func payloadErrorf(format string, args ...any) error {
	return &payloadError{text: fmt.Sprintf(format, args...)}
}

// inField prepends a field name to the path of the error.
func inField(err error, name string) error {
	var p *payloadError
	if !errors.As(err, &p) {
		return err
	}
	if p.path == "" {
		return &payloadError{p.text, name}
	}
	return &payloadError{p.text, name + "." + p.path}
}

// ValueErrorf returns an error about a value that does not match its schema, to which InField adds
// the path.
func ValueErrorf(format string, args ...any) error { return payloadErrorf(format, args...) }

// InField prepends the name of a field to the path of an error of ValueErrorf or of this package's
// scalars.
func InField(err error, name string) error { return inField(err, name) }

// FieldOf returns the path that InField has built, or "".
func FieldOf(err error) string {
	var p *payloadError
	if errors.As(err, &p) {
		return p.path
	}
	return ""
}

// asDataError converts a payloadError to a data error; nil stays nil.
func asDataError(err error) error {
	if err == nil {
		return nil
	}
	var p *payloadError
	if !errors.As(err, &p) {
		return err
	}
	return &connect.DataError{Field: p.path, Err: err}
}
