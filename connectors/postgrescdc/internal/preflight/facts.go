// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/coverage"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres"
)

// serverFacts describes the server and the connector's user.
type serverFacts struct {
	Version  int // server_version_num
	Release  string
	WALLevel string
	// EffectiveWAL is effective_wal_level, "" before version 19. From 19 on, the first logical
	// slot enables logical decoding on a server with wal_level=replica.
	EffectiveWAL     string
	Standby          bool
	MaxSlots         int
	Slots            int
	MaxSenders       int
	Senders          int
	User             string
	Superuser        bool
	Replication      bool // by attribute, or by the role of a managed service
	BypassRLS        bool
	MayCreate        bool  // CREATE on the database
	Timeout          int64 // wal_sender_timeout in milliseconds, 0 for none
	Managed          bool  // whether the role rds_replication exists
	PID              int64
	Feedback         bool   // hot_standby_feedback
	StandbyWait      string // synchronized_standby_slots, from version 17 on
	InactiveStandbys string // the slots among them that no standby uses
	IdleLimit        int64  // idle_replication_slot_timeout in seconds, from version 18 on; 0 for none
	// Plugins is output_plugin_libraries; nil if the server does not have the setting, or the user may not read it.
	Plugins   *string
	ConnLimit int // the connection limit of the user, -1 for none
	// LocksEach (max_locks_per_transaction) times LockHolders is the minimum number of table and
	// index locks that the server's lock table can hold.
	LocksEach, LockHolders int
}

const serverSQL = `SELECT current_setting('server_version_num')::int AS version, current_setting('server_version') AS release,
 current_setting('wal_level') AS wal_level, coalesce(current_setting('effective_wal_level', true), '') AS effective_wal, pg_catalog.pg_is_in_recovery() AS standby,
 current_setting('max_replication_slots')::int AS max_slots, (SELECT count(*) FROM pg_catalog.pg_replication_slots)::int AS slots,
 current_setting('max_wal_senders')::int AS max_senders,
 (SELECT count(*) FROM pg_catalog.pg_stat_activity WHERE backend_type = 'walsender')::int AS senders,
 current_user::text AS "user", r.rolsuper AS superuser,
 r.rolsuper OR r.rolreplication OR coalesce((SELECT pg_catalog.pg_has_role(m.oid, 'MEMBER') FROM pg_catalog.pg_roles m WHERE m.rolname = 'rds_replication'), false) AS replication,
 r.rolsuper OR r.rolbypassrls AS bypass_rls, pg_catalog.has_database_privilege(current_database(), 'CREATE') AS may_create,
 (SELECT setting::bigint FROM pg_catalog.pg_settings WHERE name = 'wal_sender_timeout') AS timeout,
 EXISTS (SELECT FROM pg_catalog.pg_roles m WHERE m.rolname = 'rds_replication') AS managed, pg_catalog.pg_backend_pid()::bigint AS pid,
 current_setting('hot_standby_feedback')::bool AS feedback, coalesce(current_setting('synchronized_standby_slots', true), '') AS standby_wait,
 coalesce((SELECT setting::bigint FROM pg_catalog.pg_settings WHERE name = 'idle_replication_slot_timeout'), 0) AS idle_limit, r.rolconnlimit AS conn_limit, (` + server.InactiveStandbysSQL + `) AS inactive_standbys,
 (SELECT setting FROM pg_catalog.pg_settings WHERE name = 'output_plugin_libraries') AS plugins,
 current_setting('max_locks_per_transaction')::int AS locks_each, current_setting('max_connections')::int + current_setting('max_prepared_transactions')::int AS lock_holders
 FROM pg_catalog.pg_roles r WHERE r.rolname = current_user`

// blocker is a transaction that holds up the creation of a slot.
type blocker struct {
	What string // the session or prepared transaction
	SQL  string // the statement that ends it
}

const blockersSQL = `SELECT format('session %%s of user %%s on database %%s', pid, usename, datname) AS what, format('SELECT pg_terminate_backend(%%s);', pid) AS sql
 FROM pg_catalog.pg_stat_activity WHERE backend_xid IS NOT NULL AND pid <> pg_catalog.pg_backend_pid() AND xact_start <= now() - interval '%[1]d seconds'
 UNION ALL SELECT format('prepared transaction %%s on database %%s', gid, database), format('ROLLBACK PREPARED %%L;', gid) FROM pg_catalog.pg_prepared_xacts
 WHERE prepared <= now() - interval '%[1]d seconds'`

// blockerAge is the age, in seconds, from which on an open transaction is reported.
const blockerAge = 10

// inspect queries the server for everything that the checks need. The number of queries is fixed.
func inspect(ctx context.Context, conn *pgx.Conn, s *settings.Settings) (*inspection, error) {
	p := &inspection{s: s}
	var err error
	if p.server, err = postgres.One[serverFacts](ctx, conn, serverSQL); err != nil {
		return nil, postgres.Wrap("inspect server", err)
	}
	if p.server.Version < oldestServer {
		return p, nil // the queries that follow need its catalogs
	}
	if p.slot, err = server.FindSlot(ctx, conn.PgConn(), s.Slot.Name); err != nil {
		return nil, err
	}
	if p.blockers, err = postgres.Many[blocker](ctx, conn, fmt.Sprintf(blockersSQL, blockerAge)); err != nil {
		return nil, postgres.Wrap("list running transactions", err)
	}
	if err := p.loadPublication(ctx, conn); err != nil {
		return nil, postgres.Wrap("inspect publication", err)
	}
	if p.pooled(conn) {
		p.findings = append(p.findings, Finding{Note: true, What: "there is a connection pooler between the connector and the server",
			Why: "it must pass replication connections, and give each client a session of its own. If it does not, " + postgres.PoolerAdvice})
	}
	if err := p.loadTables(ctx, conn); err != nil {
		return nil, postgres.Wrap("inspect tables", err)
	}
	return p, postgres.Wrap("inspect generated columns", p.loadGenerated(ctx, conn))
}

// pooled reports whether another backend process answers than the one announced when connecting.
func (p *inspection) pooled(conn *pgx.Conn) bool { return int64(conn.PgConn().PID()) != p.server.PID }

func (p *inspection) loadPublication(ctx context.Context, conn *pgx.Conn) (err error) {
	if p.publication, err = server.FindPublication(ctx, conn, p.s.Publication.Name); err != nil {
		return err
	}
	if p.survey, err = coverage.Take(ctx, p.s, conn); err != nil {
		return err
	}
	before := p.survey.Facts()
	p.createSQL = p.survey.AsStarted()
	for _, f := range before {
		p.tables = append(p.tables, &tableFacts{Facts: f, Published: p.survey.Publishes(f.ID) != 0})
	}
	return nil
}

// tableFacts adds privileges, columns and keys to what the survey knows about a table. Only selected or published tables have them.
type tableFacts struct {
	coverage.Facts  `db:"-"`
	OID             uint32
	Published       bool // whether it is in the publication once the task has started
	MayUse, MayRead bool // USAGE on the schema, SELECT on the table
	Hidden          bool // whether row security would hide rows from the user
	Policies        []string
	Toasted         bool // whether its TOAST table has rows
	PrimaryKey      []string
	IdentityIndex   []string // columns of the index that is the replica identity, or that wanted names
	ColumnList      []string
	FilterColumns   []string // columns that the row filter uses
	Columns         []columnFacts

	wanted settings.IdentityRule // from replica.identity.autoset.values
}

type columnFacts struct {
	OID        uint32 // of the table
	Name, Type string
	Readable   bool   // SELECT on the column
	Generated  string // attgenerated, from version 12 on: s is stored, v virtual, "" neither
}

// hidden names the table and the row security policies that hide rows of it.
func (t *tableFacts) hidden() string {
	if len(t.Policies) == 0 {
		return t.Name.String() + " (no policy lets any through)"
	}
	return t.Name.String() + " (by " + server.Listed(t.Policies) + ")"
}

func (t *tableFacts) columnNames() []string {
	names := make([]string, len(t.Columns))
	for i, c := range t.Columns {
		names[i] = c.Name
	}
	return names
}

// indexColumns are the columns of an index in its order.
const indexColumns = `(SELECT array_agg(a.attname::text ORDER BY k.n) FROM unnest(i.indkey::int2[]) WITH ORDINALITY k(attnum, n)
 JOIN pg_catalog.pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = k.attnum WHERE k.n <= i.indnkeyatts)`

// catalogSQL describes the tables with the OIDs $1. $2 has for each the index that is to become its replica identity.
const catalogSQL = `SELECT c.oid AS oid,
 coalesce(pg_catalog.has_schema_privilege(c.relnamespace, 'USAGE'), true) AS may_use, coalesce(pg_catalog.has_table_privilege(c.oid, 'SELECT'), true) AS may_read,
 pg_catalog.row_security_active(c.oid) AS hidden,
 (SELECT array_agg(y.polname::text ORDER BY y.polname) FROM pg_catalog.pg_policy y WHERE y.polrelid = c.oid) AS policies,
 c.reltoastrelid <> 0 AND coalesce(pg_catalog.pg_relation_size(c.reltoastrelid), 0) > 0 AS toasted,
 (SELECT ` + indexColumns + ` FROM pg_catalog.pg_index i WHERE i.indrelid = c.oid AND i.indisprimary) AS primary_key,
 (SELECT ` + indexColumns + ` FROM pg_catalog.pg_index i JOIN pg_catalog.pg_class x ON x.oid = i.indexrelid
  WHERE i.indrelid = c.oid AND (x.relname = w.index OR w.index = '' AND i.indisreplident)) AS identity_index,
 r.list AS column_list, r.filter AS filter_columns
 FROM unnest($1::oid[], $2::text[]) w(id, index) JOIN pg_catalog.pg_class c ON c.oid = w.id LEFT JOIN LATERAL (%s) r ON true`

// The columns of a row filter are parsed from its expression tree: the server offers no other way.
const publishedSQL15 = `SELECT (SELECT array_agg(a.attname::text ORDER BY a.attnum) FROM pg_catalog.pg_attribute a
 WHERE a.attrelid = c.oid AND a.attnum = ANY (pr.prattrs::int2[])) AS list,
 (SELECT array_agg(DISTINCT a.attname::text) FROM pg_catalog.regexp_matches(pr.prqual::text, ':varattno (\d+)', 'g') m
  JOIN pg_catalog.pg_attribute a ON a.attrelid = c.oid AND a.attnum = m[1]::int2) AS filter
 FROM pg_catalog.pg_publication_rel pr JOIN pg_catalog.pg_publication p ON p.oid = pr.prpubid WHERE pr.prrelid = c.oid AND p.pubname = `

const publishedSQL = `SELECT NULL::text[] AS list, NULL::text[] AS filter`

const columnsSQL = `SELECT a.attrelid AS oid, a.attname::text AS name, t.typname::text AS type,
 coalesce(pg_catalog.has_column_privilege(a.attrelid, a.attnum, 'SELECT'), true) AS readable,
 coalesce(pg_catalog.to_jsonb(a) ->> 'attgenerated', '') AS generated FROM pg_catalog.pg_attribute a
 JOIN pg_catalog.pg_type t ON t.oid = a.atttypid WHERE a.attnum > 0 AND NOT a.attisdropped AND a.attrelid = ANY ($1) ORDER BY a.attrelid, a.attnum`

func (p *inspection) loadTables(ctx context.Context, conn *pgx.Conn) error {
	ids, indexes, byOID := []uint32{}, []string{}, map[uint32]*tableFacts{}
	for _, t := range p.tables {
		if rule, err := p.s.Publication.Identity(t.Name.Schema, t.Name.Table); err != nil {
			p.fatal(err.Error(), "the replica identity of the table cannot be determined", "")
		} else if rule != nil {
			t.wanted = *rule
		}
		if t.Selected || t.Published {
			ids, indexes, byOID[t.ID] = append(ids, t.ID), append(indexes, t.wanted.Index), t
		}
	}
	published := publishedSQL
	if p.server.Version >= 150000 {
		published = publishedSQL15 + postgres.QuoteLiteral(p.s.Publication.Name)
	}
	sql := fmt.Sprintf(catalogSQL, published)
	if p.server.Version < 110000 {
		sql = strings.ReplaceAll(sql, "indnkeyatts", "indnatts")
	}
	found, err := postgres.Many[tableFacts](ctx, conn, sql, ids, indexes)
	if err != nil {
		return err
	}
	for _, f := range found {
		t := byOID[f.OID]
		f.Facts, f.Published, f.wanted = t.Facts, t.Published, t.wanted
		*t = f
	}
	p.tables = slices.DeleteFunc(p.tables, func(t *tableFacts) bool { return byOID[t.ID] != nil && t.OID == 0 }) // dropped since the survey
	columns, err := postgres.Many[columnFacts](ctx, conn, columnsSQL, ids)
	for _, c := range columns {
		byOID[c.OID].Columns = append(byOID[c.OID].Columns, c)
	}
	return err
}
