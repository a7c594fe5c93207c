// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/table"
	"github.com/connectd/connectd/internal/format"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/postgres/pgtest"
)

// outOfLine is a text longer than 2 kB even when compressed, so that the server stores it out of
// line (TOAST): an update that does not touch it does not send it in the new row.
const outOfLine = "(SELECT string_agg(md5(%d || i::text), '') FROM generate_series(1, 66) i)"

// keyColumns are types that a primary key can have, with two different values.
var keyColumns = []struct{ typ, a, b string }{
	{"bool", "true", "false"}, {"int2", "1", "2"}, {"int4", "1", "2"}, {"int8", "9007199254740993", "9007199254740992"}, {"oid", "1", "4294967295"},
	{"float4", "1.5", "'NaN'"}, {"float8", "'Infinity'", "'-Infinity'"}, {"numeric(10,2)", "1.5", "'NaN'"}, {"numeric(38,10)", "1.0000000001", "1.0000000002"},
	{"numeric", "'Infinity'", "'-Infinity'"}, {"numeric", "'NaN'", "0"}, {"money", "1.01", "1.02"},
	{"text", "''", "'x'"}, {"varchar(9)", "'a'", "'b'"}, {"char(3)", "'a'", "'b'"}, {"name", "'a'", "'b'"}, {`"char"`, "'a'", "'b'"}, {"citext", "'a'", "'B'"}, {"uuid", "gen_random_uuid()", "gen_random_uuid()"},
	{"text", fmt.Sprintf(outOfLine, 1), fmt.Sprintf(outOfLine, 2)}, {"varchar", fmt.Sprintf(outOfLine, 1), fmt.Sprintf(outOfLine, 2)}, {"citext", fmt.Sprintf(outOfLine, 1), fmt.Sprintf(outOfLine, 2)},
	{"bytea", `'\x00'`, `'\x0000'`}, {"bytea", fmt.Sprintf(outOfLine, 1) + "::bytea", fmt.Sprintf(outOfLine, 2) + "::bytea"},
	{"date", "'infinity'", "'-infinity'"}, {"time", "'00:00'", "'24:00'"}, {"timestamp", "'2020-01-01 00:00:00.000001'", "'2020-01-01 00:00:00.000002'"},
	{"timestamptz", "'infinity'", "'294276-12-31 23:59:59.999999+00'"}, {"timestamp", "'294276-12-31 23:59:59.999999'", "'294276-12-31 23:59:59.999998'"},
	{"bit(1)", "'0'", "'1'"}, {"bit(9)", "'000000001'", "'100000000'"}, {"varbit(9)", "'1'", "'01'"}, {"varbit(9)", "''", "'0'"}, {"varbit", "'0101'", "'1101010101110111010011'"}, {"varbit(1)", "''", "'0'"},
	{"inet", "'10.0.0.1'", "'10.0.0.1/8'"}, {"cidr", "'10.0.0.0/8'", "'10.0.0.0/9'"}, {"macaddr", "'08:00:2b:01:02:03'", "'08:00:2b:01:02:04'"},
	{"int4range", "'empty'", "'[1,2)'"}, {"tstzrange", "'[2020-01-01,)'", "'(,2020-01-01)'"}, {"jsonb", "'1'", `'"1"'`}, {"jsonb", "to_jsonb(" + fmt.Sprintf(outOfLine, 1) + ")", "to_jsonb(" + fmt.Sprintf(outOfLine, 2) + ")"},
	{"mood", "'ok'", "'sad'"}, {"price", "1.5", "1.6"}, {"ltree", "'a.b'", "'a.c'"}, {"hstore", `'a=>1'`, `'a=>NULL'`}, {"tsvector", "'a'", "'b'"},
	{"int4[]", "'{1,2}'", "'{NULL}'"}, {"int4[]", "'{{1,2},{3,4}}'", "'{{1,2},{3,5}}'"}, {"int4[]", "'[2:3]={1,2}'", "'{1,2}'"}, {"mood[]", "'{ok,NULL}'", "'{sad,NULL}'"},
	{"text[]", "ARRAY[" + fmt.Sprintf(outOfLine, 1) + "]", "ARRAY[" + fmt.Sprintf(outOfLine, 2) + "]"},
	{"cube", "'(1,2)'", "'(3,4)'"}, {"seg", "'1 .. 2'", "'1 .. 3'"}, {"pair", "row('a', 1)", "row('a', 2)"}, {"pair[]", "ARRAY[row('a', 1)::pair]", "ARRAY[row('a', 2)::pair]"},
	{"pair", "row(" + fmt.Sprintf(outOfLine, 1) + ", 1)", "row(" + fmt.Sprintf(outOfLine, 2) + ", 1)"}, {"pg_lsn", "'0/1'", "'0/2'"}, {"tsquery", "'a & b'", "'a | b'"},
}

const keyTypes = `CREATE EXTENSION citext; CREATE EXTENSION ltree; CREATE EXTENSION hstore; CREATE EXTENSION cube; CREATE EXTENSION seg;
	CREATE TYPE mood AS ENUM ('ok', 'sad'); CREATE DOMAIN price AS numeric(10,2); CREATE TYPE pair AS (x text, y int);`

// TestKeysOfAllTypes: a row has the same key in all of its records, from the snapshot and the
// stream, and no other row has that key, whatever the replica identity is.
func TestKeysOfAllTypes(t *testing.T) {
	t.Parallel()
	ddl, insert, update, move := signalDDL+";"+keyTypes, "", "", ""
	for i, c := range keyColumns {
		if c.typ == "numeric" && c.a == "'Infinity'" && pgtest.Shared(t).Major(t) < 14 { // which has no infinite numeric
			c.a, c.b = "1e200", "-1e200"
		}
		ddl += fmt.Sprintf("CREATE TABLE k%d (shop int DEFAULT 7, k %s, n int, PRIMARY KEY (shop, k)); INSERT INTO k%[1]d (k, n) VALUES (%[3]s, 1);", i, c.typ, c.a)
		ddl += fmt.Sprintf("ALTER TABLE k%d REPLICA IDENTITY %s;", i, []string{"DEFAULT", "FULL", fmt.Sprintf("USING INDEX k%d_pkey", i)}[i%3])
		move += fmt.Sprintf("UPDATE k%d SET shop = 8;", i)
		insert += fmt.Sprintf("INSERT INTO k%d (k, n) VALUES (%s, 2);", i, c.b)
		update += fmt.Sprintf("UPDATE k%d SET n = n + 10;", i)
	}
	w := newWorld(t, ddl, map[string]string{"signal.data.collection": "public.signals"})
	r := w.start()
	defer r.stop()
	r.until(len(keyColumns))
	w.exec(insert)
	w.exec(update)
	r.until(4 * len(keyColumns))
	w.signal("1", offset.SignalExecute, `{"data-collections": ["public.k.*"]}`)
	r.incrementalDone(w.position())
	w.exec(move)
	w.exec(strings.ReplaceAll(strings.ReplaceAll(update, "UPDATE", "DELETE FROM"), " SET n = n + 10", ""))
	r.until(len(w.written) + 10*len(keyColumns))
	plain := plainJSON(t)
	keys := map[string]map[string]string{} // by table and key: what the records are
	for i := range w.written {
		rec := &w.written[i]
		if rec.Err != nil || rec.KeySchema == nil {
			t.Fatalf("%s has the key %s, %v", rec.Topic, jsonText(rec.Key), rec.Err)
		}
		if err := connect.Check(rec.KeySchema, rec.Key); err != nil {
			t.Errorf("%s: %v", rec.Topic, err)
		}
		if keys[rec.Topic] == nil {
			keys[rec.Topic] = map[string]string{}
		}
		key, _, err := plain.FromConnect(nil, rec.Topic, rec.KeySchema, rec.Key)
		if err != nil {
			t.Fatal(err)
		}
		op, _ := rec.Value.Get("op")
		keys[rec.Topic][string(key)] += op.Str() + "."
	}
	for i, c := range keyColumns {
		got := keys[fmt.Sprintf("srv.public.k%d", i)]
		if all := slices.Sorted(maps.Values(got)); !slices.Equal(all, []string{"c.d..", "c.d..", "c.u.r.d..", "r.u.r.d.."}) {
			t.Errorf("the records of %s and %s in %s are %v", c.a, c.b, c.typ, got)
		}
	}
}

// plainJSON writes JSON without schemas: keys that differ in it differ with every converter.
func plainJSON(t *testing.T) *connectjson.Converter {
	t.Helper()
	list := connect.Plugins{Converters: format.Plugins()}
	c, errs := list.Converter("JsonConverter").Config.Parse(map[string]string{"schemas.enable": "false"})
	j, err := connectjson.NewConverter(c)
	if err := errors.Join(errs.OrNil(), err); err != nil {
		t.Fatal(err)
	}
	return j
}

// TestUpdateOfALongKey expects the same values in key and row as the insert.
func TestUpdateOfALongKey(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "CREATE TABLE pages (url text PRIMARY KEY, hits int)", map[string]string{"snapshot.mode": "no_data"})
	r := w.start()
	defer r.stop()
	w.exec("INSERT INTO pages VALUES (" + fmt.Sprintf(outOfLine, 1) + ", 1)")
	w.exec("UPDATE pages SET hits = 2")
	r.until(2)
	if a, b := w.written[0], w.written[1]; jsonText(a.Key) != jsonText(b.Key) || len(b.Headers) != len(a.Headers) {
		t.Errorf("the key is %s, then %s, with the headers %v", jsonText(a.Key), jsonText(b.Key), b.Headers)
	}
	after, _ := w.written[1].Value.Get("after")
	url, _ := after.Get("url")
	key, _ := w.written[1].Key.Get("url")
	if !connect.Equal(url, key) || url.Len() != 66*32 {
		t.Errorf("after has the url %s", url.Str())
	}
}

// TestKeyThatTheServerDoesNotSend: an old row without its key is an error that has the SQL to fix
// it. The delete never gets the key of another row.
func TestKeyThatTheServerDoesNotSend(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, ddl, keys, sql string }{
		{"identity of another index", "CREATE TABLE a (id int PRIMARY KEY, code text NOT NULL UNIQUE, v text); ALTER TABLE a REPLICA IDENTITY USING INDEX a_code_key",
			"", `ALTER TABLE "public"."a" REPLICA IDENTITY DEFAULT;`},
		{"chosen key", "CREATE TABLE a (id int PRIMARY KEY, code text NOT NULL, v text)", "public.a:code", `ALTER TABLE "public"."a" REPLICA IDENTITY FULL;`},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, c.ddl, map[string]string{"snapshot.mode": "no_data", "message.key.columns": c.keys})
			r := w.start()
			defer r.stop()
			w.exec("INSERT INTO a VALUES (0, 'zero', 'x'), (1, 'one', 'x')")
			w.exec("UPDATE a SET v = 'y' WHERE id = 1")
			w.exec("DELETE FROM a WHERE id = 1")
			r.until(4)
			if err := w.written[3].Err; err == nil || !strings.Contains(err.Error(), c.sql) || !w.written[3].Key.IsNull() {
				t.Errorf("the delete is %s", line(&w.written[3]))
			}
			if got := w.warned(table.WarnKeyUnsent); !strings.Contains(got, c.sql) {
				t.Errorf("the warning is %q", got)
			}
			w.exec(c.sql)
			w.exec("DELETE FROM a WHERE id = 0")
			r.until(6)
			if got := w.lines(); !strings.Contains(got[4], " d ") || strings.Contains(got[4], "error") || w.warned(table.WarnKeyUnsent) != "" {
				t.Errorf("after the statement the delete is %s, and the warning %q", got[4], w.warned(table.WarnKeyUnsent))
			}
		})
	}
}

// TestKeyOfATableWithoutAPrimaryKey: the key is the index of the replica identity. A
// primary key that is added later replaces it, with a warning.
func TestKeyOfATableWithoutAPrimaryKey(t *testing.T) {
	t.Parallel()
	w := newWorld(t, `CREATE TABLE a (code text UNIQUE, uid int NOT NULL UNIQUE, region int NOT NULL); ALTER TABLE a REPLICA IDENTITY USING INDEX a_uid_key;
		INSERT INTO a VALUES ('x', 1, 1)`, nil)
	r := w.start()
	defer r.stop()
	w.exec("UPDATE a SET code = 'y'")
	w.exec("DELETE FROM a")
	r.until(4)
	for i := range w.written {
		if got := jsonText(w.written[i].Key); got != `{"uid":1}` {
			t.Errorf("record %d has the key %s", i, got)
		}
	}
	if got := w.warned(table.WarnKeyUnsent) + w.warned(table.WarnKeyNull) + w.warned(table.WarnKeyChanged); got != "" {
		t.Errorf("there is the warning %q", got)
	}
	w.exec("ALTER TABLE a ADD PRIMARY KEY (uid, region); ALTER TABLE a REPLICA IDENTITY DEFAULT; INSERT INTO a VALUES ('x', 1, 1)")
	r.until(5)
	if got := w.warned(table.WarnKeyChanged); !strings.Contains(got, "from (uid int4) to (uid int4, region int4)") || jsonText(w.written[4].Key) != `{"uid":1,"region":1}` {
		t.Errorf("with a primary key there is the warning %q, and the key is %s", got, jsonText(w.written[4].Key))
	}
}

// TestRenamedLabel: the catalog is queried only once for an enum label that no longer exists.
func TestRenamedLabel(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "CREATE TYPE mood AS ENUM ('ok', 'sad'); CREATE TABLE a (id int PRIMARY KEY, m mood)", map[string]string{"snapshot.mode": "no_data"})
	r := w.start()
	w.exec("INSERT INTO a VALUES (0, 'ok')")
	r.until(1)
	r.stop()
	w.exec("INSERT INTO a SELECT i, 'ok' FROM generate_series(1, 50) i")
	w.exec("ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'")
	r = w.start()
	defer r.stop()
	asked, open := 0, r.task.emitter.Relations.Open
	r.task.emitter.Relations.Open = func(ctx context.Context) (*pgx.Conn, error) {
		asked++
		return open(ctx)
	}
	r.until(51)
	if asked > 5 {
		t.Errorf("the catalog was asked %d times for 50 rows", asked)
	}
}

// TestPartitionsWithAnotherIdentity: the server marks an old row as complete, by the identity of
// the root, but sends only the columns in the identity of the partition. The others are not null.
func TestPartitionsWithAnotherIdentity(t *testing.T) {
	t.Parallel()
	w := newWorld(t, `CREATE TABLE a (id int PRIMARY KEY, n int NOT NULL, note text, big text) PARTITION BY RANGE (id); ALTER TABLE a ALTER big SET STORAGE EXTERNAL;
		CREATE TABLE a_1 PARTITION OF a FOR VALUES FROM (0) TO (10); ALTER TABLE a REPLICA IDENTITY FULL`, map[string]string{"snapshot.mode": "no_data", "publish.via.partition.root": "true", "table.include.list": "public.a"})
	r := w.start()
	defer r.stop()
	w.exec("INSERT INTO a VALUES (1, 1, 'x', repeat('x', 10000))")
	w.exec("UPDATE a SET id = 2")
	r.until(4)
	required := w.written[0].ValueSchema
	if got, want := w.lines()[3], `srv.public.a {"id":2} c null {"id":2,"n":1,"note":"x","big":"__debezium_unavailable_value"} false`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if !w.written[3].ValueSchema.Equal(required) {
		t.Error("the update has changed the schema")
	}
	const sql = `ALTER TABLE public.a_1 REPLICA IDENTITY FULL;`
	if got := w.warned(table.WarnPartitions); !strings.Contains(got, sql) {
		t.Errorf("the warning is %q", got)
	}
	w.exec(sql)
	w.exec("UPDATE a SET id = 3")
	r.until(7)
	after, _ := w.written[6].Value.Get("after")
	if big, _ := after.Get("big"); big.Len() != 10000 || w.warned(table.WarnPartitions) != "" {
		t.Errorf("after the statement the value has %d bytes, and the warning is %q", big.Len(), w.warned(table.WarnPartitions))
	}
}

// TestColumnListWithoutTheKey: without a key column, different rows would share a key.
func TestColumnListWithoutTheKey(t *testing.T) {
	t.Parallel()
	if pgtest.Shared(t).Major(t) < 15 {
		return // there are no column lists
	}
	w := newWorld(t, "CREATE TABLE a (shop int, id int, v text, PRIMARY KEY (shop, id)); CREATE PUBLICATION dbz_publication FOR TABLE a WITH (publish = 'insert')",
		map[string]string{"publication.autocreate.mode": "disabled"})
	r := w.start()
	w.exec("INSERT INTO a VALUES (1, 1, 'x')")
	r.until(1)
	w.exec("ALTER PUBLICATION dbz_publication SET TABLE a (shop, v)")
	w.exec("INSERT INTO a VALUES (1, 2, 'y')")
	refused := func() bool {
		err := r.task.Poll(r.ctx, &connect.Batch{MaxRecords: 10, MaxBytes: 1 << 20})
		return err != nil && strings.Contains(err.Error(), `primary key column "id" is not in the column list of the publication`)
	}
	w.eventually("the row is refused", refused)
	r.stop()
	w.exec("ALTER PUBLICATION dbz_publication SET TABLE a")
	r = w.start()
	defer r.stop()
	w.eventually("the row is refused also when the list is as it was", refused)
}

// TestNullInAKeyThatForbidsItNow: the catalog is newer than the stream, and a deleted row has a
// null in a column that is NOT NULL by now.
func TestNullInAKeyThatForbidsItNow(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "CREATE TABLE a (c int UNIQUE, v text); ALTER TABLE a REPLICA IDENTITY FULL", map[string]string{"snapshot.mode": "no_data"})
	r := w.start()
	w.exec("INSERT INTO a VALUES (1, 'x'), (NULL, 'y')")
	r.until(2)
	if got := w.warned(table.WarnKeyNull); !strings.Contains(got, `ALTER TABLE "public"."a" ALTER "c" SET NOT NULL;`) {
		t.Errorf("the warning is %q", got)
	}
	r.stop()
	w.exec("DELETE FROM a WHERE c IS NULL")
	w.exec("ALTER TABLE a ALTER c SET NOT NULL")
	r = w.start()
	defer r.stop()
	r.until(4)
	if got, want := w.lines()[2], `srv.public.a {"c":null} d {"c":null,"v":"y"} null false`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestHeadersThatAreOff: without extended headers a record has none, even if the server did not
// send all values.
func TestHeadersThatAreOff(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "CREATE TABLE a (id int PRIMARY KEY, n int, big text); ALTER TABLE a ALTER big SET STORAGE EXTERNAL",
		map[string]string{"snapshot.mode": "no_data", "extended.headers.enabled": "false"})
	r := w.start()
	defer r.stop()
	w.exec("INSERT INTO a VALUES (1, 1, repeat('x', 10000))")
	w.exec("UPDATE a SET n = 2")
	r.until(2)
	if h := w.written[1].Headers; len(h) > 0 {
		t.Errorf("the headers are %v", h)
	}
}

// warned returns the message of the latest task's warning of a kind, "" for none.
func (w *world) warned(kind string) string {
	for _, x := range w.warnings.List() {
		if x.Kind == kind {
			return x.Message
		}
	}
	return ""
}
