// SPDX-License-Identifier: Apache-2.0

package extsort

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
)

// Some values are empty, and some are larger than the buffer that reads a run.
func TestLastChangeOfEachKeyWins(t *testing.T) {
	r := rand.New(rand.NewPCG(testkit.Seed(t), 0))
	for _, limit := range []int{1, 20_000, 1 << 30} {
		s := New(filepath.Join(t.TempDir(), "new", "runs"), limit)
		want := map[string][]byte{}
		for i := range 600 {
			if i == 100 {
				testkit.Must(t, s.Clear())
				clear(want)
			}
			key := fmt.Sprintf("a common prefix %0*d", 1+r.IntN(12), r.IntN(20))
			if r.IntN(4) == 0 {
				delete(want, key)
			} else {
				want[key] = bytes.Repeat([]byte{byte(i)}, r.IntN(3)*r.IntN(minRunRead))
			}
			testkit.Must(t, s.Add([]byte(key), want[key]))
		}
		var keys []string
		testkit.Must(t, s.Each(func(key, value []byte) error {
			if keys = append(keys, string(key)); !bytes.Equal(value, want[string(key)]) {
				t.Errorf("limit %d: %q does not have its last value", limit, key)
			}
			return nil
		}))
		testkit.Must(t, s.Close())
		if sorted := slices.Sorted(maps.Keys(want)); !slices.Equal(keys, sorted) {
			t.Errorf("limit %d: keys %q, want %q", limit, keys, sorted)
		}
	}
}
