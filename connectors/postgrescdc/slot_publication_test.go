// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/coverage"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/preflight"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres/pgtest"
)

// neighbor returns another connector on the same database, with these settings changed.
func (w *world) neighbor(props map[string]string) *world {
	other := *w
	other.props = maps.Clone(w.props)
	other.props["slot.name"] = pgtest.Name(w.t, "o")
	other.props["topic.prefix"] = "other"
	maps.Copy(other.props, props)
	other.stored, other.written = connect.Value{}, nil
	return &other
}

// quickly starts a task that checks for new tables all the time.
func (w *world) quickly() *taskRun {
	w.t.Helper()
	w.props[settings.KeyCheckInterval] = "30"
	return w.start()
}

// looksOften polls until each task has checked its publication several times.
func looksOften(runs ...*taskRun) {
	for range 10 {
		for _, r := range runs {
			b := r.poll(30*time.Millisecond, 100)
			r.commit(b, len(b.Records))
		}
	}
}

func (w *world) publishedTables(publication string) string {
	w.t.Helper()
	return w.scalar("SELECT coalesce(string_agg(tablename, ',' ORDER BY tablename), '') FROM pg_publication_tables WHERE pubname = '" + publication + "'")
}

func (w *world) want(want ...string) {
	w.t.Helper()
	if got := w.lines(); !slices.Equal(got, want) {
		w.t.Errorf("%s: got\n%s\nwant\n%s", w.props["topic.prefix"], strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// TestTwoConnectorsShareAPublication: with default settings each gets all changes of its tables, in
// whatever order they start, check or restart.
func TestTwoConnectorsShareAPublication(t *testing.T) {
	t.Parallel()
	a := newWorld(t, `CREATE TABLE orders (id int PRIMARY KEY, v text); CREATE TABLE outbox (id int PRIMARY KEY, v text);
INSERT INTO orders VALUES (1, 'new'), (2, 'new')`, map[string]string{"table.include.list": "public.orders"})
	b := a.neighbor(map[string]string{"table.include.list": "public.outbox"})
	ra := a.quickly()
	snapshotted(ra)
	rb := b.quickly()
	defer rb.stop()
	a.exec("DELETE FROM orders WHERE id = 1")
	looksOften(ra, rb)
	a.exec("UPDATE orders SET v = 'paid'; INSERT INTO outbox VALUES (1, 'one')")
	ra.until(5)
	rb.until(1)
	ra.stop()
	looksOften(rb)
	a.exec("DELETE FROM orders")
	ra = a.quickly()
	defer ra.stop()
	looksOften(ra, rb)
	a.exec("DELETE FROM outbox")
	ra.until(7)
	rb.until(3)
	a.want(
		`srv.public.orders {"id":1} r null {"id":1,"v":"new"} first`,
		`srv.public.orders {"id":2} r null {"id":2,"v":"new"} last`,
		`srv.public.orders {"id":1} d {"id":1,"v":null} null false`,
		`srv.public.orders {"id":1} tombstone`,
		`srv.public.orders {"id":2} u null {"id":2,"v":"paid"} false`,
		`srv.public.orders {"id":2} d {"id":2,"v":null} null false`,
		`srv.public.orders {"id":2} tombstone`,
	)
	b.want(
		`other.public.outbox {"id":1} c null {"id":1,"v":"one"} false`,
		`other.public.outbox {"id":1} d {"id":1,"v":null} null false`,
		`other.public.outbox {"id":1} tombstone`,
	)
}

// TestConnectorsThatStartConcurrently create one publication, and each finds its table in it.
func TestConnectorsThatStartConcurrently(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "SELECT", nil)
	const n = 5
	var runs [n]*taskRun
	errs := make(chan error, n)
	for i := range n {
		table := "t" + strconv.Itoa(i)
		w.exec("CREATE TABLE " + table + " (id int PRIMARY KEY, v text)")
		runs[i] = &taskRun{w: w.neighbor(map[string]string{"table.include.list": "public." + table, settings.KeyCheckInterval: "30"}), task: &task{}}
	}
	for _, r := range runs {
		go func() { errs <- r.tryBegin() }()
	}
	for range n {
		if err := <-errs; err != nil {
			t.Error(err)
		}
	}
	looksOften(runs[:]...)
	for i, r := range runs {
		w.exec("INSERT INTO t" + strconv.Itoa(i) + " VALUES (1, 'one'); DELETE FROM t" + strconv.Itoa(i))
		r.until(3)
		r.stop()
	}
}

// TestNewTableOfTwoConnectors: a table that one connector has published is also read by the other,
// even if that was stopped in the meantime; and nothing is read twice.
func TestNewTableOfTwoConnectors(t *testing.T) {
	t.Parallel()
	a := newWorld(t, oneTable, nil)
	b := a.neighbor(nil)
	ra, rb := a.quickly(), b.quickly()
	defer ra.stop()
	ra.until(1)
	rb.until(1)
	a.exec("CREATE TABLE b (id int PRIMARY KEY, v text); INSERT INTO b VALUES (1, 'early')")
	ra.until(2)
	rb.until(2)
	rb.stop()
	a.exec("CREATE TABLE c (id int PRIMARY KEY, v text); INSERT INTO c VALUES (1, 'early')")
	ra.until(3)
	for range 2 {
		rb = b.quickly()
		rb.until(3)
		looksOften(ra, rb)
		rb.stop()
	}
	var report strings.Builder
	if fatal, err := preflight.Doctor(t.Context(), b.props, &report); fatal || err != nil || !strings.Contains(report.String(), a.props["slot.name"]+" (the connector with topic.prefix srv)") {
		t.Errorf("the doctor does not name the other connector: %v\n%s", err, &report)
	}
	for _, w := range []*world{a, b} {
		p := w.props["topic.prefix"]
		w.want(p+`.public.a {"id":1} r null {"id":1,"v":"one"} last`,
			p+`.public.b {"id":1} r null {"id":1,"v":"early"} incremental`,
			p+`.public.c {"id":1} r null {"id":1,"v":"early"} incremental`)
	}
}

// TestAPublicationIsNarrowedForOneReader: tables that are no longer captured are removed from the
// publication, but only once no other slot can use it.
func TestAPublicationIsNarrowedForOneReader(t *testing.T) {
	t.Parallel()
	w := newWorld(t, oneTable+"; CREATE TABLE b (id int PRIMARY KEY)", nil)
	r := w.start()
	snapshotted(r)
	r.stop()
	w.exec("SELECT pg_create_logical_replication_slot('" + w.props["slot.name"] + "_x', 'pgoutput')")
	w.props["table.include.list"] = "public.a"
	r = w.quickly()
	defer r.stop()
	looksOften(r)
	if got := w.publishedTables("dbz_publication"); got != "a,b" {
		t.Errorf("with another slot the publication has %s", got)
	}
	var report strings.Builder
	if _, err := preflight.Doctor(t.Context(), w.props, &report); err != nil || !strings.Contains(report.String(), w.props["slot.name"]+"_x (inactive, retains") {
		t.Errorf("the doctor does not say that the slot is idle: %v\n%s", err, &report)
	}
	w.exec("SELECT pg_drop_replication_slot('" + w.props["slot.name"] + "_x')")
	w.eventually("the publication has what is captured", func() bool {
		looksOften(r)
		return w.publishedTables("dbz_publication") == "a"
	})
}

// TestAPublicationOfSomebodyElse is never changed: the error has the SQL, after which the data is
// complete.
func TestAPublicationOfSomebodyElse(t *testing.T) {
	t.Parallel()
	w := newWorld(t, oneTable+"; CREATE TABLE b (id int PRIMARY KEY, v text); INSERT INTO b VALUES (1, 'b'); CREATE TABLE other (id int PRIMARY KEY); CREATE PUBLICATION shared FOR TABLE a, other",
		map[string]string{"publication.name": "shared", "table.include.list": "public.[a-d]"})
	r, err := w.tryStart()
	r.stop()
	add := `ALTER PUBLICATION "shared" ADD TABLE "public"."b";`
	if err == nil || !strings.Contains(err.Error(), "the publication shared lacks public.b") || !strings.Contains(err.Error(), add) {
		t.Fatalf("the start ends with %v", err)
	}
	w.exec(add)
	r = w.quickly()
	defer r.stop()
	r.until(2)
	w.exec("CREATE TABLE c (id int PRIMARY KEY, v text); INSERT INTO c VALUES (1, 'c')")
	w.eventually("a warning has the SQL", func() bool {
		looksOften(r)
		got := r.warned("tables_not_published")
		return strings.Contains(got, "public.c") && strings.Contains(got, `ALTER PUBLICATION "shared" ADD TABLE "public"."c"`)
	})
	w.exec("CREATE TABLE d (id int PRIMARY KEY)")
	w.eventually("the other table has a warning too", func() bool {
		looksOften(r)
		return slices.ContainsFunc(w.warnings.List(), func(x connect.Warning) bool { return strings.Contains(x.Message, `ADD TABLE "public"."d"`) })
	})
	if got := w.publishedTables("shared"); got != "a,b,other" {
		t.Errorf("the publication has become %s", got)
	}
	w.exec(`ALTER PUBLICATION shared ADD TABLE c, d`)
	r.until(3)
	w.eventually("the warning is gone", func() bool {
		looksOften(r)
		return r.warned("tables_not_published") == ""
	})
	w.want(`srv.public.a {"id":1} r null {"id":1,"v":"one"} first`, `srv.public.b {"id":1} r null {"id":1,"v":"b"} last`, `srv.public.c {"id":1} r null {"id":1,"v":"c"} incremental`)
}

// warned returns the message of a warning, "" if there is none.
func (r *taskRun) warned(kind string) string {
	for _, w := range r.task.warnings.List() {
		if w.Kind == kind {
			return w.Message
		}
	}
	return ""
}

// TestAPublicationWithoutDeletes: the owner of a publication may omit operations, and the task
// warns as long as they are missing.
func TestAPublicationWithoutDeletes(t *testing.T) {
	t.Parallel()
	w := newWorld(t, oneTable+"; CREATE PUBLICATION shared FOR TABLE a WITH (publish = 'insert')", map[string]string{"publication.name": "shared"})
	r := w.quickly()
	defer r.stop()
	const sql = `ALTER PUBLICATION "shared" SET (publish = 'insert, update, delete');`
	if got := r.warned(coverage.KindOperations); !strings.Contains(got, sql) {
		t.Errorf("the warning is %q", got)
	}
	w.exec(sql)
	w.eventually("the warning is gone", func() bool {
		looksOften(r)
		return r.warned(coverage.KindOperations) == ""
	})
}

// TestOperationsAreAdded: operations are published once skipped.operations no longer skips them.
func TestOperationsAreAdded(t *testing.T) {
	t.Parallel()
	w := newWorld(t, oneTable, map[string]string{"skipped.operations": "u,d,t"})
	r := w.start()
	snapshotted(r)
	r.stop()
	other := w.neighbor(map[string]string{"skipped.operations": "c"})
	w.props["skipped.operations"] = "none"
	r = w.start()
	w.exec("UPDATE a SET v = 'two'; TRUNCATE a")
	r.until(3)
	r.stop()
	ro := other.start()
	defer ro.stop()
	r = w.start()
	defer r.stop()
	w.exec("INSERT INTO a VALUES (2, 'two')")
	r.until(4)
	w.want(`srv.public.a {"id":1} r null {"id":1,"v":"one"} last`, `srv.public.a {"id":1} u null {"id":1,"v":"two"} false`,
		`srv.public.a null t null null false`, `srv.public.a {"id":2} c null {"id":2,"v":"two"} false`)
}

// TestAPublicationThatIsDropped: changes written while there was no publication are a gap and not
// silently lost, even if somebody has recreated it.
func TestAPublicationThatIsDropped(t *testing.T) {
	t.Parallel()
	for _, again := range []string{"", "; CREATE PUBLICATION dbz_publication FOR TABLE a"} {
		for _, policy := range []string{"fail", settings.PolicyResnapshot} {
			t.Run(policy+again, func(t *testing.T) {
				t.Parallel()
				w := newWorld(t, oneTable, map[string]string{"slot.lost.policy": policy})
				r := w.start()
				snapshotted(r)
				r.stop()
				w.exec("DROP PUBLICATION dbz_publication; INSERT INTO a VALUES (2, 'two')" + again)
				r = w.start()
				defer r.stop()
				w.exec("INSERT INTO a VALUES (3, 'three')")
				if policy == settings.PolicyResnapshot {
					r.until(4)
					w.exec("INSERT INTO a VALUES (4, 'four')")
					r.until(5)
					return
				}
				var err error
				w.eventually("the task fails", func() bool {
					ctx, cancel := context.WithTimeout(r.ctx, time.Second)
					defer cancel()
					err = r.task.Poll(ctx, &connect.Batch{MaxRecords: 100, MaxBytes: 1 << 20})
					return err != nil
				})
				if !server.IsGap(err) || !strings.Contains(err.Error(), `"dbz_publication" did not exist when`) {
					t.Errorf("the task ends with %v", err)
				}
			})
		}
	}
}

// TestPartitionsAreNamedAsPublished: the publication determines under which name changes of
// partitions are streamed, and snapshots use the same name whatever the settings are.
func TestPartitionsAreNamedAsPublished(t *testing.T) {
	t.Parallel()
	const parts = "CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY RANGE (id); CREATE TABLE part PARTITION OF parts FOR VALUES FROM (0) TO (10); INSERT INTO parts VALUES (1); "
	for _, c := range []struct{ published, set, table string }{{"true", "false", "parts"}, {"false", "true", "part"}} {
		t.Run("published "+c.published, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, parts+"CREATE PUBLICATION dbz_publication FOR TABLE parts, part WITH (publish_via_partition_root = "+c.published+")",
				map[string]string{"publish.via.partition.root": c.set, "table.include.list": "public." + c.table})
			r := w.start()
			defer r.stop()
			r.until(1)
			w.exec("INSERT INTO parts VALUES (2)")
			r.until(2)
			w.want("srv.public."+c.table+` {"id":1} r null {"id":1} last`, "srv.public."+c.table+` {"id":2} c null {"id":2} false`)
			if warned := r.warned("partitions_not_under_root") != ""; warned != (c.set == "true") {
				t.Errorf("there is a warning: %t", warned)
			}
		})
	}
}

// TestManyTablesArePublished: one statement per 500 tables needs few locks, and no error or log
// line contains all names.
func TestManyTablesArePublished(t *testing.T) {
	t.Parallel()
	w := ownWorld(t, oneTable+"; SELECT", pgtest.Options{Settings: map[string]string{"max_locks_per_transaction": "10", "max_connections": "30", "max_prepared_transactions": "0", "max_wal_senders": "5"}},
		map[string]string{"snapshot.mode": "no_data"})
	const tables = 1100 // 6000 in one statement end it: out of shared memory
	for from := 0; from < tables; from += 100 {
		w.exec("DO $$BEGIN FOR i IN " + strconv.Itoa(from) + ".." + strconv.Itoa(from+99) + " LOOP EXECUTE 'CREATE TABLE t' || i || ' (id int)'; END LOOP; END$$")
	}
	if f := w.finding("lock table may hold only 300 locks"); f == nil || f.SQL != "ALTER SYSTEM SET max_locks_per_transaction = 74;" {
		t.Errorf("unexpected finding %+v", f)
	}
	log := w.logged()
	r := w.start()
	defer r.stop()
	w.exec("INSERT INTO t1099 VALUES (1)")
	r.until(1)
	if n := strings.Count(log.text(), "publication altered"); n != 3 {
		t.Errorf("%d tables were published by %d statements", tables, n)
	}
	for l := range strings.Lines(log.text()) {
		if len(l) > 2*server.MaxSQLLength {
			t.Errorf("a log line has %d bytes: %.200s", len(l), l)
		}
	}
}
