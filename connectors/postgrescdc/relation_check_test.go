// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/table"
	"github.com/connectd/connectd/internal/postgres"
	"github.com/connectd/connectd/internal/postgres/pgtest"
)

// altering has the sessions that alter a table while a slot is created, in the order that makes a
// server miss the first change and see the second.
type altering struct {
	w *world
	// oldest runs when the creation starts, middle from then on, and last once the server has begun
	// to track transactions.
	oldest, middle, last *sqlSession
}

const alteredTable = `CREATE TABLE t (id int PRIMARY KEY, c1 int, c2 text);
CREATE PUBLICATION dbz_publication FOR ALL TABLES`

// alteringWorld has its own server, because transactions of all databases matter.
func alteringWorld(t *testing.T) *altering {
	t.Helper()
	w := ownWorld(t, alteredTable, pgtest.Options{}, map[string]string{"publication.autocreate.mode": "disabled", "snapshot.mode": "no_data"})
	a := &altering{w: w, oldest: w.session(), middle: w.session(), last: w.session()}
	a.oldest.do("BEGIN; SELECT txid_current()")
	return a
}

// waitsFor waits until the creation of a slot waits for the transaction of a session.
func (a *altering) waitsFor(s *sqlSession) {
	a.w.t.Helper()
	rows, err := s.conn.PgConn().Exec(context.Background(), "SELECT txid_current()").ReadAll()
	if err != nil {
		a.w.t.Fatal(err)
	}
	a.w.eventually("the creation of the slot waits for a transaction", func() bool {
		return a.w.scalar(`SELECT EXISTS (SELECT FROM pg_locks l JOIN pg_stat_activity a USING (pid)
 WHERE a.backend_type = 'walsender' AND NOT l.granted AND l.transactionid::text = '`+string(rows[0].Rows[0][0])+`')`) == "t"
	})
}

// changeOfBoth has a table change that a server can miss, and one that it sees, which together hide
// a column.
var changeOfBoth = [2]string{"ALTER TABLE t ALTER c1 SET STATISTICS 7", "ALTER TABLE t ALTER c1 SET STATISTICS 9; "}

// alter alters the table while create creates a slot, and returns the result of create. Row 1 is
// inserted by the transaction of the second change, which starts before the slot exists.
func (a *altering) alter(changes [2]string, create func() error) error {
	a.w.t.Helper()
	done := make(chan error, 1)
	go func() { done <- create() }()
	a.waitsFor(a.oldest)
	a.middle.do("BEGIN; SELECT txid_current()")
	a.w.exec(changes[0])
	a.oldest.do("COMMIT")
	a.waitsFor(a.middle)
	a.last.do("BEGIN; " + changes[1] + "INSERT INTO t VALUES (1, 10, 'one')")
	a.middle.do("COMMIT")
	a.last.do("COMMIT")
	err := <-done
	a.w.exec("INSERT INTO t VALUES (2, 20, 'two')")
	return err
}

// TestTableAlteredWhileTheSlotIsCreated: a slot that may have wrong relation messages is not used.
func TestTableAlteredWhileTheSlotIsCreated(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"no_data", "initial"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			a := alteringWorld(t)
			w := a.w
			w.props["snapshot.mode"] = mode
			log := w.logged()
			var r *taskRun
			err := a.alter(changeOfBoth, func() (err error) {
				r, err = w.tryStart()
				return err
			})
			defer r.stop()
			if err != nil {
				t.Fatal(err)
			}
			if !strings.Contains(log.text(), "tables were altered while the replication slot was created; recreating it") || !strings.Contains(log.text(), "altered=public.t") {
				t.Errorf("the log does not say that the slot was recreated:\n%s", log.text())
			}
			for last := ""; !strings.Contains(last, `"id":2`); {
				b := r.poll(patience, 100)
				for i := range b.Records {
					last = line(&b.Records[i])
					if !strings.Contains(last, `"c2":"one"`) && !strings.Contains(last, `"c2":"two"`) {
						t.Errorf("a column is missing: %s", last)
					}
				}
				r.commit(b, len(b.Records))
			}
		})
	}
}

// TestImpossibleRelationMessage: a slot that was created outside of the connector while a table was
// altered has wrong relation messages on servers that miss the change, or makes them fail. Then the
// task writes no row that lacks a column, and fails with the reason. For rows older than the task,
// nobody knows whether they had a column that was added recently.
func TestImpossibleRelationMessage(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		changes [2]string
		column  string
		from    int // the row
	}{
		{"an old column is missing", changeOfBoth, "c2", 1},
		{"the newest column is missing", [2]string{"ALTER TABLE t ADD COLUMN c3 text DEFAULT 'three'", ""}, "c3", 3},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			describedWrongly(t, c.changes, c.column, c.from)
		})
	}
}

// describedWrongly expects the column in all rows from a number on, or an error.
func describedWrongly(t *testing.T, changes [2]string, column string, from int) {
	t.Helper()
	a := alteringWorld(t)
	w := a.w
	conn, err := pgconn.Connect(t.Context(), w.srv.URL(w.db)+"&replication=database")
	if err != nil {
		t.Fatal(err)
	}
	defer postgres.CloseConn(conn)
	if err := a.alter(changes, func() error {
		return postgres.Run(t.Context(), conn, "CREATE_REPLICATION_SLOT "+w.props["slot.name"]+" LOGICAL pgoutput EXPORT_SNAPSHOT")
	}); err != nil {
		t.Fatal(err)
	}
	r := w.start()
	defer r.stop()
	w.exec("INSERT INTO t VALUES (3, 30, 'three')")
	lines, err := r.toRow(3)
	for _, l := range lines {
		var id int
		if _, err := fmt.Sscanf(l, `srv.public.t {"id":%d}`, &id); err != nil {
			t.Fatalf("%s: %v", l, err)
		}
		if id >= from && !strings.Contains(l, `"`+column+`":`) {
			t.Errorf("a column is missing: %s", l)
		}
	}
	var wrong *table.InvalidRelationError
	switch advice := server.StaleCatalogAdvice(w.props["slot.name"]); {
	case err == nil: // the server has followed the change
	case postgres.Code(err) == "XX000" && strings.Contains(err.Error(), advice):
	case !errors.As(err, &wrong):
		t.Errorf("the task ends with %v, after %d rows", err, len(lines))
	case !strings.Contains(err.Error(), "public.t") || !strings.Contains(err.Error(), w.props["slot.name"]):
		t.Errorf("the error does not name table and slot: %v", err)
	}
}

// toRow polls up to the row with this number, or an error.
func (r *taskRun) toRow(id int) (lines []string, err error) {
	r.w.t.Helper()
	w := r.w
	w.eventually("the row comes, or an error", func() bool {
		ctx, cancel := context.WithTimeout(r.ctx, patience)
		defer cancel()
		b := &connect.Batch{MaxRecords: 100, MaxBytes: 1 << 20}
		err = r.task.Poll(ctx, b)
		for i := range b.Records {
			lines = append(lines, line(&b.Records[i]))
		}
		return err != nil || len(lines) > 0 && strings.Contains(lines[len(lines)-1], fmt.Sprintf(`"id":%d,`, id))
	})
	return lines, err
}
