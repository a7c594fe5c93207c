// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/connectd/connectd/internal/postgres/pgtest"
	"github.com/connectd/connectd/internal/testkit"
)

// Postgres is a database from which changes are captured. Its methods must be called from the
// goroutine of the test, except Try.
type Postgres struct {
	*pgtest.Server
	t testing.TB
	// DB is the name of the database. No other test uses it.
	DB string
	// Slot and Publication are names for one connector.
	Slot, Publication string
}

// SharedPostgres creates a database on the server that all tests of the process share. Create the
// daemon that reads it afterwards, so that it is stopped before the database is dropped.
func SharedPostgres(t testing.TB) *Postgres {
	t.Helper()
	return database(t, pgtest.Shared(t))
}

// OwnPostgres creates a database on a new server, which the test may stop.
func OwnPostgres(t testing.TB, o pgtest.Options) *Postgres {
	t.Helper()
	pgtest.Long(t)
	srv, err := pgtest.Start(context.Background(), "", o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := srv.Close(); err != nil {
			t.Error(err)
		}
	})
	return database(t, srv)
}

func database(t testing.TB, srv *pgtest.Server) *Postgres {
	t.Helper()
	return &Postgres{Server: srv, t: t, DB: srv.Database(t), Slot: pgtest.Name(t, "slot"), Publication: pgtest.Name(t, "pub")}
}

// Source returns the configuration of a connector that captures the database as schemaless JSON.
// topic.prefix is prefix.
func (p *Postgres) Source(prefix string) Config {
	return Config{
		"connector.class":   "io.debezium.connector.postgresql.PostgresConnector",
		"database.hostname": p.Host(), "database.port": strconv.Itoa(p.Port()), "database.user": p.User(), "database.dbname": p.DB,
		"topic.prefix": prefix, "slot.name": p.Slot, "publication.name": p.Publication,
		"status.update.interval.ms": "200", "retriable.restart.connector.wait.ms": "500",
		"key.converter": "org.apache.kafka.connect.json.JsonConverter", "key.converter.schemas.enable": "false",
		"value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false",
		// Keeps null in columns that have a default.
		"value.converter.replace.null.with.default": "false",
	}
}

// Do executes SQL. Several statements are one transaction.
func (p *Postgres) Do(sql string) {
	p.t.Helper()
	p.MustExec(p.t, p.DB, sql)
}

// Rows returns the rows of a query as text.
func (p *Postgres) Rows(sql string) [][]string {
	p.t.Helper()
	return p.MustQuery(p.t, p.DB, sql)
}

// One returns the result of a query that returns a single value.
func (p *Postgres) One(sql string) string {
	p.t.Helper()
	rows := p.Rows(sql)
	if len(rows) != 1 || len(rows[0]) != 1 {
		p.t.Fatalf("%s: %d rows, want one value", sql, len(rows))
	}
	return rows[0][0]
}

// LSN returns the end of the flushed WAL.
func (p *Postgres) LSN() pglogrepl.LSN {
	p.t.Helper()
	return p.lsn("SELECT pg_current_wal_flush_lsn()")
}

// Confirmed returns the confirmed LSN of the slot.
func (p *Postgres) Confirmed() pglogrepl.LSN {
	p.t.Helper()
	return p.lsn("SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = '" + p.Slot + "'")
}

func (p *Postgres) lsn(sql string) pglogrepl.LSN {
	p.t.Helper()
	at, err := pglogrepl.ParseLSN(p.One(sql))
	if err != nil {
		p.t.Fatalf("%s: %v", sql, err)
	}
	return at
}

// WaitConfirmed waits until the confirmed LSN of the slot is at least at.
func (p *Postgres) WaitConfirmed(at pglogrepl.LSN) {
	p.t.Helper()
	Eventually(p.t, fmt.Sprintf("slot %s is confirmed up to %s", p.Slot, at), func() error {
		if now := p.Confirmed(); now < at {
			return fmt.Errorf("confirmed LSN is %s", now)
		}
		return nil
	})
}

// Walsender returns the process id of the connection that uses the slot, or 0.
func (p *Postgres) Walsender() int {
	p.t.Helper()
	rows := p.Rows("SELECT coalesce(active_pid, 0) FROM pg_replication_slots WHERE slot_name = '" + p.Slot + "'")
	if len(rows) == 0 {
		return 0
	}
	pid, err := strconv.Atoi(rows[0][0])
	if err != nil {
		p.t.Fatal(err)
	}
	return pid
}

// WaitWalsender waits until a connection other than old uses the slot, and returns its process id.
func (p *Postgres) WaitWalsender(old int) (pid int) {
	p.t.Helper()
	Eventually(p.t, "slot "+p.Slot+" is active", func() error {
		if pid = p.Walsender(); pid == 0 || pid == old {
			return fmt.Errorf("active_pid is %d", pid)
		}
		return nil
	})
	return pid
}

// CutWalsender terminates the connection that uses the slot.
func (p *Postgres) CutWalsender() {
	p.t.Helper()
	p.Rows("SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE slot_name = '" + p.Slot + "' AND active")
}

// Connect opens a connection to the database that is closed at the end of the test.
func (p *Postgres) Connect() *pgx.Conn {
	p.t.Helper()
	conn, err := p.Try(p.t.Context())
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() {
		// The server may have been stopped.
		_ = conn.Close(context.Background())
	})
	return conn
}

// Try opens a connection to a server that may be unavailable. The caller has to close it. It may be
// called from any goroutine.
func (p *Postgres) Try(ctx context.Context) (*pgx.Conn, error) {
	config, err := pgx.ParseConfig(p.URL(p.DB))
	if err != nil {
		return nil, err
	}
	// Tables are altered concurrently, so cached plans would fail.
	config.DefaultQueryExecMode = pgx.QueryExecModeSimpleProtocol
	return pgx.ConnectConfig(ctx, config)
}

// CommittedEnd returns the LSN up to which the committed offset of a connector covers all
// transactions completely. It is 0 until the initial snapshot is complete.
func (d *Daemon) CommittedEnd(connector string) (pglogrepl.LSN, error) {
	status, answer, err := d.Call("GET", "/connectors/"+connector+"/offsets", nil)
	if err != nil || status != 200 {
		return 0, fmt.Errorf("offsets of %s: status %d, %v: %s", connector, status, err, answer)
	}
	var o struct {
		Offsets []struct {
			Offset struct {
				End       int64 `json:"connectd_end"`
				Snapshot  string
				Completed bool `json:"snapshot_completed"`
			} `json:"offset"`
		} `json:"offsets"`
	}
	if err := json.Unmarshal([]byte(answer), &o); err != nil {
		return 0, err
	}
	if len(o.Offsets) == 0 {
		return 0, nil
	}
	at := &o.Offsets[0].Offset
	if at.Snapshot != "" && !at.Completed {
		return 0, nil
	}
	return pglogrepl.LSN(at.End), nil
}

// WaitCaptured waits until everything that is committed now has been captured and is visible in all
// topics. A Kafka broker completes a transaction partition by partition, so an offset can become
// visible before the records that it belongs to.
func (d *Daemon) WaitCaptured(pg *Postgres, connector string) {
	t := d.t
	t.Helper()
	at, failed := pg.LSN(), failure{}
	for end := pglogrepl.LSN(0); end < at; {
		from := end // as long as the offset advances, there is no time limit
		d.Eventually(fmt.Sprintf("%s has captured everything before %s", connector, at), func() error {
			var err error
			if end, err = d.CommittedEnd(connector); err == nil && end < at && end <= from {
				err = fmt.Errorf("captured up to %s", end)
				failed.check(t, d, connector)
			}
			return err
		})
	}
	id := d.Group() + "-" + connector + "-0"
	d.Eventually("the transaction is complete in all partitions", func() error {
		state, err := TransactionState(d.Kafka, id)
		if errors.Is(err, kerr.TransactionalIDNotFound) {
			return nil // delivery=at-least-once
		}
		if err == nil && strings.HasPrefix(state, "Prepare") {
			err = fmt.Errorf("transaction of %s is in state %s", id, state)
		}
		return err
	})
}

// failure tracks how long a task has been failing.
type failure struct{ since time.Time }

// check fails the test if the task does not recover.
func (f *failure) check(t testing.TB, d *Daemon, connector string) {
	t.Helper()
	s, err := d.Status(connector)
	switch {
	case err != nil || len(s.Tasks) != 1 || s.Tasks[0].State != "FAILED":
		f.since = time.Time{}
	case f.since.IsZero():
		f.since = time.Now()
	case time.Since(f.since) > failurePatience:
		t.Fatalf("the task failed: %s", s.Tasks[0].Trace)
	}
}

// failurePatience is much longer than the delays before the first restarts of a task. It is shorter than the
// wait for records, so that a test ends with the reason of the failure.
const failurePatience = testkit.Patience / 2
