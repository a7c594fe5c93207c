// SPDX-License-Identifier: Apache-2.0

package smt

import (
	"strconv"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/testkit"
)

func TestFlattenIsBounded(t *testing.T) {
	f := &flatten{delimiter: ".", names: map[string]int{}}
	entries := make([]connect.MapEntry, 200_000)
	for i := range entries {
		entries[i].Key = connect.String("a." + strconv.Itoa(i/2))
	}
	testkit.BoundedWork(t, func() {
		if flat, err := f.entries(new(connect.Arena), nil, entries, true); err != nil || len(flat) != len(entries)/2 {
			t.Errorf("%d entries: %v", len(flat), err)
		}
	})
	wide := connect.NewStruct("")
	for i := range 1000 {
		wide.Field(strconv.Itoa(i), connect.Int8Schema)
	}
	long := connect.NewStruct("").Field(strings.Repeat("x", 1<<20), wide.MustBuild()).MustBuild()
	if _, err := f.plan(long); err == nil || !strings.Contains(err.Error(), "too complex") {
		t.Errorf("a long name above many fields: %v", err)
	}
}
