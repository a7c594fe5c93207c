// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres"
)

// Start describes the start of a task, so that CheckStart checks only what this start needs.
type Start struct {
	// Again means that there is an offset to resume from. Changes since the first start that only
	// a new connector would need are then not fatal.
	Again bool
	// CreatesSlot means that the start creates the slot if it does not exist.
	CreatesSlot bool
	// Snapshots are the tables that this start reads.
	Snapshots []server.CapturedTable
}

// StartError has the findings that keep a task from starting.
type StartError struct {
	Findings []Finding
}

func (e *StartError) Error() string {
	var b strings.Builder
	b.WriteString("check server")
	for i, f := range e.Findings {
		b.WriteString(map[bool]string{true: ": ", false: "; and "}[i == 0] + f.What + ": " + f.Why)
		if f.SQL != "" {
			b.WriteString("\n    " + strings.ReplaceAll(server.ShortAdvice(f.SQL), "\n", "\n    ") + "\n")
		}
	}
	return strings.TrimRight(b.String(), "\n")
}

// Retriable reports whether all findings may disappear by themselves.
func (e *StartError) Retriable() bool {
	return !slices.ContainsFunc(e.Findings, func(f Finding) bool { return !f.Temporary })
}

// CheckStart runs the checks for a task that starts. Fatal findings are returned as a StartError. limit
// is the connection limit of the user if it is too low for monitoring the slot, else -1.
func CheckStart(ctx context.Context, conn *pgx.Conn, s *settings.Settings, start Start) (findings []Finding, limit int, err error) {
	p, err := inspect(ctx, conn, s)
	if err != nil {
		return nil, -1, postgres.Wrap("check server", err)
	}
	p.start = &start
	p.check()
	if err := s.Filter.Err(); err != nil {
		return nil, -1, err
	}
	var fatal []Finding
	for _, f := range p.findings {
		if f.Fatal {
			fatal = append(fatal, f)
		}
	}
	if len(fatal) > 0 {
		return nil, -1, &StartError{Findings: fatal}
	}
	limit = p.server.ConnLimit
	if limit >= p.connectionsOf(true) || p.server.Superuser {
		limit = -1
	}
	return p.findings, limit, nil
}

// readsTables reports whether this start reads tables or, outside of a start, whether the settings
// allow a snapshot.
func (p *inspection) readsTables() bool {
	if p.start != nil {
		return len(p.start.Snapshots) > 0
	}
	return p.snapshots()
}

// isRead reports whether the snapshot reads a table without a custom statement.
func (p *inspection) isRead(t *tableFacts) bool {
	if _, custom := p.s.Statement(t.Name.Schema, t.Name.Table); custom {
		return false
	}
	return p.start == nil || slices.ContainsFunc(p.start.Snapshots, func(c server.CapturedTable) bool { return c.ID == t.OID })
}

// resumes reports whether the start continues from an offset.
func (p *inspection) resumes() bool { return p.start != nil && p.start.Again }

// SameServer returns a finding if SQL and replication connections reach different servers. It returns
// nil if the user may not query the system identifier.
func SameServer(ctx context.Context, conn, repl *pgconn.PgConn) (*Finding, error) {
	here, err := postgres.Scalar(ctx, conn, "SELECT system_identifier FROM pg_catalog.pg_control_system()")
	var denied *pgconn.PgError
	if errors.As(err, &denied) {
		return nil, nil
	}
	if err != nil {
		return nil, postgres.Wrap("read system identifier", err)
	}
	there, err := server.Identify(ctx, repl)
	if err != nil || there.System == here {
		return nil, err
	}
	return &Finding{
		What: "SQL and replication connections reach different servers",
		Why:  "their system identifiers are " + here + " and " + there.System + "; point database.hostname and database.port at a single server", Fatal: true,
	}, nil
}
