// SPDX-License-Identifier: Apache-2.0

// Package streams tests stateful steps in a whole daemon: windows, joins, repartitioning, and reading and resetting
// state. Start with cart_join_test.go.
package streams

import (
	"testing"

	"github.com/connectd/connectd/test/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
