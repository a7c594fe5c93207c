// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"errors"
	"strconv"
	"strings"
	"testing"
)

func TestBuildRefusesSchemasThatCannotBeWalked(t *testing.T) {
	for name, c := range map[string]struct {
		next func(*Schema) *Builder
		want string
	}{
		"shared fields": {func(s *Schema) *Builder { return NewStruct("").Field("a", s).Field("b", s) }, "more than 16 MiB"},
		"shared in map": {func(s *Schema) *Builder { return NewMap(s, s) }, "more than 16 MiB"},
		"deep":          {NewArray, "deeper than 1000"},
	} {
		var err error
		s, levels := Int32Schema, 0
		for ; levels <= maxSchemaDepth && err == nil; levels++ {
			s, err = c.next(s).Build()
		}
		if err == nil || !strings.Contains(err.Error(), c.want) || levels < 15 {
			t.Errorf("%s: after %d levels: %v", name, levels, err)
		}
	}
}

func TestSizeOfCountsSharedPartsUpToTheLimit(t *testing.T) {
	v := String("0123456789")
	if n := SizeOf(Array([]Value{v, v}), 1000); n != 3*partSize+20 {
		t.Errorf("size %d", n)
	}
	for range 60 {
		v = Map([]MapEntry{{v, Array([]Value{v, v})}})
	}
	if n := SizeOf(v, 1000); n <= 1000 {
		t.Errorf("size %d", n)
	}
}

func TestManyParametersKeepTheirPositions(t *testing.T) {
	up, down := NewSchema(TypeString), NewSchema(TypeString)
	for i := range 100 {
		up.Param(strconv.Itoa(i), "old").Param(strconv.Itoa(i/2), "new").Param(strconv.Itoa(i), "new")
		down.Param(strconv.Itoa(99-i), "new")
	}
	if s := up.MustBuild(); s.Params()[99].Key != "99" || !s.Equal(down.MustBuild()) || s.Equal(down.Param("7", "other").MustBuild()) {
		t.Errorf("parameters %v", s.Params())
	}
}

func TestArenaGrowsOnlyAsAllowed(t *testing.T) {
	var a Arena
	a.Bytes(1 << 20)
	a.Allow(2 << 20)
	a.Bytes(2 << 20)
	defer func() {
		var data *DataError
		if err, _ := recover().(error); !errors.As(err, &data) || a.Grown() != 3<<20 {
			t.Errorf("%v after %d bytes", err, a.Grown())
		}
		a.Reset()
		a.Bytes(8 << 20)
	}()
	a.Values(1)
}

func TestALargeDefaultIsRefusedBeforeItIsCloned(t *testing.T) {
	s, v := StringSchema, String(strings.Repeat("x", 1<<10))
	for range 16 {
		s, v = NewArray(s).MustBuild(), Array([]Value{v, v})
	}
	var err error
	allocations := testing.AllocsPerRun(1, func() { _, err = NewArray(s.Elem()).Default(v).Build() })
	if err == nil || !strings.Contains(err.Error(), "more than 16 MiB") || allocations > 100 {
		t.Errorf("%v after %v allocations", err, allocations)
	}
}
