// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres/pgtest"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

// ground is a database, a role, and names of a slot and a publication for one test.
type ground struct {
	srv                  *pgtest.Server
	db, role, slot, name string
}

// newGround creates a role with these attributes. Tests that run sequentially can share the
// database: it is emptied at the end.
func newGround(t *testing.T, srv *pgtest.Server, db, attributes string) *ground {
	t.Helper()
	g := &ground{srv: srv, db: db, role: pgtest.Name(t, "role"), slot: pgtest.Name(t, "slot"), name: "pub"}
	srv.MustExec(t, db, "CREATE ROLE "+g.role+" LOGIN PASSWORD 'role' "+attributes)
	t.Cleanup(func() {
		srv.MustExec(t, db, `DROP PUBLICATION IF EXISTS pub; DROP SCHEMA IF EXISTS app CASCADE; DROP SCHEMA public CASCADE; CREATE SCHEMA public; GRANT USAGE ON SCHEMA public TO PUBLIC;
 SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = '`+g.slot+`'; DROP OWNED BY `+g.role+` CASCADE; DROP ROLE `+g.role)
	})
	return g
}

// fill replaces the placeholders of names in a text.
func (g *ground) fill(text string) string {
	return strings.NewReplacer("@role", g.role, "@db", g.db, "@slot", g.slot).Replace(text)
}

// props returns the properties of a connector on this ground. The user is the role, unless the
// pairs name another.
func (g *ground) props(t *testing.T, pairs ...string) map[string]string {
	t.Helper()
	at, err := pgx.ParseConfig(g.srv.URL(g.db))
	if err != nil {
		t.Fatal(err)
	}
	props := with("database.hostname", at.Host, "database.port", strconv.Itoa(int(at.Port)), "database.user", g.role, "database.password", "role",
		"database.dbname", g.db, "slot.name", g.slot, "publication.name", g.name)
	for i := 0; i < len(pairs); i += 2 {
		props[pairs[i]] = g.fill(pairs[i+1])
	}
	if props["database.user"] == "superuser" {
		props["database.user"], props["database.password"] = at.User, at.Password
	}
	return props
}

func (g *ground) settings(t *testing.T, pairs ...string) *settings.Settings {
	t.Helper()
	c, errs := settings.Declaration.Parse(g.props(t, pairs...))
	s, more := settings.Parse(c)
	if errs = append(errs, more...); len(errs) > 0 {
		t.Fatal(errs)
	}
	return s
}

func check(t *testing.T, s *settings.Settings) []Finding {
	t.Helper()
	conn, closeConn, err := open(t.Context(), s)
	if err != nil {
		t.Fatal(err)
	}
	defer closeConn()
	findings, err := Check(t.Context(), conn, s)
	if err != nil {
		t.Fatal(err)
	}
	return findings
}

// matching returns the first finding whose What contains text.
func matching(findings []Finding, text string) *Finding {
	for i := range findings {
		if strings.Contains(findings[i].What, text) {
			return &findings[i]
		}
	}
	return nil
}

// problem is a state of a server that preflight must find, and that the SQL of the finding must
// fix.
type problem struct {
	name       string
	since      int    // the first major version on which the setup can be
	attributes string // of the role; "" is REPLICATION
	setup      string // run by a superuser
	pairs      []string
	find       string // in What
	why        string // in Why
	fatal      bool
	noSQL      bool     // SQL alone cannot fix it
	works      string   // a statement that fails before the SQL has run, and works after it
	after      []string // settings that fix it where SQL cannot
}

// owned makes the role the owner of the tables that it captures.
const owned = "GRANT CREATE ON DATABASE @db TO @role; GRANT CREATE ON SCHEMA public TO @role; SET ROLE @role; "

var problems = []problem{
	{name: "replication", attributes: "NOREPLICATION", find: "lacks the REPLICATION attribute", fatal: true},
	{name: "read", setup: "CREATE SCHEMA app; CREATE TABLE app.a (id int PRIMARY KEY); CREATE TABLE public.b (id int PRIMARY KEY)",
		find: "may not read app, app.a, public.b", fatal: true},
	{name: "row security", setup: "CREATE TABLE a (id int PRIMARY KEY); GRANT SELECT ON a TO @role; ALTER TABLE a ENABLE ROW LEVEL SECURITY",
		find: "row security hides rows of public.a", fatal: true},
	{name: "create", setup: "CREATE TABLE a (id int PRIMARY KEY)", find: "may not create publications", fatal: true},
	{name: "ownership", setup: "CREATE TABLE a (id int PRIMARY KEY); GRANT CREATE ON DATABASE @db TO @role", find: "does not own public.a", fatal: true},
	{name: "publication missing", setup: "CREATE TABLE a (id int PRIMARY KEY)", pairs: []string{"publication.autocreate.mode", "disabled"}, find: "the publication pub does not exist", fatal: true},
	{name: "all tables without superuser", pairs: []string{"publication.autocreate.mode", "all_tables"}, find: "the user @role may not create it", fatal: true},
	{name: "publication lacks tables", setup: "CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY); CREATE PUBLICATION pub FOR TABLE a",
		pairs: []string{"publication.autocreate.mode", "disabled"}, find: "lacks public.b"},
	{name: "publication of another owner lacks tables", setup: "CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY); CREATE PUBLICATION pub FOR TABLE a",
		find: "lacks public.b", fatal: true},
	{name: "publication leaves out operations", setup: owned + "CREATE TABLE a (id int PRIMARY KEY); CREATE PUBLICATION pub FOR TABLE a WITH (publish = 'insert, truncate')",
		find: "does not publish update, delete"},
	{name: "publication leaves out truncate", setup: owned + "CREATE TABLE a (id int PRIMARY KEY); CREATE PUBLICATION pub FOR TABLE a WITH (publish = 'insert, update, delete')",
		pairs: []string{"skipped.operations", "none"}, find: "does not publish truncate"},
	{name: "partitions and their table", setup: owned + "CREATE TABLE a (id int PRIMARY KEY) PARTITION BY RANGE (id); CREATE TABLE a_1 PARTITION OF a FOR VALUES FROM (0) TO (10)",
		find: "get no changes in their own topics: public.a", noSQL: true, after: []string{"table.include.list", "public.a"}},
	{name: "unlogged", setup: owned + "CREATE UNLOGGED TABLE a (id int PRIMARY KEY)", find: "tables are unlogged: public.a"},
	{name: "no identity", setup: owned + "CREATE TABLE a (id int, v text); INSERT INTO a VALUES (1, 'x'); CREATE PUBLICATION pub FOR TABLE a",
		find: "tables have no replica identity: public.a", works: "UPDATE a SET v = 'y'"},
	{name: "no identity but an index", setup: owned + "CREATE TABLE a (id int NOT NULL UNIQUE, v text); INSERT INTO a VALUES (1, 'x'); CREATE PUBLICATION pub FOR TABLE a",
		find: "tables have no replica identity: public.a", works: "DELETE FROM a"},
	{name: "no identity but a deferrable key", setup: owned + "CREATE TABLE a (id int PRIMARY KEY DEFERRABLE, v text); INSERT INTO a VALUES (1, 'x'); CREATE PUBLICATION pub FOR TABLE a",
		find: "tables have no replica identity: public.a", works: "UPDATE a SET v = 'y'"},
	{name: "partitions with another identity", setup: owned + "CREATE TABLE a (id int PRIMARY KEY, v text) PARTITION BY RANGE (id); CREATE TABLE a_1 PARTITION OF a FOR VALUES FROM (0) TO (10); ALTER TABLE a REPLICA IDENTITY FULL",
		find: "partitions have another replica identity than public.a: public.a_1"},
	{name: "identity nothing", setup: owned + "CREATE TABLE a (id int PRIMARY KEY, v text); INSERT INTO a VALUES (1, 'x'); ALTER TABLE a REPLICA IDENTITY NOTHING; CREATE PUBLICATION pub FOR TABLE a",
		find: "tables have no replica identity: public.a", works: "UPDATE a SET v = 'y'"},
	{name: "all tables would break others", setup: "CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE other (v text)", pairs: []string{"database.user", "superuser", "publication.autocreate.mode", "all_tables", "table.include.list", "public.a"},
		find: "tables have no replica identity: public.other"},
	{name: "column list without identity", since: 15, setup: owned + "CREATE TABLE a (id int PRIMARY KEY, v text, w text); INSERT INTO a VALUES (1, 'x', 'x'); CREATE PUBLICATION pub FOR TABLE a (v)",
		find: "the column list of public.a in the publication pub lacks columns of the replica identity: id", works: "UPDATE a SET v = 'y'"},
	{name: "column list with full identity", since: 15, setup: owned + "CREATE TABLE a (id int PRIMARY KEY, v text); INSERT INTO a VALUES (1, 'x'); ALTER TABLE a REPLICA IDENTITY FULL; CREATE PUBLICATION pub FOR TABLE a (id)",
		find: "the column list of public.a in the publication pub conflicts with REPLICA IDENTITY FULL", works: "UPDATE a SET v = 'y'"},
	{name: "column list with full identity without key", since: 15, setup: owned + "CREATE TABLE a (id int, v text); INSERT INTO a VALUES (1, 'x'); ALTER TABLE a REPLICA IDENTITY FULL; CREATE PUBLICATION pub FOR TABLE a (v)",
		find: "conflicts with REPLICA IDENTITY FULL", works: "UPDATE a SET v = 'y'"},
	{name: "column list without the key", since: 15, setup: owned + "CREATE TABLE a (shop int, id int, v text, PRIMARY KEY (shop, id)); CREATE PUBLICATION pub FOR TABLE a (shop, v) WITH (publish = 'insert')",
		find: "the column list of public.a in the publication pub lacks columns of the primary key: id", fatal: true},
	{name: "row filter", since: 15, setup: owned + "CREATE TABLE a (id int PRIMARY KEY, v text, n int); INSERT INTO a VALUES (1, 'x', 1); CREATE PUBLICATION pub FOR TABLE a WHERE (n > 0 AND id > 0)",
		find: "the row filter of public.a in the publication pub needs columns that are not part of the replica identity: n", works: "UPDATE a SET v = 'y'"},
	{name: "skip unchanged", setup: owned + "CREATE TABLE a (id int PRIMARY KEY)", pairs: []string{"skip.messages.without.change", "true"}, find: "skip.messages.without.change has no effect on public.a"},
	{name: "key outside of the identity", setup: owned + "CREATE TABLE a (id int PRIMARY KEY, v text)", pairs: []string{"message.key.columns", "public.a:v"}, find: "message.key.columns names columns that are not part of the replica identity of public.a"},
	{name: "large values", setup: owned + "CREATE TABLE a (id int PRIMARY KEY, v text); ALTER TABLE a ALTER v SET STORAGE EXTERNAL; INSERT INTO a VALUES (1, repeat('x', 10000))", find: "tables have TOASTed values: public.a"},
	{name: "read a column", setup: "CREATE TABLE a (id int PRIMARY KEY, v text, hidden text); GRANT SELECT (id) ON a TO @role", pairs: []string{"column.exclude.list", "public.a.hidden"}, find: "may not read public.a", fatal: true},
	{name: "no key", setup: owned + "CREATE TABLE a (id int NOT NULL, v text); ALTER TABLE a REPLICA IDENTITY FULL", find: "tables have no key: public.a"},
	{name: "no key and an id that allows null", setup: owned + "CREATE TABLE a (id int, v text); ALTER TABLE a REPLICA IDENTITY FULL", find: "tables have no key: public.a",
		why: "A primary key makes id required, which a schema registry refuses", noSQL: true, after: []string{"message.key.columns", "public.a:id"}},
	{name: "sender timeout", setup: "ALTER ROLE @role SET wal_sender_timeout = '5s'", find: "wal_sender_timeout is 5s, but status.update.interval.ms is 10s"},
	{name: "connection limit", attributes: "REPLICATION CONNECTION LIMIT 2", find: "is limited to 2 connections", fatal: true},
	{name: "one connection", attributes: "REPLICATION CONNECTION LIMIT 1", find: "is limited to 1 connections", fatal: true},
	{name: "slot of another plugin", setup: "SELECT pg_create_logical_replication_slot('@slot', 'test_decoding')", find: "is a logical slot with the plugin test_decoding", fatal: true, noSQL: true, after: []string{"slot.name", "another"}},
	{name: "physical slot", setup: "SELECT pg_create_physical_replication_slot('@slot')", find: "is a physical slot", fatal: true, noSQL: true, after: []string{"slot.name", "another"}},

	{name: "nothing captured", find: "no table is captured", noSQL: true},
	{name: "expression matches nothing", setup: owned + "CREATE TABLE a (id int PRIMARY KEY)", pairs: []string{"table.include.list", "public.a,public.bb"}, find: "an expression that matches no table: public.bb", noSQL: true, after: []string{"table.include.list", "public.a"}},
	{name: "too many", setup: owned + "CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY)", pairs: []string{"guardrail.collections.max", "1", "guardrail.collections.limit.action", "fail"}, find: "2 tables are captured", fatal: true, noSQL: true, after: []string{"guardrail.collections.max", "2"}},
	{name: "case", setup: owned + `CREATE TABLE orders (id int PRIMARY KEY); CREATE TABLE "Orders" (id int PRIMARY KEY)`, find: "tables differ only in case: public.Orders, public.orders", noSQL: true},
	{name: "topic", setup: owned + `CREATE TABLE "a b" (id int PRIMARY KEY); CREATE TABLE "a:b" (id int PRIMARY KEY)`, find: "tables share the topic v.public.a_b", fatal: true, noSQL: true, after: []string{"table.exclude.list", "public.a:b"}},
	{name: "field", setup: owned + `CREATE TABLE a (id int PRIMARY KEY, "x-y" int, x_y int)`, pairs: []string{"field.name.adjustment.mode", "avro"}, find: "columns of public.a share the field x_y: x-y, x_y", fatal: true, noSQL: true, after: []string{"field.name.adjustment.mode", "avro_unicode"}},
	{name: "key rule", setup: owned + "CREATE TABLE a (id int PRIMARY KEY)", pairs: []string{"message.key.columns", "public.a:nosuch"}, find: "message.key.columns names a column that no captured table has: public.a.nosuch", noSQL: true, after: []string{"message.key.columns", "public.a:id"}},
	{name: "mask of nothing", setup: owned + "CREATE TABLE a (id int PRIMARY KEY)", pairs: []string{"column.mask.hash.MD5.with.salt.pepper", "public.a.nosuch"}, find: "column.mask.hash.MD5.with.salt.[hidden] matches no column", noSQL: true, after: []string{"column.mask.hash.MD5.with.salt.pepper", "public.a.id"}},
	{name: "exclusion without schema", setup: owned + "CREATE TABLE a (id int PRIMARY KEY, card text)", pairs: []string{"column.exclude.list", "a.card"}, find: "column.exclude.list matches no column of a captured table: a.card (did you mean public.a.card?)", noSQL: true, after: []string{"column.exclude.list", `public.a.card,.*\.password`}},
	{name: "exclusion of another name", setup: owned + "CREATE TABLE a (id int PRIMARY KEY, card text)", pairs: []string{"column.exclude.list", `public.a.card,public\.a\.number_\d`}, find: "(public.a has no such column)", noSQL: true, after: []string{"column.exclude.list", "public.a.card"}},
	{name: "mask with a typo", setup: owned + "CREATE TABLE pay (id int PRIMARY KEY, card text)", pairs: []string{"column.mask.with.3.chars", "public.pays.card"}, find: "(did you mean public.pay.card?)", noSQL: true, after: []string{"column.mask.with.3.chars", "public.pay.card"}},
	{name: "mask without partitions", setup: owned + "CREATE TABLE a (id int PRIMARY KEY, card text) PARTITION BY RANGE (id); CREATE TABLE a_1 PARTITION OF a DEFAULT", pairs: []string{"column.mask.with.3.chars", "public.a.card"}, find: "not those of their partitions: public.a_1.card", noSQL: true, after: []string{"column.mask.with.3.chars", "public.a(_1)?.card"}},
	{name: "deferrable key", setup: owned + "CREATE TABLE a (id int PRIMARY KEY DEFERRABLE, n int NOT NULL); ALTER TABLE a REPLICA IDENTITY FULL", find: "tables have a deferrable key: public.a", noSQL: true, after: []string{"message.key.columns", "public.a:n"}},
	{name: "mask of a key", setup: owned + "CREATE TABLE a (id text PRIMARY KEY)", pairs: []string{"column.mask.with.3.chars", "public.a.id"}, find: "column.mask.with.3.chars matches key columns: public.a.id", noSQL: true},
	{name: "mask of a number", setup: owned + "CREATE TABLE a (id text PRIMARY KEY, n numeric)", pairs: []string{"column.mask.with.3.chars", "public.a.n"}, find: "column.mask.with.3.chars matches columns of types that cannot be masked: public.a.n (numeric)", noSQL: true, after: []string{"column.mask.with.3.chars", "public.a.n", "column.exclude.list", "public.a.n"}},
	{name: "type without a schema", setup: owned + "CREATE TYPE pair AS (x int); CREATE TABLE a (id int PRIMARY KEY, p pair, ps pair[])", find: "columns are left out of records: public.a.p (pair), public.a.ps (_pair)", noSQL: true,
		after: []string{"column.exclude.list", "public.a.ps?"}},
	{name: "identity without the key", setup: owned + "CREATE TABLE a (id int PRIMARY KEY, c int NOT NULL UNIQUE); ALTER TABLE a REPLICA IDENTITY USING INDEX a_c_key", find: "key columns are not part of the replica identity: public.a.id"},
	{name: "key with nulls", setup: owned + "CREATE TABLE a (c int UNIQUE); ALTER TABLE a REPLICA IDENTITY FULL", find: "key columns allow NULL: public.a.c"},
	{name: "key of doubles", setup: owned + "CREATE TABLE a (id numeric(38) PRIMARY KEY)", pairs: []string{"decimal.handling.mode", "double"}, find: "key columns lose precision: public.a.id", noSQL: true, after: []string{"decimal.handling.mode", "precise"}},
	{name: "key of milliseconds", setup: owned + "CREATE TABLE a (id int, at timestamp, PRIMARY KEY (id, at))", pairs: []string{"time.precision.mode", "connect"}, find: "key columns lose precision: public.a.at", noSQL: true, after: []string{"time.precision.mode", "adaptive"}},
	{name: "nulls with defaults", setup: owned + "CREATE TABLE a (id int PRIMARY KEY, n int DEFAULT 5, s text DEFAULT 'x' NOT NULL)", pairs: []string{"value.converter", "org.apache.kafka.connect.json.JsonConverter"}, find: "columns allow NULL and have a default: public.a.n", noSQL: true,
		after: []string{"value.converter.replace.null.with.default", "false"}},
	{name: "nulls with defaults in Avro", setup: owned + "CREATE TABLE a (id int PRIMARY KEY, n int DEFAULT 5)", pairs: []string{"value.converter", "io.confluent.connect.avro.AvroConverter"}, find: "columns allow NULL and have a default: public.a.n", noSQL: true,
		after: []string{"value.converter.ignore.default.for.nullables", "true"}},
	{name: "streaming", pairs: []string{"slot.streaming", "on"}, find: "slot.streaming=on has no effect", noSQL: true, after: []string{"slot.streaming", "off"}},
	{name: "failover", pairs: []string{"slot.failover", "true"}, find: "slot.failover is set", noSQL: true, after: []string{"slot.failover", "false"}},
	{name: "no table of signals", pairs: []string{"signal.data.collection", "public.signals"}, find: "the signal table public.signals does not exist"},
	{name: "no folder of signals", setup: owned + "CREATE TABLE a (id int PRIMARY KEY)", pairs: []string{"signal.enabled.channels", "file", "signal.file", "/nowhere/signals"}, find: "the signal file /nowhere/signals is in a directory that does not exist: /nowhere", noSQL: true, after: []string{"signal.enabled.channels", "source"}},
	{name: "a folder of signals", setup: owned + "CREATE TABLE a (id int PRIMARY KEY)", pairs: []string{"signal.enabled.channels", "file", "signal.file", "/"}, find: "the signal file / is not a regular file", noSQL: true, after: []string{"signal.enabled.channels", "source"}},
	{name: "columns of signals", setup: owned + "CREATE TABLE signals (id int PRIMARY KEY)", pairs: []string{"signal.data.collection", "public.signals"}, find: "the signal table public.signals lacks the columns type, data"},
	{name: "heartbeat statement", pairs: []string{"heartbeat.action.query", "SELECT 1"}, find: "heartbeat.action.query is not run", noSQL: true, after: []string{"heartbeat.action.query", "SELECT 1", "heartbeat.interval.ms", "1000"}},
	{name: "two identity rules", setup: owned + "CREATE TABLE a (id int PRIMARY KEY)", pairs: []string{"replica.identity.autoset.values", "public.a:FULL,public.*:DEFAULT"}, find: "more than one rule matches the table public.a", fatal: true, noSQL: true},
}

func TestFindingsAndTheirSQL(t *testing.T) {
	t.Parallel()
	srv := pgtest.Shared(t)
	db := srv.Database(t)
	for _, tc := range problems {
		t.Run(tc.name, func(t *testing.T) {
			attributes := tc.attributes
			if attributes == "" {
				attributes = "REPLICATION"
			}
			tc.check(t, newGround(t, srv, db, attributes))
		})
	}
}

func (tc *problem) check(t *testing.T, g *ground) {
	if tc.since > g.srv.Major(t) {
		if err := g.srv.Exec(t.Context(), g.db, g.fill(tc.setup)); err == nil {
			t.Errorf("a server before version %d takes %s", tc.since, tc.setup)
		}
		return
	}
	if tc.setup != "" {
		g.srv.MustExec(t, g.db, g.fill(tc.setup))
	}
	find := g.fill(tc.find)
	findings := check(t, g.settings(t, tc.pairs...))
	f := matching(findings, find)
	if f == nil {
		t.Fatalf("no finding with %q; there are %+v", find, findings)
	}
	if f.Fatal != tc.fatal || (f.SQL == "") != tc.noSQL || f.Why == "" || !strings.Contains(f.Why, tc.why) {
		t.Errorf("unexpected finding %+v", *f)
	}
	if tc.works != "" {
		if err := g.srv.Exec(t.Context(), g.db, tc.works); err == nil {
			t.Errorf("%q works although preflight warns", tc.works)
		}
	}
	if f.SQL != "" {
		g.srv.MustExec(t, g.db, f.SQL)
	}
	if tc.noSQL && tc.after == nil {
		return
	}
	if tc.works != "" {
		g.srv.MustExec(t, g.db, tc.works)
	}
	if again := matching(check(t, g.settings(t, append(append([]string{}, tc.pairs...), tc.after...)...)), find); again != nil {
		t.Errorf("the finding is still there: %+v", *again)
	}
}
