// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/preflight"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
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
