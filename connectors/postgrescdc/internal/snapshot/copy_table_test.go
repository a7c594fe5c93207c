// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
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
