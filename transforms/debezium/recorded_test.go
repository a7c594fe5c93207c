// SPDX-License-Identifier: Apache-2.0

package debezium

import (
	"testing"

	"github.com/connectd/connectd/transforms/internal/steptest"
)

type props = map[string]string

var plugins = steptest.Plugins(Plugins())

// TestRecorded compares results with those of the transforms of Debezium 3.7.0 for the same records.
func TestRecorded(t *testing.T) {
	for _, file := range []string{"unwrap-recorded.jsonl", "outbox-recorded.jsonl", "bytable-recorded.jsonl", "others-recorded.jsonl"} {
		t.Run(file, func(t *testing.T) { steptest.ReadRecording(t, file).Run(t, plugins) })
	}
}
