// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/coverage"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres"
)

// closeTimeout bounds how long closing a connection may take.
const closeTimeout = 5 * time.Second

// open connects with the given settings. The caller closes the connection with the returned function.
func open(ctx context.Context, s *settings.Settings) (*pgx.Conn, func(), error) {
	conn, err := server.OpenSQL(ctx, s, server.RoleCatalog)
	if err != nil {
		return nil, nil, err
	}
	return conn, func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
		defer cancel()
		_ = conn.Close(ctx)
	}, nil
}

// Probe is the part of validation that needs the server. It checks that the server accepts
// this user and database and supports logical replication, and that the slot name is
// usable. It uses one connection and changes nothing. If the settings are invalid by
// themselves, Probe returns nothing: Validate reports those errors. Connection errors
// are reported for database.hostname, with the messages of Debezium 3.7.
func Probe(ctx context.Context, c connect.Config) connect.ConfigErrors {
	s, errs := settings.Parse(c)
	if len(errs) > 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.Server.ConnectTimeout)
	defer cancel()
	conn, closeConn, err := open(ctx, s)
	if err != nil {
		return connect.ConfigErrors{hostError(s, validating+connectText(s, err))}
	}
	defer closeConn()
	p := &inspection{s: s}
	if p.server, err = postgres.One[serverFacts](ctx, conn, serverSQL); err == nil {
		p.slot, err = server.FindSlot(ctx, conn.PgConn(), s.Slot.Name)
	}
	if err != nil {
		return connect.ConfigErrors{hostError(s, validating+connectText(s, err))}
	}
	errs = p.probe()
	if p.server.Version < oldestServer {
		return errs
	}
	survey, err := coverage.Take(ctx, s, conn)
	if err != nil {
		return append(errs, hostError(s, validating+connectText(s, err)))
	}
	if n, most := len(survey.Tables), s.Runtime.MaxTables; most > 0 && n > most && s.Runtime.TooManyTables == "fail" {
		errs = append(errs, *settings.Invalid("guardrail.collections.max", strconv.Itoa(most), fmt.Sprintf("%d tables are captured", n), "narrow the filters, or raise the limit"))
	}
	for _, c := range survey.Unmatched() {
		if c.Key != "" {
			errs = append(errs, connect.ConfigError{Key: c.Key, Warning: true, Text: fmt.Sprintf("%q: %s matches no table: %s", c.Key, c.Subject, c.Why)})
		}
	}
	return errs
}

const validating = "Error while validating connector config: "

func hostError(s *settings.Settings, text string) connect.ConfigError {
	return connect.ConfigError{Key: "database.hostname", Value: s.Server.Host, Rule: text, Text: text}
}

// probe returns the problems that keep any connector with these settings from starting, as
// errors of the keys concerned.
func (p *inspection) probe() connect.ConfigErrors {
	s := p.s
	var errs connect.ConfigErrors
	if !p.server.decodes() {
		errs = append(errs, hostError(s, validating+"Postgres server wal_level property must be 'logical' but is: '"+p.server.WALLevel+"'"))
	}
	if !p.server.Replication {
		errs = append(errs, *settings.Invalid("database.user", s.Server.User, "the user lacks the REPLICATION attribute", "a superuser can run "+p.replicationSQL(postgres.QuoteIdent(s.Server.User))))
	}
	if p.slot != nil {
		if err := server.CheckSlotUsable(s, p.slot); err != nil {
			errs = append(errs, *settings.Invalid("slot.name", s.Slot.Name, err.Error(), ""))
		}
	}
	return errs
}

// connectText returns the reason of a failed connection. Where the JDBC driver of Debezium has a
// message of its own, it is the same.
func connectText(s *settings.Settings, err error) string {
	var pg *pgconn.PgError
	var pooler *postgres.PoolerError
	switch {
	case errors.As(err, &pooler):
		return pooler.Error()
	case errors.As(err, &pg):
		return pg.Severity + ": " + pg.Message
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Sprintf("Connection to %s:%d refused. Check that the hostname and port are correct and that the postmaster is accepting TCP/IP connections.", s.Server.Host, s.Server.Port)
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Sprintf("no answer from %s within %v", s.Server.Address(), s.Server.ConnectTimeout)
	}
	var lookup *net.DNSError
	if errors.As(err, &lookup) {
		return "The connection attempt failed: " + lookup.Error()
	}
	var parse *pgconn.ParseConfigError
	if errors.As(err, &parse) {
		return "invalid connection settings:  " + errors.Unwrap(parse).Error()
	}
	return err.Error()
}

// Doctor checks a connector configuration against its server and writes a readable report to w:
// each finding, its consequence, and the SQL that fixes it. props are the properties with
// secrets resolved. Doctor changes nothing. fatal reports that the connector would not start
// or would lose data, which includes an invalid configuration and an unreachable server. err is
// an error of writing the report, or of a query.
func Doctor(ctx context.Context, props map[string]string, w io.Writer) (fatal bool, err error) {
	out := &report{w: w}
	c, errs := settings.Declaration.Parse(props)
	s, more := settings.Parse(c)
	if errs = append(errs, more...); len(errs) > 0 {
		for _, e := range errs {
			out.finding(Finding{What: e.Key, Why: e.Error(), Fatal: true})
		}
		return out.end("the configuration")
	}
	conn, closeConn, err := open(ctx, s)
	if err != nil {
		out.finding(Finding{What: "cannot connect to database " + s.Server.Database + " at " + s.Server.Address() + " as " + s.Server.User, Why: connectText(s, err), Fatal: true})
		return out.end(s.Server.Address())
	}
	defer closeConn()
	findings, err := Check(ctx, conn, s)
	if err != nil {
		return false, fmt.Errorf("check server %s: %w", s.Server.Address(), err)
	}
	for _, f := range findings {
		out.finding(f)
	}
	return out.end("PostgreSQL " + conn.PgConn().ParameterStatus("server_version") + " at " + s.Server.Address() + ", database " + s.Server.Database + ", user " + s.Server.User)
}

// report writes and counts findings, and keeps the first write error.
type report struct {
	w              io.Writer
	fatal, warning int
	err            error
}

func (r *report) printf(format string, args ...any) {
	if r.err == nil {
		_, r.err = fmt.Fprintf(r.w, format, args...)
	}
}

func (r *report) finding(f Finding) {
	kind := "warning"
	switch {
	case f.Fatal:
		kind = "error"
		r.fatal++
	case f.Note:
		kind = "note"
	default:
		r.warning++
	}
	r.printf("%s: %s\n  %s\n", kind, f.What, f.Why)
	if f.SQL != "" {
		r.printf("    %s\n", strings.ReplaceAll(f.SQL, "\n", "\n    "))
	}
}

// end writes the last line: what was checked, and the number of errors and warnings.
func (r *report) end(what string) (bool, error) {
	r.printf("%s: errors: %d, warnings: %d\n", what, r.fatal, r.warning)
	return r.fatal > 0, postgres.Wrap("write report", r.err)
}
