// SPDX-License-Identifier: Apache-2.0

package table

import (
	"strconv"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/postgres"
	"github.com/connectd/connectd/internal/postgres/pgtest"
)

// TestRelationMustHaveOldColumns: a column that is older than every transaction of the slot must be in
// each relation message of its table, unless the publication has a column list.
func TestRelationMustHaveOldColumns(t *testing.T) {
	t.Parallel()
	pgtest.Long(t)
	srv, err := pgtest.Start(t.Context(), "", pgtest.Options{}) // not shared, because transactions in other databases affect the baseline
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := srv.Close(); err != nil {
			t.Error(err)
		}
	})
	w := newDatabase(t, srv, `CREATE TABLE t (id int PRIMARY KEY, v text, twice int GENERATED ALWAYS AS (id * 2) STORED, gone int, later int);
CREATE TABLE part (id int PRIMARY KEY, v text); CREATE TABLE young (id int PRIMARY KEY, v text); CREATE TABLE other (id int PRIMARY KEY, v text);
ALTER TABLE t DROP COLUMN gone; CREATE PUBLICATION p FOR TABLE t`)
	s := parseSettings(t, map[string]string{"database.hostname": srv.Host(), "database.user": "postgres", "database.dbname": w.name, "topic.prefix": "srv", "slot.name": "s", "publication.name": "p"})
	list, unpublished := " (id)", ""
	if srv.Major(t) < 15 { // no column lists
		list, unpublished = "", `column "v" of type 25`
	}
	w.exec("ALTER PUBLICATION p ADD TABLE part" + list)
	w.exec("SELECT pg_create_logical_replication_slot('s', 'pgoutput')")
	w.exec("ALTER TABLE t ALTER later SET STATISTICS 5; ALTER TABLE t ADD COLUMN newer int; ALTER PUBLICATION p ADD TABLE young")
	id, v, later, newer, newest := RelationColumn{Name: "id", Type: 23, TypMod: -1}, RelationColumn{Name: "v", Type: 25, TypMod: -1}, RelationColumn{Name: "later", Type: 23, TypMod: -1}, RelationColumn{Name: "newer", Type: 23, TypMod: -1}, RelationColumn{Name: "newest", Type: 23, TypMod: -1}
	conn := w.connect()
	now, err := readBaseline(t.Context(), conn.PgConn())
	if err != nil {
		t.Fatal(err)
	}
	var end lsn
	if err := end.Scan(w.scalar("SELECT pg_current_wal_insert_lsn()")); err != nil || now.at == 0 || now.at > end {
		t.Fatalf("the WAL insert position is %s, and later %s", now.at, end)
	}
	now.at = 100
	w.exec("ALTER TABLE t ADD COLUMN newest int")
	for _, c := range []struct {
		name, table string
		columns     []RelationColumn
		commit      lsn // LSN of the transaction; everything in the catalog committed before 100
		want        string
	}{
		{"all columns", "t", []RelationColumn{id, v, later, newer}, 0, ""},
		{"before the column was added", "t", []RelationColumn{id, v, later}, 0, ""},
		{"without a column that was altered since", "t", []RelationColumn{id, v}, 0, ""},
		{"before the column was added, in a transaction before the baseline", "t", []RelationColumn{id, v, later}, 99, ""},
		{"before the column was added, in a transaction after the baseline", "t", []RelationColumn{id, v, later}, 100, `column "newer" of type 23`},
		{"all columns, in a transaction after the baseline", "t", []RelationColumn{id, v, later, newer, newest}, 100, ""},
		{"without a column that was added after the baseline", "t", []RelationColumn{id, v, later, newer}, 100, ""},
		{"without an old column", "t", []RelationColumn{id, later, newer}, 0, `column "v" of type 25`},
		{"with an old column of another type", "t", []RelationColumn{id, {Name: "v", Type: 1043, TypMod: -1}, later}, 0, `column "v" of type 25`},
		{"without a column that is not published", "part", []RelationColumn{id}, 0, unpublished},
		{"of a table that was published later", "young", []RelationColumn{id}, 0, ""},
		{"of a table that is not published", "other", []RelationColumn{id}, 0, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			oid, err := strconv.ParseUint(w.scalar("SELECT '"+c.table+"'::regclass::oid"), 10, 32)
			if err != nil {
				t.Fatal(err)
			}
			rs := Relations{Planner: &Planner{s: s}, baseline: now}
			err = rs.verify(t.Context(), conn, &Relation{ID: uint32(oid), Name: postgres.TableName{Schema: "public", Table: c.table}, Columns: c.columns}, c.commit)
			if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
				t.Errorf("got error %v, want %q", err, c.want)
			}
		})
	}
}

func TestInvalidRelations(t *testing.T) {
	t.Parallel()
	id := RelationColumn{Name: "id", Type: 23}
	for _, c := range []struct {
		name    string
		columns []RelationColumn
		want    string
	}{
		{"no columns", nil, ""},
		{"two columns", []RelationColumn{id, {Name: "v", Type: 25}}, ""},
		{"a column without a name", []RelationColumn{id, {Type: 25}}, "column 2 has no name"},
		{"an empty column", []RelationColumn{{}, id}, "column 1 has no name"},
		{"a column without a type", []RelationColumn{id, {Name: "v"}}, `column "v" has type 0`},
		{"a column twice", []RelationColumn{id, {Name: "v", Type: 25}, id}, `duplicate column "id"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r := Relation{Columns: c.columns}
			if got := r.invalid(); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
