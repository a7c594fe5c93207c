// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"errors"
	"testing"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
)

// TestRewrittenTables: a new snapshot is taken for tables that would appear empty, but not for
// tables that were only compacted.
func TestRewrittenTables(t *testing.T) {
	t.Parallel()
	w := newDatabase(t, `CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t SELECT n, n FROM generate_series(1, 1000) n`, nil)
	for _, c := range []struct {
		sql   string
		since int // major version
		again bool
	}{
		{"VACUUM FULL t", 0, false},
		{"CLUSTER t USING t_pkey", 0, false},
		{"REPACK t", 19, false},
		{"REPACK (CONCURRENTLY) t", 19, true},
		{"ALTER TABLE t ALTER v TYPE text", 0, true},
	} {
		t.Run(c.sql, func(t *testing.T) {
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
			if err := w.srv.Exec(t.Context(), w.db, c.sql); err != nil {
				if w.srv.Major(t) >= c.since {
					t.Fatal(err)
				}
				return
			}
			r := &Reader{s: s, log: testLog()}
			if err := r.rewritten(t.Context(), conn, tables[0]); errors.Is(err, errRewritten) != c.again {
				t.Errorf("the check ends with %v", err)
			}
			rows, err := postgres.Scalar(t.Context(), conn, "SELECT count(*) FROM t")
			if err != nil || (rows == "0") != c.again {
				t.Errorf("the snapshot finds %s rows, %v", rows, err)
			}
		})
	}
}
