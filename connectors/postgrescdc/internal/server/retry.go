// SPDX-License-Identifier: Apache-2.0

package server

import (
	"errors"
	"io"
	"net"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/backoff"
)

// IsRetriable reports whether reconnecting may help: the connection was lost, the server is
// starting, stopping or out of resources, or another connection uses the slot.
func IsRetriable(err error) bool {
	var own interface{ Retriable() bool }
	if errors.As(err, &own) {
		return own.Retriable()
	}
	var lag *StandbyLagError
	if errors.As(err, &lag) || errors.Is(err, ErrPromoted) || errors.Is(err, ErrSlotBeingCreated) {
		return true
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

// Reconnecting is the policy for connections to the server: slot.retry.delay.ms is the
// longest pause.
func Reconnecting(s *settings.Settings) backoff.Policy {
	const initial = 100 * time.Millisecond
	return backoff.Policy{Initial: initial, Max: max(s.Slot.RetryDelay, initial)}
}

// AlteredByOthers reports whether a statement failed because another session altered the publication concurrently: the
// object already exists or no longer does, or "tuple concurrently updated".
func AlteredByOthers(err error) bool {
	c := Code(err)
	return c == duplicateObject || c == "42704" || c == "23505" || c == "XX000" && strings.Contains(err.Error(), "concurrently")
}
