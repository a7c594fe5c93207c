// SPDX-License-Identifier: Apache-2.0

package budget

import (
	"errors"
	"testing"
)

func TestExceededBudgetStaysSo(t *testing.T) {
	var deep, long Budget
	levels := 0
	for deep.Enter() {
		levels++
	}
	deep.Leave()
	if levels != Depth || deep.Enter() || deep.Spend(0) || !errors.Is(deep.Err(), ErrExceeded) {
		t.Errorf("after %d levels: %v", levels, deep.Err())
	}
	if !long.Spend(Work) || long.Err() != nil || long.Spend(1) || long.Spend(0) || !errors.Is(long.Err(), ErrExceeded) {
		t.Errorf("after all work: %v", long.Err())
	}
}
