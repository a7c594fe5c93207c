// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/internal/postgres"
)

// Identity identifies the server at the other end of a replication connection.
type Identity struct {
	System   string
	Timeline int64
	End      lsn
	// Standby is set if the server is in recovery; logical decoding on a standby needs version 16.
	// A standby can be promoted or follow another primary, so the timeline may change during a
	// session, and after a restart it may have replayed less WAL than before.
	Standby bool
}

// Identify checks for recovery before it reads the timeline: a server that has left recovery stays
// on that timeline.
func Identify(ctx context.Context, conn *pgconn.PgConn) (Identity, error) {
	standby, err := postgres.Scalar(ctx, conn, "SELECT pg_catalog.pg_is_in_recovery()")
	if err != nil {
		return Identity{}, fmt.Errorf("identify server: %w", err)
	}
	r, err := pglogrepl.IdentifySystem(ctx, conn)
	if err != nil {
		return Identity{}, fmt.Errorf("identify server: %w", err)
	}
	return Identity{System: r.SystemID, Timeline: int64(r.Timeline), End: r.XLogPos, Standby: standby == "t"}, nil
}

// StreamTimeline returns the timeline that a session on this server streams, or 0 for a standby,
// whose timeline may change during the session.
func (v Identity) StreamTimeline() int64 {
	if v.Standby {
		return 0
	}
	return v.Timeline
}

// StandbyLagError reports that a standby has not replayed the WAL up to the stored offset yet. It
// is retriable.
type StandbyLagError struct{ Reason string }

func (e *StandbyLagError) Error() string { return e.Reason }

// Retriable is true.
func (*StandbyLagError) Retriable() bool { return true }

// ErrPromoted ends a session that began on a standby; the next session reads the new timeline.
const ErrPromoted = postgres.Temporary("the server was promoted and is no longer a standby")

// BranchPoint returns the LSN at which the server left a timeline, according to a timeline history
// file.
func BranchPoint(history string, timeline int64) (lsn, bool) {
	for line := range strings.Lines(history) {
		f := strings.Fields(line)
		if len(f) < 2 || f[0] != strconv.FormatInt(timeline, 10) {
			continue
		}
		at, err := pglogrepl.ParseLSN(f[1])
		return at, err == nil
	}
	return 0, false
}
