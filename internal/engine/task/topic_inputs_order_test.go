// SPDX-License-Identifier: Apache-2.0

package task

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
)

// A record waits for all earlier ones of a side input, also if these are more than one response has.
func TestLargeSideInputIsReadInOrder(t *testing.T) {
	for _, transforms := range []string{"both", "again,both"} {
		t.Run(transforms, func(t *testing.T) {
			t.Parallel()
			h, side, out := withSideInput(t, nil, false)
			h.transforms["Again"] = func() connect.Transform {
				return repartitioner{stateful{func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
					emit(r)
					return nil
				}, connect.StateSpec{Version: "again/1"}}}
			}
			h.config["transforms"], h.config["transforms.again.type"] = transforms, "Again"
			padding := strings.Repeat(".", sideFetchBytes/4)
			var want []string
			for i := range 40 {
				h.produce(side, 0, fmt.Sprint(i, padding))
				want = append(want, fmt.Sprint("side-", i))
			}
			last := text(out, "main")
			last.Timestamp = 2000 // those of the side input have 1000
			h.source.add(last)
			r := h.run()
			var got []string
			for _, v := range values(h.await(out, 41)) {
				got = append(got, strings.TrimRight(v, "."))
			}
			if want = append(want, "main"); !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
			r.stop()
		})
	}
}

// A pause does not wait until a backlog of a side input has been read, which may take hours.
func TestPauseWithinABacklogOfASideInput(t *testing.T) {
	t.Parallel()
	h, side, out := withSideInput(t, nil, false)
	h.worker.TransactionBytes = sideFetchBytes / 4
	committed, paused := make(chan struct{}), make(chan struct{})
	var once sync.Once
	h.crash = func(point string) {
		if point == "after-commit" {
			once.Do(func() {
				close(committed)
				<-paused
			})
		}
	}
	for range 40 {
		h.produce(side, 0, strings.Repeat(".", sideFetchBytes/4))
	}
	last := text(out, "main")
	last.Timestamp = 2000 // those of the side input have 1000
	h.source.add(last)
	r := h.run()
	<-committed
	r.Pause()
	close(paused)
	h.until("the task pauses", func() bool { return h.metrics.State() == metrics.Paused })
	if n := len(h.read(out)); n > 40 {
		t.Errorf("the task has read all %d records before", n)
	}
	r.Resume()
	h.await(out, 41)
	r.stop()
}

// sideFetchBytes is how much of a side input is fetched at once.
const sideFetchBytes = 256 << 10

// repartitioner is a step that passes records to another partition.
type repartitioner struct{ stateful }

func (repartitioner) Declare() connect.Declaration {
	return connect.Declaration{Repartition: &connect.Repartition{Partitions: 1, IdleAfter: 1000}}
}
