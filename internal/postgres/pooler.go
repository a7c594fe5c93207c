// SPDX-License-Identifier: Apache-2.0

package postgres

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// PoolerAdvice says what the connector needs of a connection pooler.
const PoolerAdvice = "point database.hostname and database.port at the server itself; or use PgBouncer 1.23 or later with " +
	"pool_mode=session and ignore_startup_parameters=options"

// PoolerError reports a connection pooler with which the connector cannot work.
type PoolerError struct{ Reason string }

func (e *PoolerError) Error() string { return e.Reason + "; " + PoolerAdvice }

// Retriable is false, although poolers refuse connections with the SQLSTATE of a lost one.
func (e *PoolerError) Retriable() bool { return false }

// explainPooler turns the refusal of a startup parameter into a PoolerError.
func explainPooler(err error) error {
	var answer *pgconn.PgError
	if errors.As(err, &answer) && strings.HasPrefix(answer.Message, "unsupported startup parameter") {
		return &PoolerError{Reason: answer.Severity + ": " + answer.Message}
	}
	return err
}

const (
	backendPIDKey = "connectd backend pid"
	backendPIDSQL = "SELECT pg_catalog.pg_backend_pid()"
	// sharingTimeout limits the wait for a second connection of a pool that may be exhausted.
	sharingTimeout = 2 * time.Second
)

// BackendPID returns the server process of a connection. A pooler announces another one.
func BackendPID(conn *pgconn.PgConn) int64 {
	pid, _ := conn.CustomData()[backendPIDKey].(int64)
	return pid
}

// applyOptions sets the startup options of a connection again, since a pooler may have dropped them. Without them the
// server would write values in other formats, and round floating point numbers.
func applyOptions(ctx context.Context, conn *pgconn.PgConn, config *pgconn.Config) error {
	text, err := Scalar(ctx, conn, backendPIDSQL)
	if err != nil {
		return fmt.Errorf("set up session: %w", err)
	}
	pid, _ := strconv.ParseInt(text, 10, 64) // the server sends a valid number
	conn.CustomData()[backendPIDKey] = pid
	if pid != int64(conn.PID()) && config.RuntimeParams["replication"] == "" && isShared(ctx, config, text) {
		return &PoolerError{Reason: "a connection pooler shares server sessions between clients, which would get each other's settings and locks"}
	}
	var calls []string
	for _, option := range strings.Fields(config.RuntimeParams["options"]) {
		if name, value, ok := strings.Cut(option, "="); ok {
			calls = append(calls, "pg_catalog.set_config("+QuoteLiteral(name)+", "+QuoteLiteral(value)+", false)")
		}
	}
	return Wrap("set up session", Run(ctx, conn, "SELECT "+strings.Join(calls, ", ")))
}

// isShared reports whether another connection gets the server process of one that is open, as in transaction pooling.
// Poolers reuse the process that was released last.
func isShared(ctx context.Context, config *pgconn.Config, pid string) bool {
	ctx, cancel := context.WithTimeout(ctx, sharingTimeout)
	defer cancel()
	other, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return false
	}
	defer CloseConn(other)
	text, err := Scalar(ctx, other, backendPIDSQL)
	return err == nil && text == pid
}
