// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// keyTypes are types that a primary key can have, with SQL expressions for edge cases and for
// values that are stored out of line.
var keyTypes = []struct {
	name, typ string
	values    []string
}{
	{"int", "int", []string{"0", "-1", "2147483647"}},
	{"bigint", "bigint", []string{"0", "-9223372036854775807", "9223372036854775807"}},
	{"text", "text", []string{"''", "'NULL'", "'a b'", "'é'"}},
	{"long", "text", []string{long(1), long(2), long(3)}},
	{"bytes", "bytea", []string{`'\x'`, `'\x00'`, "decode(" + long(1) + ", 'hex')", "decode(" + long(2) + ", 'hex')"}},
	{"numeric", "numeric", []string{"0", "1.5", "12345678901234567890.5", "'NaN'"}},
	{"price", "numeric(10,2)", []string{"0", "1.10", "'NaN'"}},
	{"double", "double precision", []string{"0.1", "'NaN'", "'Infinity'", "'-Infinity'"}},
	{"bool", "boolean", []string{"true", "false"}},
	{"date", "date", []string{"'1970-01-01'", "'infinity'", "'-infinity'"}},
	{"stamp", "timestamptz", []string{"'1970-01-01 00:00+00'", "'2026-01-01 00:00+00'", "'infinity'"}},
	{"time", "time", []string{"'00:00'", "'24:00'"}},
	{"interval", "interval", []string{"'0'", "'1 month'", "'1 day'"}},
	{"uuid", "uuid", []string{"'00000000-0000-0000-0000-000000000000'", "'c0ffee00-0000-4000-8000-000000000001'"}},
	{"inet", "inet", []string{"'10.0.0.1'", "'10.0.0.0/8'", "'::1'"}},
	{"enum", "colour", []string{"'red'", "'blue'"}},
	{"array", "int[]", []string{"'{}'", "'{1,2}'", "'{2,1}'"}},
	{"range", "int4range", []string{"'empty'", "'[1,5)'", "'[1,6)'"}},
	{"composite", "pair", []string{"'(1,a)'", "'(2,a)'", "'(1,b)'"}},
	{"jsonb", "jsonb", []string{"'{}'", `'{"a": 1}'`, "'null'"}},
	{"lsn", "pg_lsn", []string{"'0/1'", "'0/2'"}},
	{"bits", "varbit", []string{"B''", "B'0'", "B'00'"}},
	{"money", "money", []string{"0", "1.5"}},
	{"name", "name", []string{"''", "'n'"}},
	{"macaddr", "macaddr", []string{"'08:00:2b:01:02:03'", "'08:00:2b:01:02:04'"}},
}

// long returns a text that does not compress and exceeds the TOAST threshold.
func long(seed int) string {
	return fmt.Sprintf("(SELECT string_agg(md5((g * %d)::text), '') FROM generate_series(1, 66) g)", seed)
}

// keyTable is a table whose primary key has one of the types, alone or together with another
// column. Its rows have a number, which is not part of the key.
type keyTable struct {
	name     string
	compound bool
	values   []string
	// rows contains, for each value, the number of the row with that key, or 0.
	rows []int
	made int
	// prefixes are the topic prefixes of the connectors that capture the table.
	prefixes []string
}

// keyTables creates a table with some rows for each type. The replica identity and the other column
// of the key are random.
func keyTables(pg *harness.Postgres, rnd *rand.Rand) []*keyTable {
	ddl := "CREATE TYPE colour AS ENUM ('red', 'blue'); CREATE TYPE pair AS (a int, b text)"
	var tables []*keyTable
	for _, k := range keyTypes {
		t := &keyTable{name: "k_" + k.name, values: k.values, rows: make([]int, len(k.values)), compound: rnd.IntN(3) == 0}
		key := "k"
		if t.compound {
			key = "part, k"
		}
		identity := []string{"DEFAULT", "FULL", "USING INDEX " + t.name + "_pkey"}[rnd.IntN(3)]
		ddl += fmt.Sprintf("; CREATE TABLE %s (part int NOT NULL DEFAULT 1, k %s, row int NOT NULL, n int NOT NULL DEFAULT 0, large text, PRIMARY KEY (%s)); ALTER TABLE %[1]s REPLICA IDENTITY %[4]s",
			t.name, k.typ, key, identity)
		for i := range rnd.IntN(len(k.values)) + 1 {
			ddl += ";" + t.insert(i)
		}
		tables = append(tables, t)
	}
	pg.Do(ddl)
	return tables
}

// insert returns a statement that adds a row with the value at index i as its key, and a large
// value.
func (k *keyTable) insert(i int) string {
	k.made++
	k.rows[i] = k.made
	return fmt.Sprintf("INSERT INTO %s (k, row, large) VALUES (%s, %d, %s)", k.name, k.values[i], k.made, long(9))
}

// change returns a transaction that may change the key of rows.
func (k *keyTable) change(rnd *rand.Rand) string {
	i, other := rnd.IntN(len(k.values)), rnd.IntN(len(k.values))
	row := k.rows[i]
	switch what := rnd.IntN(6); {
	case row == 0:
		return k.insert(i)
	case what == 0:
		k.rows[i] = 0
		return fmt.Sprintf("DELETE FROM %s WHERE row = %d", k.name, row)
	case what == 1: // replaces a row by one with the same key
		return fmt.Sprintf("DELETE FROM %s WHERE row = %d; %s", k.name, row, k.insert(i))
	case what == 2 && k.rows[other] == 0:
		k.rows[i], k.rows[other] = 0, row
		return fmt.Sprintf("UPDATE %s SET k = %s, n = n + 1 WHERE row = %d", k.name, k.values[other], row)
	case what == 3: // does not change the rest of the key, which may be large
		return fmt.Sprintf("UPDATE %s SET part = part + 1 WHERE row = %d", k.name, row)
	}
	return fmt.Sprintf("UPDATE %s SET n = n + 1", k.name)
}

// upserted returns the latest value of each key, as n by row.
func upserted(t *testing.T, records []harness.Record) map[int]int {
	t.Helper()
	newest := map[string]string{}
	for _, r := range records {
		if r.NullKey {
			t.Errorf("record in %s without a key: %.200s", r.Topic, r.Value)
		}
		if newest[r.Key] = r.Value; r.NullValue {
			delete(newest, r.Key)
		}
	}
	rows := map[int]int{}
	for _, value := range newest {
		var e struct{ After *struct{ Row, N int } }
		if err := json.Unmarshal([]byte(value), &e); err != nil {
			t.Fatal(err)
		}
		if e.After != nil {
			rows[e.After.Row] = e.After.N
		}
	}
	return rows
}

// check compares the latest values in each topic with the table.
func (k *keyTable) check(t *testing.T, d *harness.Daemon, pg *harness.Postgres) {
	t.Helper()
	want := map[int]int{}
	for _, row := range pg.Rows("SELECT row, n FROM " + k.name) {
		number, err := strconv.Atoi(row[0])
		if err != nil {
			t.Fatal(err)
		}
		if want[number], err = strconv.Atoi(row[1]); err != nil {
			t.Fatal(err)
		}
	}
	for _, prefix := range k.prefixes {
		if got := upserted(t, d.Read(prefix+".public."+k.name)); !maps.Equal(got, want) {
			t.Errorf("%s: topic with prefix %s contains %v, table contains %v (n by row)", k.name, prefix, got, want)
		}
	}
}

// TestCDCKilledCombinations runs two connectors with default settings on one database whose tables
// have keys of all types. It kills and restarts them between random changes. In the end, the latest
// values in each topic must match the table.
func TestCDCKilledCombinations(t *testing.T) {
	t.Parallel()
	rnd := jobs.Seeded(t)
	pg := harness.SharedPostgres(t)
	d := harness.Start(t, harness.Settings{})
	tables := keyTables(pg, rnd)
	connectors := []string{d.Name("a"), d.Name("b")}
	include := make([][]string, len(connectors))
	for _, k := range tables {
		from, to := 0, len(connectors) // both, or one of them
		if rnd.IntN(4) > 0 {
			from = rnd.IntN(len(connectors))
			to = from + 1
		}
		for i := from; i < to; i++ {
			include[i] = append(include[i], "public."+k.name)
			k.prefixes = append(k.prefixes, connectors[i])
		}
	}
	conn := pg.Connect()
	for i, name := range connectors {
		c := pg.Source(name)
		delete(c, "publication.name")
		c["slot.name"] = fmt.Sprint(pg.Slot, i)
		c["table.include.list"] = strings.Join(include[i], ",")
		d.Create(name, c)
		changeTables(t, conn, tables, rnd, 10)
	}
	for range testkit.Kills(t, 2) {
		n := 5 + rnd.IntN(50)
		changeTables(t, conn, tables, rnd, n)
		if rnd.IntN(2) == 0 {
			d.WaitCaptured(pg, connectors[rnd.IntN(len(connectors))])
			changeTables(t, conn, tables, rnd, n)
		}
		if rnd.IntN(3) > 0 {
			d.Kill()
		} else {
			d.Stop()
		}
		changeTables(t, conn, tables, rnd, rnd.IntN(n))
		d.Start()
	}
	changeTables(t, conn, tables, rnd, 50)
	for _, name := range connectors {
		d.WaitCaptured(pg, name)
	}
	for _, k := range tables {
		k.check(t, d, pg)
	}
}

// changeTables applies n changes to random tables.
func changeTables(t *testing.T, conn *pgx.Conn, tables []*keyTable, rnd *rand.Rand, n int) {
	t.Helper()
	for range n {
		sql := tables[rnd.IntN(len(tables))].change(rnd)
		if _, err := conn.Exec(context.Background(), sql); err != nil {
			t.Fatalf("%.200s: %v", sql, err)
		}
	}
}
