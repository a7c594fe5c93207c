// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgconn/ctxwatch"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/connectors/postgrescdc/types"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/postgres"
)

// Role is the purpose of a session. It is part of application_name.
type Role string

const (
	// RoleStream is the replication connection, which also creates slots.
	RoleStream Role = "stream"
	// RoleCatalog queries the catalog and alters publications, in single statements.
	RoleCatalog Role = "catalog"
	// RoleSnapshot holds a transaction during a snapshot.
	RoleSnapshot Role = "snapshot"
	// RoleChunk reads chunks of incremental snapshots, in short transactions.
	RoleChunk Role = "chunk"
	// RoleHeartbeat runs heartbeat.action.query.
	RoleHeartbeat Role = "heartbeat"
	// RoleReselect queries values that the stream did not contain.
	RoleReselect Role = "reselect"
	// RoleWatch checks the slot periodically.
	RoleWatch Role = "watch"
	// RoleGuard checks replica identities while there is no task.
	RoleGuard Role = "guard"
)

// idleInTransaction is the idle_in_transaction_session_timeout.
const idleInTransaction = time.Minute

// ApplicationName returns the application_name of a session: product, topic prefix and role.
func ApplicationName(s *settings.Settings, r Role) string {
	const most = 63 // the server truncates longer names
	tail := " " + string(r)
	name := "connectd " + s.Topics.Prefix
	return name[:min(len(name), most-len(tail))] + tail
}

// guards returns startup options that override the defaults of the user and the database: rows
// hidden by row-level security are an error, TCP keepalive ends sessions of vanished clients, and
// statements and idle transactions time out. Snapshots have no such limits, since they may have to
// wait for Kafka.
func guards(s *settings.Settings, r Role) string {
	statement, idle := s.Server.QueryTimeout, idleInTransaction
	switch r {
	case RoleSnapshot, RoleStream:
		statement, idle = 0, 0
	case RoleChunk:
		statement = 0
	}
	return fmt.Sprintf(" -c row_security=off -c statement_timeout=%d -c idle_in_transaction_session_timeout=%d"+
		" -c tcp_keepalives_idle=60 -c tcp_keepalives_interval=10 -c tcp_keepalives_count=6", statement.Milliseconds(), idle.Milliseconds())
}

// SQLConfig returns the configuration of an SQL session.
func SQLConfig(s *settings.Settings, r Role) (*pgx.ConnConfig, error) {
	return s.Server.Config(ApplicationName(s, r), types.Settings+guards(s, r))
}

// OpenSQL opens an SQL session with its guards.
func OpenSQL(ctx context.Context, s *settings.Settings, r Role) (*pgx.Conn, error) {
	config, err := SQLConfig(s, r)
	if err != nil {
		return nil, err
	}
	return s.Server.Open(ctx, config)
}

// ReplicationConfig returns the configuration of a replication connection.
func ReplicationConfig(s *settings.Settings) (*pgx.ConnConfig, error) {
	c, err := SQLConfig(s, RoleStream)
	if err == nil {
		c.RuntimeParams["replication"] = "database"
	}
	return c, err
}

// DialReplication opens a replication connection, which also accepts SQL.
func DialReplication(ctx context.Context, s *settings.Settings) (*pgconn.PgConn, error) {
	config, err := ReplicationConfig(s)
	if err != nil {
		return nil, err
	}
	return postgres.ConnectReplication(ctx, &config.Config)
}

// insufficientPrivilege is the SQLSTATE for missing privileges, and for rows hidden by row-level
// security if row_security is off.
const insufficientPrivilege = "42501"

// ExplainRowSecurity adds the policies that keep the user from reading a table to err. It opens a
// new session, since the failed one cannot run queries.
func ExplainRowSecurity(ctx context.Context, s *settings.Settings, table postgres.TableName, err error) error {
	var pg *pgconn.PgError
	if !errors.As(err, &pg) || pg.Code != insufficientPrivilege {
		return err
	}
	conn, failed := OpenSQL(ctx, s, RoleCatalog)
	if failed != nil {
		return err
	}
	defer postgres.CloseConn(conn.PgConn())
	rows, failed := postgres.RowsOf(ctx, conn.PgConn(), `SELECT current_user, string_agg(p.polname::text, ', ' ORDER BY p.polname) FROM pg_catalog.pg_class c
 LEFT JOIN pg_catalog.pg_policy p ON p.polrelid = c.oid WHERE c.oid = `+postgres.QuoteLiteral(table.SQL())+`::pg_catalog.regclass AND pg_catalog.row_security_active(c.oid) GROUP BY 1`)
	if failed != nil || len(rows) == 0 {
		return err
	}
	policies := "no policy allows any row"
	if rows[0][1] != nil {
		policies = "policies that hide rows: " + rows[0].Text(1)
	}
	user := rows[0].Text(0)
	return fmt.Errorf("%w (%s). To let the user %s read all rows, run %s", err, policies, user, BypassSQL(postgres.QuoteIdent(user)))
}

// BypassSQL returns the statement that exempts a user, given as a quoted identifier, from row-level
// security.
func BypassSQL(user string) string { return "ALTER ROLE " + user + " BYPASSRLS;" }

// sessionOf reports whether application is the name of a session of this connector.
func sessionOf(s *settings.Settings, application string) bool {
	return strings.HasPrefix(application, strings.TrimSuffix(ApplicationName(s, ""), " "))
}

// Reconnecting is the policy for connections to the server: slot.retry.delay.ms is the
// longest pause.
func Reconnecting(s *settings.Settings) backoff.Policy {
	const initial = 100 * time.Millisecond
	return backoff.Policy{Initial: initial, Max: max(s.Slot.RetryDelay, initial)}
}

// Session runs statements outside of the stream. It connects when needed and reconnects after
// errors. It must not be used concurrently.
type Session struct {
	Settings *settings.Settings
	Role     Role
	conn     *pgconn.PgConn
}

// cancelTimeout limits how long a canceled statement may take to end.
const cancelTimeout = time.Second

// Do calls f with a connection. A statement is canceled on the server, too, when it exceeds
// database.query.timeout.ms or ctx ends.
func (q *Session) Do(ctx context.Context, f func(ctx context.Context, conn *pgconn.PgConn) error) error {
	if q.conn == nil || q.conn.IsClosed() {
		if err := q.open(ctx); err != nil {
			return err
		}
	}
	err := f(ctx, q.conn)
	var answer *pgconn.PgError
	if err != nil && !errors.As(err, &answer) {
		q.Close()
	}
	return err
}

func (q *Session) open(ctx context.Context) error {
	config, err := SQLConfig(q.Settings, q.Role)
	if err != nil {
		return err
	}
	config.Config.BuildContextWatcherHandler = func(conn *pgconn.PgConn) ctxwatch.Handler {
		return &pgconn.CancelRequestContextWatcherHandler{Conn: conn, DeadlineDelay: cancelTimeout}
	}
	conn, err := q.Settings.Server.Open(ctx, config)
	if err == nil {
		q.conn = conn.PgConn()
	}
	return err
}

// Close closes the connection, if any; Do reconnects.
func (q *Session) Close() {
	if q.conn != nil {
		postgres.CloseConn(q.conn)
		q.conn = nil
	}
}

// WatchSession is the one session in which the periodic checks of a task take turns. It is safe for concurrent use.
type WatchSession struct {
	Settings *settings.Settings
	// Brief closes the session after each use, for users with a low connection limit.
	Brief bool

	mu   sync.Mutex
	conn *pgx.Conn
}

// Do calls check with the connection, which it opens if necessary and closes after an error.
func (w *WatchSession) Do(ctx context.Context, check func(conn *pgx.Conn) error) (err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.conn == nil {
		if w.conn, err = OpenSQL(ctx, w.Settings, RoleWatch); err != nil {
			return err
		}
	}
	if err = check(w.conn); err != nil || w.Brief {
		w.close()
	}
	return err
}

// Close closes the connection; the next Do opens another.
func (w *WatchSession) Close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.close()
}

func (w *WatchSession) close() {
	if w.conn != nil {
		postgres.CloseConn(w.conn.PgConn())
		w.conn = nil
	}
}

// grace is how long a catalog query may still run after the end of ctx. One that is
// cut off costs its connection, and has to be asked again from the beginning.
const grace = 2 * time.Second

// WithGrace returns a context that ends that much later than ctx.
func WithGrace(ctx context.Context) (context.Context, context.CancelFunc) {
	return WithGraceOf(ctx, grace)
}

// WithGraceOf returns a context that ends as much later than ctx as is said.
func WithGraceOf(ctx context.Context, grace time.Duration) (context.Context, context.CancelFunc) {
	later, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		timer := time.NewTimer(grace)
		defer timer.Stop()
		select {
		case <-timer.C:
			cancel()
		case <-later.Done():
		}
	})
	return later, func() {
		stop()
		cancel()
	}
}

// IsAttended reports whether a task of the connector has a session, or anybody uses its slot.
func IsAttended(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn) (bool, error) {
	quote := postgres.QuoteLiteral
	found, err := postgres.Scalar(ctx, conn, fmt.Sprintf(`SELECT EXISTS (SELECT FROM pg_catalog.pg_replication_slots WHERE slot_name = %s AND active)
 OR EXISTS (SELECT FROM pg_catalog.pg_stat_activity WHERE datname = pg_catalog.current_database() AND application_name IN (%s, %s))`,
		quote(s.Slot.Name), quote(ApplicationName(s, RoleCatalog)), quote(ApplicationName(s, RoleWatch))))
	return found == "t", postgres.Wrap("look up the sessions of the task", err)
}
