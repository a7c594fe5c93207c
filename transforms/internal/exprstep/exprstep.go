// SPDX-License-Identifier: Apache-2.0

// Package exprstep has what steps do alike with expressions: it compiles them from settings, and makes records and
// times of their results.
package exprstep

import (
	"fmt"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/expr"
)

// Compile compiles the setting key into p, unless it is null. variables are further names that it can use.
func Compile(p **expr.Program, c connect.Config, key string, variables ...string) (err error) {
	if c.IsNull(key) {
		return nil
	}
	if *p, err = expr.Compile(c.String(key), variables...); err != nil {
		return fmt.Errorf("configure %s: %w", key, err)
	}
	return nil
}

// EmitEach emits r with each element of a list as its value.
func EmitEach(a *connect.Arena, r *connect.Record, list connect.Value, emit connect.Emit) error {
	if list.IsNull() {
		return nil
	}
	if list.Kind() != connect.KindArray {
		return connect.DataErrorf("each=true needs a list, got %s", list.Kind())
	}
	for _, v := range list.Array() {
		out := *r
		out.Value, out.ValueSchema = expr.Schemaless(a, v), expr.SchemaOf(v)
		emit(&out)
	}
	return nil
}

// Millis returns a time in milliseconds since the epoch.
func Millis(v connect.Value) (int64, error) {
	switch {
	case v.Kind() == connect.KindTimestamp || v.Kind() == connect.KindDate:
		return v.GoTime().UnixMilli(), nil
	case v.IsInt() && v.Int() >= 0:
		return v.Int(), nil
	}
	return 0, connect.DataErrorf("want a time or a number of milliseconds, got %s", v.Kind())
}
