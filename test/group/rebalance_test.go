// SPDX-License-Identifier: Apache-2.0

package group

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// TestChangesDuringRebalances changes connectors while workers stop and start, and then stops all workers at once and starts
// them in another order with other settings.
func TestChangesDuringRebalances(t *testing.T) {
	t.Parallel()
	r := jobs.Seeded(t)
	host, broker := harness.StartHost(t)
	all := harness.Workers(t, broker, 3)
	for _, d := range all {
		d.Set("session.timeout.ms", "30000") // nothing is killed
	}
	f := startFleet(t, all, host,
		func(d *harness.Daemon) (string, jobs.Job) { return d.Name("job"), jobs.Carts(t, d, r) },
		func(d *harness.Daemon) (string, jobs.Job) { return d.Name("job"), jobs.Sums(t, d, r) },
	)
	lines := harness.Tenant(t, host, all[0])
	file, topic := filepath.Join(lines.Dir, "lines.txt"), lines.Name("lines")
	harness.WriteFile(t, file, "one\ntwo\n")
	lines.Create(topic, jobs.LineSource(file, topic))
	lines.WaitCount(topic, 2)
	f.names, f.tenants = append(f.names, topic), append(f.tenants, lines)
	f.feedUntil("the tasks are distributed", func() error { return f.balanced(3) })

	for i, d := range all {
		other := all[(i+1)%3]
		f.use(other)
		sums := f.tenants[1]
		path := sums.Connector("job")
		change := func() {
			sums.Must(202, "PUT", path+"/pause", nil)
			sums.Must(200, "PATCH", path+"/config", map[string]any{"tasks.max": fmt.Sprint(1 + (i+1)%3)})
			sums.Must(202, "PUT", path+"/resume", nil)
			sums.Must(202, "POST", path+"/restart?includeTasks=true", nil)
		}
		d.Signal(syscall.SIGTERM)
		change()
		d.WaitExit()
		lines.Must(204, "PUT", "/connectors/"+topic+"/stop", nil)
		d.Launch()
		change()
		lines.Eventually("the offsets are reset", func() error {
			status, body, err := lines.Call("DELETE", "/connectors/"+topic+"/offsets", nil)
			if err == nil && status != 200 {
				err = fmt.Errorf("%d %s", status, body)
			}
			return err
		})
		lines.Must(202, "PUT", "/connectors/"+topic+"/resume", nil)
		lines.WaitCount(topic, 4+2*i)
		d.WaitReady()
		f.feedUntil("all tasks run", func() error { return f.balanced(3) })
	}

	for _, d := range all {
		d.Signal(syscall.SIGTERM)
	}
	for i, d := range all {
		if code := d.WaitExit(); code != 0 {
			t.Errorf("worker %d ended with %d", i, code)
		}
	}
	all[0].Set("scheduled.rebalance.max.delay.ms", "500")
	all[1].Set("heartbeat.interval.ms", "300")
	slices.Reverse(all)
	for _, d := range all {
		d.Launch()
	}
	for _, d := range all {
		d.WaitReady()
	}
	f.use(all[0])
	f.feedUntil("all tasks run", func() error { return f.balanced(3) })
	f.check()
	lines.Must(204, "DELETE", "/connectors/"+topic, nil)
	for _, d := range all {
		d.Eventually("the connector is gone", func() error {
			status, _, err := d.Call("GET", "/connectors/"+topic+"/status", nil)
			if err == nil && status != 404 {
				err = errors.New("it still has a status")
			}
			return err
		})
	}
	lines.WaitCount(topic, 8)
}
