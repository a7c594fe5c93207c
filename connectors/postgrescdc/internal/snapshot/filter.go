// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
)

// SQL of users becomes part of a COPY statement, which runs in a read-only transaction that is never committed. Before
// that, the server parses it without the brackets around it, as a prepared statement. This succeeds only for one
// statement whose brackets and quotes are balanced, so that it cannot reach into the COPY.

// errSideEffects refuses what a read-only transaction still allows, such as ending sessions or dropping slots.
var errSideEffects = errors.New("it calls a volatile function or locks rows, and a filter must have no side effects; " +
	"declare functions that only read as STABLE")

// bracketed puts a condition or a query in brackets. The line break ends a comment.
func bracketed(sql string) string {
	return "(" + strings.TrimRight(strings.TrimSpace(sql), ";") + "\n)"
}

// checkCustom checks the filter of a table, or its statement in snapshot.select.statement.overrides.
func (r *Reader) checkCustom(ctx context.Context, conn *pgconn.PgConn, t server.CapturedTable) error {
	statement, condition := r.custom(t)
	if r.request != nil && r.request.Due == nil || statement == "" {
		return checkFilter(ctx, conn, t, statement+condition)
	}
	_, err := conn.Prepare(ctx, "", statement, nil)
	return postgres.Wrap("check snapshot.select.statement.overrides."+t.Name.String(), err)
}

// checkFilter returns an error unless the filter of a signal is empty, or one condition or query without side effects.
func checkFilter(ctx context.Context, conn *pgconn.PgConn, t server.CapturedTable, filter string) error {
	if filter == "" {
		return nil
	}
	query := filter
	if !offset.IsStatement(filter) {
		query = "SELECT FROM " + t.Source() + " WHERE " + filter
	}
	if _, err := conn.Prepare(ctx, "", query, nil); err != nil {
		return fmt.Errorf("check filter of table %s: %w", t.Name, err)
	}
	// The planner folds a WITH query into the main query if, and only if, it has no side effects.
	plan, err := postgres.RowsOf(ctx, conn, "EXPLAIN WITH connectd_filter AS "+bracketed(query)+" SELECT FROM connectd_filter")
	if slices.ContainsFunc(plan, func(line postgres.Row) bool { return strings.TrimSpace(line.Text(0)) == "CTE connectd_filter" }) {
		err = errSideEffects
	}
	return postgres.Wrap("check filter of table "+t.Name.String(), err)
}
