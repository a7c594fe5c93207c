// SPDX-License-Identifier: Apache-2.0

package jschema

import (
	"math/big"
	"strconv"
	"strings"

	"github.com/connectd/connectd/internal/format/avro/avroschema"
)

// limit is a keyword whose value limits what is accepted.
type limit struct {
	keyword, name string
	upper         bool
}

// limits compares limits, which may be removed or relaxed.
func (d *diff) limits(old, now *Schema, limits ...limit) {
	for _, l := range limits {
		a, b := decimal(old.of(l.keyword)), decimal(now.of(l.keyword))
		switch {
		case b == nil:
		case a == nil:
			d.addAt(l.keyword, l.name+"_ADDED")
		case l.upper && a.Cmp(b) > 0:
			d.addAt(l.keyword, l.name+"_DECREASED")
		case !l.upper && a.Cmp(b) < 0:
			d.addAt(l.keyword, l.name+"_INCREASED")
		}
	}
}

// of returns a keyword of the object that a schema, or a part of one, was parsed from.
func (s *Schema) of(name string) *JSON { return s.source.Get(name) }

// decimal returns a number exactly, and nil for other values. Numbers with exponents beyond those
// of a float64 count as absent.
func decimal(v *JSON) *big.Rat {
	if v == nil || v.Kind != avroschema.JSONNumber || len(v.Text) > 1000 {
		return nil
	}
	f, err := strconv.ParseFloat(v.Text, 64)
	if err != nil {
		return nil
	}
	if f == 0 { // also if the exponent is too small
		if digits, _, _ := strings.Cut(strings.ToLower(v.Text), "e"); strings.Trim(digits, "-0.") != "" {
			return nil
		}
		return new(big.Rat)
	}
	r, _ := new(big.Rat).SetString(v.Text)
	return r
}

func (d *diff) strings(old, now *Schema) {
	d.limits(old, now, limit{"maxLength", "MAX_LENGTH", true}, limit{"minLength", "MIN_LENGTH", false})
	a, b := old.of("pattern"), now.of("pattern")
	switch {
	case b == nil:
	case a == nil:
		d.addAt("pattern", "PATTERN_ADDED")
	case a.Text != b.Text:
		d.addAt("pattern", "PATTERN_CHANGED")
	}
}

func (d *diff) numbers(old, now *Schema) {
	d.limits(old, now, limit{"maximum", "MAXIMUM", true}, limit{"minimum", "MINIMUM", false},
		limit{"exclusiveMaximum", "EXCLUSIVE_MAXIMUM", true}, limit{"exclusiveMinimum", "EXCLUSIVE_MINIMUM", false})
	a, b := decimal(old.of("multipleOf")), decimal(now.of("multipleOf"))
	switch {
	case b == nil:
	case a == nil:
		d.addAt("multipleOf", "MULTIPLE_OF_ADDED")
	case a.Cmp(b) == 0 || new(big.Rat).Quo(a, b).IsInt():
	case new(big.Rat).Quo(b, a).IsInt():
		d.addAt("multipleOf", "MULTIPLE_OF_EXPANDED")
	default:
		d.addAt("multipleOf", "MULTIPLE_OF_CHANGED")
	}
	if !old.Integer && now.Integer {
		d.add("TYPE_NARROWED")
	}
}

func (d *diff) arrays(old, now *Schema) {
	d.at("items", func() { d.compare(old.Inner, now.Inner) })
	d.tuples(old, now)
	d.rest(old, now, "additionalItems", "ADDITIONAL_ITEMS")
	d.unevaluated(old, now, "unevaluatedItems", "UNEVALUATED_ITEMS")
	d.limits(old, now, limit{"maxItems", "MAX_ITEMS", true}, limit{"minItems", "MIN_ITEMS", false})
	if unique := func(s *Schema) bool { v := s.of("uniqueItems"); return v != nil && v.Bool }; unique(now) && !unique(old) {
		d.addAt("uniqueItems", "UNIQUE_ITEMS_ADDED")
	}
	d.limits(old, now, limit{"maxContains", "MAX_CONTAINS", true}, limit{"minContains", "MIN_CONTAINS", false})
}

// rest compares what is accepted besides the listed properties or items.
func (d *diff) rest(old, now *Schema, keyword, name string) {
	d.at(keyword, func() {
		switch {
		case old.Closed != now.Closed:
			if now.Closed {
				d.add(name + "_REMOVED")
			}
		case old.Rest == nil && now.Rest != nil:
			d.add(name + "_NARROWED")
		case old.Rest != nil && now.Rest != nil:
			d.compare(old.Rest, now.Rest)
		}
	})
}

func (d *diff) unevaluated(old, now *Schema, keyword, name string) {
	a, b := old.Unevaluated, now.Unevaluated
	if b == nil || a != nil && a.Kind == Never && b.Kind != Never {
		return
	}
	d.at(keyword, func() {
		switch {
		case b.Kind == Never && (a == nil || a.Kind != Never):
			d.add(name + "_REMOVED")
		case a == nil || a.Kind == Any && b.Kind != Any:
			d.add(name + "_NARROWED")
		case a.Kind == Any || b.Kind != Any:
			d.compare(a, b)
		}
	})
}
