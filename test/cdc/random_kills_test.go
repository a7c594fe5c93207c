// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"testing"

	"github.com/connectd/connectd/internal/testkit"
)

func TestCDCRandomWorkloadAcrossKills(t *testing.T) {
	for _, v := range cdcVariants {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			w := captureWorkload(t, v)
			w.kill() // during the snapshot
			for i := range cdcRounds(t) {
				t.Logf("%d: %s", i+1, w.round())
				if i%25 == 24 {
					w.advanceRestartLSN()
				}
			}
			w.check()
		})
	}
}

// cdcRounds returns the number of kills in each case of the random workload.
func cdcRounds(t *testing.T) int { return testkit.Kills(t, 5) }
