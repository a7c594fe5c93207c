// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/preflight"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
)

// sqlSession is a connection that keeps its transaction open.
type sqlSession struct {
	t    testing.TB
	conn *pgx.Conn
}

func (w *world) session() *sqlSession {
	w.t.Helper()
	conn, err := pgx.Connect(context.Background(), w.srv.URL(w.db))
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return &sqlSession{w.t, conn}
}

func (s *sqlSession) do(sql string) {
	s.t.Helper()
	if _, err := s.conn.PgConn().Exec(context.Background(), sql).ReadAll(); err != nil {
		s.t.Fatalf("%s: %v", sql, err)
	}
}

// refusesColumnLists reports whether the server, being older than version 15, rejects column lists
// of publications, and checks that it does.
func (w *world) refusesColumnLists(table, column string) bool {
	w.t.Helper()
	err := w.srv.Exec(context.Background(), w.db, "CREATE PUBLICATION of_columns FOR TABLE "+table+" ("+column+")")
	if older := w.srv.Major(w.t) < 15; older != (err != nil) || older && !strings.Contains(err.Error(), "syntax error") {
		w.t.Fatalf("a publication of a column ends with %v", err)
	}
	return err != nil
}

// finding returns the first finding of connectd doctor that contains text; nil if there is none.
func (w *world) finding(text string) *preflight.Finding {
	w.t.Helper()
	conn, err := server.OpenSQL(context.Background(), w.settings(), server.RoleCatalog)
	if err != nil {
		w.t.Fatal(err)
	}
	defer postgres.CloseConn(conn.PgConn())
	findings, err := preflight.Check(context.Background(), conn, w.settings())
	if err != nil {
		w.t.Fatal(err)
	}
	for i := range findings {
		if strings.Contains(findings[i].What, text) {
			return &findings[i]
		}
	}
	return nil
}
