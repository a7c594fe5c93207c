// SPDX-License-Identifier: Apache-2.0

// Package sinks tests the sinks for files, topics and standard output in a whole daemon, also across kills.
package sinks

import (
	"testing"

	"github.com/connectd/connectd/test/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
