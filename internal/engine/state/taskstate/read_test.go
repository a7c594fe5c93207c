// SPDX-License-Identifier: Apache-2.0

package taskstate

import (
	"slices"
	"testing"

	"github.com/connectd/connectd/connect"
)

func TestKeysThatATextCanStandFor(t *testing.T) {
	short := func(n connect.Value) connect.Value {
		return connect.Map([]connect.MapEntry{{Key: connect.String("a"), Value: n}})
	}
	for in, want := range map[string][]connect.Value{
		"text":      {connect.String("text")},
		`"q"`:       {connect.String("q"), connect.String(`"q"`)},
		"7":         {connect.Int64(7), connect.Int32(7), connect.Int16(7), connect.Int8(7), connect.String("7")},
		"70000":     {connect.Int64(70000), connect.Int32(70000), connect.String("70000")},
		`{"a":300}`: {short(connect.Int64(300)), short(connect.Int32(300)), short(connect.Int16(300)), connect.String(`{"a":300}`)},
		"1.5":       {connect.Float64(1.5), connect.String("1.5")},
		"null":      {connect.String("null")},
		`{"a":1`:    {connect.String(`{"a":1`)},
	} {
		if got := keysOf(in); !slices.EqualFunc(got, want, connect.Equal) {
			t.Errorf("%s can stand for %v, want %v", in, got, want)
		}
	}
}
