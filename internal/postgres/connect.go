// SPDX-License-Identifier: Apache-2.0

package postgres

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// Config builds the configuration of a connection from the settings only; PG* environment variables and files in the
// home directory do not override them. options are startup options, as in "-c name=value -c name=value".
func (s *Settings) Config(application, options string) (*pgx.ConnConfig, error) {
	var b strings.Builder
	add := func(name, value string) {
		if value != "" {
			b.WriteString(name + "='" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(value) + "' ")
		}
	}
	add("host", s.Host)
	add("port", strconv.Itoa(s.Port))
	add("user", s.User)
	add("password", s.Password)
	add("dbname", s.Database)
	add("sslmode", s.TLSMode)
	add("sslcert", s.Cert)
	add("sslkey", s.Key)
	add("sslpassword", s.KeyPassword)
	add("sslrootcert", s.RootCert)
	add("application_name", application)
	c, err := pgx.ParseConfig(b.String())
	if err != nil {
		return nil, fmt.Errorf("read connection settings: %w", err)
	}
	if s.ConnectTimeout > 0 {
		c.ConnectTimeout = s.ConnectTimeout
	}
	c.DialFunc = dialer(s.Silence).DialContext
	c.RuntimeParams["options"] = "-c standard_conforming_strings=on " + options
	c.DefaultQueryExecMode = pgx.QueryExecModeExec
	return c, nil
}

// Open opens an SQL session and runs database.initial.statements. config is a result of Config.
func (s *Settings) Open(ctx context.Context, config *pgx.ConnConfig) (*pgx.Conn, error) {
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return nil, fmt.Errorf("connect: %w", explainPooler(err))
	}
	if err = applyOptions(ctx, conn.PgConn(), &config.Config); err == nil {
		err = s.setUp(ctx, conn.PgConn())
	}
	if err != nil {
		CloseConn(conn.PgConn())
		return nil, err
	}
	return conn, nil
}

// ConnectReplication opens a connection whose configuration has the startup parameter replication.
func ConnectReplication(ctx context.Context, config *pgconn.Config) (*pgconn.PgConn, error) {
	conn, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return nil, fmt.Errorf("connect for replication: %w", explainPooler(err))
	}
	if err := applyOptions(ctx, conn, config); err != nil {
		CloseConn(conn)
		return nil, err
	}
	return conn, nil
}

// searchPathSQL puts pg_catalog first, so that functions and operators of other schemas cannot
// shadow the built-in ones. The rest of search_path is kept for database.initial.statements and for
// operators of extension types.
const searchPathSQL = `SELECT pg_catalog.set_config('search_path', pg_catalog.concat_ws(', ', 'pg_catalog', nullif(pg_catalog.current_setting('search_path'), '')), false)`

// checkClientSQL makes the server detect during a statement, or while it waits for a lock, that the
// client is gone.
const checkClientSQL = `, pg_catalog.set_config('client_connection_check_interval', '5000', false)`

// invalidParameterValue is the SQLSTATE for an unsupported value of a setting.
const invalidParameterValue = "22023"

// setUp applies settings that cannot be startup options.
func (s *Settings) setUp(ctx context.Context, conn *pgconn.PgConn) error {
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
	for _, statement := range s.InitialStatements {
		if err := Run(ctx, conn, statement); err != nil {
			return fmt.Errorf("run %q of database.initial.statements: %w", statement, err)
		}
	}
	return nil
}

// CloseTimeout limits how long closing a connection may take.
const CloseTimeout = 2 * time.Second

// CloseConn closes a connection within CloseTimeout.
func CloseConn(conn *pgconn.PgConn) {
	ctx, cancel := context.WithTimeout(context.Background(), CloseTimeout)
	_ = conn.Close(ctx)
	cancel()
}
