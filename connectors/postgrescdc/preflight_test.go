// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/preflight"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
	"github.com/connectd/connectd/internal/postgres/pgtest"
	"github.com/connectd/connectd/internal/testkit"
)

// nothingMade checks that a failed start has created nothing on the server.
func (w *world) nothingMade() {
	w.t.Helper()
	if n := w.scalar("SELECT (SELECT count(*) FROM pg_replication_slots WHERE slot_name = '" + w.props["slot.name"] + "') + (SELECT count(*) FROM pg_publication WHERE pubname = 'dbz_publication')"); n != "0" {
		w.t.Errorf("the start has made %s things", n)
	}
}

// TestStartErrorHasTheFix: a start checks the server before it creates anything, and fails with the
// SQL that fixes the problem. After running that SQL, the task starts.
func TestStartErrorHasTheFix(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, ddl string
		user      string // attributes of the user, who owns nothing; "" for the superuser
		props     map[string]string
		want, sql string // @user and @db stand for names
	}{
		{"the user lacks the REPLICATION attribute", oneTable, "NOREPLICATION", map[string]string{"publication.autocreate.mode": "disabled"},
			"the user @user lacks the REPLICATION attribute", `ALTER ROLE "@user" REPLICATION;`},
		{"the user may not read", oneTable + "; CREATE PUBLICATION dbz_publication FOR TABLE a", "REPLICATION", nil,
			"the user @user may not read public.a", `GRANT SELECT ON "public"."a" TO "@user";`},
		{"rows are hidden", oneTable + "; CREATE PUBLICATION dbz_publication FOR TABLE a; ALTER TABLE a ENABLE ROW LEVEL SECURITY; CREATE POLICY odd ON a USING (id > 5); GRANT SELECT ON a TO PUBLIC", "REPLICATION", nil,
			"row security hides rows of public.a (by odd) from the user @user", `ALTER ROLE "@user" BYPASSRLS;`},
		{"the publication is missing", oneTable, "", map[string]string{"publication.autocreate.mode": "disabled"},
			"the publication dbz_publication does not exist", `CREATE PUBLICATION "dbz_publication" FOR TABLE "public"."a" WITH (publish = 'insert, update, delete, truncate');`},
		{"the publication is not the user's", oneTable + "; CREATE TABLE b (id int PRIMARY KEY); CREATE PUBLICATION dbz_publication FOR TABLE a; GRANT SELECT ON a, b TO PUBLIC", "REPLICATION", nil,
			"the publication dbz_publication lacks public.b", `ALTER PUBLICATION "dbz_publication" ADD TABLE "public"."b";`},
		{"connections are too few", oneTable + "; CREATE PUBLICATION dbz_publication FOR TABLE a; GRANT SELECT ON a TO PUBLIC", "REPLICATION CONNECTION LIMIT 3", nil,
			"the user @user is limited to 3 connections", `ALTER ROLE "@user" CONNECTION LIMIT 4;`},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, c.ddl, c.props)
			if c.user != "" {
				w.as(pgtest.Name(t, "u"), c.user)
			}
			names := strings.NewReplacer("@user", w.props["database.user"], "@db", w.db)
			r, err := w.tryStart()
			r.stop()
			var start *preflight.StartError
			if !errors.As(err, &start) || postgres.IsRetriable(err) || !strings.Contains(err.Error(), names.Replace(c.want)) || !strings.Contains(err.Error(), "\n    "+names.Replace(c.sql)) {
				t.Fatalf("the start ends with %v, want %s and %s", err, names.Replace(c.want), names.Replace(c.sql))
			}
			if !strings.Contains(c.ddl, "PUBLICATION") {
				w.nothingMade()
			}
			for i := 0; err != nil && i < 3; i++ { // one may hide another
				for _, f := range start.Findings {
					w.exec(f.SQL)
				}
				r, err = w.tryStart()
				errors.As(err, &start)
				if err != nil {
					r.stop()
				}
			}
			if err != nil {
				t.Fatalf("after running the SQL the start ends with %v", err)
			}
			defer r.stop()
			snapshotted(r)
		})
	}
}

// as lets a new user run the connector.
func (w *world) as(user, attributes string) {
	w.t.Helper()
	w.exec("CREATE ROLE " + user + " LOGIN " + attributes)
	w.t.Cleanup(func() { w.exec("DROP OWNED BY " + user + " CASCADE; DROP ROLE " + user) })
	w.props["database.user"] = user
}

// TestStartOnAnUnconfiguredServer: without logical decoding nothing is created.
func TestStartOnAnUnconfiguredServer(t *testing.T) {
	t.Parallel()
	w := ownWorld(t, oneTable, pgtest.Options{Settings: map[string]string{"wal_level": "minimal", "max_wal_senders": "0"}}, nil)
	r, err := w.tryStart()
	r.stop()
	if err == nil || postgres.IsRetriable(err) || !strings.Contains(err.Error(), "wal_level is minimal") || !strings.Contains(err.Error(), "\n    ALTER SYSTEM SET wal_level = logical;") {
		t.Errorf("the start ends with %v", err)
	}
	w.nothingMade()
}

// TestServerWithDefaultSettings: from version 19 on the first logical slot enables logical
// decoding; before that, wal_level=replica is refused.
func TestServerWithDefaultSettings(t *testing.T) {
	t.Parallel()
	w := ownWorld(t, oneTable, pgtest.Options{Untouched: true}, nil)
	if level := w.scalar("SHOW wal_level"); level != "replica" {
		t.Fatalf("wal_level of an untouched server is %s", level)
	}
	problems := preflight.Probe(t.Context(), w.config())
	var report strings.Builder
	fatal, err := preflight.Doctor(t.Context(), w.props, &report)
	if err != nil {
		t.Fatal(err)
	}
	r, err := w.tryStart()
	defer r.stop()
	if w.srv.Major(t) < 19 {
		if err == nil || !strings.Contains(err.Error(), "wal_level is replica") || !fatal || len(problems) != 1 {
			t.Errorf("the start ends with %v, validation with %v, and the report is\n%s", err, problems, &report)
		}
		w.nothingMade()
		return
	}
	if err != nil || fatal || len(problems) > 0 {
		t.Fatalf("the start ends with %v, validation with %v, and the report is\n%s", err, problems, &report)
	}
	snapshotted(r)
	w.exec("INSERT INTO a VALUES (2, 'two')")
	r.until(2)
}

// TestNoFreeSlot: a first start without a free slot fails with a retriable error; a restart already
// has its slot and needs no other.
func TestNoFreeSlot(t *testing.T) {
	t.Parallel()
	w := ownWorld(t, oneTable, pgtest.Options{Settings: map[string]string{"max_replication_slots": "1"}}, nil)
	w.exec("SELECT pg_create_physical_replication_slot('other')")
	r, err := w.tryStart()
	r.stop()
	if err == nil || !postgres.IsRetriable(err) || !strings.Contains(err.Error(), "all 1 replication slots are in use") || !strings.Contains(err.Error(), "ALTER SYSTEM SET max_replication_slots = 5;") {
		t.Fatalf("the start ends with %v", err)
	}
	w.nothingMade()
	w.exec("SELECT pg_drop_replication_slot('other')")
	r = w.start()
	snapshotted(r)
	r.stop()
	w.exec("INSERT INTO a VALUES (2, 'two')")
	r = w.start()
	defer r.stop()
	r.until(2)
}

// TestRestartChecksOnlyWhatItNeeds: neither missing privileges that only a snapshot needs, nor new
// tables that cannot be published, keep a task from resuming.
func TestRestartChecksOnlyWhatItNeeds(t *testing.T) {
	t.Parallel()
	w := newWorld(t, oneTable, nil)
	user := pgtest.Name(t, "u")
	w.as(user, "REPLICATION")
	w.exec("GRANT CREATE ON DATABASE " + w.db + " TO " + user + "; ALTER TABLE a OWNER TO " + user)
	r := w.start()
	snapshotted(r)
	r.stop()
	w.exec(`ALTER ROLE ` + user + ` CONNECTION LIMIT 3; ALTER TABLE a OWNER TO postgres; CREATE TABLE "b b" (id int PRIMARY KEY); CREATE TABLE b_b (id int PRIMARY KEY); INSERT INTO a VALUES (2, 'two')`)
	log := w.logged()
	r = w.start()
	defer r.stop()
	r.until(2)
	for _, want := range []string{"lacks public.b b:", "lacks public.b_b:", "share the topic srv.public.b_b: ", "replication slot is not monitored"} {
		if strings.Count(log.text(), want) != 1 {
			t.Errorf("the log does not say exactly once that %q:\n%s", want, log.text())
		}
	}
}

// Other sessions may drop tables and columns between the moment when a query lists them and that when it examines them. A
// transaction makes that time long.
func TestCheckWhileTablesAreDropped(t *testing.T) {
	t.Parallel()
	w := newWorld(t, oneTable+"; CREATE TABLE b (id int PRIMARY KEY, v text, w text); CREATE TABLE c (id int, v text); CREATE SCHEMA s; CREATE TABLE s.d (id int)", nil)
	conn, err := server.OpenSQL(context.Background(), w.settings(), server.RoleCatalog)
	testkit.Must(t, err)
	defer postgres.CloseConn(conn.PgConn())
	_, err = conn.Exec(context.Background(), "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM pg_class")
	testkit.Must(t, err)
	w.exec("ALTER TABLE b DROP COLUMN w; DROP TABLE c; DROP SCHEMA s CASCADE")
	_, err = preflight.Check(context.Background(), conn, w.settings())
	testkit.Must(t, err)
}
