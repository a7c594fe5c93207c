// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/postgres"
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
	rows, err := postgres.RowsOf(ctx, conn, slotSQL+postgres.QuoteLiteral(name))
	if err != nil || len(rows) == 0 {
		return nil, postgres.Wrap("look up replication slot", err)
	}
	s := &SlotState{}
	if err := json.Unmarshal(rows[0][0], s); err != nil {
		return nil, fmt.Errorf("look up replication slot: %w", err)
	}
	return s, postgres.Wrap("look up replication slot", s.fill(rows[0]))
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
	if err := postgres.Run(ctx, conn, "SET statement_timeout = 0"); err != nil {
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
	sql := "CREATE_REPLICATION_SLOT " + postgres.QuoteIdent(name)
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
	defer postgres.CloseConn(conn.PgConn())
	return postgres.Scalar(ctx, conn.PgConn(), `SELECT coalesce(string_agg(format('pid %s since %s (%s): %s', pid, date_trunc('second', xact_start), state, who), '; '), CASE WHEN pg_catalog.pg_is_in_recovery() THEN 'transactions of the primary, which logs them periodically; run SELECT pg_log_standby_snapshot() there to log them now' ELSE 'none visible' END)
 FROM (SELECT pid::text, xact_start, state, format('user %s, application %L', usename, application_name) AS who FROM pg_catalog.pg_stat_activity WHERE backend_xid IS NOT NULL AND pid <> pg_backend_pid()
 UNION ALL SELECT 'none', prepared, 'prepared', format('%L in database %s, which its transaction manager has to end', gid, database) FROM pg_catalog.pg_prepared_xacts
 ORDER BY xact_start LIMIT 5) a`)
}

// DropSlot drops a slot, and waits until it is inactive.
func DropSlot(ctx context.Context, conn *pgconn.PgConn, name string) error {
	return postgres.Wrap("drop replication slot "+postgres.QuoteIdent(name), postgres.Run(ctx, conn, "DROP_REPLICATION_SLOT "+postgres.QuoteIdent(name)+" WAIT"))
}

type lsn = pglogrepl.LSN

// duplicateObject is the SQLSTATE for an object that already exists.
const duplicateObject = "42710"

// Values of invalidation_reason.
const (
	LostWALRemoved  = "wal_removed"
	LostRowsRemoved = "rows_removed"
	LostWALLevel    = "wal_level_insufficient"
	LostIdleTimeout = "idle_timeout"
)

// Lost reports whether the server has invalidated the slot. Nothing can be read from it any more.
func (s *SlotState) Lost() bool {
	return s.Status == SlotLost || s.Invalidation != "" || s.Conflicting
}

// WALStatus returns wal_status, but SlotLost for every invalidated slot and SlotMissing for nil.
func (s *SlotState) WALStatus() string {
	switch {
	case s == nil:
		return SlotMissing
	case s.Lost():
		return SlotLost
	}
	return s.Status
}

// State returns the columns of pg_replication_slots that describe a lost slot.
func (s *SlotState) State() string {
	why := s.Invalidation
	if why == "" && s.Conflicting {
		why = "conflicting"
	}
	return strings.TrimSpace(s.Status + " " + why)
}

// Reason explains why the slot is lost. Versions before 17 do not report it: a conflict on a
// standby has one of two causes, everything else is max_slot_wal_keep_size.
func (s *SlotState) Reason() string {
	switch s.Invalidation {
	case LostWALRemoved:
		return "the server has removed WAL that the slot needs; see max_slot_wal_keep_size"
	case LostRowsRemoved:
		return "the primary has vacuumed catalog rows that the slot of this standby needs; set hot_standby_feedback=on on the standby and let it stream from a physical slot of the primary"
	case LostWALLevel:
		return "wal_level of the primary was temporarily below logical; from PostgreSQL 19 on that is also so when a primary with wal_level=replica drops its last logical slot"
	case LostIdleTimeout:
		return "it was inactive for longer than idle_replication_slot_timeout; set that to more than the longest downtime of the connector, or to 0 to disable it"
	case "":
		if s.Conflicting {
			return "it conflicts with recovery on this standby: the primary has vacuumed catalog rows that the slot needs (see hot_standby_feedback), or its wal_level was temporarily below logical"
		}
		return "the server has removed WAL that the slot needs; see max_slot_wal_keep_size"
	}
	return "invalidation_reason is " + s.Invalidation
}

// BeingCreated reports whether the server is still looking for the consistent point of the slot. If
// the connection that creates the slot has been killed, the server only notices when it has found
// that point, and then drops the slot.
func (s *SlotState) BeingCreated() bool {
	return s.Type == "logical" && s.Active && s.Confirmed == 0 && !s.Lost()
}

// createdPollInterval is how often AwaitSlot checks the slot.
const createdPollInterval = 200 * time.Millisecond

// AwaitSlot is FindSlot, but waits while another connection creates the slot. That costs no time: a
// new slot would wait for the same transactions.
func AwaitSlot(ctx context.Context, s *settings.Settings, conn *pgconn.PgConn, warnings *connect.Warnings) (*SlotState, error) {
	defer warnings.Clear(WarnCreation, s.Slot.Name)
	for {
		slot, err := FindSlot(ctx, conn, s.Slot.Name)
		if err != nil || slot == nil || !slot.BeingCreated() {
			return slot, err
		}
		warnings.Set(WarnCreation, s.Slot.Name, "another connection is still creating the replication slot; waiting for it: "+holder(s, slot))
		if !backoff.Wait(ctx, createdPollInterval) {
			return nil, ctx.Err()
		}
	}
}

// ErrSlotBeingCreated reports that another connection is creating the slot. It is retriable: the
// slot will either be ready or be dropped.
const ErrSlotBeingCreated = postgres.Temporary("another connection is still creating the replication slot")

// maxName is how long names can be.
const maxName = 63

// TemporarySlotName is the name of the temporary slot that exports a snapshot while the slot exists.
func TemporarySlotName(slot string) string {
	suffix := fmt.Sprintf("_snapshot_%x", time.Now().UnixNano()&0xffffff)
	return slot[:min(len(slot), maxName-len(suffix))] + suffix
}

// StaleCatalogAdvice describes how to recover from a slot that decodes with a stale catalog.
func StaleCatalogAdvice(slot string) string {
	return fmt.Sprintf("PostgreSQL decoded the WAL with a stale catalog, which can happen if the slot was created while tables were being altered; the slot does not recover. No change after this position was written. "+
		"To continue, stop the connector, drop the replication slot %q and take a new snapshot: set slot.lost.policy=%s, or delete the connector's offsets", slot, settings.PolicyResnapshot)
}

// staleCatalogErrors are the beginnings of server errors that report inconsistent catalogs.
var staleCatalogErrors = []string{
	"invalid attribute number", "pg_attribute catalog is missing", "cache lookup failed for", "could not find pg_class entry",
	"could not open relation with OID", "could not map filenumber", "could not map filenode",
	"invalid attalign value", "invalid typalign value", // versions 18 and 19
}

// ExplainStaleCatalog adds StaleCatalogAdvice to errors that staleCatalogErrors lists.
func ExplainStaleCatalog(err error, slot string) error {
	var answer *pgconn.PgError
	if !errors.As(err, &answer) || !slices.ContainsFunc(staleCatalogErrors, func(m string) bool { return strings.HasPrefix(answer.Message, m) }) {
		return err
	}
	return fmt.Errorf("%w. %s", err, StaleCatalogAdvice(slot))
}

// PublicationGap returns the gap of a publication that did not exist when changes were written.
func PublicationGap(publication string) error {
	return Gap("check publication: %q did not exist when the next changes were written", publication)
}
