// SPDX-License-Identifier: Apache-2.0

package resources

import (
	"context"
	"fmt"
	"hash/fnv"
	"net"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres"
)

// The kinds of resources.
const (
	kindSlot        = "replication slot"
	kindPublication = "publication"
	kindPrefix      = "topic prefix"
)

// Declare returns the resources of the plugin.
func Declare() *connect.Resources {
	return &connect.Resources{List: list, Suggest: suggest, Identify: identify, Inspect: inspect, Drop: drop}
}

func list(c connect.Config) []connect.Resource {
	address := net.JoinHostPort(strings.ToLower(c.String("database.hostname")), strconv.Itoa(c.Int("database.port")))
	slot, publication := c.String("slot.name"), c.String("publication.name")
	return []connect.Resource{
		{
			Kind: kindSlot, Name: slot, System: address, Key: "slot.name", Exclusive: true, BacksOffsets: true,
			Conflict: "Connectors that share a slot take changes away from each other",
			Cost:     "The server retains WAL for it, until its disk is full",
			Command:  dropSlotSQL(slot) + ";",
		},
		{
			// The name includes the database, since the publications of each are separate.
			Kind: kindPublication, Name: c.String("database.dbname") + "." + publication, System: address, Key: "publication.name",
			Cost:    "Its tables need a replica identity for updates and deletes as long as it exists",
			Command: dropPublicationsSQL(publication, settings.InsertsName(publication)) + ";",
		},
		{
			Kind: kindPrefix, Name: c.String("topic.prefix"), Key: "topic.prefix",
			Conflict: "Changes of tables that both capture are mixed in one topic, so that an older row can follow a newer one",
		},
	}
}

// suggest derives the names of slot and publication from that of the connector. A name that loses more than the difference
// between dashes and underscores gets a hash, so that it stays distinct.
func suggest(connector string) map[string]string {
	plain := strings.ReplaceAll(connector, "-", "_")
	name := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' {
			return r
		}
		return '_'
	}, strings.ToLower(plain))
	const prefix, most = "connectd_", 36
	if name != plain || len(name) > most {
		h := fnv.New32a()
		_, _ = h.Write([]byte(connector)) // it never fails
		name = fmt.Sprintf("%s_%08x", name[:min(len(name), most)], h.Sum32())
	}
	return map[string]string{"slot.name": prefix + name, "publication.name": prefix + name}
}

// connected calls do with a session on the server of a configuration.
func connected(ctx context.Context, c connect.Config, do func(*settings.Settings, *pgconn.PgConn) error) error {
	s, errs := settings.Parse(c)
	if err := errs.OrNil(); err != nil {
		return err
	}
	conn, err := server.OpenSQL(ctx, s, server.RoleCatalog)
	if err != nil {
		return err
	}
	defer postgres.CloseConn(conn.PgConn())
	return do(s, conn.PgConn())
}

// identify returns the system identifier and the start time of the server. Standbys and restored copies have the system
// identifier of their primary, but slots of their own.
func identify(ctx context.Context, c connect.Config, _ connect.Resource) (id string, err error) {
	err = connected(ctx, c, func(_ *settings.Settings, conn *pgconn.PgConn) error {
		if id, err = postgres.Scalar(ctx, conn, "SELECT extract(epoch FROM pg_catalog.pg_postmaster_start_time())"); err != nil {
			return err
		}
		system, err := postgres.Scalar(ctx, conn, "SELECT system_identifier FROM pg_catalog.pg_control_system()")
		if postgres.Code(err) != "" {
			return nil // some services do not allow it; the start time has microseconds
		}
		id += " " + system
		return err
	})
	if err != nil {
		return "", err
	}
	return id, nil
}

func inspect(ctx context.Context, c connect.Config, r connect.Resource, known []connect.Resource) (state connect.ResourceState, err error) {
	err = connected(ctx, c, func(s *settings.Settings, conn *pgconn.PgConn) error {
		if r.Kind == kindSlot {
			state, err = inspectSlot(ctx, s, conn)
		} else {
			state, _, err = inspectPublications(ctx, s, conn, known)
		}
		return err
	})
	return state, err
}

func drop(ctx context.Context, c connect.Config, r connect.Resource, known []connect.Resource) error {
	return connected(ctx, c, func(s *settings.Settings, conn *pgconn.PgConn) error {
		if r.Kind == kindSlot {
			return dropSlot(ctx, s, conn)
		}
		return dropPublications(ctx, s, conn, known)
	})
}
