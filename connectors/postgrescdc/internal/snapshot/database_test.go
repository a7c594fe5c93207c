// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"log/slog"
	"strconv"
	"testing"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres/pgtest"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

// database returns a new database on the test server, with the settings of a connector that
// captures it.
type database struct {
	t     *testing.T
	srv   *pgtest.Server
	db    string
	props map[string]string
}

func newDatabase(t *testing.T, ddl string, props map[string]string) *database {
	t.Helper()
	d := &database{t: t, srv: pgtest.Shared(t), props: props}
	d.db = d.srv.Database(t)
	d.exec(ddl)
	return d
}

func (d *database) exec(sql string) {
	d.t.Helper()
	d.srv.MustExec(d.t, d.db, sql)
}

func (d *database) settings() *settings.Settings {
	d.t.Helper()
	props := map[string]string{
		"topic.prefix": "srv", "slot.name": "s", "database.hostname": d.srv.Host(), "database.port": strconv.Itoa(d.srv.Port()),
		"database.user": "postgres", "database.password": "postgres", "database.dbname": d.db,
	}
	for k, v := range d.props {
		props[k] = v
	}
	c, errs := settings.Declaration.Parse(props)
	s, more := settings.Parse(c)
	if errs = append(errs, more...); len(errs) > 0 {
		d.t.Fatal(errs)
	}
	return s
}

func testLog() *slog.Logger { return slog.New(slog.DiscardHandler) }
