// SPDX-License-Identifier: Apache-2.0

package jobs

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
)

// Job is a running connector with a function that adds input and one that checks the output.
type Job struct {
	Feed  func(n int) // adds n input records
	Check func()      // waits for the output of all input records and checks it
	// Passes is how often a crash point is passed at most before the kill; 0 stands for 4. It is
	// higher for jobs with many tasks, so that each of them is killed there.
	Passes int
}

// CrashPoints are the steps of the pipeline at which the process is killed.
var CrashPoints = []string{
	"after-read", "after-transform", "after-produce", "before-endtxn", "during-endtxn", "after-commit",
	"in-apply", "before-source-commit", "during-restore", "first-record",
}

// TaskPoints are the crash points that every task reaches repeatedly.
var TaskPoints = []string{"after-read", "after-transform", "after-produce", "before-endtxn", "during-endtxn", "after-commit", "before-source-commit"}

// Kills returns the number of kills per case: few in "make test", CONNECTD_KILLS in "make test-long".
func Kills(t *testing.T) int { return testkit.Kills(t, 3) }

// Seeded returns random numbers from the seed of the run.
func Seeded(t *testing.T) *rand.Rand {
	t.Helper()
	return rand.New(rand.NewPCG(testkit.Seed(t), 0))
}

// KillAndCheck kills a job several times at a crash point and checks the output.
func KillAndCheck(t *testing.T, d *harness.Daemon, j Job, rnd *rand.Rand, point string, times int) {
	t.Helper()
	for range times {
		KillAt(t, d, j, rnd, point)
	}
	d.SetEnv()
	d.Start()
	j.Feed(20)
	j.Check()
}

// KillAt restarts the daemon so that it kills itself at the crash point, and adds input until it
// does.
func KillAt(t *testing.T, d *harness.Daemon, j Job, r *rand.Rand, point string) {
	t.Helper()
	nth := 1 + r.IntN(cmp.Or(j.Passes, 4))
	switch {
	case point == "during-restore":
		prepareRestore(d, j)
		nth = 1 + r.IntN(cmp.Or(j.Passes/4, 3)) // a single key has at most three records
	case point == "first-record":
		nth = 1 + r.IntN(cmp.Or(j.Passes/4, 1)) // reached only once per task
	}
	if d.Running() {
		j.Feed(5)
		d.Kill()
	}
	d.SetCrash(point, nth)
	d.Launch()
	feedAt := time.Now()
	harness.Eventually(t, "the daemon kills itself at "+point, func() error {
		if !d.Running() {
			return nil
		}
		if d.Ready() && time.Now().After(feedAt) {
			j.Feed(1 + r.IntN(10))
			feedAt = time.Now().Add(50 * time.Millisecond)
		}
		return fmt.Errorf("still running")
	})
}

// prepareRestore creates state that has to be restored.
func prepareRestore(d *harness.Daemon, j Job) {
	if !d.Running() {
		d.SetEnv()
		d.Start()
	}
	j.Feed(20)
	j.Check()
}

// KillAtRandom kills the daemon within a number of milliseconds, while it gets input.
func KillAtRandom(d *harness.Daemon, j Job, r *rand.Rand, within int) {
	kill, more := time.After(time.Duration(r.IntN(within))*time.Millisecond), time.NewTicker(10*time.Millisecond)
	defer more.Stop()
	for {
		select {
		case <-kill:
			d.Kill()
			return
		case <-more.C: // limits the rate, so that the amount of input does not depend on the machine
			j.Feed(1 + r.IntN(30))
		}
	}
}
