// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres"
)

// Ops is a set of operations that change rows.
type Ops uint8

// The operations, in the order of the publish option.
const (
	Insert Ops = 1 << iota
	Update
	Delete
	Truncate
	// Changes are the operations that need a replica identity.
	Changes = Update | Delete
)

var verbs = [...]string{"insert", "update", "delete", "truncate"}

// String returns the value of the publish option.
func (o Ops) String() string {
	var out []string
	for i, verb := range verbs {
		if o&(1<<i) != 0 {
			out = append(out, verb)
		}
	}
	return strings.Join(out, ", ")
}

// NeededOps returns the operations that skipped.operations does not skip.
func NeededOps(s *settings.Settings) (o Ops) {
	for i, op := range []byte("cudt") {
		if !s.Filter.Skips(op) {
			o |= 1 << i
		}
	}
	return o
}

// Publication describes a publication.
type Publication struct {
	OID  uint32
	Name string
	// Version changes whenever the options or the owner are set; Owner is the OID of the owner.
	Version, Owner uint32
	AllTables      bool
	Ops            Ops
	ViaRoot        bool
	Owned          bool   // whether the user may alter it
	Generated      bool   // whether it includes stored generated columns, from version 18 on
	Comment        string // set by COMMENT ON PUBLICATION, "" if there is none
	Standby        bool   // whether the server is a standby, where the publication cannot be altered
}

// publicationSQL reads the columns that old versions lack from the row as JSON.
const publicationSQL = `SELECT p.oid, pubname::text AS name, p.xmin::text::oid AS version, pubowner AS owner, puballtables AS all_tables,
 pubinsert::int + 2 * pubupdate::int + 4 * pubdelete::int + 8 * coalesce((j ->> 'pubtruncate')::bool, false)::int AS ops,
 coalesce((j ->> 'pubviaroot')::bool, false) AS via_root, pg_catalog.pg_has_role(pubowner, 'USAGE') AS owned,
 coalesce(j ->> 'pubgencols', 'n') = 's' AS generated, coalesce(pg_catalog.obj_description(p.oid, 'pg_publication'), '') AS comment,
 pg_catalog.pg_is_in_recovery() AS standby FROM pg_catalog.pg_publication p, pg_catalog.to_jsonb(p) j WHERE pubname = `

// FindPublication returns nil if the publication does not exist.
func FindPublication(ctx context.Context, conn *pgx.Conn, name string) (*Publication, error) {
	found, err := postgres.Many[Publication](ctx, conn, publicationSQL+postgres.QuoteLiteral(name))
	if err != nil || len(found) == 0 {
		return nil, postgres.Wrap("look up publication "+name, err)
	}
	return &found[0], nil
}

// AlteredByOthers reports whether a statement failed because another session altered the publication concurrently: the
// object already exists or no longer does, or "tuple concurrently updated".
func AlteredByOthers(err error) bool {
	c := postgres.Code(err)
	return c == duplicateObject || c == "42704" || c == "23505" || c == "XX000" && strings.Contains(err.Error(), "concurrently")
}

// From version 18 on, the server rejects UPDATE and DELETE on a published table if its replica
// identity contains a generated column that is not published. Stored generated columns can be
// published, virtual ones cannot.

// GeneratedSince is that version.
const GeneratedSince = 18

// PublishGeneratedOption publishes stored generated columns.
const PublishGeneratedOption = "publish_generated_columns = stored"

// GeneratedIdentity has which kinds of generated columns are in the replica identity of a table.
type GeneratedIdentity struct {
	OID             uint32
	Stored, Virtual bool
}

const generatedIdentitySQL = `SELECT a.attrelid AS oid, bool_or(a.attgenerated = 's') AS stored, bool_or(a.attgenerated = 'v') AS virtual
 FROM pg_catalog.pg_attribute a JOIN pg_catalog.pg_class c ON c.oid = a.attrelid
 WHERE a.attgenerated <> '' AND NOT a.attisdropped AND c.relkind IN ('r', 'p') AND (c.relreplident = 'f' OR c.oid = ANY ($1)
 OR EXISTS (SELECT FROM pg_catalog.pg_index i WHERE i.indrelid = c.oid AND a.attnum = ANY (i.indkey::int2[])
 AND (c.relreplident = 'd' AND i.indisprimary OR c.relreplident = 'i' AND i.indisreplident))) GROUP BY a.attrelid`

// GeneratedIdentities returns the tables with generated columns in their replica identity. full are
// tables that are about to get REPLICA IDENTITY FULL.
func GeneratedIdentities(ctx context.Context, conn *pgx.Conn, full []uint32) (map[uint32]GeneratedIdentity, error) {
	if postgres.Major(conn.PgConn()) < GeneratedSince {
		return nil, nil
	}
	found, err := postgres.Many[GeneratedIdentity](ctx, conn, generatedIdentitySQL, full)
	if err != nil {
		return nil, postgres.Wrap("look up generated columns", err)
	}
	out := make(map[uint32]GeneratedIdentity, len(found))
	for _, g := range found {
		out[g.OID] = g
	}
	return out, nil
}

// A publication belongs to whoever created it, and any number of replication slots can use it; the
// server does not record which. A connector therefore alters only publications whose comment says
// that a connector created them, and the one with Debezium's default name. It removes tables only
// if no other slot may need them.

// ManagedComment is the beginning of the comment on publications that connectors may alter.
const ManagedComment = "connectd:"

const defaultPublication = "dbz_publication"

// CreatedComment is the comment on publications that a connector has created, the only ones that may be dropped with it.
const CreatedComment = ManagedComment + " created by a connector; connectors may alter this publication"

// CreatedSQL returns the statement that marks a new publication.
func CreatedSQL(name string) string {
	return "COMMENT ON PUBLICATION " + postgres.QuoteIdent(name) + " IS " + postgres.QuoteLiteral(CreatedComment)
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
	found, err := postgres.Many[PublicationReader](ctx, conn, fmt.Sprintf(readersSQL, postgres.QuoteLiteral(s.Slot.Name)))
	return found, postgres.Wrap("look up readers of the publication", err)
}

// publicationLock is the key of an advisory lock in the captured database. Tasks share it from
// checking their publication until their slot exists and is visible to others.
const publicationLock = "7236837430142825827"

// LockPublications keeps other connectors from removing tables that this task needs. The lock ends
// with the connection, or when unlock is called.
func LockPublications(ctx context.Context, conn *pgconn.PgConn) (unlock func(), err error) {
	if err := postgres.Run(ctx, conn, "SELECT pg_catalog.pg_advisory_lock_shared("+publicationLock+")"); err != nil {
		return nil, fmt.Errorf("lock publications: %w", err)
	}
	return func() {
		if !conn.IsClosed() {
			_ = postgres.Run(context.WithoutCancel(ctx), conn, "SELECT pg_catalog.pg_advisory_unlock_shared("+publicationLock+")")
		}
	}, nil
}

// ExcludeNewReaders waits for the tasks that hold LockPublications, and blocks further ones until the connection ends.
func ExcludeNewReaders(ctx context.Context, conn *pgconn.PgConn) error {
	return postgres.Wrap("lock publications", postgres.Run(ctx, conn, "SET lock_timeout = '10s'; SELECT pg_catalog.pg_advisory_lock("+publicationLock+")"))
}

// AsOnlyReader calls narrow in a transaction, unless another slot may read the publication or a task is starting.
func AsOnlyReader(ctx context.Context, s *settings.Settings, conn *pgx.Conn, narrow func() error) error {
	return pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		var free bool
		if err := tx.QueryRow(ctx, "SELECT pg_catalog.pg_try_advisory_xact_lock("+publicationLock+")").Scan(&free); err != nil || !free {
			return postgres.Wrap("lock publications", err)
		}
		if others, err := OtherReaders(ctx, s, conn); err != nil || len(others) > 0 {
			return err
		}
		return narrow()
	})
}
