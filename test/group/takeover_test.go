// SPDX-License-Identifier: Apache-2.0

package group

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// owner returns the worker that runs the only task of a connector, and the other one.
func owner(t *testing.T, asked *harness.Daemon, connector string, all []*harness.Daemon) (runs, other *harness.Daemon) {
	t.Helper()
	harness.Eventually(t, "a worker runs the task", func() error {
		st, err := asked.Status(connector)
		if err != nil {
			return err
		}
		runs, other = nil, nil
		for _, d := range all {
			if len(st.Tasks) == 1 && st.Tasks[0].State == "RUNNING" && "http://"+st.Tasks[0].WorkerID == d.REST {
				runs = d
			} else {
				other = d
			}
		}
		if runs == nil {
			return fmt.Errorf("the status is %+v", st)
		}
		return nil
	})
	return runs, other
}

// TestWorkersTakeOver stops, kills and suspends the worker that runs a stateful task. The other one continues it. When a
// suspended worker resumes, nothing that it does may become visible.
func TestWorkersTakeOver(t *testing.T) {
	t.Parallel()
	r := jobs.Seeded(t)
	_, broker := harness.StartHost(t)
	all := harness.Workers(t, broker, 2)
	all[0].Start()
	job := jobs.Carts(t, all[0], r)
	name := all[0].Name("job")
	all[1].Start()
	asked := all[1]
	asked.Must(200, "PATCH", "/connectors/"+name+"/config", map[string]string{"state.standby.replicas": "1"})
	job.Feed(50)
	_, other := owner(t, asked, name, all)
	harness.Eventually(t, "the other worker has a copy of the state", func() error {
		if found, err := filepath.Glob(filepath.Join(other.Dir, "data", "state", "*", "*")); err != nil || len(found) == 0 {
			return fmt.Errorf("it has %v, %v", found, err)
		}
		return nil
	})
	for _, end := range []string{"stop", "suspend", "kill", "suspend"} {
		runs, other := owner(t, asked, name, all)
		t.Logf("%s %s", end, runs.REST)
		job.Feed(50)
		switch end {
		case "stop":
			runs.Stop()
		case "kill":
			runs.Kill()
		case "suspend":
			runs.Signal(syscall.SIGSTOP)
		}
		was := runs.REST
		asked = other
		feedUntil(t, job, r, func() bool {
			st, err := other.Status(name)
			return err == nil && len(st.Tasks) == 1 && st.Tasks[0].State == "RUNNING" && "http://"+st.Tasks[0].WorkerID != was
		})
		if end == "suspend" {
			runs.Signal(syscall.SIGCONT)
		} else {
			runs.Start()
		}
		job.Feed(50)
		job.Check()
	}
}

// feedUntil adds input until a condition is true.
func feedUntil(t *testing.T, j jobs.Job, r *rand.Rand, holds func() bool) {
	t.Helper()
	harness.Eventually(t, "the connector continues", func() error {
		j.Feed(1 + r.IntN(10))
		if !holds() {
			return fmt.Errorf("not yet")
		}
		return nil
	})
}
