// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/preflight"
	"github.com/connectd/connectd/internal/postgres"
)

const (
	// setupChecks is every how many checks of the slot the checks of the start are repeated. While they have findings, they
	// are repeated with each.
	setupChecks = 6
	// setupShare limits them to this fraction of the time, for databases with many tables.
	setupShare = 20
	// lockNotAvailable is the SQLSTATE of lock_timeout.
	lockNotAvailable = "55P03"
)

// setupWarnings keeps findings of preflight up as warnings for as long as they hold. Start uses it, and then the goroutine
// that watches the slot.
type setupWarnings struct {
	// skips is how many checks of the slot pass before the next inspection, which is not earlier than notBefore.
	skips     int
	notBefore time.Time
}

// show replaces the warnings by the findings of an inspection that took this long.
func (s *setupWarnings) show(warnings *connect.Warnings, findings []preflight.Finding, took time.Duration) {
	s.skips, s.notBefore = setupChecks, time.Now().Add(setupShare*took)
	for _, kind := range preflight.Kinds {
		messages := map[string]string{}
		for _, f := range findings {
			if f.Kind == kind {
				messages[f.Subject()], s.skips = f.Message(), 0
			}
		}
		warnings.Replace(kind, messages)
	}
}

// checkSetup repeats the checks of the start if they are due.
func (t *task) checkSetup(ctx context.Context, conn *pgx.Conn) error {
	began := time.Now()
	if t.setup.skips--; t.setup.skips > 0 || began.Before(t.setup.notBefore) {
		return nil
	}
	if err := postgres.Run(ctx, conn.PgConn(), "SET lock_timeout = '1s'"); err != nil {
		return err
	}
	findings, err := preflight.CheckRunning(ctx, conn, t.s)
	if err := postgres.Run(ctx, conn.PgConn(), "RESET lock_timeout"); err != nil {
		return err
	}
	if postgres.Code(err) == lockNotAvailable { // a table is being rewritten; the slot must be watched meanwhile
		return nil
	}
	if err == nil {
		t.setup.show(t.warnings, findings, time.Since(began))
	}
	return err
}
