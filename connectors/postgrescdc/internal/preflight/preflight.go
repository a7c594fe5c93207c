// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/coverage"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres"
)

// Finding is a problem of the server, or of the settings on this server, that keeps the connector
// from working or that its user should know.
type Finding struct {
	What string // the problem, with the names of the objects concerned
	Why  string // its consequence or cause
	// SQL fixes it, as statements that end with a semicolon; empty where SQL cannot.
	SQL string
	// Fatal means that the connector cannot start, or would silently lose data.
	Fatal bool
	// Temporary means that the problem may disappear by itself, so a retry makes sense.
	Temporary bool
	// Note means that nothing is wrong.
	Note bool
	// Kind is that of the warning that a task has for as long as the finding holds; empty if it only logs it at its start.
	Kind string
}

// Check runs all checks and changes nothing. conn is an SQL connection of the connector's
// user. Findings are in the order in which they are best fixed: server, slot, privileges,
// publication, tables, columns. An error means that a query failed.
func Check(ctx context.Context, conn *pgx.Conn, s *settings.Settings) ([]Finding, error) {
	p, err := inspect(ctx, conn, s)
	if err != nil {
		return nil, err
	}
	p.check()
	if p.server.Version < oldestServer {
		return p.findings, nil
	}
	readers, err := server.OtherReaders(ctx, s, conn)
	if err != nil {
		return nil, err
	}
	p.checkSharing(readers)
	if err := p.checkReplication(ctx, conn); err != nil {
		return nil, postgres.Wrap("check replication connection", err)
	}
	if err := p.checkPlans(ctx, conn); err != nil {
		return nil, err
	}
	return p.findings, s.Filter.Err()
}

// check runs the checks that need no further queries.
func (p *inspection) check() {
	p.as(warnServer, p.checkServer)
	if p.server.Version < oldestServer {
		return
	}
	p.checkSlot()
	p.checkStreaming()
	p.checkBlockers()
	p.checkPrivileges()
	p.checkCaptured()
	p.checkPublication()
	p.checkCoverage()
	p.as(warnIdentity, p.checkIdentities)
	p.as(warnIdentity, p.checkGeneratedIdentities)
	p.as(warnKeys, p.checkKeySetting)
	p.checkGeneratedKeys()
	p.as(warnKeys, p.checkListedKeys)
	p.checkNames()
	p.checkColumns()
}

// inspection is the state of a server at one time, and what the checks found in it.
type inspection struct {
	s           *settings.Settings
	server      serverFacts
	slot        *server.SlotState // nil if there is none
	publication *server.Publication
	// survey has the tables and publications as they will be once the task has started. createSQL creates the
	// publications if they do not exist.
	survey    *coverage.Survey
	createSQL string
	blockers  []blocker
	tables    []*tableFacts // all tables that filters can match, by name
	findings  []Finding
	// withoutGenerated has the publications that lack stored generated columns of a table, from version 18 on.
	withoutGenerated map[uint32][]string
	// start is nil if the checks run outside of a task's start.
	start *Start
}

func (p *inspection) fatal(what, why, sql string) {
	p.findings = append(p.findings, Finding{What: what, Why: why, SQL: sql, Fatal: true})
}

// temporary adds a fatal finding that may disappear by itself.
func (p *inspection) temporary(what, why, sql string) {
	p.findings = append(p.findings, Finding{What: what, Why: why, SQL: sql, Fatal: true, Temporary: true})
}

func (p *inspection) warn(what, why, sql string) {
	p.findings = append(p.findings, Finding{What: what, Why: why, SQL: sql})
}

// captured calls fn for each captured table.
func (p *inspection) captured(fn func(t *tableFacts)) {
	for _, t := range p.tables {
		if t.Selected {
			fn(t)
		}
	}
}

// snapshots reports whether these settings can ever lead to a snapshot.
func (p *inspection) snapshots() bool {
	switch p.s.Snapshot.Mode {
	case "no_data":
		return p.s.Slot.LostPolicy == "resnapshot"
	case "configuration_based":
		return p.s.Snapshot.Data || p.s.Snapshot.DataOnLost
	}
	return true
}
