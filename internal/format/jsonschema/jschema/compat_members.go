// SPDX-License-Identifier: Apache-2.0

package jschema

import (
	"strconv"
	"time"

	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/java/javamap"
	"github.com/connectd/connectd/internal/java/javaregex"
)

// open reports whether an object or array accepts every other property or item.
func (s *Schema) open() bool {
	return !s.Closed && s.Rest == nil && len(s.patterns) == 0 && (s.Unevaluated == nil || s.Unevaluated.Kind == Any)
}

// matches matches a name with a pattern of patternProperties. The cost of backtracking is only known afterwards: all of
// the budget lasts for about four seconds of it.
func (c *comparison) matches(p *javaregex.Pattern, name string) bool {
	if p.Backtracks() {
		began := time.Now()
		defer func() { c.budget.Spend(int(time.Since(began) / 64)) }()
	}
	return c.matcher.Match(p, name)
}

// other returns the schema for a property or item that is not listed, if there is one.
func (d *diff) other(s *Schema, name string) *Schema {
	for _, p := range s.patterns {
		if d.budget.Spend(budget.Step+len(name)*p.length) && d.matches(p.pattern, name) {
			return p.schema
		}
	}
	if s.Rest != nil {
		return s.Rest
	}
	if u := s.Unevaluated; !s.Closed && u != nil && u.Kind != Never && u.Kind != Any {
		return u
	}
	return nil
}

// removed compares a property or item that only the old schema lists.
func (d *diff) removed(now, member *Schema, name, what string) {
	if now.open() {
		return
	}
	if other := d.other(now, name); other != nil {
		if found := d.try(member, other); len(found) > 0 {
			d.found = append(d.found, found...)
			d.add(what + "_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL")
		}
		return
	}
	if member.Kind != Never {
		d.add(what + "_REMOVED_FROM_CLOSED_CONTENT_MODEL")
	}
}

// added compares a property or item that only the new schema lists with what the old one accepts
// in its place, if that is limited.
func (d *diff) added(old, member *Schema, name, what string) {
	if other := d.other(old, name); other != nil {
		if found := d.try(other, member); len(found) > 0 {
			d.found = append(d.found, found...)
			d.add(what + "_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL")
		}
	}
}

func (d *diff) tuples(old, now *Schema) {
	for i := range max(len(old.Tuple), len(now.Tuple)) {
		d.at("items/"+strconv.Itoa(i), func() {
			switch {
			case i < len(old.Tuple) && i < len(now.Tuple):
				d.compare(old.Tuple[i], now.Tuple[i])
			case i < len(old.Tuple):
				d.removed(now, old.Tuple[i], "", "ITEM")
			case !old.open():
				d.added(old, now.Tuple[i], "", "ITEM")
			case now.Tuple[i].Kind != Any:
				d.add("ITEM_ADDED_TO_OPEN_CONTENT_MODEL")
			}
		})
	}
}

func (d *diff) objects(old, now *Schema) {
	d.at("required", func() {
		for _, p := range old.Properties {
			if s := now.Property(p.Name); s != nil && now.Required[p.Name] && !old.Required[p.Name] && s.Keyword("default") == nil {
				d.addAt(p.Name, "REQUIRED_ATTRIBUTE_ADDED")
			}
		}
	})
	d.at("properties", func() {
		for _, name := range propertyNames(old, now) {
			d.at(name, func() { d.property(old, now, name) })
		}
	})
	d.at("dependencies", func() { d.dependencies(old, now) })
	d.rest(old, now, "additionalProperties", "ADDITIONAL_PROPERTIES")
	d.unevaluated(old, now, "unevaluatedProperties", "UNEVALUATED_PROPERTIES")
	d.limits(old, now, limit{"maxProperties", "MAX_PROPERTIES", true}, limit{"minProperties", "MIN_PROPERTIES", false})
}

// propertyNames returns the properties of both schemas in the order of Confluent's messages.
func propertyNames(old, now *Schema) []string {
	var names []string
	for _, p := range old.Properties {
		names = append(names, p.Name)
	}
	for _, p := range now.Properties {
		if old.Property(p.Name) == nil {
			names = append(names, p.Name)
		}
	}
	javamap.Sort(names, javamap.DefaultBuckets, func(name string) string { return name })
	return names
}

func (d *diff) property(old, now *Schema, name string) {
	before, after := old.Property(name), now.Property(name)
	switch {
	case after == nil:
		d.removed(now, before, name, "PROPERTY")
		return
	case before != nil:
		d.compare(before, after)
		return
	}
	model := "UNOPEN"
	if old.open() {
		if after.Kind == Any {
			return
		}
		model = "OPEN"
	} else {
		d.added(old, after, name, "PROPERTY")
	}
	change := "OPTIONAL_PROPERTY_ADDED_TO_"
	if now.Required[name] {
		change = "REQUIRED_PROPERTY_ADDED_TO_"
		if after.Keyword("default") != nil {
			change = "REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_"
		}
	}
	d.add(change + model + "_CONTENT_MODEL")
}

func (d *diff) dependencies(old, now *Schema) {
	for _, after := range now.dependencies {
		if !d.budget.Spend(budget.Compare*len(old.dependencies) + budget.Step*len(after.required)) {
			return
		}
		var before *dependency
		for i := range old.dependencies {
			if o := &old.dependencies[i]; o.name == after.name && (o.schema == nil) == (after.schema == nil) {
				before = o
			}
		}
		d.at(after.name, func() {
			switch {
			case after.schema != nil && before == nil:
				d.add("DEPENDENCY_SCHEMA_ADDED")
			case after.schema != nil:
				d.compare(before.schema, after.schema)
			case before == nil:
				d.add("DEPENDENCY_ARRAY_ADDED")
			case !subset(after.required, before.required) && subset(before.required, after.required):
				d.add("DEPENDENCY_ARRAY_EXTENDED")
			case !subset(after.required, before.required):
				d.add("DEPENDENCY_ARRAY_CHANGED")
			}
		})
	}
}

func subset(some, all map[string]bool) bool {
	for name := range some {
		if !all[name] {
			return false
		}
	}
	return true
}
