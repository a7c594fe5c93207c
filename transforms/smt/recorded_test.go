// SPDX-License-Identifier: Apache-2.0

package smt

import (
	"maps"
	"slices"
	"testing"

	"github.com/connectd/connectd/test/differences"
	"github.com/connectd/connectd/transforms/internal/steptest"
)

// knownDifferences contains pairs of what Kafka Connect writes and what connectd writes instead, by the
// row of docs/reference/differences.md that explains them.
var knownDifferences = map[string][]string{
	"Times before 1970": {
		`"date":"00:00:00.000Z"`, `"date":"1969-12-31"`,
		`"ts":"23:59:59.999Z"`, `"ts":"1969-12-31T23:59:59.999Z"`,
	},
	"Header texts that look like numbers, dates or lists": {
		`{"schema":{"type":"int32","optional":false},"payload":100000}`, `{"schema":{"type":"string","optional":false},"payload":"1e5"}`,
	},
	"Days before 15 October 1582 in `TimestampConverter`": {
		`"i64":"292269055-12-02 `, `"i64":"292275056-05-16 `,
		`"payload":-62325158400000}`, `"payload":-62324985600000}`, `"payload":-61410009600000}`, `"payload":-61409836800000}`,
	},
}

// TestRecorded compares results with those of the transforms of Kafka Connect 4.3.1 for the same records.
func TestRecorded(t *testing.T) {
	differences.Require(t, slices.Collect(maps.Keys(knownDifferences))...)
	steptest.ReadRecording(t, "recorded.jsonl").Run(t, plugins, slices.Concat(slices.Collect(maps.Values(knownDifferences))...)...)
}
