// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"fmt"
	"strings"
	"testing"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
	"github.com/connectd/connectd/internal/postgres/pgtest"
)

// TestSessionsIgnoreRoleSettings: settings of the role do not affect the
// connector's sessions.
func TestSessionsIgnoreRoleSettings(t *testing.T) {
	t.Parallel()
	srv := pgtest.Shared(t)
	g := newGround(t, srv, srv.Database(t), "REPLICATION")
	srv.MustExec(t, g.db, g.fill(`CREATE SCHEMA app AUTHORIZATION @role; ALTER ROLE @role SET search_path = app, public, pg_catalog;
 ALTER ROLE @role SET statement_timeout = 7; ALTER ROLE @role SET idle_in_transaction_session_timeout = 8; ALTER ROLE @role SET row_security = on`))
	s := g.settings(t, "database.query.timeout.ms", "5000", "topic.prefix", "srv")
	for role, want := range map[server.Role]string{
		server.RoleCatalog:  "off 5s 1min pg_catalog, app, public, pg_catalog",
		server.RoleChunk:    "off 0 1min pg_catalog, app, public, pg_catalog",
		server.RoleSnapshot: "off 0 0 pg_catalog, app, public, pg_catalog",
	} {
		conn, err := server.OpenSQL(t.Context(), s, role)
		if err != nil {
			t.Fatal(err)
		}
		got, err := postgres.Scalar(t.Context(), conn.PgConn(), `SELECT concat_ws(' ', current_setting('row_security'), current_setting('statement_timeout'),
 current_setting('idle_in_transaction_session_timeout'), current_setting('search_path'), current_setting('application_name'))`)
		postgres.CloseConn(conn.PgConn())
		if want += " connectd srv " + string(role); err != nil || got != want {
			t.Errorf("%s: %q, %v, want %q", role, got, err, want)
		}
	}
	s.Topics.Prefix = strings.Repeat("long", 30)
	if name := server.ApplicationName(s, server.RoleSnapshot); len(name) != 63 || !strings.HasSuffix(name, " snapshot") {
		t.Errorf("the name of a session is %q", name)
	}
}

// TestRowSecurityFailsTheSnapshot: the snapshot of a table whose rows are hidden fails with the
// names of the policies.
func TestRowSecurityFailsTheSnapshot(t *testing.T) {
	t.Parallel()
	srv := pgtest.Shared(t)
	g := newGround(t, srv, srv.Database(t), "REPLICATION")
	srv.MustExec(t, g.db, g.fill(`CREATE TABLE a (id int PRIMARY KEY); CREATE POLICY odd ON a USING (id % 2 = 1);
 ALTER TABLE a ENABLE ROW LEVEL SECURITY; GRANT SELECT ON a TO @role`))
	s := g.settings(t)
	conn, err := server.OpenSQL(t.Context(), s, server.RoleSnapshot)
	if err != nil {
		t.Fatal(err)
	}
	defer postgres.CloseConn(conn.PgConn())
	table := postgres.TableName{Schema: "public", Table: "a"}
	err = server.ExplainRowSecurity(t.Context(), s, table, postgres.Run(t.Context(), conn.PgConn(), "SELECT * FROM a"))
	want := fmt.Sprintf(`(policies that hide rows: odd). To let the user %[1]s read all rows, run ALTER ROLE "%[1]s" BYPASSRLS;`, g.role)
	if err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("the error is %v, want %s", err, want)
	}
}
