// SPDX-License-Identifier: Apache-2.0

//go:build long

package streams

import (
	"testing"
	"time"

	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

func TestWindowsWhileTransactionsArriveAcrossKills(t *testing.T) {
	t.Parallel()
	r := jobs.Seeded(t)
	d := harness.Start(t, harness.Settings{})
	in := d.Name("transactions")
	d.CreateTopic(in, 1)
	outputs := map[string]string{}
	for _, emit := range []string{"update", "final", "both"} {
		outputs[emit] = d.Name(emit)
		d.CreateTopic(outputs[emit], 1)
		d.Create(d.Name(emit), windowConfig(in, outputs[emit], emit))
	}
	p := &payments{r: r, next: time.Now().Add(-5 * time.Hour).UnixMilli()}
	for range jobs.Kills(t) {
		kill := time.After(time.Duration(r.IntN(300)) * time.Millisecond)
		for killed := false; !killed; {
			select {
			case <-kill:
				d.Kill()
				killed = true
			default:
				d.Produce(in, p.events(1+r.IntN(100))...)
			}
		}
		d.Start()
	}
	d.Produce(in, p.events(200)...)
	updates, finals, both := windowOracle(t, d.Read(in))
	if len(finals) == 0 {
		t.Fatal("no window has closed")
	}
	for emit, want := range map[string][]row{"update": updates, "final": finals, "both": both} {
		d.WaitDone(d.Name(emit), in)
		harness.CompareLists(t, emit+" rows", texts(want), rowTexts(t, d.Read(outputs[emit])))
	}
}
