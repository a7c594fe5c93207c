// SPDX-License-Identifier: Apache-2.0

//go:build extensions

package cdc

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
)

// These tests run the real programs, which test/needs.sh pg_repack pgbouncer asks for.

const accounts = "CREATE TABLE a (id int PRIMARY KEY, v int); INSERT INTO a SELECT i, 0 FROM generate_series(1, 2000) i"

// application changes the table until the returned function is called, and fails the test if a statement fails.
func application(t *testing.T, pg *harness.Postgres) (stop func()) {
	conn, ended := pg.Connect(), make(chan error, 1)
	running, cancel := context.WithCancel(t.Context())
	go func() {
		var err error
		for i := 1; running.Err() == nil && err == nil; i++ {
			_, err = conn.Exec(t.Context(), fmt.Sprintf(`SELECT pg_sleep(0.005); UPDATE a SET v = v + 1 WHERE id %% 500 = %[1]d %% 500;
 DELETE FROM a WHERE id = %[1]d; INSERT INTO a VALUES (2000 + %[1]d, 0)`, i))
		}
		ended <- err
	}()
	return func() {
		cancel()
		testkit.Must(t, <-ended)
	}
}

// checkReplay checks that the table is the only one captured, is said to be complete, and equals its topic.
func checkReplay(t *testing.T, d *harness.Daemon, pg *harness.Postgres, name string) {
	t.Helper()
	d.WaitCaptured(pg, name)
	got, want := map[string]string{}, map[string]string{}
	for _, r := range d.Read(name + ".public.a") {
		var event struct{ After *struct{ V json.Number } }
		if delete(got, r.Key); json.Unmarshal([]byte(r.Value), &event) == nil && event.After != nil {
			got[r.Key] = event.After.V.String()
		}
	}
	for _, row := range pg.Rows("SELECT id, v FROM a") {
		want[`{"id":`+row[0]+`}`] = row[1]
	}
	if !maps.Equal(got, want) {
		t.Errorf("the topic replays to %d rows that are not the %d of the table", len(got), len(want))
	}
	status := d.Must(200, "GET", "/connectors/"+name+"/status", nil)
	if !strings.Contains(status, `"connectd_tables":[{"table":"public.a","topic":"`+name+`.public.a","coverage":"complete"}]`) {
		t.Errorf("the status is %s", status)
	}
}

// TestPgRepack rebuilds a table again and again, from before the snapshot on. Only the interval of the check is not the
// default, so that it sees the work tables.
func TestPgRepack(t *testing.T) {
	t.Parallel()
	pg := harness.SharedPostgres(t)
	pg.NeedExtension(t, "pg_repack")
	pg.Do(accounts + "; CREATE EXTENSION pg_repack")
	d := harness.Start(t, harness.Settings{})
	name, stop := d.Name("shop"), application(t, pg)
	config := pg.Source(name)
	config["publication.check.interval.ms"] = "20"
	d.Create(name, config)
	for round := range 6 {
		if round == 3 {
			d.WaitCaptured(pg, name)
		}
		repack := exec.CommandContext(testkit.Deadline(t), "pg_repack", "-h", pg.Host(), "-p", strconv.Itoa(pg.Port()), "-U", pg.User(), "-d", pg.DB, "-t", "a", "--no-kill-backend")
		if out, err := repack.CombinedOutput(); err != nil || strings.Contains(string(out), "WARNING") {
			t.Fatalf("pg_repack: %v\n%s", err, out)
		}
	}
	stop()
	checkReplay(t, d, pg, name)
}

// startPgBouncer returns the port of a PgBouncer in front of a server.
func startPgBouncer(t *testing.T, pg *harness.Postgres, mode string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	_, port, _ := net.SplitHostPort(l.Addr().String())
	file := filepath.Join(t.TempDir(), "pgbouncer.ini")
	harness.WriteFile(t, file, fmt.Sprintf(`[databases]
* = host=%s port=%d user=%s
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %s
unix_socket_dir =
auth_type = any
pool_mode = %s
ignore_startup_parameters = options
`, pg.Host(), pg.Port(), pg.User(), port, mode))
	args := []string{file}
	if os.Getuid() == 0 {
		args = []string{"--user", "nobody", file}
	}
	cmd := exec.CommandContext(t.Context(), "pgbouncer", args...)
	testkit.Must(t, l.Close())
	testkit.Must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // it has been killed
	testkit.Succeeds(t, "PgBouncer listens", func() error {
		conn, err := net.Dial("tcp", l.Addr().String())
		if err == nil {
			err = conn.Close()
		}
		return err
	})
	return port
}

// TestPgBouncer captures through a pooler that can do that. Any other is refused with the advice, and nothing is left on
// the server.
func TestPgBouncer(t *testing.T) {
	t.Parallel()
	version, err := exec.CommandContext(t.Context(), "pgbouncer", "--version").Output()
	testkit.Must(t, err)
	var major, minor int
	_, err = fmt.Sscanf(string(version), "PgBouncer %d.%d", &major, &minor)
	testkit.Must(t, err)
	for mode, works := range map[string]bool{"session": major > 1 || minor >= 23, "transaction": false} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			pg := harness.SharedPostgres(t)
			pg.Do(accounts)
			port := startPgBouncer(t, pg, mode)
			d := harness.Start(t, harness.Settings{})
			name, stop := d.Name("shop"), application(t, pg)
			config := pg.Source(name)
			config["database.port"] = port
			code, answer, err := d.Call("PUT", "/connectors/"+name+"/config", config)
			testkit.Must(t, err)
			if works {
				d.WaitCaptured(pg, name)
				pg.CutWalsender()
				d.WaitCaptured(pg, name)
				stop()
				checkReplay(t, d, pg, name)
				return
			}
			if code == 201 {
				answer = d.WaitTasks(name, 1, "FAILED").Tasks[0].Trace
			}
			if stop(); !strings.Contains(answer, "PgBouncer 1.23 or later with pool_mode=session") {
				t.Errorf("the answer is %d %s", code, answer)
			}
			if left := pg.Rows("SELECT pubname FROM pg_publication UNION SELECT slot_name FROM pg_replication_slots WHERE database = current_database()"); len(left) > 0 {
				t.Errorf("the server has %v", left)
			}
		})
	}
}
