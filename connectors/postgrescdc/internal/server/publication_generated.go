// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// From version 18 on, the server rejects UPDATE and DELETE on a published table if its replica
// identity contains a generated column that is not published. Stored generated columns can be
// published, virtual ones cannot.

// GeneratedSince is that version.
const GeneratedSince = 18

// PublishGeneratedOption publishes stored generated columns.
const PublishGeneratedOption = "publish_generated_columns = stored"

// GeneratedIdentity has which kinds of generated columns are in the replica identity of a table.
type GeneratedIdentity struct {
	OID             uint32
	Stored, Virtual bool
}

const generatedIdentitySQL = `SELECT a.attrelid AS oid, bool_or(a.attgenerated = 's') AS stored, bool_or(a.attgenerated = 'v') AS virtual
 FROM pg_catalog.pg_attribute a JOIN pg_catalog.pg_class c ON c.oid = a.attrelid
 WHERE a.attgenerated <> '' AND NOT a.attisdropped AND c.relkind IN ('r', 'p') AND (c.relreplident = 'f' OR c.oid = ANY ($1)
 OR EXISTS (SELECT FROM pg_catalog.pg_index i WHERE i.indrelid = c.oid AND a.attnum = ANY (i.indkey::int2[])
 AND (c.relreplident = 'd' AND i.indisprimary OR c.relreplident = 'i' AND i.indisreplident))) GROUP BY a.attrelid`

// GeneratedIdentities returns the tables with generated columns in their replica identity. full are
// tables that are about to get REPLICA IDENTITY FULL.
func GeneratedIdentities(ctx context.Context, conn *pgx.Conn, full []uint32) (map[uint32]GeneratedIdentity, error) {
	if Major(conn.PgConn()) < GeneratedSince {
		return nil, nil
	}
	found, err := Many[GeneratedIdentity](ctx, conn, generatedIdentitySQL, full)
	if err != nil {
		return nil, Wrap("look up generated columns", err)
	}
	out := make(map[uint32]GeneratedIdentity, len(found))
	for _, g := range found {
		out[g.OID] = g
	}
	return out, nil
}
