// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"context"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
)

// keepsOlderRows reports whether the rows of a table that was rewritten after the snapshot was exported
// are still visible in it. VACUUM FULL, CLUSTER and REPACK keep the transaction IDs of rows. ALTER
// TABLE, and REPACK (CONCURRENTLY) of version 19, write new rows, so that an older snapshot silently
// sees an empty table. One visible row is proof; an empty table counts as rewritten.
func keepsOlderRows(ctx context.Context, conn *pgconn.PgConn, t server.CapturedTable) (bool, error) {
	if t.HasParts() { // a row of one partition proves nothing about the others
		return false, nil
	}
	found, err := postgres.Scalar(ctx, conn, "SELECT EXISTS (SELECT FROM "+t.Source()+" WHERE ctid < '(1000,0)')")
	return found == "t", postgres.Wrap("check for rows older than the table rewrite", err)
}
