// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/coverage"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
)

const (
	storedColumn  = "CREATE TABLE post (id int PRIMARY KEY, title text, slug text GENERATED ALWAYS AS (lower(title)) STORED); INSERT INTO post (id, title) VALUES (1, 'Hello')"
	virtualColumn = "CREATE TABLE post (id int PRIMARY KEY, title text, slug text GENERATED ALWAYS AS (lower(title)) VIRTUAL); INSERT INTO post (id, title) VALUES (1, 'Hello')"
	makeFull      = "; ALTER TABLE post REPLICA IDENTITY FULL"
)

// updates changes the row like the application.
func (w *world) updates(title string) error {
	return w.srv.Exec(w.t.Context(), w.db, "UPDATE post SET title = '"+title+"'")
}

// TestUpdatesWithStoredGeneratedColumns: capturing a table never breaks the application's updates,
// even if the replica identity becomes FULL later or is set by the connector.
func TestUpdatesWithStoredGeneratedColumns(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, ddl, later string
		props            map[string]string
	}{
		{"full before", storedColumn + makeFull, "", nil},
		{"full before, in a publication that is there", storedColumn + makeFull + "; CREATE PUBLICATION dbz_publication", "", nil},
		{"full by the connector", storedColumn, "", map[string]string{"replica.identity.autoset.values": "public.post:FULL"}},
		{"full for all tables", storedColumn + makeFull, "", map[string]string{"publication.autocreate.mode": "all_tables"}},
		{"full later", storedColumn, makeFull, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, c.ddl, c.props)
			r := w.quickly()
			defer r.stop()
			r.until(1)
			if c.later != "" {
				w.exec(strings.TrimPrefix(c.later, "; "))
				w.eventually("the application can update", func() bool {
					looksOften(r)
					return w.updates("later") == nil
				})
			}
			if err := w.updates("X"); err != nil {
				t.Errorf("the application cannot update: %v", err)
			}
			r.until(2)
		})
	}
}

// TestVirtualGeneratedColumns: they cannot be published, so only the inserts of the table are, and a warning
// has the SQL that fixes it.
func TestVirtualGeneratedColumns(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "CREATE TABLE z (id int PRIMARY KEY)", nil)
	if w.srv.Major(t) < server.GeneratedSince {
		if err := w.srv.Exec(t.Context(), w.db, virtualColumn); err == nil {
			t.Error("a server before version 18 takes virtual columns")
		}
		return
	}
	w.exec(virtualColumn + makeFull)
	r := w.quickly()
	defer r.stop()
	r.until(1)
	fix := `ALTER TABLE "public"."post" REPLICA IDENTITY DEFAULT;`
	if got := r.warned(coverage.KindNoIdentity); !strings.Contains(got, "virtual generated column") || !strings.Contains(got, fix) {
		t.Fatalf("the warning is %q", got)
	}
	if err := w.updates("before"); err != nil {
		t.Errorf("the application cannot update: %v", err)
	}
	w.exec(fix)
	r.until(2)
	if err := w.updates("after"); err != nil {
		t.Errorf("the application cannot update: %v", err)
	}
	r.until(3)
	w.exec("CREATE TABLE later (id int PRIMARY KEY, n int, m int GENERATED ALWAYS AS (n) VIRTUAL); ALTER TABLE later REPLICA IDENTITY FULL; INSERT INTO later (id) VALUES (1)")
	w.eventually("a warning names the new table", func() bool {
		looksOften(r)
		return strings.Contains(r.warned(coverage.KindNoIdentity), "public.later")
	})
	w.exec("UPDATE later SET n = 1; ALTER TABLE later REPLICA IDENTITY DEFAULT")
	r.until(4)
	w.eventually("the warning is gone", func() bool {
		looksOften(r)
		return r.warned(coverage.KindNoIdentity) == ""
	})
}

// TestAdviceForFullIdentity: after running the SQL that sets REPLICA IDENTITY FULL, the application
// can still change the tables, even if other publications include them.
func TestAdviceForFullIdentity(t *testing.T) {
	t.Parallel()
	w := newWorld(t, storedColumn+"; ALTER TABLE post ALTER title SET STORAGE EXTERNAL; UPDATE post SET title = repeat('x', 10000); CREATE PUBLICATION other FOR TABLE post", nil)
	log := w.logged()
	r := w.start()
	defer r.stop()
	if !strings.Contains(log.text(), "tables have TOASTed values: public.post") {
		t.Errorf("the log has no advice:\n%s", log.text())
	}
	f := w.finding("tables have TOASTed values: public.post")
	if f == nil {
		t.Fatal("the doctor has no advice")
	}
	w.exec(f.SQL)
	if err := w.updates("X"); err != nil {
		t.Errorf("after %s the application cannot update: %v", f.SQL, err)
	}
}
