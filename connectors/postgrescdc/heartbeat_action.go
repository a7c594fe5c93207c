// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
)

const warnHeartbeat = "heartbeat_query_failed"

// runHeartbeatQuery runs heartbeat.action.query every heartbeat.interval.ms, as Debezium
// does, but in its own session and goroutine, so that a statement that hangs does not
// block the stream. Statements never overlap. A failure is reported without the statement,
// which may contain secrets, and the next run is tried when it is due. It returns when ctx
// is done.
func (t *task) runHeartbeatQuery(ctx context.Context) {
	every, statement := t.s.Topics.HeartbeatInterval, t.s.Topics.HeartbeatSQL
	if every <= 0 || statement == "" {
		return
	}
	own := server.Session{Settings: t.s, Role: server.RoleHeartbeat}
	defer own.Close()
	ticker := time.NewTicker(every)
	defer ticker.Stop()
	defer t.warnings.Clear(warnHeartbeat, t.s.Slot.Name)
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		err := own.Do(ctx, func(ctx context.Context, conn *pgconn.PgConn) error { return postgres.Run(ctx, conn, statement) })
		if ctx.Err() != nil {
			return
		}
		t.warnings.Check(warnHeartbeat, t.s.Slot.Name, "heartbeat.action.query failed; retrying at the next heartbeat", postgres.RedactValues(err))
	}
}
