// SPDX-License-Identifier: Apache-2.0

// Package cli tests the binary as its users run it: the start of a worker, the commands that operate, back up and
// migrate it, the demo and the examples. Start with commands_test.go.
package cli

import (
	"testing"

	"github.com/connectd/connectd/test/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
