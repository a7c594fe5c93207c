// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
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
	return fmt.Sprintf(" -c standard_conforming_strings=on -c row_security=off -c statement_timeout=%d -c idle_in_transaction_session_timeout=%d"+
		" -c tcp_keepalives_idle=60 -c tcp_keepalives_interval=10 -c tcp_keepalives_count=6", statement.Milliseconds(), idle.Milliseconds())
}

// searchPathSQL puts pg_catalog first, so that functions and operators of other schemas cannot
// shadow the built-in ones. The rest of search_path is kept for database.initial.statements and for
// operators of extension types.
const searchPathSQL = `SELECT pg_catalog.set_config('search_path', pg_catalog.concat_ws(', ', 'pg_catalog', nullif(pg_catalog.current_setting('search_path'), '')), false)`

// OpenSQL opens an SQL session with its guards and runs database.initial.statements.
func OpenSQL(ctx context.Context, s *settings.Settings, r Role) (*pgx.Conn, error) {
	config, err := SQLConfig(s, r)
	if err != nil {
		return nil, err
	}
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return nil, fmt.Errorf("connect: %w", explainPooler(err))
	}
	if err = applyOptions(ctx, conn.PgConn(), &config.Config); err == nil {
		err = setUp(ctx, s, conn.PgConn())
	}
	if err != nil {
		CloseConn(conn.PgConn())
		return nil, err
	}
	return conn, nil
}

// checkClientSQL makes the server detect during a statement, or while it waits for a lock, that the
// client is gone.
const checkClientSQL = `, pg_catalog.set_config('client_connection_check_interval', '5000', false)`

// invalidParameterValue is the SQLSTATE for an unsupported value of a setting.
const invalidParameterValue = "22023"

// Code returns the SQLSTATE of a server error, "" for any other error.
func Code(err error) string {
	var answer *pgconn.PgError
	if errors.As(err, &answer) {
		return answer.Code
	}
	return ""
}

// setUp applies settings that cannot be startup options.
func setUp(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn) error {
	sql := searchPathSQL
	looks := ""
	if Major(conn) >= 14 {
		sql += ", pg_catalog.set_config('idle_session_timeout', '0', false)"
		looks = checkClientSQL
	}
	err := Run(ctx, conn, sql+looks)
	if Code(err) == invalidParameterValue {
		err = Run(ctx, conn, sql) // not supported by the server's operating system
	}
	if err != nil {
		return fmt.Errorf("set up session: %w", err)
	}
	for _, statement := range s.Server.InitialStatements {
		if err := Run(ctx, conn, statement); err != nil {
			return fmt.Errorf("run %q of database.initial.statements: %w", statement, err)
		}
	}
	return nil
}

// insufficientPrivilege is the SQLSTATE for missing privileges, and for rows hidden by row-level
// security if row_security is off.
const insufficientPrivilege = "42501"

// ExplainRowSecurity adds the policies that keep the user from reading a table to err. It opens a
// new session, since the failed one cannot run queries.
func ExplainRowSecurity(ctx context.Context, s *settings.Settings, table settings.TableName, err error) error {
	var pg *pgconn.PgError
	if !errors.As(err, &pg) || pg.Code != insufficientPrivilege {
		return err
	}
	conn, failed := OpenSQL(ctx, s, RoleCatalog)
	if failed != nil {
		return err
	}
	defer CloseConn(conn.PgConn())
	rows, failed := RowsOf(ctx, conn.PgConn(), `SELECT current_user, string_agg(p.polname::text, ', ' ORDER BY p.polname) FROM pg_catalog.pg_class c
 LEFT JOIN pg_catalog.pg_policy p ON p.polrelid = c.oid WHERE c.oid = `+settings.QuoteLiteral(table.SQL())+`::pg_catalog.regclass AND pg_catalog.row_security_active(c.oid) GROUP BY 1`)
	if failed != nil || len(rows) == 0 {
		return err
	}
	policies := "no policy allows any row"
	if rows[0][1] != nil {
		policies = "policies that hide rows: " + rows[0].Text(1)
	}
	user := rows[0].Text(0)
	return fmt.Errorf("%w (%s). To let the user %s read all rows, run %s", err, policies, user, BypassSQL(settings.QuoteIdent(user)))
}

// BypassSQL returns the statement that exempts a user, given as a quoted identifier, from row-level
// security.
func BypassSQL(user string) string { return "ALTER ROLE " + user + " BYPASSRLS;" }

// sessionOf reports whether application is the name of a session of this connector.
func sessionOf(s *settings.Settings, application string) bool {
	return strings.HasPrefix(application, strings.TrimSuffix(ApplicationName(s, ""), " "))
}
