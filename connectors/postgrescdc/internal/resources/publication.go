// SPDX-License-Identifier: Apache-2.0

package resources

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres"
)

func dropPublicationsSQL(names ...string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = postgres.QuoteIdent(name)
	}
	return "DROP PUBLICATION IF EXISTS " + strings.Join(quoted, ", ")
}

// createdSQL returns those of two publications that have a comment.
const createdSQL = `SELECT pubname FROM pg_catalog.pg_publication WHERE pubname IN (%s, %s) AND pg_catalog.obj_description(oid, 'pg_publication') = %s`

// readersSQL returns the slots that may read the publications of the database. The server does not record which they read.
const readersSQL = `SELECT slot_name FROM pg_catalog.pg_replication_slots WHERE plugin = 'pgoutput' AND database = current_database() AND NOT temporary ORDER BY 1`

// inspectPublications also returns the names of the publications that a connector has created.
func inspectPublications(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn, known []connect.Resource) (state connect.ResourceState, names []string, err error) {
	quote := postgres.QuoteLiteral
	rows, err := postgres.RowsOf(ctx, conn, fmt.Sprintf(createdSQL, quote(s.Publication.Name), quote(s.Publication.Inserts), quote(server.CreatedComment)))
	if err != nil || len(rows) == 0 {
		return state, nil, postgres.Wrap("look up publications", err)
	}
	for _, r := range rows {
		names = append(names, r.Text(0))
	}
	if rows, err = postgres.RowsOf(ctx, conn, readersSQL); err != nil {
		return state, nil, postgres.Wrap("look up replication slots", err)
	}
	var strangers []string
	for _, r := range rows {
		if !slices.ContainsFunc(known, func(k connect.Resource) bool { return k.Kind == kindSlot && k.Name == r.Text(0) }) {
			strangers = append(strangers, r.Text(0))
		}
	}
	if len(strangers) > 0 {
		state.Needed = "other replication slots may read it: " + server.Listed(strangers)
	}
	if !slices.Contains(names, s.Publication.Name) {
		state.Size = "only its insert-only companion " + s.Publication.Inserts + "; " + s.Publication.Name + " itself does not exist or was not created by connectd"
	}
	state.Exists = true
	return state, names, nil
}

// dropPublications waits for tasks that have checked their publication but have no slot yet.
func dropPublications(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn, known []connect.Resource) error {
	if err := server.ExcludeNewReaders(ctx, conn); err != nil {
		return err
	}
	state, names, err := inspectPublications(ctx, s, conn, known)
	switch {
	case err != nil || !state.Exists:
		return err
	case state.Needed != "":
		return errors.New(state.Needed)
	}
	return postgres.Run(ctx, conn, dropPublicationsSQL(names...))
}
