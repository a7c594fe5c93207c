// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"testing"
)

// TestGroupsShareFetchedRecords reads two runs for two groups, one of which has taken only a part of the first when the second
// arrives.
func TestGroupsShareFetchedRecords(t *testing.T) {
	var all []Record
	for i, v := range []string{"a", "b", "c", "d", "e"} {
		all = append(all, Record{Value: []byte(v), Offset: int64(i)})
	}
	fast, slow := &OrderedPartition{Group: 1}, &OrderedPartition{Group: 2}
	f := &OrderedFetcher{groups: map[int64][]*OrderedPartition{1: {fast}, 2: {slow}}, fetcher: &Fetcher{}}
	take := func(group int64, want string) {
		t.Helper()
		got := ""
		for range want {
			p, r := f.First(group)
			got += string(r.Value)
			f.Take(p)
		}
		if got != want {
			t.Errorf("group %d has read %q, want %q", group, got, want)
		}
	}
	memory := make([]Record, 8)
	copy(memory, all[:3])
	for _, p := range []*OrderedPartition{fast, slow} {
		p.accept(&Run{Records: memory[:3], Next: 3})
	}
	take(1, "abc")
	take(2, "a")
	for _, p := range []*OrderedPartition{fast, slow} {
		p.accept(&Run{Records: all[3:], Next: 5})
	}
	take(1, "de")
	take(2, "bcde")
	if v := memory[3].Value; v != nil {
		t.Errorf("%q was written behind the first run", v)
	}
}
