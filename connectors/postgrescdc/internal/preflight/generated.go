// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"context"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
)

// withoutGeneratedSQL lists, per table, the publications that publish its updates or deletes but lack some of
// its stored generated columns.
const withoutGeneratedSQL = `SELECT c.oid, pt.pubname::text AS publication FROM pg_catalog.pg_publication_tables pt
 JOIN pg_catalog.pg_publication p ON p.pubname = pt.pubname JOIN pg_catalog.pg_namespace n ON n.nspname = pt.schemaname
 JOIN pg_catalog.pg_class c ON c.relnamespace = n.oid AND c.relname = pt.tablename WHERE (p.pubupdate OR p.pubdelete)
 AND EXISTS (SELECT FROM pg_catalog.pg_attribute a WHERE a.attrelid = c.oid AND a.attgenerated = 's' AND NOT a.attisdropped AND a.attname <> ALL (pt.attnames))
 ORDER BY pt.pubname`

// loadGenerated finds publications that lack generated columns: from version 18 on, UPDATE and DELETE fail if the
// replica identity has these.
func (p *inspection) loadGenerated(ctx context.Context, conn *pgx.Conn) error {
	if p.server.Version < server.GeneratedSince*10000 {
		return nil
	}
	type row struct {
		OID         uint32
		Publication string
	}
	found, err := postgres.Many[row](ctx, conn, withoutGeneratedSQL)
	p.withoutGenerated = map[uint32][]string{}
	for _, r := range found {
		p.withoutGenerated[r.OID] = append(p.withoutGenerated[r.OID], r.Publication)
	}
	return err
}

// extendsPublication reports whether the connector itself adds missing tables and operations to its
// publication.
func (p *inspection) extendsPublication() bool {
	return p.s.Publication.Autocreate != "disabled" && (p.publication == nil || p.publication.Managed() && p.publication.Owned)
}

// checkGeneratedIdentities finds tables whose replica identity has generated columns, so that UPDATE and
// DELETE fail in the application, now or as soon as the tables are published.
func (p *inspection) checkGeneratedIdentities() {
	if !p.publishesChanges() {
		return
	}
	const why = "while the table is published, every UPDATE and DELETE of it fails in the application: replica identity must not contain unpublished generated columns"
	var stored []string
	for _, t := range p.tables {
		if t.Published && t.ColumnList == nil && t.Stored {
			stored = append(stored, t.Name.String())
		}
	}
	if len(stored) > 0 && !p.extendsPublication() && (p.publication == nil || !p.publication.Generated) {
		p.findings = append(p.findings, Finding{
			What: "the publication " + p.s.Publication.Name + " lacks generated columns of the replica identity of " + server.Listed(stored), Why: why,
			SQL: generatedSQL(p.s.Publication.Name),
		})
	}
}

func generatedSQL(publication string) string {
	return "ALTER PUBLICATION " + postgres.QuoteIdent(publication) + " SET (" + server.PublishGeneratedOption + ");"
}

// fullIdentitySQL returns the SQL that sets REPLICA IDENTITY FULL without breaking the application's
// updates: it first adds stored generated columns to the publications. A published table with virtual
// generated columns must not have that identity: for it, the result is an SQL comment that says so.
func (p *inspection) fullIdentitySQL(t *tableFacts) string {
	var sql []string
	if p.server.Version >= server.GeneratedSince*10000 {
		has := func(kind string) bool {
			return slices.ContainsFunc(t.Columns, func(c columnFacts) bool { return c.Generated == kind })
		}
		if has("v") {
			return "-- " + t.Name.SQL() + " must not have REPLICA IDENTITY FULL: with its virtual generated column every UPDATE and DELETE would fail"
		}
		publications := p.withoutGenerated[t.OID]
		if own := p.s.Publication.Name; has("s") && p.start != nil && !slices.Contains(publications, own) && (p.publication == nil || !p.publication.Generated) {
			publications = append(slices.Clone(publications), own) // the start creates it, or adds the table
		}
		for _, name := range publications {
			sql = append(sql, generatedSQL(name))
		}
	}
	return strings.Join(append(sql, "ALTER TABLE "+t.Name.SQL()+" REPLICA IDENTITY FULL;"), "\n")
}
