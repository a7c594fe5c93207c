// SPDX-License-Identifier: Apache-2.0

package table

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connectors/postgrescdc/types"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/postgres"
)

// CatalogTable is a table as the catalog describes it now. The zero value stands for a table that
// no longer exists.
type CatalogTable struct {
	Columns []types.Column
	// key has the columns of the primary key in declared order if Primary is set, otherwise those
	// of a unique index.
	key     []string
	Primary bool
	// deferrable reports a deferrable primary key, which cannot be the replica identity.
	deferrable bool
	// deferredKey reports that the constraint of key is deferrable, be it the primary key or not.
	deferredKey bool
	// Published is the column list of the publication; nil if there is none or it was not loaded.
	Published []string
	// partitions has the quoted names of partitions whose old rows lack columns of the table's replica
	// identity: ALTER TABLE … REPLICA IDENTITY on the table does not change its partitions.
	partitions []string
}

// describe returns the catalog's description of a column. The catalog may be newer or older than the
// relation message, so a column with another type is treated as a different column.
func (t *CatalogTable) describe(c RelationColumn) types.Column {
	i := slices.IndexFunc(t.Columns, func(k types.Column) bool { return k.Name == c.Name && k.Type == c.Type && k.TypMod == c.TypMod })
	if i < 0 {
		return types.Column{Name: c.Name, Type: c.Type, TypMod: c.TypMod}
	}
	return t.Columns[i]
}

// checkKey returns an error if a relation lacks a column of the primary key because the column is not
// replicated. A column may also be missing because the table was altered, which is no error.
func (t *CatalogTable) checkKey(r *Relation) error {
	if !t.Primary {
		return nil
	}
	for i, c := range t.Columns {
		switch {
		case !slices.Contains(t.key, c.Name) || r.has(c.Name):
		case c.Generated:
			return fmt.Errorf("primary key column %q is generated: %s", c.Name, GeneratedKeyReason)
		case t.Published != nil && !slices.Contains(t.Published, c.Name), t.omits(r, i):
			return fmt.Errorf("primary key column %q is not in the column list of the publication: %s", c.Name, unlistedKeyReason)
		}
	}
	return nil
}

// omits reports whether a relation lacks a column that already existed when the relation message was
// written. That is certain if the relation has a column that was created later, and no column that the
// catalog lacks. Columns are in the order of their creation.
func (t *CatalogTable) omits(r *Relation, column int) bool {
	known := func(c RelationColumn) bool {
		return slices.ContainsFunc(t.Columns, func(k types.Column) bool { return k.Name == c.Name })
	}
	return !slices.ContainsFunc(r.Columns, func(c RelationColumn) bool { return !known(c) }) &&
		slices.ContainsFunc(t.Columns[column:], func(k types.Column) bool { return r.has(k.Name) })
}

// lacksGenerated reports whether the table has generated columns that a relation lacks.
func (t *CatalogTable) lacksGenerated(r *Relation) bool {
	return slices.ContainsFunc(t.Columns, func(c types.Column) bool { return c.Generated && !r.has(c.Name) })
}

// ChunkKey returns the indexes of the primary key's columns in a relation, nil if it lacks one.
func (t *CatalogTable) ChunkKey(r *Relation) []int {
	if !t.Primary {
		return nil
	}
	var out []int
	for _, k := range t.key {
		i := slices.IndexFunc(r.Columns, func(c RelationColumn) bool { return c.Name == k })
		if i < 0 {
			return nil
		}
		out = append(out, i)
	}
	return out
}

// keySQL selects the primary key, else the unique index that is the replica identity, else the first
// unique index by name. Partial indexes and indexes on expressions do not count, nor do others with
// generated columns, which the stream may lack. The columns are in the order of the index.
const keySQL = `SELECT i.indisprimary, NOT i.indimmediate, array_agg(a.attname::text ORDER BY k.n)
 FROM pg_catalog.pg_index i JOIN pg_catalog.pg_class c ON c.oid = i.indexrelid
 CROSS JOIN LATERAL unnest(i.indkey::int2[]) WITH ORDINALITY k(attnum, n)
 JOIN pg_catalog.pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = k.attnum
 WHERE i.indrelid = $1 AND i.indisunique AND i.indisvalid AND i.indpred IS NULL AND i.indexprs IS NULL AND k.n <= i.indnkeyatts
 GROUP BY i.indexrelid, i.indisprimary, i.indimmediate, i.indisreplident, c.relname
 HAVING i.indisprimary OR i.indisreplident OR bool_and(a.attgenerated = '') ORDER BY i.indisprimary DESC, i.indisreplident DESC, c.relname LIMIT 1`

// partitionsSQL lists the partitions of table $1 whose replica identity differs from that of the table
// and is not FULL.
const partitionsSQL = `SELECT format('%I.%I', n.nspname, c.relname) FROM pg_catalog.pg_class r CROSS JOIN LATERAL pg_catalog.pg_partition_tree(r.oid) p
 JOIN pg_catalog.pg_class c ON c.oid = p.relid JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
 WHERE r.oid = $1 AND r.relkind = 'p' AND p.isleaf AND c.relreplident NOT IN (r.relreplident, 'f') ORDER BY 1`

// Load reads a table from the catalog.
func Load(ctx context.Context, conn *pgx.Conn, id uint32) (*CatalogTable, error) {
	t := &CatalogTable{}
	var err error
	if t.Columns, err = types.LoadColumns(ctx, query(conn), id); err != nil {
		return nil, err
	}
	err = conn.QueryRow(ctx, keySQL, id).Scan(&t.Primary, &t.deferredKey, &t.key)
	t.deferrable = t.Primary && t.deferredKey
	if err != nil && err != pgx.ErrNoRows {
		return nil, postgres.Wrap("read key", err)
	}
	rows, err := conn.Query(ctx, partitionsSQL, id)
	if err == nil {
		t.partitions, err = pgx.CollectRows(rows, pgx.RowTo[string])
	}
	return t, postgres.Wrap("read partitions", err)
}

// query adapts a connection to the interface of package types.
func query(conn *pgx.Conn) types.Query {
	return func(ctx context.Context, sql string, args ...any) (types.Rows, error) {
		return conn.Query(ctx, sql, args...)
	}
}

// LoadTypes reads the types of the database.
func LoadTypes(ctx context.Context, conn *pgx.Conn) (*types.Catalog, error) {
	c, err := types.Load(ctx, query(conn))
	if err != nil {
		return nil, fmt.Errorf("read catalog: %w", err)
	}
	return c, nil
}

// lacks reports whether the relation message has a column that the catalog does not have yet.
func (t *CatalogTable) lacks(r *Relation) bool {
	return slices.ContainsFunc(r.Columns, func(c RelationColumn) bool {
		return !slices.ContainsFunc(t.Columns, func(k types.Column) bool { return k.Name == c.Name && k.Type == c.Type })
	})
}

// awaitVisible waits until a transaction has become visible to others, for at most visibilityTimeout. Until then the
// transaction holds a lock on its own ID.
func awaitVisible(ctx context.Context, conn *pgx.Conn, xid uint32) error {
	for waited := time.Duration(0); ; waited += visibilityPoll {
		var open bool
		err := conn.QueryRow(ctx, "SELECT EXISTS (SELECT FROM pg_catalog.pg_locks WHERE locktype = 'transactionid' AND transactionid::text = $1)", fmt.Sprint(xid)).Scan(&open)
		if err != nil || !open || waited >= visibilityTimeout {
			return postgres.Wrap("check whether transaction has ended", err)
		}
		if !backoff.Wait(ctx, visibilityPoll) {
			return ctx.Err()
		}
	}
}
