// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"context"
	"fmt"
	"strconv"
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
	p.createSQL = p.survey.AsStarted()
	return nil
}

// tableFacts describes a table or a partitioned table.
type tableFacts struct {
	OID               uint32
	Schema, Name      string
	Kind, Persistence string // relkind, relpersistence
	Leaf              bool   // whether it is a partition
	Root              uint32 // the OID of its partition root, 0 for none
	Identity          string // relreplident: d, n, f, i
	Owned             bool   // whether the user counts as owner
	MayUse, MayRead   bool   // USAGE on the schema, SELECT on the table
	Hidden            bool   // whether row security would hide rows from the user
	Policies          []string
	Toasted           bool // whether its TOAST table has rows
	Primary           []string
	Deferrable        bool     // whether the primary key is deferrable, and so cannot be the replica identity
	IdentityIndex     []string // columns of the index that is the replica identity
	Candidate         string   // a unique index that could be the replica identity, "" for none
	CandidateColumns  []string
	Published         bool // whether it is in the publication once the task has started
	ColumnList        []string
	FilterColumns     []string // columns that the row filter uses
	Columns           []columnFacts

	Captured bool                  // whether the filters match it
	wanted   settings.IdentityRule // from replica.identity.autoset.values
}

type columnFacts struct {
	Name, Type string
	Readable   bool   // SELECT on the column
	Generated  string // attgenerated, from version 12 on: s is stored, v virtual, "" neither
}

func (t *tableFacts) name() postgres.TableName {
	return postgres.TableName{Schema: t.Schema, Table: t.Name}
}

// hidden names the table and the row security policies that hide rows of it.
func (t *tableFacts) hidden() string {
	if len(t.Policies) == 0 {
		return t.name().String() + " (no policy lets any through)"
	}
	return t.name().String() + " (by " + server.Listed(t.Policies) + ")"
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

const catalogSQL = `SELECT c.oid AS oid, n.nspname::text AS schema, c.relname::text AS name, c.relkind::text AS kind, c.relpersistence::text AS persistence,
 c.relispartition AS leaf, %[2]s AS root, c.relreplident::text AS identity, pg_catalog.pg_has_role(c.relowner, 'USAGE') AS owned,
 coalesce(pg_catalog.has_schema_privilege(n.oid, 'USAGE'), true) AS may_use, coalesce(pg_catalog.has_table_privilege(c.oid, 'SELECT'), true) AS may_read,
 pg_catalog.row_security_active(c.oid) AS hidden,
 (SELECT array_agg(y.polname::text ORDER BY y.polname) FROM pg_catalog.pg_policy y WHERE y.polrelid = c.oid) AS policies,
 c.reltoastrelid <> 0 AND coalesce(pg_catalog.pg_relation_size(c.reltoastrelid), 0) > 0 AS toasted,
 (SELECT ` + indexColumns + ` FROM pg_catalog.pg_index i WHERE i.indrelid = c.oid AND i.indisprimary) AS primary,
 EXISTS (SELECT FROM pg_catalog.pg_index i WHERE i.indrelid = c.oid AND i.indisprimary AND NOT i.indimmediate) AS deferrable,
 (SELECT ` + indexColumns + ` FROM pg_catalog.pg_index i WHERE i.indrelid = c.oid AND i.indisreplident) AS identity_index,
 coalesce(u.name, '') AS candidate, u.columns AS candidate_columns, coalesce(r.there, false) AS published, r.list AS column_list, r.filter AS filter_columns
 FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
 LEFT JOIN LATERAL (SELECT x.relname::text AS name, ` + indexColumns + ` AS columns
  FROM pg_catalog.pg_index i JOIN pg_catalog.pg_class x ON x.oid = i.indexrelid
  WHERE i.indrelid = c.oid AND i.indisunique AND i.indimmediate AND i.indisvalid AND i.indpred IS NULL AND i.indexprs IS NULL
  AND NOT EXISTS (SELECT FROM unnest(i.indkey::int2[]) k JOIN pg_catalog.pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = k WHERE NOT a.attnotnull)
  ORDER BY i.indisprimary DESC, x.relname LIMIT 1) u ON true
 LEFT JOIN LATERAL (%[1]s) r ON true
 WHERE c.relkind IN ('r', 'p') AND c.relpersistence IN ('p', 'u') AND n.nspname <> ALL ('{pg_catalog,information_schema,pg_toast}')
 ORDER BY n.nspname COLLATE "C", c.relname COLLATE "C"`

// The columns of a row filter are parsed from its expression tree: the server offers no other way.
const publishedSQL15 = `SELECT true AS there, (SELECT array_agg(a.attname::text ORDER BY a.attnum) FROM pg_catalog.pg_attribute a
 WHERE a.attrelid = c.oid AND a.attnum = ANY (pr.prattrs::int2[])) AS list,
 (SELECT array_agg(DISTINCT a.attname::text) FROM pg_catalog.regexp_matches(pr.prqual::text, ':varattno (\d+)', 'g') m
  JOIN pg_catalog.pg_attribute a ON a.attrelid = c.oid AND a.attnum = m[1]::int2) AS filter
 FROM pg_catalog.pg_publication_rel pr JOIN pg_catalog.pg_publication p ON p.oid = pr.prpubid WHERE pr.prrelid = c.oid AND p.pubname = `

const publishedSQL = `SELECT true AS there, NULL::text[] AS list, NULL::text[] AS filter
 FROM pg_catalog.pg_publication_rel pr JOIN pg_catalog.pg_publication p ON p.oid = pr.prpubid WHERE pr.prrelid = c.oid AND p.pubname = `

const columnsSQL = `SELECT a.attrelid AS oid, a.attname::text AS name, t.typname::text AS type,
 coalesce(pg_catalog.has_column_privilege(a.attrelid, a.attnum, 'SELECT'), true) AS readable,
 coalesce(pg_catalog.to_jsonb(a) ->> 'attgenerated', '') AS generated FROM pg_catalog.pg_attribute a
 JOIN pg_catalog.pg_type t ON t.oid = a.atttypid WHERE a.attnum > 0 AND NOT a.attisdropped AND a.attrelid = ANY ($1) ORDER BY a.attrelid, a.attnum`

func (p *inspection) loadTables(ctx context.Context, conn *pgx.Conn) error {
	published, root := publishedSQL, "0::oid"
	if p.server.Version >= 150000 {
		published = publishedSQL15
	}
	if p.server.Version >= 120000 {
		root = "CASE WHEN c.relispartition THEN pg_catalog.pg_partition_root(c.oid)::oid ELSE 0::oid END"
	}
	name := postgres.QuoteLiteral(p.s.Publication.Name)
	sql := fmt.Sprintf(catalogSQL, published+name, root)
	if p.server.Version < 110000 {
		sql = strings.ReplaceAll(sql, "indnkeyatts", "indnatts")
	}
	tables, err := postgres.Many[tableFacts](ctx, conn, sql)
	if err != nil {
		return err
	}
	for i := range tables {
		t := &tables[i]
		t.Published = p.survey.Publishes(t.OID) != 0
		t.Captured = p.s.Filter.Table(t.Schema, t.Name)
		if rule, err := p.s.Publication.Identity(t.Schema, t.Name); err != nil {
			p.fatal(err.Error(), "the replica identity of the table cannot be determined", "")
		} else if rule != nil {
			t.wanted = *rule
		}
		p.tables = append(p.tables, t)
	}
	return p.loadColumns(ctx, conn)
}

func (p *inspection) loadColumns(ctx context.Context, conn *pgx.Conn) error {
	byOID := map[uint32]*tableFacts{}
	list := "{"
	for _, t := range p.tables {
		if !t.Captured {
			continue
		}
		if len(byOID) > 0 {
			list += ","
		}
		byOID[t.OID] = t
		list += strconv.FormatUint(uint64(t.OID), 10)
	}
	type row struct {
		OID        uint32
		Name, Type string
		Readable   bool
		Generated  string
	}
	columns, err := postgres.Many[row](ctx, conn, columnsSQL, list+"}")
	for _, c := range columns {
		t := byOID[c.OID]
		t.Columns = append(t.Columns, columnFacts{c.Name, c.Type, c.Readable, c.Generated})
	}
	return err
}
