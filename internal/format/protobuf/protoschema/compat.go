// SPDX-License-Identifier: Apache-2.0

package protoschema

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/java/javamap"
)

// Difference is a change between two schemas that makes them incompatible.
type Difference struct {
	Type string
	Path string
}

// descriptions are those of all incompatible changes; a change that is not listed is compatible.
var descriptions = map[string]string{
	"PACKAGE_CHANGED":                "The package at '%' in the {1} schema does not match the package in the {2} schema",
	"MESSAGE_REMOVED":                "The {1} schema is missing a MESSAGE type at path '%' in the {2} schema",
	"FIELD_KIND_CHANGED":             "The type of a field at path '%' in the {1} schema does not match the {2} schema",
	"FIELD_SCALAR_KIND_CHANGED":      "The kind of a SCALAR field at path '%' in the {1} schema does not match its kind in the {2} schema",
	"FIELD_NAMED_TYPE_CHANGED":       "The type of a MESSAGE field at path '%' in the {1} schema does not match its type in the {2} schema",
	"FIELD_NUMERIC_LABEL_CHANGED":    "The label for a NUMERIC field at path '%' in the {1} schema does not match its label in the {2} schema",
	"REQUIRED_FIELD_ADDED":           "A required field  at path '%' in the {1} schema is missing in the {2} schema",
	"REQUIRED_FIELD_REMOVED":         "The {1} schema is missing a required field at path: '%' in the {2} schema",
	"ONEOF_FIELD_REMOVED":            "The {1} schema is missing a oneof field at path '%' in the {2} schema",
	"MULTIPLE_FIELDS_MOVED_TO_ONEOF": "Multiple fields in the oneof at path '%' in the {1} schema are outside a oneof in the {2} schema",
	"FIELD_MOVED_TO_EXISTING_ONEOF":  "A field in the oneof at path '%' in the {1} schema is outside an existing oneof in the {2} schema",
}

// Describe returns the message of Confluent Schema Registry. The names are those of the two
// schemas, such as "new" and "old".
func (d Difference) Describe(update, original string) string {
	text := strings.Replace(descriptions[d.Type], "%", d.Path, 1)
	text = strings.Replace(strings.Replace(text, "{1}", update, 1), "{2}", original, 1)
	return `{errorType:"` + d.Type + `", description:"` + text + `"}`
}

// side is a position in one of the schemas.
type side struct {
	*Linked
	within string // the full name of the message or package
}

func (s side) into(name string) side { return side{s.Linked, join(s.within, name)} }

type comparison struct {
	found  []Difference
	open   map[*Type]bool // messages of the old schema that are being compared
	budget budget.Budget
}

// Check returns the changes because of which the new schema cannot read what was written under the
// old one, by the rules of Confluent Schema Registry. The error says that they are too complex to compare.
func Check(old, now *Linked) ([]Difference, error) {
	c := comparison{open: map[*Type]bool{}}
	if old.Package != now.Package {
		c.add("", "PACKAGE_CHANGED")
	}
	c.types("", side{old, old.Package}, side{now, now.Package}, old.Types, now.Types)
	if err := c.budget.Err(); err != nil {
		return nil, err
	}
	return c.found[:min(len(c.found), budget.Reasons)], nil
}

func (c *comparison) add(path, change string) {
	if c.budget.Spend(budget.Step + len(path)) {
		c.found = append(c.found, Difference{change, "#/" + path})
	}
}

func under(path, name string) string {
	if path == "" {
		return name
	}
	return path + "/" + name
}

func (c *comparison) types(path string, old, now side, before, after []*Type) {
	messages := map[string]*Type{}
	for _, t := range Messages(after) {
		messages[t.Name] = t
	}
	removed := Messages(before)
	javamap.Sort(removed, javamap.DefaultBuckets, func(t *Type) string { return t.Name })
	for _, t := range removed {
		if other := messages[t.Name]; other != nil {
			c.message(under(path, t.Name), old.into(t.Name), now.into(t.Name), t, other)
		} else if key, _ := t.MapEntry(); key == nil {
			c.add(under(path, t.Name), "MESSAGE_REMOVED")
		}
	}
}

// member is a field with the oneof around it, if there is one.
type member struct {
	*Field
	oneof string
}

func members(t *Type) map[int]member {
	all := map[int]member{}
	for _, f := range t.Fields {
		all[f.Tag] = member{f, ""}
	}
	for _, o := range t.Oneofs {
		for _, f := range o.Fields {
			all[f.Tag] = member{f, o.Name}
		}
	}
	return all
}

// cost is that of comparing the members of a message, whose paths and full names start with this many bytes.
func (t *Type) cost(prefix int) int {
	n := len(t.Fields) + len(t.Types) + len(t.Oneofs)
	for _, o := range t.Oneofs {
		n += len(o.Fields)
	}
	return n * (budget.Step/4 + prefix)
}

func (c *comparison) message(path string, old, now side, before, after *Type) {
	if !c.budget.Spend(before.cost(len(path)+len(old.within))+after.cost(len(now.within))) || !c.budget.Enter() {
		return
	}
	defer c.budget.Leave()
	if !c.open[before] {
		c.open[before] = true
		c.fields(path, old, now, before, after)
		delete(c.open, before)
	}
	c.types(path, old, now, before.Types, after.Types)
}

func (c *comparison) fields(path string, old, now side, before, after *Type) {
	was, is := members(before), members(after)
	for _, o := range after.Oneofs {
		c.exclusive(under(path, o.Name), o, was)
	}
	all := maps.Clone(was)
	maps.Copy(all, is)
	for _, tag := range slices.Sorted(maps.Keys(all)) {
		a, b := was[tag], is[tag]
		at := under(path, strconv.Itoa(tag))
		switch {
		case b.Field == nil && a.oneof != "":
			if c.budget.Spend(budget.Compare*(len(was)+len(after.Oneofs))) && !gone(before, after, a.oneof, is) {
				c.add(under(under(path, a.oneof), strconv.Itoa(tag)), "ONEOF_FIELD_REMOVED")
			}
		case b.Field == nil && a.Label == "required":
			c.add(at, "REQUIRED_FIELD_REMOVED")
		case a.Field == nil && b.Label == "required":
			c.add(at, "REQUIRED_FIELD_ADDED")
		case a.Field != nil && b.Field != nil:
			if b.oneof != "" {
				at = under(under(path, b.oneof), strconv.Itoa(tag))
			}
			c.field(at, old, now, a.Field, b.Field)
		}
	}
}

// exclusive finds fields that could be set together before they were moved to a oneof.
func (c *comparison) exclusive(path string, o *Oneof, was map[int]member) {
	origins, moved := map[string]bool{}, 0
	for _, f := range o.Fields {
		a, known := was[f.Tag]
		switch {
		case !known:
		case a.oneof != "":
			origins["oneof "+a.oneof] = true
		default:
			origins[strconv.Itoa(f.Tag)] = true
			moved++
		}
	}
	if len(origins) < 2 {
		return
	}
	if moved > 1 {
		c.add(path, "MULTIPLE_FIELDS_MOVED_TO_ONEOF")
	} else {
		c.add(path, "FIELD_MOVED_TO_EXISTING_ONEOF")
	}
}

// gone reports whether a oneof was removed with all its fields.
func gone(before, after *Type, name string, is map[int]member) bool {
	for _, o := range after.Oneofs {
		if o.Name == name {
			return false
		}
	}
	for _, o := range before.Oneofs {
		for _, f := range o.Fields {
			if _, survives := is[f.Tag]; o.Name == name && survives {
				return false
			}
		}
	}
	return true
}
