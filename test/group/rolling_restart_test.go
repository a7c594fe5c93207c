// SPDX-License-Identifier: Apache-2.0

package group

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// fleet is a group of workers with several connectors. The cluster belongs to a daemon outside of the group, so that all
// of its workers can be restarted.
type fleet struct {
	t       *testing.T
	host    *harness.Daemon
	workers []*harness.Daemon
	names   []string // the connectors
	tenants []*harness.Daemon
	jobs    []jobs.Job
}

// startFleet starts the workers, and for each function a connector.
func startFleet(t *testing.T, all []*harness.Daemon, host *harness.Daemon, start ...func(d *harness.Daemon) (name string, j jobs.Job)) *fleet {
	t.Helper()
	f := &fleet{t: t, host: host, workers: all}
	for _, d := range all {
		d.Launch()
	}
	for _, d := range all {
		d.WaitReady()
	}
	for _, s := range start {
		d := harness.Tenant(t, host, all[0])
		name, j := s(d)
		f.names, f.tenants, f.jobs = append(f.names, name), append(f.tenants, d), append(f.jobs, j)
	}
	return f
}

// use sends further REST calls to a worker.
func (f *fleet) use(d *harness.Daemon) {
	for _, tenant := range f.tenants {
		tenant.REST = d.REST
	}
}

func (f *fleet) check() {
	f.t.Helper()
	for _, j := range f.jobs {
		j.Check()
	}
}

// feedUntil adds input for all connectors until check returns nil.
func (f *fleet) feedUntil(what string, check func() error) {
	f.t.Helper()
	harness.Eventually(f.t, what, func() error {
		for _, j := range f.jobs {
			j.Feed(10)
		}
		return check()
	})
}

// balanced returns nil if n workers run all tasks and none has two more than another.
func (f *fleet) balanced(n int) error {
	load, least, most := map[string]int{}, 1<<30, 0
	for i, name := range f.names {
		s, err := f.tenants[i].Status(name)
		if err != nil {
			return err
		}
		if len(s.Tasks) == 0 {
			return fmt.Errorf("%s has no tasks", name)
		}
		for _, task := range s.Tasks {
			if task.State != "RUNNING" {
				return fmt.Errorf("task %s-%d is %s %s", name, task.ID, task.State, task.Trace)
			}
			load[task.WorkerID]++
		}
	}
	for _, tasks := range load {
		least, most = min(least, tasks), max(most, tasks)
	}
	if len(load) != n || most > least+1 {
		return fmt.Errorf("the workers have %v tasks", load)
	}
	return nil
}

// start is a task's start as the status topic has it.
type start struct{ worker, generation string }

// starts returns the starts of each task in order.
func (f *fleet) starts() map[string][]start {
	f.t.Helper()
	out := map[string][]start{}
	for _, r := range f.host.Read(f.workers[0].Name("status")) {
		if !strings.HasPrefix(r.Key, "status-task-") || r.NullValue {
			continue
		}
		var s struct {
			State      string
			WorkerID   string `json:"worker_id"`
			Generation json.Number
		}
		if err := json.Unmarshal([]byte(r.Value), &s); err != nil {
			f.t.Fatalf("status %s: %v", r.Value, err)
		}
		if s.State == "RUNNING" {
			out[r.Key] = append(out[r.Key], start{s.WorkerID, s.Generation.String()})
		}
	}
	return out
}

// writtenLine matches the number of records that a task has written since its worker has started.
var writtenLine = regexp.MustCompile(`(?m)^kafka_connect_\w+_record_(?:write|send)_total(\{.*\}) (\S+)$`)

// written returns how many records each task has written on all workers but one. It fails if two workers report the same
// task.
func (f *fleet) written(but *harness.Daemon) (map[string]int, error) {
	out := map[string]int{}
	for _, d := range f.workers {
		if d == but {
			continue
		}
		_, text, err := d.Call("GET", "/metrics", nil)
		if err != nil {
			return nil, err
		}
		for _, m := range writtenLine.FindAllStringSubmatch(text, -1) {
			if _, twice := out[m[1]]; twice {
				return nil, fmt.Errorf("two workers report %s", m[1])
			}
			n, err := strconv.ParseFloat(m[2], 64)
			if err != nil {
				return nil, err
			}
			out[m[1]] = int(n)
		}
	}
	return out, nil
}

// restart stops a worker and starts it again while all connectors get input.
func (f *fleet) restart(d, other *harness.Daemon) {
	f.t.Helper()
	f.use(other)
	var before map[string]int
	f.feedUntil("each task is reported by one worker", func() (err error) {
		before, err = f.written(d)
		return err
	})
	d.Signal(syscall.SIGTERM)
	f.feedUntil("the worker stops", func() error {
		if d.Running() {
			return errors.New("still running")
		}
		return nil
	})
	if code := d.WaitExit(); code != 0 {
		f.t.Fatalf("the worker ended with %d:\n%s", code, d.Output())
	}
	f.feedUntil("the others run its tasks", func() error { return f.balanced(len(f.workers) - 1) })
	f.feedUntil("their own tasks have gone on", func() error {
		now, err := f.written(d)
		if err != nil {
			return err
		}
		for task, n := range before {
			if now[task] <= n {
				return fmt.Errorf("%s has written %d records as before", task, n)
			}
		}
		return nil
	})
	d.Launch()
	f.feedUntil("it has its share again", func() error { return f.balanced(len(f.workers)) })
	d.WaitReady()
}

// TestRollingRestart restarts the workers of a group one after the other while all kinds of connectors get input. Nothing
// may be lost or repeated, and no task may be restarted that is on neither the stopped worker nor moves to it afterwards.
func TestRollingRestart(t *testing.T) {
	t.Parallel()
	r := jobs.Seeded(t)
	pg := harness.SharedPostgres(t)
	orders := jobs.WriteOrders(t, pg, r)
	host, broker := harness.StartHost(t)
	all := harness.Workers(t, broker, 3)
	for _, d := range all {
		d.Set("session.timeout.ms", "30000") // nothing is killed
	}
	f := startFleet(t, all, host,
		func(d *harness.Daemon) (string, jobs.Job) { return d.Name("job"), jobs.Carts(t, d, r) },
		func(d *harness.Daemon) (string, jobs.Job) { return d.Name("job"), jobs.Sums(t, d, r) },
		func(d *harness.Daemon) (string, jobs.Job) {
			j := jobs.SumSink(t, d, r)
			patient := map[string]any{"consumer.override.session.timeout.ms": "30000"}
			d.Must(200, "PATCH", d.Connector("job")+"/config", patient)
			return d.Name("job"), j
		},
		func(d *harness.Daemon) (string, jobs.Job) {
			return d.Name("shop"), jobs.CountedOrders(t, d, pg, orders)
		},
	)
	f.feedUntil("the tasks are distributed", func() error { return f.balanced(3) })
	for i, d := range all {
		stopped := strings.TrimPrefix(d.REST, "http://")
		before := f.starts()
		f.restart(d, all[(i+1)%3])
		f.undisturbed(stopped, before)
	}
	f.check()
}

// undisturbed checks that only tasks of the stopped worker were started, and those that its successor has.
func (f *fleet) undisturbed(stopped string, before map[string][]start) {
	f.t.Helper()
	moved := 0
	for key, now := range f.starts() {
		was := before[key]
		if was[len(was)-1].worker == stopped || len(now) == len(was) {
			continue
		}
		moved++
		if from, to := was[len(was)-1].worker, now[len(now)-1].worker; len(now) > len(was)+1 || from == to {
			f.t.Errorf("%s ran on %s while %s was restarted, and was started as %v", key, from, stopped, now[len(was):])
		}
	}
	if moved > 2 {
		f.t.Errorf("%d tasks of other workers moved", moved)
	}
}
