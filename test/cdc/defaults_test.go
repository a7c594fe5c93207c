// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"fmt"
	"strings"
	"testing"

	"github.com/connectd/connectd/test/harness"
)

// columnDefaults are types and defaults of required columns that migrations add.
var columnDefaults = []struct{ typ, value string }{
	{"timestamptz", "now()"}, {"timestamptz", "current_timestamp"}, {"timestamp", "localtimestamp"},
	{"date", "current_date"}, {"time", "localtime"}, {"timetz", "current_time"}, {"text", "current_user"},
	{"timestamptz", "now() + interval '1 day'"}, {"timestamptz", "clock_timestamp()"}, {"date", "'2026-01-02'"}, {"timestamptz", "'infinity'"},
	{"boolean", "true"}, {"boolean", "(not true)"}, {"boolean", "(1 = 1)"},
	{"text", "''"}, {"text", "'a' || 'b'"}, {"text", "upper('x')"}, {"varchar(5)", "'it''s'"}, {"char(3)", "'x'"}, {"name", "'n'"},
	{"int", "5"}, {"int", "-5"}, {"int", "(1 + 2)"}, {"int", "nextval('s')"}, {"bigint", "9223372036854775807"}, {"smallint", "'7'"}, {"real", "1.5"}, {"double precision", "'NaN'"},
	{"numeric", "0"}, {"numeric", "1.25"}, {"numeric(10,2)", "0"}, {"numeric(10,2)", "1.25"}, {"money", "0"},
	{"text[]", "'{}'"}, {"text[]", "'{}'::text[]"}, {"text[]", "ARRAY['a']"}, {"int[]", "'{1,2}'"}, {"int[]", "ARRAY[]::int[]"},
	{"bytea", `'\x'`}, {"bytea", `'\x00ff'`}, {"uuid", "gen_random_uuid()"}, {"uuid", "'c0ffee00-0000-4000-8000-000000000001'"},
	{"json", "'{}'"}, {"jsonb", "'{}'"}, {"jsonb", "'[]'::jsonb"}, {"jsonb", "jsonb_build_object()"}, {"xml", "'<a/>'"},
	{"inet", "'127.0.0.1'"}, {"cidr", "'10.0.0.0/8'"}, {"macaddr", "'08:00:2b:01:02:03'"},
	{"int4range", "'empty'"}, {"int4range", "'[1,5)'"}, {"tstzrange", "tstzrange(now(), null)"}, {"point", "'(0,0)'"}, {"bit(3)", "B'101'"}, {"varbit", "B''"}, {"bit(1)", "B'0'"},
	{"interval", "'1 day'"}, {"interval", "interval '0'"}, {"tsvector", "''"}, {"mood", "'sad'"}, {"positive", "1"}, {"positive", "(2 * 3)"},
}

// TestCDCAddRequiredColumns adds a required column for each default while changes are captured as
// Avro. The registry rejects schemas that are not backward compatible.
func TestCDCAddRequiredColumns(t *testing.T) {
	t.Parallel()
	pg := harness.SharedPostgres(t)
	pg.Do("CREATE SEQUENCE s; CREATE TYPE mood AS ENUM ('sad', 'happy'); CREATE DOMAIN positive AS int CHECK (value > 0); CREATE TABLE orders (id int PRIMARY KEY)")
	d := harness.Start(t, harness.Settings{})
	name := d.Name("shop")
	d.Create(name, avroSource(pg, name))
	d.WaitTasks(name, 1, "RUNNING")
	pg.Do("INSERT INTO orders VALUES (0)")
	d.WaitCaptured(pg, name)
	conn := pg.Connect()
	for i, c := range columnDefaults {
		sql := fmt.Sprintf("ALTER TABLE orders ADD COLUMN c%d %s NOT NULL DEFAULT %s; INSERT INTO orders (id) VALUES (%d)", i, c.typ, c.value, i+1)
		if _, err := conn.Exec(t.Context(), sql); err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
		if i%10 == 9 {
			d.WaitCaptured(pg, name) // each column takes a new schema, which the registry syncs to disk
		}
	}
	pg.Do("DELETE FROM orders WHERE id = 1") // in the old row, all other columns have zero values
	// Some migrations drop the default after it has filled the column, or fill the column
	// themselves.
	pg.Do("ALTER TABLE orders ADD COLUMN filled int NOT NULL DEFAULT 5; ALTER TABLE orders ALTER filled DROP DEFAULT; INSERT INTO orders (id, filled) VALUES (-1, 6)")
	pg.Do("ALTER TABLE orders ALTER filled SET DEFAULT 0, ADD COLUMN region uuid; UPDATE orders SET region = gen_random_uuid(); ALTER TABLE orders ALTER region SET NOT NULL")
	pg.Do("INSERT INTO orders (id, region) VALUES (-2, gen_random_uuid())")
	d.WaitCaptured(pg, name)
	d.Stop()
	pg.Do("INSERT INTO orders (id, region) VALUES (-3, gen_random_uuid())")
	d.Start()
	d.WaitCaptured(pg, name)
	ids := map[int]bool{}
	s := schemasOf(t, d)
	for _, r := range d.Read(name + ".public.orders") {
		ids[s.key(r.Key)] = true
	}
	if !ids[-1] || !ids[-2] || !ids[-3] {
		t.Errorf("rows missing after adding columns without a default: %t, %t, %t", ids[-1], ids[-2], ids[-3])
	}
	var lost []string
	for i, c := range columnDefaults {
		if !ids[i+1] {
			lost = append(lost, c.typ+" DEFAULT "+c.value)
		}
	}
	if len(lost) > 0 {
		t.Errorf("rows missing after adding columns: %s", strings.Join(lost, "; "))
	}
}
