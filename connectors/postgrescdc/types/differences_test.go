// SPDX-License-Identifier: Apache-2.0

package types

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/postgres/pgtest"
	"github.com/connectd/connectd/test/differences"
)

// difference is a type whose schema differs from Debezium's.
type difference struct {
	typ  string
	here string
	// bytes is set if include.unknown.datatypes turns the type into the bytes of its text.
	bytes bool
}

// readDifferences reads the table of schemas in docs/reference/differences.md.
func readDifferences(t *testing.T) []difference {
	t.Helper()
	var all []difference
	for _, r := range differences.Rows(t)["Schemas of column types"] {
		all = append(all, difference{typ: strings.Trim(r[0], "`"), here: strings.Trim(r[2], "`"), bytes: strings.HasSuffix(r[1], "*")})
	}
	if len(all) < 13 {
		t.Fatalf("%d rows in the table of schemas", len(all))
	}
	return all
}

// describe shows what a registry would see of a schema.
func describe(s *connect.Schema) string {
	var b strings.Builder
	if s.Optional() {
		b.WriteString("optional ")
	}
	b.WriteString(strings.ToLower(s.Type().String()))
	if s.Name() != "" {
		b.WriteString(" " + s.Name())
	}
	if s.Type() == connect.TypeArray {
		return b.String() + " of " + describe(s.Elem())
	}
	var params []string
	for _, p := range s.Params() {
		params = append(params, p.Key+"="+p.Value)
	}
	slices.Sort(params)
	if len(params) > 0 {
		fmt.Fprintf(&b, "{%s}", strings.Join(params, ","))
	}
	return b.String()
}

// TestDifferences compares docs/reference/differences.md with the schemas of a server's columns.
func TestDifferences(t *testing.T) {
	srv := pgtest.Shared(t)
	major := srv.Major(t)
	conn := session(t, srv, srv.Database(t))
	exec(t, conn, `create extension isn; create domain price as numeric(10,2); create type timerange as range (subtype = time)`)
	for _, d := range append(readDifferences(t), difference{typ: "numeric(3,5)", here: "bytes org.apache.kafka.connect.data.Decimal{connect.decimal.precision=3,scale=5}"}) {
		switch {
		case major < 14 && strings.Contains(d.typ, "multirange"):
			continue
		case major < 15 && strings.HasPrefix(d.typ, "numeric("):
			continue
		}
		exec(t, conn, `drop table if exists d; create table d (c `+d.typ+` not null)`)
		cat, err := Load(t.Context(), queryOf(conn))
		if err != nil {
			t.Fatal(err)
		}
		columns, err := LoadColumns(t.Context(), queryOf(conn), tableOID(t, conn, "d"))
		if err != nil {
			t.Fatal(err)
		}
		checkDifference(t, cat, columns[0], d)
	}
}

func checkDifference(t *testing.T, cat *Catalog, c Column, d difference) {
	t.Helper()
	p, err := Plan(c, cat, Modes{MoneyDigits: 2})
	if err != nil {
		t.Fatal(err)
	}
	checkSame(t, d.typ, describe(p.Schema), d.here)
	p, err = Plan(c, cat, Modes{MoneyDigits: 2, UnknownTypes: true})
	if err != nil {
		t.Fatal(err)
	}
	want := d.here
	if d.bytes {
		want = "bytes"
	}
	if d.bytes && strings.HasSuffix(d.typ, "[]") {
		want = "array of optional bytes"
	}
	checkSame(t, d.typ+" with unknown types", describe(p.Schema), want)
}
