// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/stream"
	"github.com/connectd/connectd/internal/postgres"
	"github.com/connectd/connectd/internal/postgres/pgtest"
)

// ownWorld is a world with its own server, which can be stopped.
func ownWorld(t *testing.T, ddl string, options pgtest.Options, props map[string]string) *world {
	t.Helper()
	pgtest.Long(t)
	srv, err := pgtest.Start(t.Context(), "", options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := srv.Close(); err != nil {
			t.Error(err)
		}
	})
	return worldOn(t, srv, ddl, props)
}

func TestServerRestarts(t *testing.T) {
	t.Parallel()
	for _, mode := range []pgtest.Mode{pgtest.Fast, pgtest.Immediate} {
		t.Run(string(mode), func(t *testing.T) {
			t.Parallel()
			w := ownWorld(t, oneTable, pgtest.Options{Fsync: true}, map[string]string{"slot.retry.delay.ms": "200"})
			r := w.start()
			defer r.stop()
			snapshotted(r)
			w.exec("INSERT INTO a VALUES (2, 'two')")
			r.until(2)
			if err := w.srv.Stop(t.Context(), mode); err != nil {
				t.Fatal(err)
			}
			if b := r.poll(300*time.Millisecond, 10); len(b.Records) > 0 {
				t.Fatalf("a stopped server gives %s", line(&b.Records[0]))
			}
			if err := w.srv.Restart(t.Context()); err != nil {
				t.Fatal(err)
			}
			w.exec("ALTER TABLE a ADD COLUMN n int; INSERT INTO a (id, v, n) VALUES (3, 'three', 3)")
			r.until(3)
			if got := line(&w.written[2]); got != `srv.public.a {"id":3} c null {"id":3,"v":"three","n":3} false` {
				t.Errorf("after the restart comes %s", got)
			}
		})
	}
}

// TestNobodyPolls leaves a full queue for longer than wal_sender_timeout: the connection stays
// open, and no transaction is held in memory.
func TestNobodyPolls(t *testing.T) {
	w := ownWorld(t, "CREATE TABLE a (id int PRIMARY KEY, v text)", pgtest.Options{WalSenderTimeout: time.Second},
		map[string]string{"snapshot.mode": "no_data", "max.queue.size.in.bytes": "1000000", "status.update.interval.ms": "100"})
	r := w.start()
	defer r.stop()
	pid := func() string {
		return w.scalar("SELECT coalesce(max(active_pid), 0) FROM pg_replication_slots")
	}
	w.eventually("the stream runs", func() bool { return pid() != "0" })
	first := pid()
	const rows = 100_000
	w.exec(fmt.Sprintf("INSERT INTO a SELECT i, repeat('x', 500) FROM generate_series(1, %d) i", rows))
	w.eventually("the queue is full", r.task.queue.Full)
	began := time.Now()
	w.eventually("the timeout has passed", func() bool { return time.Since(began) > 2500*time.Millisecond })
	if now := pid(); now != first {
		t.Errorf("the connection is %s, and was %s", now, first)
	}
	before, most := liveHeap(), uint64(0)
	for n, next := 0, 0; n < rows; {
		b := r.poll(patience, 1000)
		n += len(b.Records)
		r.commitOnly(b)
		if n >= next {
			most, next = max(most, liveHeap()), next+rows/10
		}
	}
	if most > before+20<<20 {
		t.Errorf("the heap grew by %d MB over a transaction of 50 MB", (most-before)>>20)
	}
}

func liveHeap() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

func TestSlotInUse(t *testing.T) {
	t.Parallel()
	w := newWorld(t, oneTable, map[string]string{"snapshot.mode": "no_data", "errors.max.retries": "2", "slot.retry.delay.ms": "100"})
	first := w.start()
	defer first.stop()
	w.eventually("the slot is in use", func() bool {
		return w.scalar("SELECT active FROM pg_replication_slots WHERE slot_name = '"+w.props["slot.name"]+"'") == "t"
	})
	first.storeStart()
	second := w.start()
	defer second.stop()
	ctx, cancel := context.WithTimeout(second.ctx, patience)
	defer cancel()
	err := second.task.Poll(ctx, &connect.Batch{MaxRecords: 1, MaxBytes: 1})
	if err == nil || !strings.Contains(err.Error(), "is active for PID") {
		t.Errorf("Poll ends with %v", err)
	}
}

func TestRetriableErrors(t *testing.T) {
	t.Parallel()
	refused := func(code string) error { return fmt.Errorf("x: %w", &pgconn.PgError{Code: code}) }
	for _, c := range []struct {
		name string
		err  error
		want bool
	}{
		{"connection failure", refused("08006"), true},
		{"shutdown", refused("57P01"), true},
		{"starting up", refused("57P03"), true},
		{"too many connections", refused("53300"), true},
		{"slot in use", refused("55006"), true},
		{"invalidated slot", refused("55000"), false},
		{"password", refused("28P01"), false},
		{"no privilege", refused("42501"), false},
		{"not promoted yet", fmt.Errorf("x: %w", &pgconn.PgError{Code: "0A000", Message: "logical decoding cannot be used while in recovery"}), true},
		{"not supported", refused("0A000"), false},
		{"no such slot", refused("42704"), false},
		{"removed segment", refused("58P01"), false},
		{"closed by the other side", fmt.Errorf("x: %w", io.ErrUnexpectedEOF), true},
		{"refused", &net.OpError{Op: "dial", Err: errors.New("refused")}, true},
		{"end of the stream", stream.ErrStreamEnded, true},
		{"gap", server.Gap("x"), false},
	} {
		if got := postgres.IsRetriable(c.err); got != c.want {
			t.Errorf("%s: passes is %t", c.name, got)
		}
	}
}
