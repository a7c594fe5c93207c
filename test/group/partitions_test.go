// SPDX-License-Identifier: Apache-2.0

//go:build long

package group

import (
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// member is a worker with its network.
type member struct {
	*harness.Daemon
	link      *harness.Proxy
	suspended bool
}

// harm kills or suspends the worker, or disturbs its connections to the broker.
func (m *member) harm(t *testing.T, r *rand.Rand) {
	switch n := r.IntN(6); {
	case n == 0:
		t.Logf("kill %s", m.REST)
		m.Kill()
		m.suspended = false
	case n == 1 && m.Running():
		t.Logf("suspend %s", m.REST)
		m.Signal(syscall.SIGSTOP)
		m.suspended = true
	default:
		f := harness.RandomFault(r)
		t.Logf("%s: %s", m.REST, f)
		m.link.SetFault(f)
	}
}

// heal ends what harm has done. It does not wait for the worker.
func (m *member) heal() {
	m.link.SetFault(harness.NoFault)
	if m.suspended {
		m.Signal(syscall.SIGCONT)
		m.suspended = false
	}
	if !m.Running() {
		m.Launch()
	}
}

// TestGroupKilledAndPartitioned kills, suspends and cuts off the workers of a group at random, also several at once.
func TestGroupKilledAndPartitioned(t *testing.T) {
	t.Parallel()
	r := jobs.Seeded(t)
	pg := harness.SharedPostgres(t)
	orders := jobs.WriteOrders(t, pg, r)
	host, broker := harness.StartHost(t)
	all := harness.Workers(t, broker, 3)
	members := make([]*member, len(all))
	for i, d := range all {
		members[i] = &member{Daemon: d, link: harness.StartProxy(t, broker, nil)}
		d.Set("bootstrap.servers", members[i].link.Addr)
		d.Set("session.timeout.ms", "1500")
		d.Set("producer.transaction.timeout.ms", "10000") // of a task that has no successor
	}
	f := startFleet(t, all, host,
		func(d *harness.Daemon) (string, jobs.Job) { return d.Name("job"), jobs.Carts(t, d, r) },
		func(d *harness.Daemon) (string, jobs.Job) { return d.Name("job"), jobs.Sums(t, d, r) },
		func(d *harness.Daemon) (string, jobs.Job) { return d.Name("job"), jobs.SumSink(t, d, r) },
		func(d *harness.Daemon) (string, jobs.Job) {
			return d.Name("shop"), jobs.CountedOrders(t, d, pg, orders)
		},
	)
	for range 2 * jobs.Kills(t) {
		members[r.IntN(3)].harm(t, r)
		until := time.After(time.Duration(r.IntN(2500)) * time.Millisecond)
		for fed := false; !fed; {
			for _, j := range f.jobs {
				j.Feed(1 + r.IntN(10))
			}
			select {
			case <-until:
				fed = true
			default:
			}
		}
		if r.IntN(3) > 0 {
			members[r.IntN(3)].heal()
		}
	}
	for _, m := range members {
		m.heal()
	}
	for _, d := range all {
		d.WaitReady()
	}
	for _, d := range all {
		f.use(d)
		f.feedUntil("all tasks run, as "+d.REST+" says too", func() error { return f.balanced(3) })
	}
	f.feedUntil("each task is reported by one worker", func() error {
		_, err := f.written(nil)
		return err
	})
	f.check()
}
