// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/cli/client"
	"github.com/connectd/connectd/internal/engine/worker/status"
)

func TestFrame(t *testing.T) {
	lag, wal := int64(7), int64(3<<20)
	all := status.Overview{IntervalMs: 5000, Connectors: []status.Summary{
		{Name: "idle", State: "RUNNING", Samples: [][3]int64{{0, 0, 0}}},
		{Name: "slow", State: "RUNNING", Samples: [][3]int64{{9999, 0, 0}, {5, 5, 0}, {10, 10, 0}}, Lag: &lag, Warnings: []string{"one\ntwo"}},
		{Name: "fast", State: "RUNNING", Samples: [][3]int64{{5000, 5000, 0}}, LagBytes: &wal, CPU: 0.25, Memory: 2 << 20},
		{Name: "broken", State: "FAILED", Failed: 1, Error: "no such table"},
	}}
	s := &session{Client: client.New("host:8083")}
	got := s.frame(all)
	want := []string{
		"", "broken FAILED 0 - 0.0% 0 B 1 no such table", "fast RUNNING 1000 3.0 MiB 25.0% 2.0 MiB 0", "slow RUNNING 1.5 7 records 0.0% 0 B 0 one two", "idle RUNNING 0 - 0.0% 0 B 0",
	}
	head, _, _ := strings.Cut(got, "\n")
	if !strings.HasPrefix(head, "http://host:8083  1 FAILED, 3 RUNNING  1002 records/s") {
		t.Errorf("the first line is %q", head)
	}
	lines := strings.Split(strings.TrimSpace(got), "\n")[3:]
	for i, line := range lines {
		if text := strings.Join(strings.Fields(line), " "); text != want[i+1] {
			t.Errorf("line %d is %q, want %q", i+1, text, want[i+1])
		}
	}
	if len(lines) != 4 {
		t.Errorf("the table is\n%s", got)
	}
}

func TestFitCutsToTheTerminal(t *testing.T) {
	if got := fit("äöü\nb\nc\n", 2, 3); got != "äö"+clearLine+"\nb"+clearLine+"\n" {
		t.Errorf("the text is %q", got)
	}
}
