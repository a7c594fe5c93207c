// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
)

// Kinds of the warnings that a running task makes of findings.
const (
	warnServer    = "server_setup"
	warnIdentity  = "replica_identity_setup"
	warnKeys      = "key_setup"
	warnNames     = "names_collide"
	warnExposed   = "column_not_hidden"
	warnGenerated = "generated_column_not_streamed"
	warnSignals   = "signal_setup"
)

// Kinds are all values of Finding.Kind.
var Kinds = []string{warnServer, warnIdentity, warnKeys, warnNames, warnExposed, warnGenerated, warnSignals}

// CheckRunning repeats the checks of CheckStart for a task that runs.
func CheckRunning(ctx context.Context, conn *pgx.Conn, s *settings.Settings) ([]Finding, error) {
	p, err := inspect(ctx, conn, s)
	if err != nil {
		return nil, err
	}
	p.start = &Start{Again: true}
	p.check()
	return p.findings, s.Filter.Err()
}

// as runs a check whose findings are warnings of a kind while a task runs.
func (p *inspection) as(kind string, check func()) {
	n := len(p.findings)
	check()
	for i := n; i < len(p.findings); i++ {
		p.findings[i].Kind = kind
	}
}

// alert is warn for a finding that is a warning of a kind while a task runs.
func (p *inspection) alert(kind, what, why, sql string) {
	p.as(kind, func() { p.warn(what, why, sql) })
}

// Subject identifies a finding among those of its kind, whatever list of names it ends with.
func (f Finding) Subject() string {
	subject, _, _ := strings.Cut(f.What, ": ")
	return subject
}

// Message returns a finding as one text.
func (f Finding) Message() string {
	if f.SQL == "" {
		return f.What + ": " + f.Why
	}
	return f.What + ": " + f.Why + ". Run " + server.ShortAdvice(f.SQL)
}
