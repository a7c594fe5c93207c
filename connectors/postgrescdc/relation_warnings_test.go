// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/table"
	"github.com/connectd/connectd/internal/postgres/pgtest"
)

// TestOneWarningForManyValues: values that are not written unchanged cause one line in the log per
// column, with a count.
func TestOneWarningForManyValues(t *testing.T) {
	t.Parallel()
	w := newWorld(t, `CREATE TYPE mood AS ENUM ('ok'); CREATE TYPE pair AS (x int);
		CREATE TABLE a (id int PRIMARY KEY, n numeric(9,2), p pair, moods mood[], grid int[][], note text DEFAULT 'none');
		INSERT INTO a SELECT i, 'NaN', row(1)::pair, '{ok,NULL}', '{{1,2},{3,4}}' FROM generate_series(1, 50) i`, nil)
	log := w.logged()
	r := w.start()
	defer r.stop()
	r.until(50)
	w.exec("INSERT INTO a SELECT i, 'NaN', row(1)::pair, '{ok,NULL}', '{{1,2},{3,4}}' FROM generate_series(51, 100) i")
	r.until(100)
	for kind, want := range map[string]struct {
		subject, way string
		count        int64
	}{
		table.WarnColumn:      {"public.a", "public.a.p (pair)", 1},
		table.WarnNull:        {"value.converter", "value.converter.replace.null.with.default=false", 1},
		table.WarnNestedArray: {"public.a.grid", settings.CompleteArrays + "=true", 100},
	} {
		i := slices.IndexFunc(w.warnings.List(), func(x connect.Warning) bool { return x.Kind == kind })
		if i < 0 {
			t.Errorf("there is no warning %s", kind)
			continue
		}
		if x := w.warnings.List()[i]; x.Subject != want.subject || x.Count != want.count || !strings.Contains(x.Message, want.way) {
			t.Errorf("the warning is %+v, want %+v", x, want)
		}
		if n := strings.Count(log.text(), "kind="+kind); n != 1 {
			t.Errorf("%d lines of the log have %s", n, kind)
		}
	}
	values := map[string]int64{}
	for _, x := range w.warnings.List() {
		if x.Kind == table.WarnValue {
			values[x.Subject] = x.Count
		}
	}
	if len(values) != 2 || values["public.a.n"] != 100 || values["public.a.moods"] != 100 {
		t.Errorf("values without a schema are %v", values)
	}
}

// TestCompleteArrays: arrays that Debezium's schema cannot represent are written completely.
func TestCompleteArrays(t *testing.T) {
	t.Parallel()
	w := newWorld(t, `CREATE TYPE mood AS ENUM ('ok'); CREATE TABLE a (id int PRIMARY KEY, moods mood[], grid int[][]); INSERT INTO a VALUES (1, '{ok,NULL}', '{{1,2},{3,NULL}}')`,
		map[string]string{settings.CompleteArrays: "true"})
	r := w.start()
	defer r.stop()
	r.until(1)
	if got, want := line(&w.written[0]), `srv.public.a {"id":1} r null {"id":1,"moods":["ok",null],"grid":[[1,2],[3,null]]} last`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if all := w.warnings.List(); len(all) > 0 {
		t.Errorf("there are warnings: %+v", all)
	}
}

// TestAddedColumnOfATypeWithoutSchema: the warning is updated when the table changes while the task
// runs.
func TestAddedColumnOfATypeWithoutSchema(t *testing.T) {
	t.Parallel()
	w := newWorld(t, oneTable+"; CREATE TYPE pair AS (x int)", map[string]string{"snapshot.mode": "no_data"})
	r := w.start()
	defer r.stop()
	w.exec("INSERT INTO a VALUES (2, 'two')")
	r.until(1)
	if got := w.warned(table.WarnColumn); got != "" {
		t.Errorf("there is the warning %q", got)
	}
	w.exec("ALTER TABLE a ADD p pair; INSERT INTO a VALUES (3, 'three', row(1))")
	r.until(2)
	if got := w.warned(table.WarnColumn); !strings.Contains(got, "public.a.p (pair)") {
		t.Errorf("with the column the warning is %q", got)
	}
	w.exec("ALTER TABLE a DROP p; INSERT INTO a VALUES (4, 'four')")
	r.until(3)
	if got := w.warned(table.WarnColumn); got != "" {
		t.Errorf("without the column there is still the warning %q", got)
	}
}

// TestGeneratedKey: if the stream lacks a column of the primary key, different rows would share a
// key.
func TestGeneratedKey(t *testing.T) {
	t.Parallel()
	if pgtest.Shared(t).Major(t) >= server.GeneratedSince {
		return // the publication has the column
	}
	const ddl = "CREATE TABLE g (x int, y int GENERATED ALWAYS AS (x / 2) STORED, z int UNIQUE, PRIMARY KEY (y, z))"
	w := newWorld(t, ddl, nil)
	r, err := w.tryStart()
	r.stop()
	if err == nil || !strings.Contains(err.Error(), "the primary key of public.g has the generated column y") {
		t.Errorf("the start ends with %v", err)
	}
	w = newWorld(t, "CREATE TABLE a (id int PRIMARY KEY)", map[string]string{"snapshot.mode": "no_data", "publication.autocreate.mode": "disabled"})
	w.exec("CREATE PUBLICATION dbz_publication FOR ALL TABLES")
	r = w.start()
	defer r.stop()
	w.exec(ddl + "; INSERT INTO g VALUES (1, DEFAULT, 1)")
	w.eventually("the row is refused", func() bool {
		err := r.task.Poll(r.ctx, &connect.Batch{MaxRecords: 10, MaxBytes: 1 << 20})
		return err != nil && strings.Contains(err.Error(), "message.key.columns")
	})
}
