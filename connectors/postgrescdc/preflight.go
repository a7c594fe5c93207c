// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/preflight"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres"
)

// preflight checks the server before anything is created on it, and reports what users should know.
func (t *task) preflight(ctx context.Context, conn *pgx.Conn, tables []server.CapturedTable, stored *offset.Offset) error {
	start := preflight.Start{Again: stored != nil, CreatesSlot: stored == nil || t.wantsData(true), Snapshots: t.readsAtOnce(tables, stored)}
	began := time.Now()
	findings, limit, err := preflight.CheckStart(ctx, conn, t.s, start)
	if err != nil {
		return err
	}
	t.logFindings(findings)
	t.setup.show(t.warnings, findings, time.Since(began))
	t.warnings.Clear(server.WarnUnmonitored, t.s.Slot.Name)
	if limit >= 0 {
		t.unwatched = true
		t.warnings.Set(server.WarnUnmonitored, t.s.Slot.Name, fmt.Sprintf("replication slot is not monitored: the user is limited to %d connections; raise the limit, and restart the task", limit))
	}
	return nil
}

// logFindings reports the findings that are not checked again.
func (t *task) logFindings(findings []preflight.Finding) {
	for _, f := range findings {
		if f.Kind == "" {
			t.log.Info(f.Message())
		}
	}
}

// readsAtOnce are the tables that a start reads, as far as that is known before the slot
// has been asked.
func (t *task) readsAtOnce(tables []server.CapturedTable, stored *offset.Offset) []server.CapturedTable {
	switch {
	case stored == nil && t.wantsData(false):
		return t.tablesToRead(tables, nil)
	case stored == nil:
		return nil
	case stored.Snapshot != nil && !stored.Snapshot.Completed && t.s.Snapshot.Mode != settings.SnapshotNoData:
		return t.tablesToRead(tables, stored.Snapshot)
	case t.s.Snapshot.Mode == settings.SnapshotAlways:
		return t.tablesToRead(tables, nil)
	}
	return nil
}

// guard applies guardrail.collections.max.
func (t *task) guard(tables []server.CapturedTable) error {
	most, over := t.s.Runtime.MaxTables, map[string]string{}
	if most > 0 && len(tables) > most {
		over["guardrail.collections.max"] = fmt.Sprintf("%d tables are captured, but guardrail.collections.max is %d; narrow the filters, or raise the limit", len(tables), most)
		if t.s.Runtime.TooManyTables == "fail" {
			return fmt.Errorf("count captured tables: there are %d, but guardrail.collections.max is %d; see table.include.list", len(tables), most)
		}
	}
	t.warnings.Replace("too_many_tables", over)
	return nil
}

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
