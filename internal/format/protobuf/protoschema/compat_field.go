// SPDX-License-Identifier: Apache-2.0

package protoschema

// kinds are the scalar types that can be read as each other, by any of them.
var kinds = map[string]string{
	"int32": "int32", "int64": "int32", "uint32": "int32", "uint64": "int32", "bool": "int32",
	"sint32": "sint32", "sint64": "sint32", "string": "string", "bytes": "string",
	"fixed32": "fixed32", "sfixed32": "fixed32", "fixed64": "fixed64", "sfixed64": "fixed64", "float": "float", "double": "double",
}

// fieldType is the type of a field, resolved.
type fieldType struct {
	scalar string // of kinds; enums are int32
	key    string // of a map
	value  string
	within side
	named  *Named
	name   string
}

func (s side) fieldType(name string) fieldType {
	if kind := kinds[name]; kind != "" {
		return fieldType{scalar: kind}
	}
	if key, value, ok := MapTypes(name); ok {
		return fieldType{key: key, value: value, within: s}
	}
	t := fieldType{name: name, named: s.Resolve(name, s.within), within: s}
	if t.named == nil {
		return t
	}
	if t.named.Enum {
		return fieldType{scalar: "int32"}
	}
	if key, value := t.named.MapEntry(); key != nil && value != nil {
		return fieldType{key: key.Type, value: value.Type, within: side{s.Linked, t.named.Name}}
	}
	return t
}

func (c *comparison) field(path string, old, now side, before, after *Field) {
	c.fieldTypes(path, old.fieldType(before.Type), now.fieldType(after.Type), before.Label, after.Label)
}

func (c *comparison) fieldTypes(path string, a, b fieldType, before, after string) {
	if !c.budget.Enter() {
		return
	}
	defer c.budget.Leave()
	switch {
	case (a.scalar == "") != (b.scalar == "") || (a.key == "") != (b.key == ""):
		c.add(path, "FIELD_KIND_CHANGED")
	case a.scalar != b.scalar:
		c.add(path, "FIELD_SCALAR_KIND_CHANGED")
	case a.scalar != "":
		if before != "" && after != "" && before != after && a.scalar != "string" {
			c.add(path, "FIELD_NUMERIC_LABEL_CHANGED")
		}
	case a.key != "":
		c.fieldTypes(path, a.within.fieldType(a.key), b.within.fieldType(b.key), "", "")
		c.fieldTypes(path, a.within.fieldType(a.value), b.within.fieldType(b.value), "", "")
	case a.named == nil || b.named == nil:
		if a.name != b.name {
			c.add(path, "FIELD_NAMED_TYPE_CHANGED")
		}
	case a.named.localName() != b.named.localName():
		c.add(path, "FIELD_NAMED_TYPE_CHANGED")
	case !a.named.Local || !b.named.Local:
		c.imported(path, a, b)
	}
}

// imported compares messages of other files. Those of the file itself are compared with its types.
func (c *comparison) imported(path string, a, b fieldType) {
	if a.named.Type == b.named.Type {
		return
	}
	before := len(c.found)
	c.message(a.named.localName(), side{a.within.Linked, a.named.Name}, side{b.within.Linked, b.named.Name}, a.named.Type, b.named.Type)
	if len(c.found) > before {
		c.add(path, "FIELD_NAMED_TYPE_CHANGED")
	}
}
