// SPDX-License-Identifier: Apache-2.0

package faults

import (
	"math/rand/v2"
	"testing"

	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

var statefulJobs = []struct {
	name  string
	start func(*testing.T, *harness.Daemon, *rand.Rand) jobs.Job
}{
	{"file to topic with state", jobs.Carts},
	{"topic to topic with state", jobs.Sums},
}

func TestKilledAtNamedPoints(t *testing.T) {
	for _, j := range statefulJobs {
		for _, point := range jobs.CrashPoints {
			t.Run(j.name+"/"+point, func(t *testing.T) {
				t.Parallel()
				r := jobs.Seeded(t)
				d := harness.Start(t, harness.Settings{})
				jobs.KillAndCheck(t, d, j.start(t, d, r), r, point, jobs.Kills(t))
			})
		}
	}
}
