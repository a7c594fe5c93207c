// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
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
	found, err := Many[Publication](ctx, conn, publicationSQL+settings.QuoteLiteral(name))
	if err != nil || len(found) == 0 {
		return nil, Wrap("look up publication "+name, err)
	}
	return &found[0], nil
}
