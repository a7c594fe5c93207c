// SPDX-License-Identifier: Apache-2.0

package table

import (
	"slices"
	"strconv"
	"testing"

	"github.com/connectd/connectd/connectors/postgrescdc/types"
	"github.com/connectd/connectd/internal/postgres/pgtest"
)

func TestLoadAfterWaitsForTheTransaction(t *testing.T) {
	t.Parallel()
	w := newDatabase(t, pgtest.Shared(t), "CREATE TABLE orders (id int PRIMARY KEY)")
	number := func(text string) uint32 {
		n, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			t.Fatal(err)
		}
		return uint32(n)
	}
	id := number(w.scalar("SELECT 'orders'::regclass::oid"))
	writer, reader := w.connect(), w.connect()
	var xid string
	for _, sql := range []string{"BEGIN", "ALTER TABLE orders ADD COLUMN v text NOT NULL"} {
		if _, err := writer.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	if err := writer.QueryRow(t.Context(), "SELECT pg_current_xact_id()::text").Scan(&xid); err != nil {
		t.Fatal(err)
	}
	r := Relation{ID: id, Columns: []RelationColumn{{Name: "id", Type: 23}, {Name: "v", Type: 25}}}
	known, err := Load(t.Context(), reader, id)
	if err != nil {
		t.Fatal(err)
	}
	if !known.lacks(&r) {
		t.Fatal("the column of an open transaction is already visible")
	}
	type answer struct {
		table *CatalogTable
		err   error
	}
	done := make(chan answer, 1)
	go func() {
		var table *CatalogTable
		err := awaitVisible(t.Context(), reader, number(xid))
		if err == nil {
			table, err = Load(t.Context(), reader, id)
		}
		done <- answer{table, err}
	}()
	w.eventually("awaitVisible checks whether the transaction has ended", func() bool {
		return w.scalar("SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND query LIKE '%pg_locks%transactionid::text%' AND pid <> pg_backend_pid()") != "0"
	})
	if _, err := writer.Exec(t.Context(), "COMMIT"); err != nil {
		t.Fatal(err)
	}
	got := <-done
	if got.err != nil {
		t.Fatal(got.err)
	}
	i := slices.IndexFunc(got.table.Columns, func(c types.Column) bool { return c.Name == "v" })
	if i < 0 || !got.table.Columns[i].NotNull {
		t.Errorf("the columns are %+v, want v, which is not null", got.table.Columns)
	}
	if got.table.lacks(&r) {
		t.Error("a column is missing")
	}
}
