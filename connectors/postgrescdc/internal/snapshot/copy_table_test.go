// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"errors"
	"strings"
	"testing"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
	"github.com/connectd/connectd/internal/testkit"
)

// TestTableIsLockedBeforeItIsRead changes tables after the snapshot is exported and before they are
// read.
func TestTableIsLockedBeforeItIsRead(t *testing.T) {
	t.Parallel()
	w := newDatabase(t, `CREATE TABLE kept (id int PRIMARY KEY); CREATE TABLE grown (id int PRIMARY KEY);
		CREATE TABLE rewritten (id int PRIMARY KEY); CREATE TABLE emptied (id int PRIMARY KEY); CREATE TABLE gone (id int PRIMARY KEY);
		CREATE TABLE parts (id int PRIMARY KEY, v int) PARTITION BY RANGE (id); CREATE TABLE part PARTITION OF parts FOR VALUES FROM (0) TO (10);`,
		map[string]string{"publish.via.partition.root": "true"})
	s := w.settings()
	session, err := server.OpenSQL(t.Context(), s, server.RoleSnapshot)
	if err != nil {
		t.Fatal(err)
	}
	conn := session.PgConn()
	defer postgres.CloseConn(conn)
	tables, err := server.CapturedTables(t.Context(), s, conn)
	if err != nil {
		t.Fatal(err)
	}
	for _, sql := range []string{"BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY", "SELECT count(*) FROM pg_class"} {
		if err := postgres.Run(t.Context(), conn, sql); err != nil {
			t.Fatal(err)
		}
	}
	w.exec(`ALTER TABLE grown ADD COLUMN n int DEFAULT 7`)
	w.exec(`ALTER TABLE rewritten ALTER COLUMN id TYPE bigint`)
	w.exec(`TRUNCATE emptied`)
	w.exec(`DROP TABLE gone`)
	w.exec(`ALTER TABLE parts ALTER COLUMN v TYPE bigint`)
	r := &Reader{s: s, log: testLog()}
	defer r.lookup.close()
	seen := 0
	for _, table := range tables {
		gone, err := r.hold(t.Context(), conn, table)
		seen++
		switch name := table.Name.Table; name {
		case "kept", "grown":
			if gone || err != nil {
				t.Errorf("%s: gone %t, %v", name, gone, err)
			}
		case "gone":
			if !gone || err != nil {
				t.Errorf("%s: gone %t, %v", name, gone, err)
			}
		default:
			if err == nil || !strings.Contains(err.Error(), "rewritten or truncated") {
				t.Errorf("%s: gone %t, %v", name, gone, err)
			}
		}
	}
	if seen < 6 {
		t.Errorf("%d tables were tried", seen)
	}
}

// TestSnapshotGivesWayToAlterTable: the ALTER waits for the snapshot's lock, and the lookup of the column's default, in
// another session of the snapshot, for the ALTER.
func TestSnapshotGivesWayToAlterTable(t *testing.T) {
	t.Parallel()
	w := newDatabase(t, "CREATE TABLE a (id int PRIMARY KEY, v int DEFAULT 7)", nil)
	s, ctx := w.settings(), testkit.Deadline(t)
	session, err := server.OpenSQL(ctx, s, server.RoleSnapshot)
	testkit.Must(t, err)
	conn := session.PgConn()
	defer postgres.CloseConn(conn)
	tables, err := server.CapturedTables(ctx, s, conn)
	testkit.Must(t, err)
	testkit.Must(t, postgres.Run(ctx, conn, "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; LOCK TABLE a IN ACCESS SHARE MODE"))
	altered := make(chan error, 1)
	go func() { altered <- w.srv.Exec(ctx, w.db, "ALTER TABLE a ADD COLUMN n int") }()
	testkit.Eventually(t, "the ALTER waits", func() bool {
		return len(w.srv.MustQuery(t, w.db, "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'")) == 1
	})
	r := &Reader{s: s, log: testLog()}
	defer r.lookup.close()
	if _, err := r.turn(ctx, conn, &job{table: tables[0]}); !errors.Is(err, errWanted) || !IsSuperseded(err) {
		t.Errorf("the turn of the table ends with %v", err)
	}
	postgres.CloseConn(conn)
	testkit.Must(t, <-altered)
}
