// SPDX-License-Identifier: Apache-2.0

package table

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres"
)

// Restriction is the column list and the row filter that a publication has for a table.
type Restriction struct {
	// Columns is the column list; nil publishes all columns.
	Columns []string
	filter  string
}

// Conditions returns the row filter as an SQL condition, nil for none.
func (x Restriction) Conditions() []string {
	if x.filter == "" {
		return nil
	}
	return []string{"(" + x.filter + ")"}
}

// LoadRestriction reads the column list and the row filter of a table, which exist since PostgreSQL 15.
func LoadRestriction(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn, t server.CapturedTable) (Restriction, error) {
	if postgres.Major(conn) < 15 {
		return Restriction{}, nil
	}
	rows, err := postgres.RowsOf(ctx, conn, fmt.Sprintf(`SELECT pg_catalog.pg_get_expr(r.prqual, r.prrelid), a.attname
 FROM pg_catalog.pg_publication_rel r JOIN pg_catalog.pg_publication p ON p.oid = r.prpubid
 LEFT JOIN pg_catalog.pg_attribute a ON a.attrelid = r.prrelid AND a.attnum = ANY (r.prattrs)
 WHERE p.pubname = %s AND r.prrelid = %d`, postgres.QuoteLiteral(s.Publication.Name), t.ID))
	if err != nil {
		return Restriction{}, fmt.Errorf("look up publication of %s: %w", t.Name, err)
	}
	x := Restriction{}
	for _, row := range rows {
		x.filter = row.Text(0)
		if row[1] != nil {
			x.Columns = append(x.Columns, row.Text(1))
		}
	}
	return x, nil
}
