// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
)

// A publication belongs to whoever created it, and any number of replication slots can use it; the
// server does not record which. A connector therefore alters only publications whose comment says
// that a connector created them, and the one with Debezium's default name. It removes tables only
// if no other slot may need them.

// ManagedComment is the beginning of the comment on publications that connectors may alter.
const ManagedComment = "connectd:"

const defaultPublication = "dbz_publication"

// ManageSQL returns the statement that allows connectors to alter a publication.
func ManageSQL(name string) string {
	return "COMMENT ON PUBLICATION " + settings.QuoteIdent(name) + " IS " + settings.QuoteLiteral(ManagedComment+" connectors may alter this publication")
}

// CreatedComment is the comment on publications that a connector has created, the only ones that may be dropped with it.
const CreatedComment = ManagedComment + " created by a connector; connectors may alter this publication"

// CreatedSQL returns the statement that marks a new publication.
func CreatedSQL(name string) string {
	return "COMMENT ON PUBLICATION " + settings.QuoteIdent(name) + " IS " + settings.QuoteLiteral(CreatedComment)
}

// Managed reports whether connectors may alter the publication.
func (f *Publication) Managed() bool {
	return !f.Standby && (f.Name == defaultPublication || f.Marked())
}

// Marked reports whether the publication has the comment of those that connectors have created.
func (f *Publication) Marked() bool { return strings.HasPrefix(f.Comment, ManagedComment) }

// PublicationReader is a replication slot that may read the publications of its database.
type PublicationReader struct {
	Slot string
	// Application is the application_name of the session that uses the slot; "" if there is none or
	// the user may not see it.
	Application string
	Temporary   bool
	// Idle is set if no session uses the slot. RetainedBytes is the WAL that the server retains for
	// it.
	Idle          bool
	RetainedBytes int64
	// Physical is set for the slot of a standby, which may have logical slots of its own from
	// version 16 on; these use the same publications.
	Physical bool
}

const readersSQL = `SELECT s.slot_name::text AS slot, coalesce(a.application_name, '') AS application, s.temporary, s.slot_type = 'physical' AS physical, NOT s.active AS idle,
 CASE WHEN pg_catalog.pg_is_in_recovery() THEN 0 ELSE coalesce(pg_catalog.pg_wal_lsn_diff(pg_catalog.pg_current_wal_lsn(), s.restart_lsn), 0)::bigint END AS retained_bytes
 FROM pg_catalog.pg_replication_slots s LEFT JOIN pg_catalog.pg_stat_activity a ON a.pid = s.active_pid
 WHERE s.slot_name <> %s AND (s.plugin = 'pgoutput' AND s.database = current_database()
 OR s.slot_type = 'physical' AND current_setting('server_version_num')::int >= 160000) ORDER BY s.slot_name`

// OtherReaders returns the other slots that may use the connector's publication.
func OtherReaders(ctx context.Context, s *settings.Settings, conn *pgx.Conn) ([]PublicationReader, error) {
	found, err := Many[PublicationReader](ctx, conn, fmt.Sprintf(readersSQL, settings.QuoteLiteral(s.Slot.Name)))
	return found, Wrap("look up readers of the publication", err)
}

// publicationLock is the key of an advisory lock in the captured database. Tasks share it from
// checking their publication until their slot exists and is visible to others.
const publicationLock = "7236837430142825827"

// LockPublications keeps other connectors from removing tables that this task needs. The lock ends
// with the connection, or when unlock is called.
func LockPublications(ctx context.Context, conn *pgconn.PgConn) (unlock func(), err error) {
	if err := Run(ctx, conn, "SELECT pg_catalog.pg_advisory_lock_shared("+publicationLock+")"); err != nil {
		return nil, fmt.Errorf("lock publications: %w", err)
	}
	return func() {
		if !conn.IsClosed() {
			_ = Run(context.WithoutCancel(ctx), conn, "SELECT pg_catalog.pg_advisory_unlock_shared("+publicationLock+")")
		}
	}, nil
}

// ExcludeNewReaders waits for the tasks that hold LockPublications, and blocks further ones until the connection ends.
func ExcludeNewReaders(ctx context.Context, conn *pgconn.PgConn) error {
	return Wrap("lock publications", Run(ctx, conn, "SET lock_timeout = '10s'; SELECT pg_catalog.pg_advisory_lock("+publicationLock+")"))
}

// AsOnlyReader calls narrow in a transaction, unless another slot may read the publication or a task is starting.
func AsOnlyReader(ctx context.Context, s *settings.Settings, conn *pgx.Conn, narrow func() error) error {
	return pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		var free bool
		if err := tx.QueryRow(ctx, "SELECT pg_catalog.pg_try_advisory_xact_lock("+publicationLock+")").Scan(&free); err != nil || !free {
			return Wrap("lock publications", err)
		}
		if others, err := OtherReaders(ctx, s, conn); err != nil || len(others) > 0 {
			return err
		}
		return narrow()
	})
}
