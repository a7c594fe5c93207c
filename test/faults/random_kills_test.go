// SPDX-License-Identifier: Apache-2.0

//go:build long

package faults

import (
	"testing"

	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// These tests kill at moments that no seed can repeat, so they run in make test-long.

func TestKilledAtRandom(t *testing.T) {
	for _, j := range statefulJobs {
		t.Run(j.name, func(t *testing.T) {
			t.Parallel()
			r := jobs.Seeded(t)
			d := harness.Start(t, harness.Settings{})
			job := j.start(t, d, r)
			for range 2 * jobs.Kills(t) {
				if !d.Running() {
					d.Start()
				}
				jobs.KillAtRandom(d, job, r, 400)
			}
			d.Start()
			job.Feed(20)
			job.Check()
		})
	}
}
