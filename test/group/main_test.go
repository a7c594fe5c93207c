// SPDX-License-Identifier: Apache-2.0

// Package group tests several workers that share their tasks: takeovers, rolling restarts and network partitions.
// Start with takeover_test.go.
package group

import (
	"testing"

	"github.com/connectd/connectd/test/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
