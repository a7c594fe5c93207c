// SPDX-License-Identifier: Apache-2.0

// Package problem has the errors with which the engine refuses a request of the REST API. Each has the HTTP status of
// its response, so that the code that knows the cause also chooses the status.
package problem

import "fmt"

// Error is an error with the HTTP status of its response.
type Error struct {
	Status  int
	Message string
}

// Error returns the message.
func (p *Error) Error() string { return p.Message }

// New returns an error with a status.
func New(status int, format string, args ...any) error {
	return &Error{status, fmt.Sprintf(format, args...)}
}

// BadRequest returns an error with status 400.
func BadRequest(format string, args ...any) error { return New(400, format, args...) }

// NotFound returns an error with status 404.
func NotFound(format string, args ...any) error { return New(404, format, args...) }

// Conflict returns an error with status 409.
func Conflict(format string, args ...any) error { return New(409, format, args...) }

// Internal returns an error with status 500.
func Internal(format string, args ...any) error { return New(500, format, args...) }
