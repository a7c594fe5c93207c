// SPDX-License-Identifier: Apache-2.0

// Package faults tests that each output exists once if the daemon is killed or suspended, its disk is full, or its
// cluster is slow or refuses it. Start with kills_test.go.
package faults

import (
	"testing"

	"github.com/connectd/connectd/test/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
