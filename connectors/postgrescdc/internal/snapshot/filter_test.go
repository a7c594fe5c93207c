// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"errors"
	"testing"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
	"github.com/connectd/connectd/internal/testkit"
)

// TestServerChecksFilters has filters that no signal can bring any more, but an older offset can.
func TestServerChecksFilters(t *testing.T) {
	t.Parallel()
	d := newDatabase(t, `CREATE TABLE a (id int PRIMARY KEY); CREATE VIEW lucky AS SELECT random() AS n;
		CREATE FUNCTION reads() RETURNS bool STABLE LANGUAGE plpgsql AS 'BEGIN RETURN true; END'`, nil)
	conn, err := server.OpenSQL(t.Context(), d.settings(), server.RoleChunk)
	testkit.Must(t, err)
	defer postgres.CloseConn(conn.PgConn())
	a := server.CapturedTable{Name: postgres.TableName{Schema: "public", Table: "a"}, Kind: 'r'}
	for filter, want := range map[string]string{
		"id > 1 AND reads() AND now() > '2000-01-01'":                "passes",
		"id IN (SELECT max(id) FROM a)":                              "passes",
		"WITH x AS MATERIALIZED (SELECT * FROM a) SELECT * FROM x ;": "passes",
		"true) OR (true":                        "syntax",
		"true; SELECT 1":                        "syntax",
		"SELECT 1) x, (SELECT 2":                "syntax",
		"SELECT 1; SELECT 2":                    "syntax",
		"set_config('a.b', 'c', false) = 'c'":   "side effects",
		"EXISTS (SELECT pg_advisory_lock(1))":   "side effects",
		"id IN (SELECT n FROM lucky)":           "side effects",
		"SELECT id, pg_advisory_lock(1) FROM a": "side effects",
		"SELECT id FROM a FOR UPDATE":           "side effects",
	} {
		err, got := checkFilter(t.Context(), conn.PgConn(), a, filter), "passes"
		switch {
		case errors.Is(err, errSideEffects):
			got = "side effects"
		case postgres.Code(err) == "42601":
			got = "syntax"
		case err != nil:
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: %s, want %s", filter, got, want)
		}
	}
}
