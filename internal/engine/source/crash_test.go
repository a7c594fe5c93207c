// SPDX-License-Identifier: Apache-2.0

package source_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/connectd/connectd/internal/engine/commit"
	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/testkit"
)

// localCopy returns the directory for the next task's local copy of the state. It is either empty or a copy of
// the files of the last task, as if that had been killed.
func localCopy(h *enginetest.Harness, t *testing.T, r *rand.Rand) string {
	t.Helper()
	dir := t.TempDir()
	if r.IntN(3) == 0 {
		return dir
	}
	if err := os.CopyFS(dir, os.DirFS(h.StateDir)); err != nil {
		t.Fatal(err)
	}
	return dir
}

// crashPoint simulates the crash of a task at a named point: the goroutine that reaches the point for the n-th
// time blocks there until the end of the test. Since a task writes from a single goroutine, it writes nothing
// after that.
type crashPoint struct {
	mu       sync.Mutex
	point    string
	left     int
	reached  chan struct{} // closed when the point is reached
	ended    chan struct{} // closed at the end of the test
	released bool
}

func newCrashPoint() *crashPoint { return &crashPoint{ended: make(chan struct{})} }

// release lets the blocked goroutines continue, so that they end.
func (g *crashPoint) release() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.point = "none"; !g.released {
		g.released = true
		close(g.ended)
	}
}

func (g *crashPoint) arm(point string, n int) <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.point, g.left, g.reached = point, n, make(chan struct{})
	return g.reached
}

func (g *crashPoint) reach(point string) {
	g.mu.Lock()
	if point != g.point {
		g.mu.Unlock()
		return
	}
	g.left--
	if g.left != 0 {
		g.mu.Unlock()
		return
	}
	close(g.reached)
	g.mu.Unlock()
	<-g.ended
}

// randomInput returns inputs for sum with a few keys. Some of them are filtered out or invalid.
func randomInput(r *rand.Rand, n int) []string {
	var out []string
	for range n {
		key := string(rune('a' + r.IntN(3)))
		switch r.IntN(10) {
		case 0:
			out = append(out, key+"=drop")
		case 1:
			out = append(out, key+"=bad")
		default:
			out = append(out, fmt.Sprintf("%s=%d", key, r.IntN(100)))
		}
	}
	return out
}

var crashPoints = []string{
	"after-read", "after-transform", "after-produce", "before-endtxn", "during-endtxn", "after-commit",
	"in-apply", "before-source-commit", "during-restore", "first-record",
}

func TestCrashAtNamedPoints(t *testing.T) {
	t.Parallel()
	for _, point := range crashPoints {
		t.Run(point, func(t *testing.T) {
			t.Parallel()
			r := rand.New(rand.NewPCG(testkit.Seed(t), 1))
			h := enginetest.NewSumHarness(t, map[string]string{"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}errors"})
			h.Batch = 3
			g := newCrashPoint()
			h.Crash, h.AtEnd = g.reach, g.release
			out := h.Topic("out")
			var inputs []string
			feed := func() {
				more := randomInput(r, 10)
				inputs = append(inputs, more...)
				h.Source.Add(enginetest.Lines(out, more...)...)
			}
			feed()
			if point == "during-restore" { // which needs state to restore
				healthy := run(h)
				h.Until("the offset is committed", func() bool { return h.Offset() == int64(len(inputs)) })
				healthy.Stop()
			}
			for range 4 {
				reached := g.arm(point, 1+r.IntN(2))
				if point == "first-record" || point == "during-restore" {
					reached = g.arm(point, 1)
				}
				if h.StateDir = localCopy(h, t, r); point == "during-restore" {
					h.StateDir = t.TempDir()
				}
				task := run(h)
				select { // until it is fenced, the task before this one may still commit records
				case <-task.Started:
				case <-reached:
				case <-task.Done:
				}
				for late, waiting := time.After(testkit.Patience), true; waiting; {
					feed() // again, if a single transaction had all records and passed the point only once
					select {
					case <-reached:
						waiting = false
					case <-task.Done:
						t.Fatalf("the task ended: %v", task.Err)
					case <-time.After(time.Second):
					case <-late:
						t.Fatal("the point was not reached")
					}
				}
			}
			g.arm("", 0)
			h.StateDir = localCopy(h, t, r)
			run(h)
			wantOut, wantErrs := enginetest.Sums(inputs)
			if got := enginetest.Values(h.Await(out, len(wantOut))); !slices.Equal(got, wantOut) {
				t.Errorf("the output is\n%q, want\n%q", got, wantOut)
			}
			if got := enginetest.Values(h.Await(h.Topic("errors"), len(wantErrs))); !slices.Equal(got, wantErrs) {
				t.Errorf("the dead letter queue holds\n%q, want\n%q", got, wantErrs)
			}
			h.Until("the offset is committed", func() bool { return h.Offset() == int64(len(inputs)) })
		})
	}
}

func TestZombieIsFenced(t *testing.T) {
	h := enginetest.NewSumHarness(t, nil)
	out := h.Topic("out")
	h.Source.Add(enginetest.Lines(out, "a=1")...)
	first := run(h)
	h.Await(out, 1)
	h.StateDir = t.TempDir()
	started := make(chan struct{})
	h.Source.OnStart = func() error {
		close(started)
		return nil
	}
	run(h)
	<-started
	h.Source.Add(enginetest.Lines(out, "a=2")...)
	if err := first.Wait(); !errors.Is(err, commit.ErrFenced) {
		t.Errorf("the first task returned %v, want commit.ErrFenced", err)
	}
	if got := enginetest.Values(h.Await(out, 2)); got[1] != "a=3" {
		t.Errorf("the output is %q", got)
	}
}
