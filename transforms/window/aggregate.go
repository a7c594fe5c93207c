// SPDX-License-Identifier: Apache-2.0

package window

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/expr"
	"github.com/connectd/connectd/transforms/internal/rulesplit"
)

// accumulator is what is kept of one aggregate in one window: a number and a value, whose
// meaning is the function's.
type accumulator struct {
	count int64
	value connect.Value
}

// function is what an aggregate is made of.
type function struct {
	// arguments are the numbers of expressions between the brackets, least and most.
	least, most int
	// ofNull is what a record without a value counts as; ok is false if it does not count.
	ofNull func() (item connect.Value, ok bool)
	// setUp reads the arguments after the first; nil if there are none.
	setUp func(a *aggregate, arguments []string) error
	// add puts in an item that is not null.
	add change
	// remove takes an item out that was added before; nil if that is impossible.
	remove change
	// merge adds what two sessions had; nil if that is impossible.
	merge func(m *maths, a *aggregate, into, from *accumulator) error
	// result is what is emitted.
	result func(m *maths, a *aggregate, acc *accumulator) (connect.Value, error)
}

// change is what an item does to an accumulator.
type change func(m *maths, a *aggregate, acc *accumulator, item connect.Value) error

func zero() (connect.Value, bool)    { return connect.Int64(0), true }
func nothing() (connect.Value, bool) { return connect.Null(), false }

// overStreams are the aggregates over streams.
var overStreams = functions()

func functions() map[string]function {
	all := map[string]function{
		"count": {most: 1, ofNull: nothing, add: addCount(1), remove: addCount(-1), merge: mergeCount, result: resultCount},
		"sum":   {least: 1, most: 1, ofNull: zero, add: addSum, remove: removeSum, merge: mergeSum, result: resultSum},
		"avg":   {least: 1, most: 1, ofNull: zero, add: addAverage, remove: removeAverage, merge: mergeAverage, result: resultAverage},
		"min":   {least: 1, most: 1, ofNull: nothing, add: addExtreme(-1), merge: mergeItem, result: resultValue},
		"max":   {least: 1, most: 1, ofNull: nothing, add: addExtreme(1), merge: mergeItem, result: resultValue},
		"first": {least: 1, most: 1, ofNull: nothing, add: addByTime(-1), merge: mergeByTime(-1), result: resultValue},
		"last":  {least: 1, most: 1, ofNull: nothing, add: addByTime(1), merge: mergeByTime(1), result: resultValue},
		"fold":  {least: 2, most: 3, ofNull: nothing, setUp: setUpFold, add: addFold, merge: mergeFold, result: resultValue},
	}
	maps.Copy(all, collections)
	maps.Copy(all, sketches)
	return all
}

// aggregate is one column of the output.
type aggregate struct {
	name, fn, source string
	function
	item *expr.Program // nil counts records

	number float64 // the second argument of topk and quantile
	// initial, next and joins are those of fold.
	initial, next, joins *expr.Program
}

var aggregateForm = regexp.MustCompile(`^([^=\s"'(){}\[\]]+)\s*=\s*([A-Za-z_]+)\s*\((?s:(.*))\)$`)

// parseAggregates reads total=sum(amount), n=count(). Those over a table must be able to take an
// old row out again.
func parseAggregates(text string, table bool) ([]aggregate, error) {
	known := overStreams
	if table {
		known = maps.Clone(known)
		maps.Copy(known, overTables)
	}
	var all []aggregate
	for _, part := range rulesplit.Split(text, ",;\n") {
		m := aggregateForm.FindStringSubmatch(part)
		if m == nil {
			return nil, fmt.Errorf("want name=function(expression), such as total=sum(amount), have %q", part)
		}
		a := aggregate{name: m[1], fn: m[2], source: m[3]}
		if slices.ContainsFunc(all, func(b aggregate) bool { return b.name == a.name }) {
			return nil, fmt.Errorf("%s is there twice", a.name)
		}
		if err := a.compile(known); err != nil {
			return nil, fmt.Errorf("%s: %w", a.name, err)
		}
		if table && a.remove == nil {
			return nil, fmt.Errorf("%s: %s() cannot take the old row of a table out again", a.name, a.fn)
		}
		all = append(all, a)
	}
	if len(all) == 0 {
		return nil, errors.New("at least one aggregate is needed, such as n=count()")
	}
	return all, nil
}

func (a *aggregate) compile(known map[string]function) error {
	f, ok := known[a.fn]
	if !ok {
		names := slices.Sorted(maps.Keys(known))
		if near := connect.Nearest(a.fn, names); near != "" {
			return fmt.Errorf("unknown aggregate %s(): did you mean %s()?", a.fn, near)
		}
		return fmt.Errorf("unknown aggregate %s(): there are %v", a.fn, names)
	}
	a.function = f
	arguments := rulesplit.Split(a.source, ",")
	switch {
	case len(arguments) < f.least && f.most == 1:
		return fmt.Errorf("%s() needs a field or expression, such as %s(amount)", a.fn, a.fn)
	case len(arguments) < f.least || len(arguments) > f.most:
		return fmt.Errorf("%s() has %d arguments, want %d to %d", a.fn, len(arguments), f.least, f.most)
	}
	if f.setUp != nil {
		if err := f.setUp(a, arguments); err != nil {
			return err
		}
	}
	if len(arguments) == 0 || a.next != nil {
		return nil
	}
	var err error
	a.item, err = expr.Compile(arguments[0])
	return err
}

// refuse makes the error of a record whose item does not fit the aggregate.
func (a *aggregate) refuse(err error) error {
	field := ""
	if a.item != nil && len(a.item.Fields()) > 0 {
		field = a.item.Fields()[0]
	}
	return &connect.DataError{Rule: a.fn + "(" + a.source + ")", Field: field, Err: fmt.Errorf("window: %s=%s(%s): %w", a.name, a.fn, a.source, err)}
}

// of returns what a record adds; ok is false if it adds nothing. Nulls add nothing,
// except that count() counts records, and that a record without a value adds 0 to
// sums and averages. Structs become maps: that is what state returns, and rows have no schema.
func (a *aggregate) of(e *expr.Env) (item connect.Value, ok bool, err error) {
	if a.item == nil {
		return connect.Null(), true, nil
	}
	if e.Record.Value.IsNull() {
		item, ok = a.ofNull()
		return item, ok, nil
	}
	item, err = a.item.Eval(e)
	return expr.Plain(e.Arena, item), !item.IsNull(), err
}

func addCount(n int64) change {
	return func(_ *maths, _ *aggregate, acc *accumulator, _ connect.Value) error {
		acc.count += n
		return nil
	}
}

func mergeCount(_ *maths, _ *aggregate, into, from *accumulator) error {
	into.count += from.count
	return nil
}

func resultCount(_ *maths, _ *aggregate, acc *accumulator) (connect.Value, error) {
	return connect.Int64(acc.count), nil
}

func resultSum(_ *maths, _ *aggregate, acc *accumulator) (connect.Value, error) {
	if acc.value.IsNull() {
		return connect.Int64(0), nil
	}
	return acc.value, nil
}

func resultValue(_ *maths, _ *aggregate, acc *accumulator) (connect.Value, error) {
	return acc.value, nil
}

func resultAverage(_ *maths, _ *aggregate, acc *accumulator) (connect.Value, error) {
	if acc.count == 0 {
		return connect.Null(), nil
	}
	return connect.Float64(expr.Float(acc.value) / float64(acc.count)), nil
}

// maths does the sums and comparisons that are not those of two int64, by the rules of
// expressions. It also knows the record under way.
type maths struct {
	sum, difference, wide, less *expr.Program
	env                         expr.Env
	having                      expr.Env

	ts     int64     // of the item that is added
	record *expr.Env // the record that it comes from
	fold   [2]connect.Value
}

func newMaths() (*maths, error) {
	m := &maths{}
	for _, p := range []struct {
		to     **expr.Program
		source string
	}{{&m.sum, "a + b"}, {&m.difference, "a - b"}, {&m.wide, "decimal(a) + b"}, {&m.less, "a < b"}} {
		var err error
		if *p.to, err = expr.Compile(p.source, "a", "b"); err != nil {
			return nil, fmt.Errorf("compile %s: %w", p.source, err)
		}
	}
	m.env.Extra = make([]connect.Value, 2)
	return m, nil
}

func (m *maths) eval(p *expr.Program, a, b connect.Value) (connect.Value, error) {
	m.env.Extra[0], m.env.Extra[1] = a, b
	return p.Eval(&m.env)
}

func errNotNumber(v connect.Value) error { return fmt.Errorf("it is a %s, not a number", v.Kind()) }

func isNumber(v connect.Value) bool {
	return v.IsInt() || v.Kind() == connect.KindDecimal || v.Kind() == connect.KindFloat64 || v.Kind() == connect.KindFloat32
}

var errOverflow = errors.New("the sum does not fit a 64-bit integer; sum(decimal(…)) is exact at any size")

// addSum keeps int64 as long as all items are integers, and refuses an overflow.
func addSum(m *maths, _ *aggregate, acc *accumulator, item connect.Value) error {
	if !isNumber(item) {
		return errNotNumber(item)
	}
	if acc.value.IsNull() {
		acc.value = connect.Int64(0)
	}
	if acc.value.IsInt() && item.IsInt() {
		total, ok := addInts(acc.value.Int(), item.Int())
		if !ok {
			return errOverflow
		}
		acc.value = connect.Int64(total)
		return nil
	}
	var err error
	acc.value, err = m.eval(m.sum, acc.value, item)
	return err
}

func removeSum(m *maths, _ *aggregate, acc *accumulator, item connect.Value) error {
	var err error
	acc.value, err = m.eval(m.difference, acc.value, item)
	return err
}

func mergeSum(m *maths, a *aggregate, into, from *accumulator) error {
	if from.value.IsNull() {
		return nil
	}
	return addSum(m, a, into, from.value)
}

// addAverage never overflows: beyond 64 bits the sum continues as a decimal.
func addAverage(m *maths, a *aggregate, acc *accumulator, item connect.Value) error {
	err := addSum(m, a, acc, item)
	if errors.Is(err, errOverflow) {
		acc.value, err = m.eval(m.wide, acc.value, item)
	}
	if err == nil {
		acc.count++
	}
	return err
}

func removeAverage(m *maths, a *aggregate, acc *accumulator, item connect.Value) error {
	acc.count--
	return removeSum(m, a, acc, item)
}

func mergeAverage(m *maths, a *aggregate, into, from *accumulator) error {
	if from.count == 0 {
		return nil
	}
	count := into.count + from.count
	err := addAverage(m, a, into, from.value)
	into.count = count
	return err
}

func addInts(a, b int64) (int64, bool) {
	if b > 0 && a > math.MaxInt64-b || b < 0 && a < math.MinInt64-b {
		return 0, false
	}
	return a + b, true
}

// addExtreme keeps the first of equal items.
func addExtreme(sign int) change {
	return func(m *maths, _ *aggregate, acc *accumulator, item connect.Value) error {
		a, b := item, acc.value
		if sign > 0 {
			a, b = b, a
		}
		if acc.value.IsNull() {
			a, b = item, item // asks whether it can be ordered at all
		}
		better, err := m.eval(m.less, a, b)
		if err != nil {
			return fmt.Errorf("%s and %s have no order", item.Kind(), b.Kind())
		}
		if acc.value.IsNull() || better.Bool() {
			acc.value = item
		}
		return nil
	}
}

// mergeItem adds the result of a session as if it were an item.
func mergeItem(m *maths, a *aggregate, into, from *accumulator) error {
	if from.value.IsNull() {
		return nil
	}
	return a.add(m, a, into, from.value)
}

// addByTime keeps the item with the earliest or latest time; of equal times the first to arrive
// is the earliest. The count of the accumulator is that time.
func addByTime(sign int) change {
	return func(m *maths, _ *aggregate, acc *accumulator, item connect.Value) error {
		if acc.value.IsNull() || sign > 0 && m.ts >= acc.count || sign < 0 && m.ts < acc.count {
			acc.count, acc.value = m.ts, item
		}
		return nil
	}
}

func mergeByTime(sign int) func(*maths, *aggregate, *accumulator, *accumulator) error {
	return func(_ *maths, _ *aggregate, into, from *accumulator) error {
		if !from.value.IsNull() && (into.value.IsNull() || sign > 0 && from.count >= into.count || sign < 0 && from.count < into.count) {
			*into = *from
		}
		return nil
	}
}

// setUpFold reads fold(initial, next) and fold(initial, next, merge): next sees the value so far
// as acc and the record, merge sees the values of two sessions as a and b.
func setUpFold(a *aggregate, arguments []string) error {
	var err error
	if a.initial, err = expr.Compile(arguments[0]); err != nil {
		return err
	}
	if a.next, err = expr.Compile(arguments[1], "acc"); err != nil {
		return err
	}
	if len(arguments) > 2 {
		a.joins, err = expr.Compile(arguments[2], "a", "b")
	}
	return err
}

// addFold works on the record itself: the count says whether there was one.
func addFold(m *maths, a *aggregate, acc *accumulator, _ connect.Value) error {
	var err error
	if acc.count == 0 {
		if acc.value, err = a.initial.Eval(m.record); err != nil {
			return err
		}
	}
	acc.count++
	m.fold[0] = acc.value
	m.record.Extra = m.fold[:1]
	acc.value, err = a.next.Eval(m.record)
	acc.value = expr.Plain(m.record.Arena, acc.value)
	m.record.Extra = nil
	return err
}

func mergeFold(m *maths, a *aggregate, into, from *accumulator) error {
	if into.count == 0 {
		*into = *from
		return nil
	}
	var err error
	into.count += from.count
	into.value, err = m.eval(a.joins, into.value, from.value)
	return err
}
