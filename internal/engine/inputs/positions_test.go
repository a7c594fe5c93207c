// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"slices"
	"testing"

	"github.com/connectd/connectd/connect"
)

func TestWhichTaskPartitionsLackOffsets(t *testing.T) {
	numbered := connect.Map([]connect.MapEntry{connect.Member("partition", connect.Int64(1))})
	for name, c := range map[string]struct {
		source        connect.Value
		before, after []int32 // a Repartition: the task partitions that have an offset
	}{
		"a partition of a topic": {numbered, []int32{1}, nil},
		"a file":                 {connect.Map([]connect.MapEntry{connect.Member("filename", connect.String("a"))}), []int32{0, 1}, nil},
		"a table":                {sideSource("join", "t", 0, 1), []int32{1}, []int32{1}},
		"a repartition topic":    {repartitionSource("t", 0), nil, []int32{0}},
	} {
		o := []connect.Position{{Partition: c.source, Offset: numbered}}
		for p := range int32(2) {
			if lacksOffsets(o, p, false) == slices.Contains(c.before, p) || lacksOffsets(o, p, true) == slices.Contains(c.after, p) {
				t.Errorf("%s: partition %d lacks offsets: %t, and after a Repartition: %t", name, p, lacksOffsets(o, p, false), lacksOffsets(o, p, true))
			}
		}
	}
}
