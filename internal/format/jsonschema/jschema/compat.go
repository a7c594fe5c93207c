// SPDX-License-Identifier: Apache-2.0

package jschema

import (
	"cmp"
	"slices"

	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/java/javaregex"
)

// Check returns the changes because of which the new schema does not accept everything that the
// old one did, by the rules of Confluent Schema Registry (with the policy STRICT).
//
// Schemas can be recursive. A pair that is being compared is assumed to be compatible when the
// comparison reaches it again. If it turns out not to be, the comparison is repeated with that
// result, until nothing changes. The error says that the schemas are too complex to compare.
func Check(old, now *Schema) ([]Difference, error) {
	var spent budget.Budget
	incompatible := map[pair][]Difference{}
	for {
		c := &comparison{known: map[pair][]Difference{}, open: map[pair]bool{}, incompatible: incompatible, budget: &spent}
		at := &diff{comparison: c}
		at.compare(old, now)
		if err := cmp.Or(c.matcher.Err(), spent.Err()); err != nil {
			return nil, err
		}
		found := map[pair][]Difference{}
		for p, list := range c.known {
			if len(list) > 0 {
				found[p] = list
			}
		}
		if !c.assumed || len(found) == len(incompatible) {
			return at.found, nil
		}
		incompatible = found
	}
}

type pair struct{ old, now *Schema }

// comparison is what all parts of one comparison share.
type comparison struct {
	known        map[pair][]Difference // with paths relative to the pair
	open         map[pair]bool
	incompatible map[pair][]Difference // from the previous pass
	assumed      bool                  // an open pair was assumed to be compatible
	budget       *budget.Budget
	matcher      javaregex.Matcher
}

// diff collects the incompatible differences below a path.
type diff struct {
	*comparison
	path  string // without the leading #/
	found []Difference
}

// add adds a change, unless it is compatible.
func (d *diff) add(change string) {
	if _, incompatible := descriptions[change]; incompatible {
		d.report(change, "")
	}
}

// report adds a difference below the path, unless there are enough.
func (d *diff) report(change, below string) {
	if len(d.found) < budget.Reasons && d.budget.Spend(len(d.path)+len(below)+len(change)) {
		d.found = append(d.found, Difference{change, "#/" + join(d.path, below)})
	}
}

func (d *diff) addAt(name, change string) { d.at(name, func() { d.add(change) }) }

// at runs compare with a longer path.
func (d *diff) at(name string, compare func()) {
	if !d.budget.Spend(len(d.path) + len(name)) {
		return
	}
	old := d.path
	d.path = join(d.path, name)
	compare()
	d.path = old
}

func join(path, name string) string {
	if path == "" || name == "" {
		return path + name
	}
	return path + "/" + name
}

// try compares two schemas and returns the differences instead of adding them.
func (d *diff) try(old, now *Schema) []Difference {
	inner := diff{comparison: d.comparison, path: d.path}
	inner.compare(old, now)
	return inner.found
}

func (d *diff) compare(old, now *Schema) {
	switch {
	case old == nil && now == nil:
		return
	case old == nil:
		d.add("SCHEMA_ADDED")
		return
	case now == nil:
		return
	}
	if !d.budget.Enter() {
		return
	}
	defer d.budget.Leave()
	old, now = referred(old), referred(now)
	p := pair{old, now}
	list, known := d.known[p]
	switch {
	case known:
	case d.open[p]:
		if list, known = d.incompatible[p]; !known {
			d.assumed = true
		}
	default:
		d.open[p] = true
		inner := diff{comparison: d.comparison}
		if d.budget.Spend(old.cost() + now.cost()) {
			inner.types(old, now)
		}
		list = inner.found
		d.known[p] = list
		delete(d.open, p)
	}
	for _, f := range list[:min(len(list), max(budget.Reasons-len(d.found), 0))] {
		d.report(f.Type, f.Path[2:])
	}
}

func referred(s *Schema) *Schema {
	if s.Kind == Ref {
		return s.Target
	}
	return s
}

func (d *diff) types(old, now *Schema) {
	if d.combination(old, now) {
		return
	}
	if old.Kind != now.Kind {
		// Confluent writes decimals as strings or numbers, depending on a setting.
		if old.Kind == Never || now.Kind == Any || isBytes(old) && isBytes(now) {
			return
		}
		d.add("TYPE_CHANGED")
		return
	}
	switch old.Kind {
	case String:
		d.strings(old, now)
	case Number:
		d.numbers(old, now)
	case Const:
		if !old.Values[0].Equal(now.Values[0]) {
			d.addAt("const", "ENUM_ARRAY_CHANGED")
		}
	case Enum:
		d.enums(old, now)
	case Combined:
		d.combined(old, now)
	case Not:
		d.at("not", func() {
			if len(d.try(now.Inner, old.Inner)) > 0 {
				d.add("NOT_TYPE_EXTENDED")
			}
		})
	case Object:
		d.objects(old, now)
	case Array:
		d.arrays(old, now)
	}
}

func isBytes(s *Schema) bool {
	text, _ := s.Text("connect.type")
	return text == "bytes"
}

// combination reports whether a schema is compatible with a part of a combined one.
func (d *diff) combination(old, now *Schema) bool {
	switch {
	case old.Kind != Combined && now.Kind == Combined && (len(now.Parts) == 1 || now.Criterion != AllOf):
		for _, part := range now.Parts {
			if len(d.try(old, part)) == 0 {
				return true
			}
		}
	case old.Kind == Combined && now.Kind != Combined && (len(old.Parts) == 1 || old.Criterion == AllOf):
		for _, part := range old.Parts {
			if len(d.try(part, now)) == 0 {
				return true
			}
		}
	}
	return false
}

func (d *diff) enums(old, now *Schema) {
	fewer, more := !contains(now.Values, old.Values), !contains(old.Values, now.Values)
	switch {
	case fewer && more:
		d.addAt("enum", "ENUM_ARRAY_CHANGED")
	case fewer:
		d.addAt("enum", "ENUM_ARRAY_NARROWED")
	}
}

func contains(all, some []*JSON) bool {
	known := make(map[string]bool, len(all))
	for _, v := range all {
		known[Normalize(v).String()] = true
	}
	return !slices.ContainsFunc(some, func(v *JSON) bool { return !known[Normalize(v).String()] })
}

// combined compares two combinations: as many parts as possible must be compatible, in any order.
func (d *diff) combined(old, now *Schema) {
	if old.Criterion != now.Criterion {
		singleOld, singleNow := len(old.Parts) == 1, len(now.Parts) == 1
		if now.Criterion != AnyOf && !(singleOld && singleNow) && !(singleOld && now.Criterion == OneOf) && !(singleNow && old.Criterion == AllOf) {
			d.add("COMBINED_TYPE_CHANGED")
			return
		}
	}
	before, after := d.distinct(old.Parts), d.distinct(now.Parts)
	switch {
	case len(before) < len(after) && now.Criterion == AllOf:
		d.add("PRODUCT_TYPE_EXTENDED")
	case len(before) > len(after) && old.Criterion != AllOf:
		d.add("SUM_TYPE_NARROWED")
	}
	edges := make([][]int, len(before))
	for i, a := range before {
		if d.budget.Err() != nil {
			return
		}
		for j, b := range after {
			if len(d.try(a, b)) == 0 {
				edges[i] = append(edges[i], j)
			}
		}
	}
	if matching(edges, len(after)) < min(len(before), len(after)) {
		d.add("COMBINED_TYPE_SUBSCHEMAS_CHANGED")
	}
}

func (d *diff) distinct(parts []*Schema) []*Schema {
	var list []*Schema
next:
	for _, p := range parts {
		if !d.budget.Spend(p.source.Size() * (1 + len(list)/8)) {
			break
		}
		for _, o := range list {
			if o.same(p) {
				continue next
			}
		}
		list = append(list, p)
	}
	return list
}

// matching returns the size of a maximum matching between two sets. edges are those of the first
// set; the second one has n elements.
func matching(edges [][]int, n int) int {
	partner := make([]int, n) // index in the first set plus one
	var augment func(i int, seen []bool) bool
	augment = func(i int, seen []bool) bool {
		for _, j := range edges[i] {
			if seen[j] {
				continue
			}
			seen[j] = true
			if partner[j] == 0 || augment(partner[j]-1, seen) {
				partner[j] = i + 1
				return true
			}
		}
		return false
	}
	size := 0
	for i := range edges {
		if augment(i, make([]bool, n)) {
			size++
		}
	}
	return size
}
