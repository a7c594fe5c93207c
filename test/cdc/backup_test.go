// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/connectd/connectd/test/harness"
)

// A restored worker is behind the replication slot of PostgreSQL: what was streamed in between is lost with the topics, and
// the connector must not continue without it.
func TestRestoredBackupReportsTheGap(t *testing.T) {
	t.Parallel()
	pg := harness.SharedPostgres(t)
	w := captureItemsWith(t, pg, harness.OwnBroker(), nil)
	w.want("r1 r2 r3")
	c := harness.NewShell(t, w.d)
	data := filepath.Join(w.d.Dir, "data")
	c.Want(0, "connectd backup - --data-dir "+data+" > backup", "backed up")
	w.insert(4)
	w.want("r1 r2 r3 c4")
	pg.WaitConfirmed(pg.LSN())
	w.d.Kill()
	c.Want(0, "rm -r "+data+" && connectd restore - --data-dir "+data+" < backup", "restored")
	w.d.Start()
	if s := w.d.WaitTasks(w.connector, 1, "FAILED"); !strings.Contains(s.Tasks[0].Trace, "slot.lost.policy") {
		t.Errorf("the task failed with %s", s.Tasks[0].Trace)
	}
	w.want("r1 r2 r3")
	w.d.Must(200, "PATCH", "/connectors/"+w.connector+"/config", map[string]string{"slot.lost.policy": "resnapshot"})
	w.want("r1 r2 r3 r1 r2 r3 r4")
}

// TestMigratedCaptureContinues moves change data capture: the replication slot stays, and its position moves with the
// source offset.
func TestMigratedCaptureContinues(t *testing.T) {
	t.Parallel()
	pg, cluster := harness.SharedPostgres(t), harness.Start(t, harness.Settings{})
	w := captureItemsWith(t, pg, harness.OwnBroker(), nil)
	w.insert(4)
	w.want("r1 r2 r3 c4")
	w.d.Stop()
	w.insert(5)
	c := harness.NewShell(t, w.d)
	c.Want(0, "connectd migrate -c "+filepath.Join(w.d.Dir, "worker.properties")+" --to "+cluster.Kafka, "The migration is complete")
	w.d.Set("bootstrap.servers", cluster.Kafka)
	w.d.Start()
	w.insert(6)
	w.want("r1 r2 r3 c4 c5 c6")
}
