// SPDX-License-Identifier: Apache-2.0

package grouped

import "testing"

func TestSpan(t *testing.T) {
	for ms, want := range map[int64]string{500: "500ms", 3000: "3s", 300_000: "5m", 3_600_000: "1h", 5_400_000: "1h30m", 36_000_000: "10h", 3_610_000: "1h0m10s", 600_000: "10m", 0: "0s"} {
		if got := Span(ms); got != want {
			t.Errorf("%d ms is %s, want %s", ms, got, want)
		}
	}
}
