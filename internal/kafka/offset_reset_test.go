// SPDX-License-Identifier: Apache-2.0

package kafka

import "testing"

func TestOffsetResets(t *testing.T) {
	for text, want := range map[OffsetReset]float64{"by_duration:PT1H": 3_600_000, "BY_DURATION:p1dt2m0.5s": 86_520_500, "by_duration:P7D": 604_800_000, "by_duration:PT0S": 0} {
		_, errs := ParseSettings(map[string]string{"bootstrap.servers": "a:1", "auto.offset.reset": string(text)})
		if got, _ := text.millis(); got != want || !text.Moves() || len(errs) > 0 {
			t.Errorf("%s is %v ms, errors %v", text, got, errs)
		}
	}
	for _, text := range []string{"", "middle", "PT1H", "by_duration", "by_duration:", "by_duration:P", "by_duration:P1DT", "by_duration:-PT1H", "by_duration:P1M", "by_duration:1h", "by_duration:PnDTnHnMn.nS"} {
		if rule, _ := CheckOffsetReset(text); rule == "" {
			t.Errorf("%q is accepted", text)
		}
	}
}
