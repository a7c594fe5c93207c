// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pglogrepl"

	"github.com/connectd/connectd/internal/postgres/pgtest"
	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// workloadCapture is a daemon that captures a random workload.
type workloadCapture struct {
	t         *testing.T
	rnd       *rand.Rand
	pg        *harness.Postgres
	d         *harness.Daemon
	oracle    *cdcOracle
	work      *workload
	connector string
	// partitions is the number of partitions of each topic.
	partitions int32
	// snapshots are what startedSnapshots has found in the logs of earlier processes of the daemon.
	snapshots []pglogrepl.LSN
}

// cdcVariant is a configuration for capturing the workload.
type cdcVariant struct {
	name       string
	partitions int32
	config     harness.Config
}

var cdcVariants = []cdcVariant{
	{"one partition", 1, nil},
	{"transactions", 1, harness.Config{"provide.transaction.metadata": "true", "max.queue.size.in.bytes": "4000"}},
	{"partitions", 3, harness.Config{"snapshot.max.threads": "3", "max.queue.size.in.bytes": "20000"}},
}

// captureWorkload creates the connector while the workload is running, and returns when the slot
// exists and the position of the snapshot is therefore determined.
func captureWorkload(t *testing.T, v cdcVariant) *workloadCapture {
	t.Helper()
	w := &workloadCapture{t: t, rnd: jobs.Seeded(t), partitions: v.partitions}
	w.pg = harness.OwnPostgres(t, pgtest.Options{})
	w.pg.Do(workloadDDL)
	w.oracle = newCDCOracle(t, w.pg, workloadKeys)
	w.pg.Do(workloadRows)
	w.d = harness.Start(t, harness.Settings{})
	w.connector = w.d.Name("db")
	for table := range workloadKeys {
		w.d.CreateTopic(w.topic(table), v.partitions)
	}
	w.d.CreateTopic(w.topic(messages), 1)
	w.d.CreateTopic(w.connector+".transaction", 1)
	// Truncates are not ordered relative to rows in other partitions.
	w.work = startWorkload(t, w.pg, w.rnd, 3, v.partitions == 1)
	w.work.turn(20)
	c := w.pg.Source(w.connector)
	c["table.exclude.list"], c["skipped.operations"] = "public.hidden", "none"
	maps.Copy(c, v.config)
	w.d.Create(w.connector, c)
	w.d.Eventually("the slot exists", func() error {
		if w.pg.One("SELECT count(*) FROM pg_replication_slots WHERE slot_name = '"+w.pg.Slot+"'") == "1" {
			return nil
		}
		w.work.turn(1)
		return fmt.Errorf("no slot")
	})
	return w
}

func (w *workloadCapture) topic(table string) string {
	if table == messages {
		return w.connector + "." + messages
	}
	return w.connector + ".public." + table
}

// round continues the workload and causes a failure during it, sometimes before the connector has
// recovered from the previous one.
func (w *workloadCapture) round() string {
	w.t.Helper()
	if w.rnd.IntN(3) > 0 {
		w.captured()
	}
	n := 20 + w.rnd.IntN(40)
	at := w.rnd.IntN(n)
	w.work.turn(at)
	what := w.kill()
	w.work.turn(n - at)
	return what
}

// advanceRestartLSN waits until restart_lsn of the slot advances. That only happens in sessions
// that decode a record of the running transactions, which the server writes periodically. After
// many kills, sessions are too short for that, and each takes longer to start than the previous
// one.
func (w *workloadCapture) advanceRestartLSN() {
	w.t.Helper()
	restart := func() string {
		return w.pg.One("SELECT restart_lsn FROM pg_replication_slots WHERE slot_name = '" + w.pg.Slot + "'")
	}
	before := restart()
	w.d.Eventually("restart_lsn advances from "+before, func() error {
		w.pg.Do("CHECKPOINT")
		w.work.turn(1)
		if restart() == before {
			return errors.New("it has not moved")
		}
		return nil
	})
}

// captured waits until the snapshot and all previous changes have been captured.
func (w *workloadCapture) captured() {
	w.t.Helper()
	w.d.WaitCaptured(w.pg, w.connector)
}

// kill kills and restarts the daemon, the server or a connection.
func (w *workloadCapture) kill() string {
	switch w.rnd.IntN(7) {
	case 0:
		w.pg.CutWalsender()
		return "connection of the stream"
	case 1:
		w.pg.Rows("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name LIKE 'connectd %'")
		return "all connections"
	case 2:
		w.crashPostgres()
		return "Postgres"
	case 3:
		w.killDaemon()
		w.crashPostgres()
		w.d.Start()
		return "daemon and Postgres"
	case 4:
		point := jobs.TaskPoints[w.rnd.IntN(len(jobs.TaskPoints))]
		w.killAt(point)
		return "daemon at " + point
	case 5:
		w.d.Must(202, "POST", "/connectors/"+w.connector+"/restart?includeTasks=true", nil)
		return "restart of the task"
	}
	w.killDaemon()
	w.work.turn(w.rnd.IntN(10))
	w.d.Start()
	return "daemon"
}

// killDaemon kills the daemon and keeps what check needs of its log.
func (w *workloadCapture) killDaemon() {
	w.t.Helper()
	w.d.Kill()
	w.snapshots = w.startedSnapshots()
}

var snapshotStarted = regexp.MustCompile(`"(?:snapshot started|replication slot created)".*"lsn":"([^"]+)"`)

// startedSnapshots returns the LSNs of all snapshots so far. That of the new slot is one even if it was interrupted
// before it began: the stream starts there.
func (w *workloadCapture) startedSnapshots() []pglogrepl.LSN {
	w.t.Helper()
	all := slices.Clone(w.snapshots)
	for _, m := range snapshotStarted.FindAllStringSubmatch(w.d.Output(), -1) {
		at, err := pglogrepl.ParseLSN(m[1])
		if err != nil {
			w.t.Fatal(err)
		}
		all = append(all, at)
	}
	return all
}

func (w *workloadCapture) crashPostgres() {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := w.pg.Stop(ctx, pgtest.Immediate); err != nil {
		w.t.Fatal(err)
	}
	if err := w.pg.Restart(ctx); err != nil {
		w.t.Fatal(err)
	}
}

// KillAt makes the daemon kill itself at the crash point, and restarts it.
func (w *workloadCapture) killAt(point string) {
	w.t.Helper()
	w.killDaemon()
	w.d.SetCrash(point, 1+w.rnd.IntN(3))
	w.d.Launch()
	harness.Eventually(w.t, "the daemon kills itself at "+point, func() error {
		if !w.d.Running() {
			return nil
		}
		w.work.turn(1)
		return fmt.Errorf("still running")
	})
	w.snapshots = w.startedSnapshots()
	w.d.SetEnv()
	w.d.Start()
}

// judging limits the memory: the changes of a long run take gigabytes, so only one test checks them
// at a time.
var judging sync.Mutex

// check waits until everything is captured, and compares it with the changes that the server has
// decoded.
func (w *workloadCapture) check() {
	w.t.Helper()
	w.work.finish(w.t)
	w.pg.Do("INSERT INTO hidden VALUES (0)") // flushes asynchronous commits
	w.d.WaitCaptured(w.pg, w.connector)
	judging.Lock()
	defer judging.Unlock()
	defer debug.SetGCPercent(debug.SetGCPercent(25))
	expected := w.oracle.events(w.t)
	var found []*captured
	for _, table := range append([]string{messages}, slices.Sorted(maps.Keys(workloadKeys))...) {
		found = append(found, capturedOf(w.t, table, w.d.Read(w.topic(table))))
	}
	setStarts(found, w.startedSnapshots())
	for _, c := range found {
		c.check(w.t, expected[c.table], w.partitions == 1)
		if c.table == messages {
			continue
		}
		if err := w.table(c.table).compare(c.state); err != nil {
			w.t.Errorf("%s does not match its records: %v", c.table, err)
		}
	}
	if slices.ContainsFunc(found, (*captured).metadata) {
		checkTransactions(w.t, w.d.Read(w.connector+".transaction"), found)
	}
}

// table returns the current rows of a table.
func (w *workloadCapture) table(name string) rows {
	w.t.Helper()
	out := newRows()
	for _, r := range w.pg.Rows("SELECT to_jsonb(t) FROM " + name + " t") {
		content := decodeRow(w.t, r[0], false)
		out.put(content.part(workloadKeys[name]), content)
	}
	return out
}

func TestCDCRandomWorkload(t *testing.T) {
	for _, v := range cdcVariants {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			w := captureWorkload(t, v)
			w.work.turn(50)
			w.captured()
			w.work.turn(100)
			w.check()
		})
	}
}
