// SPDX-License-Identifier: Apache-2.0

package faults

import (
	"fmt"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// gate delays requests of one type while it is closed.
type gate struct {
	key kmsg.Key
	// skip is how many of them pass before the first is held up.
	skip int
	held chan struct{} // closed when the first request is delayed
	open chan struct{}

	mu   sync.Mutex
	shut bool
}

func newGate(t *testing.T, key kmsg.Key, skip int) *gate {
	g := &gate{key: key, skip: skip, held: make(chan struct{}), open: make(chan struct{})}
	t.Cleanup(g.release)
	return g
}

// close makes the gate delay requests from now on.
func (g *gate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shut = true
}

// release opens the gate and releases all delayed requests.
func (g *gate) release() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shut = false
	select {
	case <-g.open:
	default:
		close(g.open)
	}
}

func (g *gate) pass(key kmsg.Key) {
	if g.arrive(key) {
		<-g.open
	}
}

// arrive reports whether a request has to wait.
func (g *gate) arrive(key kmsg.Key) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.shut || key != g.key {
		return false
	}
	if g.skip > 0 {
		g.skip--
		return false
	}
	select {
	case <-g.held:
	default:
		close(g.held)
	}
	return true
}

// waitHeld waits until a request is delayed.
func (g *gate) waitHeld(t *testing.T) {
	t.Helper()
	harness.Eventually(t, fmt.Sprintf("a request %s is held up", g.key.Name()), func() error {
		select {
		case <-g.held:
			return nil
		default:
			return fmt.Errorf("no request yet")
		}
	})
}

// TestSuspendedBeyondTransactionTimeout suspends the process, as on a suspended machine, until the
// broker has aborted its transaction.
func TestSuspendedBeyondTransactionTimeout(t *testing.T) {
	cases := []struct {
		name string
		key  kmsg.Key
		skip int
	}{
		{"before the offsets are produced", kmsg.Produce, 1},
		{"before the end of the transaction", kmsg.EndTxn, 0},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r := jobs.Seeded(t)
			host, broker := harness.StartHost(t)
			g := newGate(t, c.key, c.skip)
			proxy := harness.StartProxy(t, broker, g.pass)
			d := harness.Start(t, harness.Settings{Properties: map[string]string{"bootstrap.servers": proxy.Addr, "producer.transaction.timeout.ms": "1500"}})
			job := jobs.Carts(t, d, r)
			job.Feed(20)
			job.Check()

			g.close()
			job.Feed(20)
			g.waitHeld(t)
			d.Signal(syscall.SIGSTOP)
			id := d.Name("group") + "-" + d.Name("job") + "-0"
			harness.Eventually(t, "the coordinator gives up on the transaction", func() error {
				state, err := harness.TransactionState(host.Kafka, id)
				if err == nil && state != "CompleteAbort" {
					err = fmt.Errorf("state is %s", state)
				}
				return err
			})
			d.Signal(syscall.SIGCONT)
			g.release()
			job.Feed(20)
			job.Check()
			d.WaitTasks(d.Name("job"), 1, "RUNNING")
			d.Stop()
			d.Start()
			job.Feed(20)
			job.Check()
		})
	}
}

// TestForeignTransactionOnOffsetsTopic starts a worker while another worker has an open transaction
// on the offsets topic. The connector's offsets after the beginning of that transaction are not
// readable yet, so the task has to wait for its end.
func TestForeignTransactionOnOffsetsTopic(t *testing.T) {
	t.Parallel()
	_, broker := harness.StartHost(t)
	d := harness.Start(t, harness.Settings{Properties: map[string]string{"bootstrap.servers": broker}})
	in, topic := filepath.Join(d.Dir, "in.txt"), d.Name("lines")
	harness.WriteFile(t, in, "")
	d.Create(d.Name("lines"), jobs.LineSource(in, topic))
	var want []string
	feed := func(n int) {
		for range n {
			line := fmt.Sprint("line ", len(want))
			want = append(want, line)
			harness.AppendFile(t, in, line+"\n")
		}
	}
	feed(10)
	d.WaitCount(topic, len(want))
	end := d.OpenTransaction(d.Name("foreign"), d.Name("offsets"), 3)
	feed(10) // committed after the first record of the foreign transaction
	d.WaitCount(topic, len(want))
	d.Kill()
	d.Start()
	feed(10)
	if got := d.Values(topic); len(got) < 20 {
		t.Errorf("%d records remain", len(got))
	}
	end()
	harness.CompareLists(t, "lines", want, harness.ValuesOf(d.WaitCount(topic, len(want))))
}
