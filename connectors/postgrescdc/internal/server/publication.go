// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
)

// CapturedTable is a table that the filters include, as described by the catalog.
type CapturedTable struct {
	ID   uint32
	Name settings.TableName
	// Kind is r for a table and p for a partitioned table; Leaf is set for a partition.
	Kind byte
	Leaf bool
	// unlogged is set if the table can be read but writes no changes to the WAL.
	unlogged bool
	// Pages and Rows are estimates of the server.
	Pages, Rows int64
	// Identity is the replica identity: d, n, f or i.
	Identity byte
	// LastColumn is the highest attribute number.
	LastColumn int
}

// Is reports whether both are the same table, even if it has been renamed.
func (t CapturedTable) Is(o CapturedTable) bool { return t.ID == o.ID }

// Source returns the FROM clause for the rows that are streamed under the table's name. Tables that
// inherit from it are excluded.
func (t CapturedTable) Source() string {
	if t.Kind == 'p' {
		return t.Name.SQL()
	}
	return "ONLY " + t.Name.SQL()
}

const tablesSQL = `SELECT c.oid, n.nspname, c.relname, c.relkind, c.relispartition, c.relreplident,
 pg_catalog.pg_relation_size(c.oid) / pg_catalog.current_setting('block_size')::int, c.reltuples::bigint, c.relpersistence = 'u', c.relnatts
 FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
 WHERE c.relkind IN ('r', 'p') AND (c.relpersistence = 'p' OR c.relpersistence = 'u' AND NOT pg_catalog.pg_is_in_recovery()) ORDER BY n.nspname COLLATE "C", c.relname COLLATE "C"`

// CapturedTables returns the captured tables, sorted by name. Unlogged tables are missing on a
// standby, which cannot read them.
func CapturedTables(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn) ([]CapturedTable, error) {
	rows, err := RowsOf(ctx, conn, tablesSQL)
	if err != nil {
		return nil, fmt.Errorf("list tables: %w", err)
	}
	var out []CapturedTable
	for _, r := range rows {
		t := CapturedTable{
			ID: uint32(r.Number(0)), Name: settings.TableName{Schema: r.Text(1), Table: r.Text(2)}, Kind: r[3][0], Leaf: r.flag(4),
			Identity: r[5][0], Pages: r.Number(6), Rows: r.Number(7), unlogged: r.flag(8), LastColumn: int(r.Number(9)),
		}
		if s.Filter.Table(t.Name.Schema, t.Name.Table) {
			out = append(out, t)
		}
	}
	return out, nil
}

// logged returns the tables that can be published.
func logged(tables []CapturedTable) []CapturedTable {
	return slices.DeleteFunc(slices.Clone(tables), func(t CapturedTable) bool { return t.unlogged })
}

// createPublication creates the publication, empty or FOR ALL TABLES. Its comment allows connectors
// to alter it.
func createPublication(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn, log *slog.Logger, generated bool) error {
	name := settings.QuoteIdent(s.Publication.Name)
	sql := "CREATE PUBLICATION " + name
	if s.Publication.Autocreate == "all_tables" {
		sql += " FOR ALL TABLES"
	}
	sql += PublicationOptions(s, Major(conn), generated)
	if err := Run(ctx, conn, sql+"; "+CreatedSQL(s.Publication.Name)); err != nil { // one transaction
		return fmt.Errorf("create publication with %q: %w", sql, err)
	}
	log.Info("publication created", "publication", s.Publication.Name, "mode", s.Publication.Autocreate)
	return nil
}

// PublishGeneratedOption publishes stored generated columns, from version 18 on.
const PublishGeneratedOption = "publish_generated_columns = stored"

// PublicationOptions exclude operations that the connector would drop.
func PublicationOptions(s *settings.Settings, major int, generated bool) string {
	sql := " WITH (publish = " + settings.QuoteLiteral(strings.Join(publishedVerbs(s, nil, major), ", "))
	if s.Publication.ViaRoot && major >= 13 {
		sql += ", publish_via_partition_root = true"
	}
	if generated {
		sql += ", " + PublishGeneratedOption
	}
	return sql + ")"
}

// publishedVerbs returns the operations that the connector needs and those that pub already has;
// pub may be nil.
func publishedVerbs(s *settings.Settings, pub *Publication, major int) []string {
	var verbs []string
	for _, o := range Operations {
		if (!s.Filter.Skips(o.Op) || pub != nil && o.In(pub)) && (o.Op != 't' || major >= 11) {
			verbs = append(verbs, o.Verb)
		}
	}
	return verbs
}

// TableList returns quoted table names, separated by commas.
func TableList(tables []CapturedTable) string {
	names := make([]string, len(tables))
	for i, t := range tables {
		names[i] = t.Name.SQL()
	}
	return strings.Join(names, ", ")
}

// TablesPerStatement limits the tables that one statement adds to a publication. The server holds a
// lock on each until the statement ends, and its lock table has room for a few thousand.
const TablesPerStatement = 500

// AddTablesSQL returns the statements that users run to add tables, in chunks of
// TablesPerStatement.
func AddTablesSQL(publication string, tables []string) string {
	var sql []string
	for some := range slices.Chunk(tables, TablesPerStatement) {
		sql = append(sql, "ALTER PUBLICATION "+settings.QuoteIdent(publication)+" ADD TABLE "+strings.Join(some, ", ")+";")
	}
	return strings.Join(sql, "\n")
}

// changePublication adds or drops tables; verb is ADD or DROP.
func changePublication(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn, log *slog.Logger, verb string, tables []CapturedTable) error {
	for some := range slices.Chunk(tables, TablesPerStatement) {
		sql := "ALTER PUBLICATION " + settings.QuoteIdent(s.Publication.Name) + " " + verb + " TABLE " + TableList(some)
		if err := Run(ctx, conn, sql); err != nil {
			return fmt.Errorf("change publication with %q: %w%s", ShortSQL(sql), err, lockAdvice(err))
		}
		log.Info("publication altered", "publication", s.Publication.Name, "verb", verb, "tables", ShortSQL(TableList(some)))
	}
	return nil
}

// AddToPublication adds a table unless it is already published. Other connectors may add it
// concurrently.
func AddToPublication(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn, log *slog.Logger, t CapturedTable) error {
	for try := 0; ; try++ {
		there, err := Scalar(ctx, conn, fmt.Sprintf("SELECT EXISTS (SELECT FROM pg_catalog.pg_publication_rel r JOIN pg_catalog.pg_publication p ON p.oid = r.prpubid WHERE p.pubname = %s AND r.prrelid = %d)",
			settings.QuoteLiteral(s.Publication.Name), t.ID))
		if err != nil || there == "t" {
			return Wrap("look up tables of the publication", err)
		}
		if err := changePublication(ctx, s, conn, log, "ADD", []CapturedTable{t}); !alteredByOthers(err) || try == maxAttempts {
			return err
		}
	}
}

// OutOfMemory is the SQLSTATE of a full lock table, among others.
const OutOfMemory = "53200"

func lockAdvice(err error) string {
	if Code(err) != OutOfMemory {
		return ""
	}
	return "; raise max_locks_per_transaction, or set publication.autocreate.mode=all_tables, which does not lock tables"
}

// MaxSQLLength limits the length of statements in errors and logs, in bytes.
const MaxSQLLength = 4000

// ShortSQL truncates a statement to MaxSQLLength.
func ShortSQL(sql string) string {
	if len(sql) <= MaxSQLLength {
		return sql
	}
	end := strings.LastIndexByte(sql[:MaxSQLLength], ' ')
	if end < 0 {
		end = MaxSQLLength
	}
	return fmt.Sprintf("%s … (%d bytes in all)", strings.ToValidUTF8(sql[:end], ""), len(sql))
}

// ShortAdvice is ShortSQL for statements that users are to run.
func ShortAdvice(sql string) string {
	if len(sql) <= MaxSQLLength {
		return sql
	}
	return ShortSQL(sql) + "; connectd doctor prints the full statement"
}

// setIdentities sets the replica identities that replica.identity.autoset.values requests.
func setIdentities(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn, log *slog.Logger, tables []CapturedTable) error {
	for _, t := range logged(tables) {
		rule, err := s.Publication.Identity(t.Name.Schema, t.Name.Table)
		if err != nil {
			return err
		}
		if rule == nil || rule.Identity != "INDEX" && identityLetters[rule.Identity] == t.Identity {
			continue
		}
		sql := "ALTER TABLE " + t.Name.SQL() + " REPLICA IDENTITY " + rule.Identity
		if rule.Identity == "INDEX" {
			sql = "ALTER TABLE " + t.Name.SQL() + " REPLICA IDENTITY USING INDEX " + settings.QuoteIdent(rule.Index)
		}
		if err := Run(ctx, conn, sql); err != nil {
			return fmt.Errorf("set replica identity with %q: %w", sql, err)
		}
		log.Info("replica identity set", "table", t.Name.String(), "identity", rule.Identity)
	}
	return nil
}

var identityLetters = map[string]byte{"DEFAULT": 'd', "NOTHING": 'n', "FULL": 'f'}
