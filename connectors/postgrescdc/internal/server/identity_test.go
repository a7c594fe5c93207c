// SPDX-License-Identifier: Apache-2.0

package server

import (
	"testing"
)

func TestBranchPoint(t *testing.T) {
	t.Parallel()
	history := "1\t0/3000000\tno recovery target specified\n2\t0/5000028\tbefore something\n"
	for timeline, want := range map[int64]string{1: "0/3000000", 2: "0/5000028", 3: ""} {
		at, ok := BranchPoint(history, timeline)
		if ok != (want != "") || ok && at.String() != want {
			t.Errorf("timeline %d was left at %s, %t; want %s", timeline, at, ok, want)
		}
	}
}
