// SPDX-License-Identifier: Apache-2.0

package commit

import (
	"testing"
	"time"

	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/kafka"
)

func TestCommitsArePacedUnderLoad(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	for _, c := range []struct {
		name   string
		before time.Duration // since the start of the newest commit
		bytes  int
		paused bool
		want   time.Duration
	}{
		{name: "after a pause", before: time.Second},
		{name: "just after the one before", before: time.Millisecond, want: Pace - time.Millisecond},
		{name: "a full transaction", before: time.Millisecond, bytes: 2000},
		{name: "a paused task", before: time.Millisecond, paused: true},
	} {
		m := control.NewMonitor("c", 0, control.Monitor{Now: func() time.Time { return now }})
		o := &Source{
			plan: &plan.Plan{Boundary: plan.BoundaryPoll, Worker: plan.Worker{TransactionBytes: 1000}}, m: m, flow: control.NewFlow(m, control.Limits{}),
			tx: &transaction{bytes: c.bytes}, lastClose: now.Add(-c.before),
		}
		if c.paused {
			o.flow.Pause()
		}
		o.tx.add(0, kafka.Record{})
		if got := o.untilDue(); got != c.want {
			t.Errorf("%s: due in %v, want %v", c.name, got, c.want)
		}
	}
}
