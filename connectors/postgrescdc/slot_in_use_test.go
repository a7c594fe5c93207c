// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/stream"
	"github.com/connectd/connectd/internal/postgres"
)

// leftWorld returns a world with a committed offset and a slot that nobody reads.
func leftWorld(t *testing.T) *world {
	t.Helper()
	w := newWorld(t, oneTable, nil)
	r := w.start()
	snapshotted(r)
	w.exec("INSERT INTO a VALUES (2, 'two')")
	r.until(2)
	r.stop()
	return w
}

// storedWorld is a leftWorld, returned with its stored offset.
func storedWorld(t *testing.T) (*world, offset.Offset) {
	t.Helper()
	w := leftWorld(t)
	at, err := offset.Parse(w.stored)
	if err != nil {
		t.Fatal(err)
	}
	return w, at
}

// TestSlotMovedBeforeTheStreamBegins: the slot has the expected position in the first check, but
// has been advanced when the connection acquires it. The changes in between would be skipped
// silently.
func TestSlotMovedBeforeTheStreamBegins(t *testing.T) {
	t.Parallel()
	w, at := storedWorld(t)
	taken := &task{s: w.settings(), log: testLog()}
	st := &stream.Reader{Settings: taken.s, Log: taken.log, Queue: stream.NewQueue(1 << 20), Progress: &stream.Progress{}, CheckStarted: taken.checkSlotInUse, Next: at.End}
	st.ReportAt = time.Now() // as in a session after the first
	st.Acknowledge(at.End)
	st.Check = func(ctx context.Context, conn *pgconn.PgConn) error {
		err := offset.CheckServer(ctx, taken.s, conn, &at)
		w.exec("INSERT INTO a VALUES (3, 'unseen')")
		w.exec("SELECT pg_replication_slot_advance('" + taken.s.Slot.Name + "', pg_current_wal_lsn())")
		return err
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	st.Run(ctx)
	if err := st.Queue.Failure(); !server.IsGap(err) {
		t.Errorf("the stream ends with %v, want a gap", err)
	}
	if moved := w.scalar("SELECT confirmed_flush_lsn > '" + at.End.String() + "' FROM pg_replication_slots WHERE slot_name = '" + taken.s.Slot.Name + "'"); moved != "t" {
		t.Error("the slot was moved back, so that the next start finds nothing wrong with it")
	}
}

// TestSlotThatIsBeingCreated: the slot is beyond every stored offset once it is complete, so no
// offset fits it before that either.
func TestSlotThatIsBeingCreated(t *testing.T) {
	t.Parallel()
	w, at := storedWorld(t)
	s := w.settings()
	w.exec("SELECT pg_drop_replication_slot('" + s.Slot.Name + "')")
	conn, err := server.OpenSQL(t.Context(), s, server.RoleCatalog)
	if err != nil {
		t.Fatal(err)
	}
	defer postgres.CloseConn(conn.PgConn())
	if err := postgres.Run(t.Context(), conn.PgConn(), "BEGIN; SELECT txid_current()"); err != nil {
		t.Fatal(err)
	}
	made := make(chan error, 1)
	go func() {
		repl, err := server.DialReplication(t.Context(), s)
		if err == nil {
			_, err = server.CreateSlot(t.Context(), s, repl, nil, s.Slot.Name, false)
			postgres.CloseConn(repl)
		}
		made <- err
	}()
	look, err := server.DialReplication(t.Context(), s)
	if err != nil {
		t.Fatal(err)
	}
	defer postgres.CloseConn(look)
	w.eventually("the slot is being made", func() bool {
		slot, err := server.FindSlot(t.Context(), look, s.Slot.Name)
		return err == nil && slot != nil && slot.BeingCreated()
	})
	var busy *server.BusyError
	if err := offset.CheckServer(t.Context(), s, look, &at); !errors.As(err, &busy) || !postgres.IsRetriable(err) {
		t.Errorf("while it is being made: %v", err)
	}
	if err := postgres.Run(t.Context(), conn.PgConn(), "ROLLBACK"); err != nil {
		t.Fatal(err)
	}
	if err := <-made; err != nil {
		t.Fatal(err)
	}
	if err := offset.CheckServer(t.Context(), s, look, &at); !server.IsGap(err) {
		t.Errorf("when it is there: %v, want a gap", err)
	}
}
