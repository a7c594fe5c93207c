// SPDX-License-Identifier: Apache-2.0

// Package cdc tests change data capture from PostgreSQL through a whole daemon: snapshots, signals, schema changes,
// lost slots and kills. Start with orders_test.go; the oracle_ files judge the random workload.
package cdc

import (
	"testing"

	"github.com/connectd/connectd/test/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
