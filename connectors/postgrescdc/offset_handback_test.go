// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/internal/postgres"
)

// TestHandBackAfterRowsOfOneLSN: rows of one COPY share an LSN, those of several statements do not.
func TestHandBackAfterRowsOfOneLSN(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "CREATE TABLE t (id int PRIMARY KEY, s text)", map[string]string{"snapshot.mode": "no_data"})
	r := w.start()
	defer r.stop()
	w.exec("BEGIN; INSERT INTO t VALUES (3, 'x'); INSERT INTO t VALUES (4, 'x'); INSERT INTO t VALUES (5, 'x'); COMMIT")
	w.copy("t", "11\tx\n12\tx\n13\tx\n")
	got := map[string]string{}
	for len(got) < 6 {
		b := r.records()
		for i := range b.Records {
			offset := r.task.Position(b, i).Offset
			what, _ := offset.Get("messageType")
			events, _ := offset.Get("lsn_events_processed")
			got[jsonText(b.Records[i].Key)] = jsonText(what) + jsonText(events)
			if i+1 == len(b.Records) { // what follows may not have come yet
				got[jsonText(b.Records[i].Key)] = "last"
			}
		}
		r.commitOnly(b)
	}
	for key, want := range map[string]string{`{"id":3}`: `"INSERT"1`, `{"id":4}`: `"INSERT"1`, `{"id":11}`: `"COMMIT"null`, `{"id":12}`: `"INSERT"2`} {
		if got[key] != want && got[key] != "last" {
			t.Errorf("the row %s is handed back as %s, want %s", key, got[key], want)
		}
	}
}

// copy writes rows with COPY, which puts many of them into one WAL record.
func (w *world) copy(table, rows string) {
	w.t.Helper()
	ctx := context.Background()
	conn, err := pgconn.Connect(ctx, w.srv.URL(w.db))
	if err != nil {
		w.t.Fatal(err)
	}
	defer postgres.CloseConn(conn)
	if _, err := conn.CopyFrom(ctx, strings.NewReader(rows), "COPY "+table+" FROM STDIN"); err != nil {
		w.t.Fatal(err)
	}
}
