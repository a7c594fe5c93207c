// SPDX-License-Identifier: Apache-2.0

package connecttest

import "testing"

// failures counts the errors of a test.
type failures struct {
	testing.TB
	n int
}

func (f *failures) Errorf(string, ...any) { f.n++ }

func TestLogFailsAtProblemsOnly(t *testing.T) {
	f := &failures{}
	log := Log(f).With("a", 1).WithGroup("g")
	log.Info("fine")
	log.Warn("one")
	log.Error("two")
	if f.n != 2 {
		t.Errorf("%d lines have failed the test, want 2", f.n)
	}
}
