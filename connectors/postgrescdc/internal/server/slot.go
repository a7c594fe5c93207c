// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/backoff"
)

// SlotState is a row of pg_replication_slots. Columns that the server's version does not have are
// zero.
type SlotState struct {
	Plugin       string  `json:"plugin"`
	Type         string  `json:"slot_type"`
	Database     string  `json:"database"`
	Active       bool    `json:"active"`
	PID          int64   `json:"active_pid"`
	Restart      slotLSN `json:"restart_lsn"`
	Confirmed    slotLSN `json:"confirmed_flush_lsn"`
	Status       string  `json:"wal_status"`
	Invalidation string  `json:"invalidation_reason"`
	Failover     bool    `json:"failover"`
	// SafeWALSize is how many bytes of WAL the server can write before the slot may be lost; nil if
	// there is no limit.
	SafeWALSize *int64 `json:"safe_wal_size"`

	// Conflicting is set in version 16, which gives no reason, if the slot of a standby is lost.
	Conflicting bool `json:"conflicting"`

	// End is the end of the WAL.
	End slotLSN `json:"-"`
	// Standby is set if the server is a standby.
	Standby bool `json:"-"`
	// Application and Client identify the connection that uses the slot.
	Application string `json:"-"`
	Client      string `json:"-"`
}

// slotLSN is an LSN in JSON; null is 0.
type slotLSN lsn

func (l *slotLSN) UnmarshalJSON(b []byte) error {
	if string(b) == "null" {
		return nil
	}
	text, err := strconv.Unquote(string(b))
	if err != nil {
		return err
	}
	at, err := pglogrepl.ParseLSN(text)
	*l = slotLSN(at)
	return err
}

// FindSlot returns nil if the slot does not exist.
func FindSlot(ctx context.Context, conn *pgconn.PgConn, name string) (*SlotState, error) {
	rows, err := RowsOf(ctx, conn, slotSQL+settings.QuoteLiteral(name))
	if err != nil || len(rows) == 0 {
		return nil, Wrap("look up replication slot", err)
	}
	s := &SlotState{}
	if err := json.Unmarshal(rows[0][0], s); err != nil {
		return nil, fmt.Errorf("look up replication slot: %w", err)
	}
	return s, Wrap("look up replication slot", s.fill(rows[0]))
}

// Wrap prefixes err with what failed; it returns nil if err is nil.
func Wrap(what string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", what, err)
}

// gapError reports that the server no longer has all changes after the stored offset. Under
// slot.lost.policy=resnapshot it leads to a new snapshot.
type gapError struct{ reason string }

func (e *gapError) Error() string {
	return e.reason + "; changes may be missing. Set slot.lost.policy=resnapshot, or delete the connector's offsets, to take a new snapshot"
}

// Gap returns an error that reports missing changes after the stored offset.
func Gap(format string, args ...any) error { return &gapError{reason: fmt.Sprintf(format, args...)} }

// IsGap reports whether err was created by Gap.
func IsGap(err error) bool {
	var g *gapError
	return errors.As(err, &g)
}

// GapReason returns the text of a gap without its advice.
func GapReason(err error) string {
	var g *gapError
	if errors.As(err, &g) {
		return g.reason
	}
	return err.Error()
}

// CheckSlotOffset checks that the slot still has all changes after start. slot is nil if it does
// not exist.
func CheckSlotOffset(s *settings.Settings, slot *SlotState, start lsn) error {
	name := s.Slot.Name
	switch {
	case slot == nil:
		return Gap("check offset: the replication slot %q no longer exists", name)
	case slot.BeingCreated():
		return &BusyError{Holder: holder(s, slot), Err: ErrSlotBeingCreated}
	case slot.Lost():
		return Gap("check offset: the replication slot %q is lost (%s): %s", name, slot.State(), slot.Reason())
	case start < lsn(slot.Confirmed):
		return Gap("check offset: the replication slot %q is at %s, past the stored offset %s: it was advanced or recreated, or another consumer uses it (then set another slot.name before anything else)", name, lsn(slot.Confirmed), start)
	}
	return CheckSlotUsable(s, slot)
}

// CheckSlotUsable checks the type, the output plugin and the database of the slot.
func CheckSlotUsable(s *settings.Settings, slot *SlotState) error {
	if slot.Type != "logical" || slot.Plugin != "pgoutput" {
		return fmt.Errorf("use replication slot %q: it is a %s slot with plugin %q, but the connector needs a logical slot with pgoutput; set another slot.name", s.Slot.Name, slot.Type, slot.Plugin)
	}
	if slot.Database != s.Server.Database {
		return fmt.Errorf("use replication slot %q: it belongs to database %q, not to %q; set another slot.name", s.Slot.Name, slot.Database, s.Server.Database)
	}
	return nil
}

// CreatedSlot describes a new slot.
type CreatedSlot struct {
	ConsistentPoint lsn
	Snapshot        string
}

// CreateSlot creates a slot and exports the snapshot of its consistent point. The snapshot can be
// imported until the connection is used again. The server waits for all running transactions,
// however long they take; a warning names the oldest meanwhile.
func CreateSlot(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn, warnings *connect.Warnings, name string, temporary bool) (CreatedSlot, error) {
	if err := Run(ctx, conn, "SET statement_timeout = 0"); err != nil {
		return CreatedSlot{}, fmt.Errorf("create replication slot: %w", err)
	}
	failover, err := wantsFailover(ctx, s, conn)
	if err != nil {
		return CreatedSlot{}, fmt.Errorf("create replication slot: %w", err)
	}
	waiting, cancel := context.WithCancel(ctx)
	warned := make(chan struct{})
	go func() {
		defer close(warned)
		warnOfBlockers(waiting, s, warnings)
	}()
	r, err := pglogrepl.ParseCreateReplicationSlot(conn.Exec(ctx, CreateStatement(name, temporary, failover)))
	cancel()
	<-warned
	if err != nil {
		return CreatedSlot{}, fmt.Errorf("create replication slot %q: %w", name, WithHint(err))
	}
	point, err := pglogrepl.ParseLSN(r.ConsistentPoint)
	if err != nil {
		return CreatedSlot{}, fmt.Errorf("create replication slot %q: %w", name, err)
	}
	return CreatedSlot{ConsistentPoint: point, Snapshot: r.SnapshotName}, nil
}

// CreateStatement returns the replication command that creates a slot.
func CreateStatement(name string, temporary, failover bool) string {
	sql := "CREATE_REPLICATION_SLOT " + settings.QuoteIdent(name)
	if temporary {
		sql += " TEMPORARY"
	}
	sql += " LOGICAL pgoutput"
	if failover && !temporary {
		return sql + " (SNAPSHOT 'export', FAILOVER)"
	}
	return sql + " EXPORT_SNAPSHOT"
}

// blockersInterval is the interval at which transactions that delay the creation of a slot are looked up.
const blockersInterval = 5 * time.Second

// WarnCreation is the kind of the warning that the creation of a slot is delayed.
const WarnCreation = "slot_creation_waits"

// warnOfBlockers warns of the oldest running transactions until ctx ends.
func warnOfBlockers(ctx context.Context, s *settings.Settings, warnings *connect.Warnings) {
	defer warnings.Clear(WarnCreation, s.Slot.Name)
	for backoff.Wait(ctx, blockersInterval) {
		text, err := blockers(ctx, s)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			text = "they cannot be listed: " + err.Error()
		}
		warnings.Set(WarnCreation, s.Slot.Name, "creating the replication slot waits for running transactions to end, and nothing is read until then: "+text)
	}
}

// WithHint adds the server's hint to an error, if it has one.
func WithHint(err error) error {
	var answer *pgconn.PgError
	if errors.As(err, &answer) && answer.Hint != "" {
		return fmt.Errorf("%w; hint of the server: %s", err, answer.Hint)
	}
	return err
}

func blockers(ctx context.Context, s *settings.Settings) (string, error) {
	conn, err := OpenSQL(ctx, s, RoleCatalog)
	if err != nil {
		return "", err
	}
	defer CloseConn(conn.PgConn())
	return Scalar(ctx, conn.PgConn(), `SELECT coalesce(string_agg(format('pid %s since %s (%s): %s', pid, date_trunc('second', xact_start), state, who), '; '), CASE WHEN pg_catalog.pg_is_in_recovery() THEN 'transactions of the primary, which logs them periodically; run SELECT pg_log_standby_snapshot() there to log them now' ELSE 'none visible' END)
 FROM (SELECT pid::text, xact_start, state, format('user %s, application %L', usename, application_name) AS who FROM pg_catalog.pg_stat_activity WHERE backend_xid IS NOT NULL AND pid <> pg_backend_pid()
 UNION ALL SELECT 'none', prepared, 'prepared', format('%L in database %s, which its transaction manager has to end', gid, database) FROM pg_catalog.pg_prepared_xacts
 ORDER BY xact_start LIMIT 5) a`)
}

// DialReplication opens a replication connection, which also accepts SQL.
func DialReplication(ctx context.Context, s *settings.Settings) (*pgconn.PgConn, error) {
	config, err := ReplicationConfig(s)
	if err != nil {
		return nil, err
	}
	return ConnectReplication(ctx, &config.Config)
}

// ConnectReplication is DialReplication with a configuration from ReplicationConfig.
func ConnectReplication(ctx context.Context, config *pgconn.Config) (*pgconn.PgConn, error) {
	conn, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return nil, fmt.Errorf("connect for replication: %w", explainPooler(err))
	}
	if err := applyOptions(ctx, conn, config); err != nil {
		CloseConn(conn)
		return nil, err
	}
	return conn, nil
}

// CloseTimeout limits how long closing a connection may take.
const CloseTimeout = 2 * time.Second

// CloseConn closes a connection within CloseTimeout.
func CloseConn(conn *pgconn.PgConn) {
	ctx, cancel := context.WithTimeout(context.Background(), CloseTimeout)
	_ = conn.Close(ctx)
	cancel()
}

// DropSlot drops a slot, and waits until it is inactive.
func DropSlot(ctx context.Context, conn *pgconn.PgConn, name string) error {
	return Wrap("drop replication slot "+settings.QuoteIdent(name), Run(ctx, conn, "DROP_REPLICATION_SLOT "+settings.QuoteIdent(name)+" WAIT"))
}
