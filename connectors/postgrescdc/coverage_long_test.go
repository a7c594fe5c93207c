// SPDX-License-Identifier: Apache-2.0

//go:build long

package postgrescdc

import "testing"

// TestCoverageOfManyRandomHistories is TestCoverageOfRandomHistories with 500 of them.
func TestCoverageOfManyRandomHistories(t *testing.T) { checkHistories(t, 500) }
