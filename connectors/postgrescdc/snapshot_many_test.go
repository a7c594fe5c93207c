// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"fmt"
	"testing"
	"time"

	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/internal/postgres"
	"github.com/connectd/connectd/internal/postgres/pgtest"
)

// manyTables is the number of tables: more than the test's server has locks for after leaveLocks.
const manyTables = 600

// leaveLocks takes all locks of the server but 200 until the session ends. How many there are depends on the version,
// and on what is left of the server's shared memory.
const leaveLocks = `DO $$ DECLARE n int := 0; BEGIN LOOP n := n + 1; PERFORM pg_advisory_lock(n); END LOOP;
	EXCEPTION WHEN out_of_memory THEN PERFORM pg_advisory_unlock(i) FROM generate_series(1, 200) i; END $$`

// TestMoreTablesThanLocks reads more tables than the server can lock at once, most of them empty,
// and is interrupted: finished tables are not read again, and the offset that stores them is small.
func TestMoreTablesThanLocks(t *testing.T) {
	t.Parallel()
	w := ownWorld(t, `CREATE PROCEDURE many(n int) LANGUAGE plpgsql AS $$ BEGIN FOR i IN 1..n LOOP
		EXECUTE format('CREATE TABLE a_table_with_a_long_name_%s (id int PRIMARY KEY, v text)', to_char(i, 'FM0000'));
		IF i % 50 = 1 THEN EXECUTE format('INSERT INTO a_table_with_a_long_name_%s VALUES (1, ''x'')', to_char(i, 'FM0000')); END IF; COMMIT; END LOOP; END $$`,
		pgtest.Options{Settings: map[string]string{
			"max_locks_per_transaction": "10", "max_connections": "12", "max_prepared_transactions": "0", "max_wal_senders": "4", "max_replication_slots": "4",
			"max_worker_processes": "1", "autovacuum_max_workers": "1",
		}}, map[string]string{"publication.autocreate.mode": "all_tables"})
	w.exec(fmt.Sprintf("CALL many(%d)", manyTables))
	w.session().do(leaveLocks)
	if err := w.srv.Exec(t.Context(), w.db, `DO $$ DECLARE t regclass; BEGIN FOR t IN SELECT oid FROM pg_class WHERE relname LIKE 'a_table%' AND relkind = 'r'
		LOOP EXECUTE 'LOCK TABLE ' || t || ' IN ACCESS SHARE MODE'; END LOOP; END $$`); postgres.Code(err) != postgres.OutOfMemory {
		t.Fatalf("all tables can be locked at once: %v", err)
	}

	r := w.start()
	finished := 0
	w.eventually("half of the tables are read", func() bool {
		b := r.poll(50*time.Millisecond, 100)
		r.commit(b, len(b.Records))
		if p, err := offset.Parse(w.stored); err == nil {
			finished = len(p.Snapshot.FinishedTables().LSNs())
		}
		return finished >= manyTables/2
	})
	r.stop()
	if n := len(connecttest.Text(w.stored)); finished < manyTables && n > 1000+5*manyTables {
		t.Errorf("with %d finished tables the offset has %d bytes", finished, n)
	}
	r = w.start()
	defer r.stop()
	if left, _ := metric(r, "snapshot_tables"); finished < manyTables && int(left) != manyTables-finished {
		t.Errorf("after the stop %v tables are read, with %d finished", left, finished)
	}
	snapshotted(r)
	w.exec("INSERT INTO a_table_with_a_long_name_0002 VALUES (2, 'new')")
	r.incrementalDone(w.position())
	topics := map[string]int{}
	for i := range w.written {
		topics[w.written[i].Topic]++
	}
	for i := 1; i <= manyTables; i += 50 {
		if n := topics[fmt.Sprintf("srv.public.a_table_with_a_long_name_%04d", i)]; n != 1 {
			t.Errorf("table %d has %d records, want 1", i, n)
		}
	}
	if n := topics["srv.public.a_table_with_a_long_name_0002"]; n != 1 {
		t.Errorf("the stream brings %d records, want 1", n)
	}
}

// TestTablesThatChangeBeforeTheirTurn: the snapshot is paused at its first table while others are
// truncated, rewritten, renamed and dropped. None is read with wrong contents.
func TestTablesThatChangeBeforeTheirTurn(t *testing.T) {
	t.Parallel()
	const rows = "INSERT INTO %[1]s SELECT i, '%[1]s' FROM generate_series(1, 5) i;"
	ddl := `CREATE TABLE a (id int PRIMARY KEY, v text); ALTER TABLE a ALTER v SET STORAGE PLAIN; INSERT INTO a SELECT i, repeat('a', 1000) FROM generate_series(1, 8000) i;`
	for _, table := range []string{"altered", "dropped", "emptied", "renamed", "rewritten", "swapped", "untouched"} {
		ddl += "CREATE TABLE " + table + " (id int PRIMARY KEY, v text);" + fmt.Sprintf(rows, table)
	}
	w := newWorld(t, ddl, nil)
	r := w.start()
	defer r.stop()
	for len(w.written) < 100 {
		b := r.poll(patience, 100)
		r.commit(b, len(b.Records))
	}
	w.exec(`ALTER TABLE altered ADD COLUMN n int; ALTER TABLE altered DROP COLUMN n; UPDATE altered SET v = 'late' WHERE id = 1;
		DROP TABLE dropped; TRUNCATE emptied; INSERT INTO emptied VALUES (9, 'new'); ALTER TABLE renamed RENAME TO other;
		ALTER TABLE rewritten ALTER id TYPE bigint; UPDATE rewritten SET v = 'late' WHERE id = 2;
		ALTER TABLE swapped RENAME TO former; CREATE TABLE swapped (id int PRIMARY KEY, v text)`)
	snapshotted(r)
	w.exec("INSERT INTO a VALUES (9000, 'end')")
	r.incrementalDone(w.position())
	for _, table := range []string{"a", "altered", "emptied", "other", "rewritten", "former", "untouched"} {
		w.checkState(table)
	}
}
