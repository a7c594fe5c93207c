// SPDX-License-Identifier: Apache-2.0

// Package rest tests the REST API of a whole daemon: the life cycle of connectors, their resources, warnings, and the
// rights of users. Start with lifecycle_test.go.
package rest

import (
	"testing"

	"github.com/connectd/connectd/test/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
