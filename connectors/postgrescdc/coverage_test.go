// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/coverage"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/preflight"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres/pgtest"
	"github.com/connectd/connectd/internal/testkit"
)

// scene is a history with chosen events. Its tables have the columns id and v, and are checked only when it says so.
type scene struct{ *history }

func newScene(t *testing.T, ddl string, props map[string]string) scene {
	t.Helper()
	s := scene{&history{topicsWorld: newTopicsWorld(t, ddl, false, props)}}
	s.props[settings.KeyCheckInterval], s.props["status.update.interval.ms"] = "3600000", "100"
	t.Cleanup(s.stop)
	return s
}

// then runs statements, none if sql is empty, and lets the task do all that follows from them.
func (s scene) then(sql string) {
	s.t.Helper()
	if sql != "" {
		s.exec(sql)
	}
	s.settle()
}

// has checks the rows that the topic of a table replays to, and its coverage with the reasons.
func (s scene) has(table, rows string, want connect.Coverage, reasons ...string) {
	s.t.Helper()
	all := s.task.task.Tables()
	i := slices.IndexFunc(all, func(c connect.TableCoverage) bool { return c.Table == "public."+table })
	if i < 0 || all[i].Coverage != want || !slices.Equal(all[i].Reasons, reasons) {
		s.t.Fatalf("the coverage is %+v, want %s %v for %s; the warnings are %v", all, want, reasons, table, s.warnings.List())
	}
	if got := strings.Join(s.replay(s.topicOf(all[i])), " "); got != rows {
		s.t.Errorf("the topic of %s has %q, want %q", table, got, rows)
	}
}

// warns checks that a warning of a kind has all these texts, and returns it.
func (s scene) warns(kind string, texts ...string) string {
	s.t.Helper()
	got := s.task.warned(kind)
	if got == "" || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(got, text) }) {
		s.t.Fatalf("the warning %s is %q, want %q; all are %v", kind, got, texts, s.warnings.List())
	}
	return got
}

// follow runs the SQL of a warning.
func (s scene) follow(kind string) {
	s.t.Helper()
	_, sql, _ := strings.Cut(s.warns(kind, ". Run: "), ". Run: ")
	s.then(sql)
}

// send handles a signal, as if it had come over REST.
func (s scene) send(kind, data string) {
	s.t.Helper()
	s.task.task.emitter.HandleSignal("test", connect.Signal{ID: "1", Type: kind, Data: data})
	s.task.task.urgent = true
}

// asReader makes the connector's user one who owns nothing, and returns its name.
func (s scene) asReader() string {
	role := pgtest.Name(s.t, "u")
	s.exec("CREATE ROLE " + role + " LOGIN REPLICATION PASSWORD 'postgres'")
	s.props["database.user"] = role
	return role
}

const (
	complete   = connect.CoverageComplete
	incomplete = connect.CoverageIncomplete
	tableA     = "CREATE TABLE a (id int PRIMARY KEY, v int); INSERT INTO a VALUES (1, 1), (2, 2); "
)

func TestTablesWithoutIdentityCanBeUpdated(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ create, alter string }{
		"no key":           {"CREATE TABLE b (id int, v int)", ""},
		"deferrable key":   {"CREATE TABLE b (id int PRIMARY KEY DEFERRABLE, v int)", ""},
		"unique index":     {"CREATE TABLE b (id int NOT NULL UNIQUE, v int)", ""},
		"key is dropped":   {"CREATE TABLE b (id int PRIMARY KEY, v int)", "ALTER TABLE b DROP CONSTRAINT b_pkey"},
		"identity nothing": {"CREATE TABLE b (id int PRIMARY KEY, v int)", "ALTER TABLE b REPLICA IDENTITY NOTHING"},
		"index is dropped": {"CREATE TABLE b (id int NOT NULL, v int); CREATE UNIQUE INDEX i ON b (id); ALTER TABLE b REPLICA IDENTITY USING INDEX i", "DROP INDEX i"},
		"child":            {"CREATE TABLE b (id int PRIMARY KEY, v int); CREATE TABLE child () INHERITS (b); CREATE RULE r AS ON INSERT TO b DO INSTEAD INSERT INTO child VALUES (NEW.*)", ""},
		"partition":        {"CREATE TABLE b (id int, v int) PARTITION BY RANGE (id); CREATE TABLE part PARTITION OF b DEFAULT", ""},
	} {
		for _, early := range []bool{true, false} {
			t.Run(fmt.Sprint(name, ", before the start: ", early), func(t *testing.T) {
				t.Parallel()
				s := newScene(t, tableA, map[string]string{"table.include.list": "public.[ab]"})
				if !early {
					s.then("")
				}
				s.then(c.create + "; INSERT INTO b VALUES (1, 1)")
				s.then(c.alter)
				s.then("INSERT INTO b VALUES (2, 2); UPDATE b SET v = 9 WHERE id = 1; DELETE FROM b WHERE id = 7")
				s.has("b", "1=1 2=2", incomplete, coverage.KindNoIdentity)
				s.warns(coverage.KindNoIdentity, "public.b", "only their inserts")
				s.follow(coverage.KindNoIdentity)
				if s.then("UPDATE b SET v = 8 WHERE id = 2"); !slices.Contains(s.replay(s.settings().Topics.Prefix+".public.b"), "2=8") {
					t.Errorf("after the fix, an update is missing: %v", s.lines())
				}
				if s.warns(coverage.KindGap, "public.b"); s.task.warned(coverage.KindNoIdentity) != "" {
					t.Error("the warning stays after the fix")
				}
			})
		}
	}
}

// TestIdentityIsGuardedWhilePaused: the engine does not call Poll for a paused task.
func TestIdentityIsGuardedWhilePaused(t *testing.T) {
	t.Parallel()
	w := newWorld(t, tableA, nil)
	r := w.quickly()
	defer r.stop()
	w.exec("ALTER TABLE a DROP CONSTRAINT a_pkey")
	w.eventually("the application can update, and a warning says why updates are missing", func() bool {
		return w.srv.Exec(t.Context(), w.db, "UPDATE a SET v = 3") == nil && strings.Contains(r.warned(coverage.KindNoIdentity), "public.a")
	})
}

// TestIdentityIsGuardedWithoutATask: the connector keeps running when its task has failed.
func TestIdentityIsGuardedWithoutATask(t *testing.T) {
	t.Parallel()
	s := newScene(t, tableA, nil)
	s.then("")
	s.stop()
	s.props[settings.KeyCheckInterval] = "30"
	connector, warnings := Plugin().New(), connect.NewWarnings(testLog())
	testkit.Must(t, connector.Start(t.Context(), connect.ConnectorContext{Config: s.config(), Log: testLog(), Warnings: warnings}))
	defer func() { testkit.Must(t, connector.Stop(t.Context())) }()
	s.exec("COMMENT ON PUBLICATION dbz_publication IS NULL; ALTER TABLE a DROP CONSTRAINT a_pkey")
	warns := func(text string) {
		t.Helper()
		s.eventually("the connector warns that "+text, func() bool { return strings.Contains(fmt.Sprint(warnings.List()), text) })
	}
	warns("every UPDATE and DELETE of them fails") // the publication may be Debezium's
	s.exec(server.CreatedSQL("dbz_publication"))
	warns("only their inserts are captured")
	s.then("UPDATE a SET v = 9 WHERE id = 1; INSERT INTO a VALUES (3, 3)")
	s.has("a", "1=1 2=2 3=3", incomplete, coverage.KindNoIdentity)
	s.eventually("the connector leaves the warning to the task", func() bool { return len(warnings.List()) == 0 })
}

func TestFirstRowsOfANewTableWithoutSnapshots(t *testing.T) {
	t.Parallel()
	s := newScene(t, tableA, map[string]string{"snapshot.mode": "no_data"})
	if s.then(""); s.task.warned(warnNotRead) != "" {
		t.Error("there is a warning about a table from before the start")
	}
	s.then("CREATE TABLE b (id int PRIMARY KEY, v int); INSERT INTO b VALUES (1, 1)")
	s.then("INSERT INTO b VALUES (2, 2)")
	s.has("b", "2=2", connect.CoverageChanges)
	s.warns(warnNotRead, "public.b", offset.SignalExecute)
}

// TestInsertsPublicationForAnOlderSlot: the connector was created by Debezium or an older version, and lags. The server
// would fail on changes from before the second publication.
func TestInsertsPublicationForAnOlderSlot(t *testing.T) {
	t.Parallel()
	s := newScene(t, tableA+"CREATE TABLE log (id int, v int); INSERT INTO log VALUES (1, 1)", nil)
	s.then("")
	s.stop()
	p, err := offset.Parse(s.stored)
	if err != nil {
		t.Fatal(err)
	}
	p.Ledger, p.Inserts = "", 0
	s.stored = p.Value()
	s.exec("DROP PUBLICATION dbz_publication_inserts; ALTER PUBLICATION dbz_publication ADD TABLE log")
	s.exec("INSERT INTO log VALUES (2, 2); CREATE TABLE b (id int PRIMARY KEY, v int); INSERT INTO b VALUES (1, 1)")
	open := s.session()
	open.do("BEGIN; INSERT INTO a VALUES (3, 3)")
	s.check()
	s.stop() // nothing is committed, so b must not have been published
	s.check()
	open.do("INSERT INTO log VALUES (3, 3); COMMIT")
	s.then("")
	s.then("INSERT INTO log VALUES (4, 4); UPDATE log SET v = v")
	s.has("a", "1=1 2=2 3=3", complete)
	s.has("b", "1=1", complete)
	s.has("log", "1=1 2=2 3=3 4=4", incomplete, coverage.KindNoIdentity)
}

func TestWorkTablesOfExtensionsAreLeftAlone(t *testing.T) {
	t.Parallel()
	const ddl = tableA + `CREATE SCHEMA repack; CREATE TABLE repack.log_1 (id int PRIMARY KEY, v int); CREATE SCHEMA _timescaledb_catalog;
		CREATE TABLE _timescaledb_catalog.chunk (id int PRIMARY KEY, v int); CREATE SCHEMA _timescaledb_internal;
		CREATE TABLE _timescaledb_internal._hyper_1_1_chunk (PRIMARY KEY (id)) INHERITS (a); INSERT INTO _timescaledb_internal._hyper_1_1_chunk VALUES (3, 3)`
	for _, c := range []struct{ key, filter, published, rows string }{
		{"table.include.list", "", "_hyper_1_1_chunk,a", "1=1 2=2 3=3"},
		{"table.include.list", ".*", "_hyper_1_1_chunk,a", "1=1 2=2 3=3"},
		{"table.include.list", "public.a,repack[.].*", "_hyper_1_1_chunk,a,log_1", "1=1 2=2 3=3"},
		{"schema.include.list", "public,_timescaledb_internal", "_hyper_1_1_chunk,a", "1=1 2=2"},
	} {
		t.Run(c.filter, func(t *testing.T) {
			t.Parallel()
			s := newScene(t, ddl, map[string]string{c.key: c.filter})
			s.then("")
			s.then("TRUNCATE ONLY _timescaledb_internal._hyper_1_1_chunk") // as compression does
			s.has("a", c.rows, complete)
			if got := s.publishedTables("dbz_publication"); got != c.published {
				t.Errorf("the publication has %s, want %s", got, c.published)
			}
		})
	}
}

// TestCopyOfPgSqueezeIsNotCaptured does what pg_squeeze 1.9 does.
func TestCopyOfPgSqueezeIsNotCaptured(t *testing.T) {
	t.Parallel()
	s := newScene(t, tableA, map[string]string{"publication.autocreate.mode": "all_tables"})
	s.then("")
	s.then(fmt.Sprintf("CREATE TABLE tmp_%[1]s (LIKE a); INSERT INTO tmp_%[1]s SELECT * FROM a; DROP TABLE tmp_%[1]s", s.scalar("SELECT 'a'::regclass::oid")))
	if got := s.lines(); len(got) != 2 {
		t.Errorf("the records are %v", got)
	}
}

func TestFilterThatMatchesNothing(t *testing.T) {
	t.Parallel()
	for filter, want := range map[string]string{"big": "did you mean public.big?", "public.bigg": "did you mean public.big?", "other.later": "check the spelling"} {
		t.Run(filter, func(t *testing.T) {
			t.Parallel()
			s := newScene(t, "CREATE TABLE big (id int PRIMARY KEY, v int)", map[string]string{"table.include.list": filter})
			found := preflight.Probe(t.Context(), s.config())
			if len(found) != 1 || !found[0].Warning || found[0].Key != "table.include.list" || !strings.Contains(found[0].Error(), want) {
				t.Errorf("validation says %+v", found)
			}
			s.then("")
			s.warns(coverage.KindNoMatch, filter, want)
			if s.then("CREATE SCHEMA other; CREATE TABLE other.later (id int PRIMARY KEY)"); (s.task.warned(coverage.KindNoMatch) == "") != (filter == "other.later") {
				t.Errorf("with a new table the warnings are %v", s.warnings.List())
			}
		})
	}
}

// TestAddedTableStaysDue: the user owns nothing, and a table is added to the filter before it is published and granted.
func TestAddedTableStaysDue(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"filtered", "disabled"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			s := newScene(t, tableA+"CREATE TABLE b (id int PRIMARY KEY, v int); INSERT INTO b VALUES (1, 1); CREATE PUBLICATION dbz_publication FOR TABLE a",
				map[string]string{"table.include.list": "public.a", "publication.autocreate.mode": mode})
			s.then("GRANT SELECT ON a TO " + s.asReader())
			s.stop()
			s.props["table.include.list"] = "public.a,public.b"
			s.then("INSERT INTO b VALUES (2, 2)")
			s.has("b", "", incomplete, coverage.KindUnpublished)
			s.follow(coverage.KindUnpublished)
			s.stop()
			s.then("INSERT INTO b VALUES (3, 3)")
			s.has("b", "3=3", incomplete, coverage.KindUnread)
			s.follow(coverage.KindUnread)
			s.has("b", "1=1 2=2 3=3", complete)
			if all := s.warnings.List(); len(all) > 0 {
				t.Errorf("warnings remain: %v", all)
			}
		})
	}
}

// TestNewRowsAreWrittenOnce: rows of new tables and partitions are read unless the stream has had them from the start.
func TestNewRowsAreWrittenOnce(t *testing.T) {
	t.Parallel()
	const root = "CREATE TABLE b (id serial PRIMARY KEY, v int DEFAULT 0) PARTITION BY RANGE (id); "
	const plainRoot = "CREATE TABLE b (id int PRIMARY KEY, v int) PARTITION BY RANGE (id); "
	const fill = "; INSERT INTO b VALUES (1, 1)"
	for _, c := range []struct{ name, mode, before, later, op string }{
		{"table", "filtered", "", "CREATE TABLE b (id int PRIMARY KEY, v int)" + fill, "r"},
		{"table without a key", "filtered", "", "CREATE TABLE b (id int, v int); ALTER TABLE b REPLICA IDENTITY FULL" + fill, "r"},
		{"table of all tables", "all_tables", "", "CREATE TABLE b (id serial PRIMARY KEY, v int)" + fill, "c"},
		{"renamed table of all tables", "all_tables", "", "CREATE TABLE x AS SELECT 1 id, 1 v; ALTER TABLE x ADD PRIMARY KEY (id); ALTER TABLE x RENAME TO b", "r"},
		{"created partition", "filtered", plainRoot, "CREATE TABLE p PARTITION OF b DEFAULT" + fill, "c"},
		{"created partition with defaults", "filtered", root, "CREATE TABLE p PARTITION OF b DEFAULT" + fill, "c"},
		{"attached partition", "filtered", root, "CREATE TABLE p (LIKE b INCLUDING ALL); INSERT INTO p VALUES (1, 1); ALTER TABLE b ATTACH PARTITION p DEFAULT", "r"},
		{"attached in few commands", "filtered", "CREATE TABLE b (id int, v int) PARTITION BY RANGE (id); ALTER TABLE b REPLICA IDENTITY FULL; ",
			"CREATE TABLE p AS SELECT 1 id, 1 v; ALTER TABLE b ATTACH PARTITION p DEFAULT; ALTER TABLE p REPLICA IDENTITY FULL", "r"},
		{"child", "filtered", "CREATE TABLE b (id int PRIMARY KEY, v int); ", "CREATE TABLE c (more text, v int, id int PRIMARY KEY); INSERT INTO c VALUES ('x', 1, 1); ALTER TABLE c INHERIT b", "r"},
	} {
		for _, viaRoot := range []string{"true", "false"} {
			t.Run(c.name+", via root "+viaRoot, func(t *testing.T) {
				t.Parallel()
				s := newScene(t, c.before+"SELECT", map[string]string{"table.include.list": "public.b", "publication.autocreate.mode": c.mode, "publish.via.partition.root": viaRoot})
				s.then("")
				s.exec(c.later)
				s.then("")
				want := 1
				if strings.HasPrefix(c.name, "created partition") && s.srv.Major(t) < 15 {
					want = 2 // it may have been attached, and is read in the next session, after the stream has had its row
				}
				if got := s.lines(); len(got) != want || !strings.Contains(got[0], " "+c.op+` null {"id":1,"v":1}`) {
					t.Errorf("the records are %q, want %d, the first with op %s", got, want, c.op)
				}
				if s.then("UPDATE b SET v = 2"); !strings.Contains(c.name, "few commands") || viaRoot == "false" {
					s.has("b", "1=2", complete)
				}
			})
		}
	}
}

// TestRowsWithoutKeyAreNotRepeated: they are inserted after the table is published and before it is read.
func TestRowsWithoutKeyAreNotRepeated(t *testing.T) {
	t.Parallel()
	s := newScene(t, tableA, nil)
	s.then("")
	s.exec("CREATE TABLE b (id int, v int); INSERT INTO b VALUES (1, 1)")
	s.check()
	s.then("INSERT INTO b VALUES (2, 2)")
	s.then("INSERT INTO b VALUES (3, 3)")
	s.has("b", "1=1 2=2 3=3", incomplete, coverage.KindNoIdentity)
}

func TestChildrenHaveTheMasksOfTheirParent(t *testing.T) {
	t.Parallel()
	s := newScene(t, `CREATE TABLE b (id int PRIMARY KEY, v int, card text); CREATE TABLE c (card text, more int, v int, id int PRIMARY KEY); ALTER TABLE c INHERIT b;
		CREATE TABLE own (PRIMARY KEY (id)) INHERITS (b); INSERT INTO c VALUES ('secret', 0, 1, 1); INSERT INTO own VALUES (7, 7, 'x')`,
		map[string]string{"table.include.list": "public.b,public.own", "column.mask.with.1.chars": "public.b.card"})
	s.then("")
	s.then("INSERT INTO c VALUES ('secret', 0, 2, 2); DELETE FROM b WHERE id = 1")
	s.has("b", "2=2", complete)
	s.has("own", "7=7", complete)
	first := &s.written[0]
	for i := range s.written {
		if r := &s.written[i]; strings.Contains(line(r), "secret") || r.Topic == first.Topic && !r.Value.IsNull() && !r.ValueSchema.Equal(first.ValueSchema) {
			t.Errorf("a record is not masked, or has another schema: %s", line(r))
		}
	}
}

// TestGaps: after each of these, row 1 is gone without a delete. The warning survives a restart, and ends with the missing
// delete or by a signal.
func TestGaps(t *testing.T) {
	t.Parallel()
	const parts = `CREATE TABLE a (id int PRIMARY KEY, v int) PARTITION BY LIST (id); CREATE TABLE p1 PARTITION OF a FOR VALUES IN (1);
		CREATE TABLE p2 PARTITION OF a DEFAULT; INSERT INTO a VALUES (1, 1), (2, 2)`
	for name, c := range map[string]struct{ ddl, event string }{
		"swapped":             {tableA, "CREATE TABLE n (LIKE a INCLUDING ALL); INSERT INTO n SELECT * FROM a; ALTER TABLE a RENAME TO o; ALTER TABLE n RENAME TO a; DELETE FROM a WHERE id = 1"},
		"created again":       {tableA, "DROP TABLE a; CREATE TABLE a (id int PRIMARY KEY, v int); INSERT INTO a VALUES (2, 2)"},
		"renamed for a while": {tableA, "ALTER TABLE a RENAME TO x; DELETE FROM x WHERE id = 1; ALTER TABLE x RENAME TO a"},
		"unpublished":         {tableA, "ALTER PUBLICATION dbz_publication DROP TABLE a; DELETE FROM a WHERE id = 1"},
		"published again":     {tableA, "ALTER PUBLICATION dbz_publication DROP TABLE a; DELETE FROM a WHERE id = 1; ALTER PUBLICATION dbz_publication ADD TABLE a"},
		"deletes left out":    {tableA, "ALTER PUBLICATION dbz_publication SET (publish = 'insert'); DELETE FROM a WHERE id = 1; ALTER PUBLICATION dbz_publication SET (publish = 'insert, update, delete, truncate')"},
		"truncated":           {tableA, "TRUNCATE a; INSERT INTO a VALUES (2, 2)"},
		"partition dropped":   {parts, "DROP TABLE p1"},
		"partition detached":  {parts, "ALTER TABLE a DETACH PARTITION p1"},
		"partition truncated": {parts, "TRUNCATE p1"},
	} {
		for _, repair := range []bool{true, false} {
			t.Run(fmt.Sprint(name, ", repaired: ", repair), func(t *testing.T) {
				t.Parallel()
				s := newScene(t, c.ddl, map[string]string{"table.include.list": "public.a"})
				if s.then(""); repair {
					s.stop()
				}
				s.then(c.event)
				s.stop()
				s.then("")
				s.has("a", "1=1 2=2", incomplete, coverage.KindGap)
				if !repair {
					_, body, _ := strings.Cut(s.warns(coverage.KindGap, "public.a", settings.KeyLostDeletes, offset.SignalDismiss), `"data": `)
					s.send(offset.SignalDismiss, strings.TrimSuffix(body, "}"))
					s.then("")
					s.has("a", "1=1 2=2", complete)
					return
				}
				s.stop()
				s.props[settings.KeyLostDeletes] = "true"
				s.then("")
				s.has("a", "2=2", complete)
			})
		}
	}
}

func TestTableExceptedFromThePublication(t *testing.T) {
	t.Parallel()
	s := newScene(t, tableA+"CREATE PUBLICATION p FOR ALL TABLES", map[string]string{"publication.name": "p"})
	s.then("")
	if err := s.srv.Exec(t.Context(), s.db, "ALTER PUBLICATION p SET ALL TABLES EXCEPT (TABLE a)"); err != nil {
		if s.srv.Major(t) >= 19 {
			t.Error(err)
		}
		return
	}
	s.then("INSERT INTO a VALUES (3, 3)")
	s.has("a", "1=1 2=2", incomplete, coverage.KindUnpublished)
	if s.finding("the publication p lacks public.a") == nil {
		t.Error("doctor says nothing")
	}
	s.then("ALTER PUBLICATION p SET ALL TABLES")
	s.has("a", "1=1 2=2 3=3", incomplete, coverage.KindGap)
}

// TestSnapshotThatFails: a filter that cannot work is a warning, and does not keep later snapshots from running.
func TestSnapshotThatFails(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"incremental", "blocking"} {
		for _, filter := range []string{"no_such_column > 0", "1 / (id - 1) = 0"} {
			t.Run(kind+" "+filter, func(t *testing.T) {
				t.Parallel()
				s := newScene(t, tableA+"CREATE TABLE b (id int PRIMARY KEY, v int); INSERT INTO b VALUES (1, 1)", map[string]string{"snapshot.mode": "no_data"})
				s.then("")
				request := `{"type": "` + kind + `", "data-collections": ["public.%s"], "additional-conditions": [{"data-collection": "public.a", "filter": "%s"}]}`
				s.send(offset.SignalExecute, fmt.Sprintf(request, "a", filter))
				s.send(offset.SignalExecute, fmt.Sprintf(request, "b", filter))
				s.then("")
				s.has("b", "1=1", connect.CoverageChanges)
				s.warns(warnSnapshotFailed, "public.a")
				s.eventually("snapshot_running is 0", func() bool { // from the poll after the last row on
					s.then("")
					running, _ := metric(s.task, "snapshot_running")
					return running == 0
				})
				s.send(offset.SignalExecute, fmt.Sprintf(request, "a", "id > 1"))
				if s.then(""); len(s.warnings.List()) > 0 {
					t.Errorf("warnings remain: %v", s.warnings.List())
				}
			})
		}
	}
}

// TestSnapshotThatIsDue: neither a failure nor a signal makes the task forget it.
func TestSnapshotThatIsDue(t *testing.T) {
	t.Parallel()
	s := newScene(t, tableA+"CREATE PUBLICATION dbz_publication FOR ALL TABLES; CREATE TABLE b (LIKE a INCLUDING ALL); INSERT INTO b VALUES (1, 1); ALTER TABLE b ENABLE ROW LEVEL SECURITY",
		map[string]string{"table.include.list": "public.a"})
	s.then("GRANT SELECT ON a, b TO " + s.asReader())
	s.stop()
	s.props["table.include.list"] = "public.[ab]"
	s.then("")
	s.has("b", "", incomplete, coverage.KindUnread)
	s.warns(coverage.KindUnread, "public.b", "row")
	s.stop()
	s.exec("ALTER TABLE b DISABLE ROW LEVEL SECURITY")
	s.check()
	s.task.task.chunkPause = time.Now().Add(time.Hour)
	s.task.poll(time.Millisecond*50, 1)
	s.task.task.reconcile(t.Context())
	s.send(offset.SignalStop, "{}")
	s.task.task.chunkPause = time.Time{}
	s.then("")
	s.warns(coverage.KindUnread, "public.b", "stopped")
	s.send(offset.SignalExecute, `{"data-collections": ["public.b"]}`)
	s.then("")
	s.has("b", "1=1", complete)
}

func TestOverrideThatCannotWorkFailsTheTask(t *testing.T) {
	t.Parallel()
	w := newWorld(t, tableA, map[string]string{"snapshot.select.statement.overrides": "public.a", "snapshot.select.statement.overrides.public.a": "SELECT nothing FROM a"})
	r := w.start()
	defer r.stop()
	open := w.session()
	open.do("BEGIN; SELECT txid_current()")
	w.eventually("a call of Poll ends while the next snapshot waits for a transaction", func() bool {
		r.poll(200*time.Millisecond, 10)
		return r.task.running.Err() != nil
	})
	open.do("COMMIT")
	if err := r.pollUntilError(); !strings.Contains(err.Error(), `"nothing" does not exist`) {
		t.Errorf("the task ends with %v", err)
	}
}

// TestLockedTableDelaysNoOther: the check waits for a lock only briefly, and says so.
func TestLockedTableDelaysNoOther(t *testing.T) {
	t.Parallel()
	s := newScene(t, tableA, nil)
	s.then("")
	s.exec("CREATE TABLE b (LIKE a INCLUDING ALL); CREATE TABLE c (LIKE a INCLUDING ALL)")
	other := s.session()
	other.do("BEGIN; LOCK TABLE b")
	s.check()
	if s.warns(coverage.KindUnpublished, "public.b", "lock"); s.scalar("SELECT count(*) FROM pg_publication_rel WHERE prrelid = 'c'::regclass") != "1" {
		t.Error("the other table is not published")
	}
	other.do("INSERT INTO b VALUES (1, 1); COMMIT")
	s.then("")
	s.has("b", "1=1", complete)
}

// TestMembersFollowARenamedParent: the server repeats no relation message for them.
func TestMembersFollowARenamedParent(t *testing.T) {
	t.Parallel()
	s := newScene(t, "CREATE TABLE x (id int PRIMARY KEY, v int) PARTITION BY LIST (id); CREATE TABLE p PARTITION OF x DEFAULT",
		map[string]string{"table.include.list": "public.[ab]", "publication.autocreate.mode": "all_tables"})
	s.then("")
	s.then("INSERT INTO x VALUES (1, 1)")
	s.then("ALTER TABLE x RENAME TO a")
	s.then("INSERT INTO a VALUES (2, 2)")
	s.has("a", "1=1 2=2", complete)
	s.then("ALTER TABLE a RENAME TO b")
	s.then("INSERT INTO b VALUES (3, 3)")
	s.has("b", "1=1 2=2 3=3", complete)
}

func TestPartitionThatNoSurveySees(t *testing.T) {
	t.Parallel()
	s := newScene(t, "CREATE TABLE a (id int PRIMARY KEY, v int) PARTITION BY LIST (id)", map[string]string{"publish.via.partition.root": "true"})
	s.then("")
	s.then("CREATE TABLE p PARTITION OF a DEFAULT; INSERT INTO a VALUES (1, 1); DROP TABLE p")
	s.has("a", "1=1", incomplete, coverage.KindGap)
}

func TestSnapshotIntoTopicsWithRecords(t *testing.T) {
	t.Parallel()
	s := newScene(t, tableA, nil)
	s.then("")
	s.stop()
	s.stored = connect.Null()
	s.then("DELETE FROM a WHERE id = 1")
	s.stop()
	s.then("")
	s.has("a", "1=1 2=2", incomplete, coverage.KindGap)
	s.stop()
	s.props[settings.KeyLostDeletes] = "true"
	s.then("")
	s.has("a", "2=2", complete)
}
