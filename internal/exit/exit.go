// SPDX-License-Identifier: Apache-2.0

// Package exit has the errors that decide with which code the process exits.
package exit

import (
	"errors"
	"fmt"
)

// Exit codes of the process. docs/reference/cli.md documents them.
const (
	Failure     = 1 // failed while running
	BadInput    = 2 // invalid configuration or arguments
	Environment = 3 // port in use, broker or worker unreachable, disk full
	Pending     = 4 // there are changes that a dry run has not applied
)

// codeError is an error with the exit code that it causes.
type codeError struct {
	code int
	err  error
}

func (e *codeError) Error() string { return e.err.Error() }
func (e *codeError) Unwrap() error { return e.err }

// With returns an error that exits with this code.
func With(code int, err error) error { return &codeError{code, err} }

// Silently returns an error without a message, which only sets the exit code.
func Silently(code int) error { return With(code, errors.New("")) }

// Invalidf returns an error that exits with BadInput.
func Invalidf(format string, args ...any) error {
	return With(BadInput, fmt.Errorf(format, args...))
}

// Environmentf returns an error that exits with Environment.
func Environmentf(format string, args ...any) error {
	return With(Environment, fmt.Errorf(format, args...))
}

// Code returns the exit code of an error; Failure if it has none.
func Code(err error) int {
	var e *codeError
	if errors.As(err, &e) {
		return e.code
	}
	return Failure
}
