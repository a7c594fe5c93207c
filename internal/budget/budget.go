// SPDX-License-Identifier: Apache-2.0

// Package budget limits what input from outside can cost.
//
// A parser, a comparison or the compilation of a plan has one [Budget]. It enters each level that it descends to, and spends
// for whatever it copies, searches or reports. This bounds depth, work and output even if the input shares its parts or
// contains itself. All of that happens once per schema or setting, and none of it per record.
//
// Records have two limits that cost next to nothing: the memory of the arena ([Record]), and the size of a value that a schema
// has expanded ([Value]). docs/reference/limits.md lists all limits.
package budget

import (
	"errors"
	"fmt"

	"github.com/connectd/connectd/connect"
)

// The limits of a Budget.
const (
	// Depth is the number of levels that can be entered at once.
	Depth = 1000
	// Work is what can be spent. The unit is a byte that is read, copied or allocated.
	Work = 64 << 20
	// Step is the cost of visiting a node, and Compare that of comparing two names.
	Step, Compare = 128, 2
)

// Cache is how many bytes of schemas a cache keeps, counted as their texts and [connect.Schema.Size].
const Cache = 64 << 20

// SchemaSize is what a schema counts in a cache. It may be nil.
func SchemaSize(s *connect.Schema) int {
	if s == nil {
		return 0
	}
	return s.Size()
}

// Reasons is how many reasons a comparison of schemas reports.
const Reasons = 100

// ErrExceeded is wrapped by the errors of this package.
var ErrExceeded = errors.New("too complex")

// Budget is what one operation has used. The zero value is a full budget. Once it is exceeded it stays so: a recursion may
// return any result from then on, as long as its outermost caller checks Err.
type Budget struct {
	depth, work int
	err         error
}

// Spend spends n, and reports whether the budget has covered everything so far.
func (b *Budget) Spend(n int) bool {
	if b.err == nil && n > Work-b.work {
		b.err = fmt.Errorf("%w: it expands to more than %d MiB of work; use fewer parts, or repeat them less often", ErrExceeded, Work>>20)
	}
	if b.err == nil {
		b.work += n
	}
	return b.err == nil
}

// Enter spends a step and descends a level. If it returns true, the caller has to call Leave.
func (b *Budget) Enter() bool {
	if b.err == nil && b.depth == Depth {
		b.err = fmt.Errorf("%w: nested deeper than %d, or it contains itself", ErrExceeded, Depth)
	}
	if !b.Spend(Step) {
		return false
	}
	b.depth++
	return true
}

// Leave ascends a level.
func (b *Budget) Leave() { b.depth-- }

// Err returns why the budget is exceeded, or nil.
func (b *Budget) Err() error { return b.err }

// Schema builds a Connect schema, and spends for what it has besides its parts, which have been built before.
func (b *Budget) Schema(builder *connect.Builder) (*connect.Schema, error) {
	s, err := builder.Build()
	if err != nil {
		return nil, err
	}
	own := s.Size()
	for _, f := range s.Fields() {
		own -= f.Schema.Size() - Step
	}
	for _, part := range [...]*connect.Schema{s.Key(), s.Elem()} {
		if part != nil {
			own -= part.Size()
		}
	}
	if !b.Spend(own) {
		return nil, b.err
	}
	return s, nil
}
