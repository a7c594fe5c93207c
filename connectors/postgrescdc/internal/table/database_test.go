// SPDX-License-Identifier: Apache-2.0

package table

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres/pgtest"
	"github.com/connectd/connectd/internal/testkit"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

// database is a test's own database on a shared server.
type database struct {
	t    *testing.T
	srv  *pgtest.Server
	name string
}

func newDatabase(t *testing.T, srv *pgtest.Server, ddl string) *database {
	t.Helper()
	d := &database{t: t, srv: srv, name: srv.Database(t)}
	d.exec(ddl)
	return d
}

func (d *database) exec(sql string) {
	d.t.Helper()
	d.srv.MustExec(d.t, d.name, sql)
}

func (d *database) scalar(sql string) string {
	d.t.Helper()
	return d.srv.MustQuery(d.t, d.name, sql)[0][0]
}

func (d *database) connect() *pgx.Conn {
	d.t.Helper()
	conn, err := pgx.Connect(d.t.Context(), d.srv.URL(d.name))
	if err != nil {
		d.t.Fatal(err)
	}
	d.t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

// eventually waits until ok.
func (d *database) eventually(what string, ok func() bool) {
	d.t.Helper()
	testkit.Eventually(d.t, what, ok)
}

func parseSettings(t *testing.T, props map[string]string) *settings.Settings {
	t.Helper()
	c, errs := settings.Declaration.Parse(props)
	s, more := settings.Parse(c)
	if errs = append(errs, more...); len(errs) > 0 {
		t.Fatal(errs)
	}
	return s
}
