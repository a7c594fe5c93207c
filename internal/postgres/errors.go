// SPDX-License-Identifier: Apache-2.0

package postgres

import (
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// IsRetriable reports whether reconnecting may help: the connection was lost, the server is
// starting, stopping or out of resources, or another connection uses an object. An error with a method Retriable
// decides itself.
func IsRetriable(err error) bool {
	var own interface{ Retriable() bool }
	if errors.As(err, &own) {
		return own.Retriable()
	}
	var answer *pgconn.PgError
	if errors.As(err, &answer) {
		code := answer.Code
		return strings.HasPrefix(code, "08") || strings.HasPrefix(code, "57P0") || strings.HasPrefix(code, "53") ||
			code == ObjectInUse || (code == "58000" || code == "0A000") && strings.Contains(answer.Message, "recovery")
	}
	var n net.Error
	return errors.As(err, &n) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, net.ErrClosed) || pgconn.Timeout(err) || pgconn.SafeToRetry(err)
}

// Temporary is an error after which reconnecting may help.
type Temporary string

func (e Temporary) Error() string { return string(e) }

// Retriable is true.
func (Temporary) Retriable() bool { return true }

// OutOfMemory is the SQLSTATE of a full lock table, among others.
const OutOfMemory = "53200"

// ObjectInUse is the SQLSTATE for an object, such as a replication slot, that another connection uses.
const ObjectInUse = "55006"

// Code returns the SQLSTATE of a server error, "" for any other error.
func Code(err error) string {
	var answer *pgconn.PgError
	if errors.As(err, &answer) {
		return answer.Code
	}
	return ""
}

// Wrap prefixes err with what failed; it returns nil if err is nil.
func Wrap(what string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", what, err)
}

// quoted matches quoted text in server messages.
var quoted = regexp.MustCompile(`"[^"]*"`)

// namesOnly are the SQLSTATEs of errors that quote only names of objects, never values.
var namesOnly = map[string]bool{"42P01": true, "42703": true, "42883": true, "42501": true, "3F000": true, "23505": true, "23502": true, "23503": true}

// RedactValues makes an error safe to log: server messages may quote values of a statement, which
// may be secrets.
func RedactValues(err error) error {
	var answer *pgconn.PgError
	if !errors.As(err, &answer) {
		return err
	}
	text := answer.Message
	switch {
	case answer.Code == "P0001":
		text = "an exception was raised"
	case !namesOnly[answer.Code]:
		text = quoted.ReplaceAllString(text, `"…"`)
	}
	return fmt.Errorf("%s (SQLSTATE %s)", text, answer.Code)
}
