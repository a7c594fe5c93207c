// SPDX-License-Identifier: Apache-2.0

// Package formats tests converters, the schema registry and validation in a whole daemon.
package formats

import (
	"testing"

	"github.com/connectd/connectd/test/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
