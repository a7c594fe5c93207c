// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/postgres/pgtest"
	"github.com/connectd/connectd/test/harness"
)

// looksSince is the first PostgreSQL version that can check the client connection while a statement
// runs (client_connection_check_interval).
const looksSince = 14

// TestCDCKilledLeavesNoSession kills the daemon in situations in which it cannot close its
// sessions. None of them may remain, since they would block vacuum or the next connector, and the
// next daemon must capture every row once.
func TestCDCKilledLeavesNoSession(t *testing.T) {
	t.Parallel()
	const rows = 20_000
	for _, c := range []struct {
		name, ddl string
		extra     harness.Config
		// holds locks what the connector has to wait for, and returns a function that releases it.
		holds func(pg *harness.Postgres) func()
		// there is the session that must exist when the daemon is killed.
		there string
		// after means that the sessions only end after the lock has been released.
		after bool
		// looks means that the test requires a server that checks the client connection.
		looks bool
	}{
		{name: "rows are read but not consumed", ddl: wideItems(rows), extra: harness.Config{"max.queue.size.in.bytes": "65536", "producer.override.max.request.size": "1000000"},
			there: "snapshot active"},
		{name: "a statement waits for a lock", ddl: itemsDDL, there: "active Lock relation", looks: true,
			holds: hold("LOCK TABLE items IN ACCESS EXCLUSIVE MODE")},
		{name: "the slot is being created", ddl: itemsDDL, there: "stream active Lock", after: true,
			holds: hold("INSERT INTO other VALUES (1, 'x')")},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			pg := harness.OwnPostgres(t, pgtest.Options{})
			pg.Do(c.ddl)
			release := func() {}
			if c.holds != nil {
				release = c.holds(pg)
			}
			w := prepareItems(t, pg, harness.Settings{}, c.extra)
			w.d.Eventually("the connector has the session "+c.there, func() error {
				if got := w.sessions(); !strings.Contains(got, c.there) {
					return fmt.Errorf("sessions: %s", got)
				}
				return nil
			})
			w.d.Kill()
			if c.after {
				w.d.Start() // the session of the killed daemon still exists
				w.d.Eventually("the next daemon waits for the slot", func() error {
					if !strings.Contains(w.d.Output(), "another connection is still creating the replication slot") {
						return errors.New("the log does not say so")
					}
					return nil
				})
				release()
			} else {
				if c.looks && pg.Major(t) < looksSince {
					release()
				}
				w.d.Eventually("no session is left", func() error {
					if got := w.sessions(); got != "" {
						return fmt.Errorf("sessions: %s", got)
					}
					return nil
				})
				release()
				w.d.Start()
			}
			w.d.WaitCaptured(pg, w.connector)
			w.d.Eventually("the topic contains each row once", func() error { return w.onceEach() })
			w.insert(1_000_000)
			w.d.Eventually("the topic contains each row once", func() error { return w.onceEach() })
		})
	}
}

func wideItems(n int) string {
	return fmt.Sprintf("CREATE TABLE items (id int PRIMARY KEY, v text); INSERT INTO items SELECT g, repeat('x', 2000) FROM generate_series(1, %d) g", n)
}

// hold executes a statement in a transaction that stays open.
func hold(sql string) func(pg *harness.Postgres) func() {
	return func(pg *harness.Postgres) func() {
		conn := pg.Connect()
		if _, err := conn.Exec(context.Background(), "BEGIN; "+sql); err != nil {
			panic(err)
		}
		return func() {
			if _, err := conn.Exec(context.Background(), "COMMIT"); err != nil {
				panic(err)
			}
		}
	}
}
