// SPDX-License-Identifier: Apache-2.0

// Package mirror tests copies from topic to topic, within a cluster and between two, and compares them with
// MirrorMaker's. Start with topic_to_topic_test.go.
package mirror

import (
	"testing"

	"github.com/connectd/connectd/test/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
