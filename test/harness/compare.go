// SPDX-License-Identifier: Apache-2.0

package harness

import "testing"

// ValuesOf returns the values of records.
func ValuesOf(rs []Record) []string {
	out := make([]string, len(rs))
	for i := range rs {
		out[i] = rs[i].Value
	}
	return out
}

// CompareLists reports only the first difference, since the others usually follow from it.
func CompareLists(t *testing.T, what string, want, got []string) {
	t.Helper()
	for i := range max(len(want), len(got)) {
		switch {
		case i >= len(got):
			t.Errorf("%s: got %d of %d; first missing one: %s", what, len(got), len(want), want[i])
			return
		case i >= len(want):
			t.Errorf("%s: got %d, want %d; first unexpected one: %s", what, len(got), len(want), got[i])
			return
		case got[i] != want[i]:
			t.Errorf("%s: element %d is %s, want %s", what, i, got[i], want[i])
			return
		}
	}
}

// byKey returns the values of each key in order.
func byKey(records []Record) map[string][]string {
	out := map[string][]string{}
	for _, r := range records {
		out[r.Key] = append(out[r.Key], r.Value)
	}
	return out
}

// CompareByKey compares the values of each key in order, since topics have no order across partitions.
func CompareByKey(t *testing.T, what string, want, got []Record) {
	t.Helper()
	w, g := byKey(want), byKey(got)
	for key := range w {
		CompareLists(t, what+" of "+key, w[key], g[key])
	}
	if len(g) > len(w) {
		t.Errorf("%s: %d keys, want %d", what, len(g), len(w))
	}
}
