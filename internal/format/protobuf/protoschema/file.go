// SPDX-License-Identifier: Apache-2.0

package protoschema

// File is a parsed .proto file. Lists have the order of the text.
type File struct {
	Syntax   string // proto2, proto3, or "" if the file has none
	Package  string
	Imports  []string
	Public   []string // public imports
	Options  []*Option
	Types    []*Type
	Extends  []*Extend
	Services []*Service
}

// Type is a message or an enum.
type Type struct {
	Name       string
	Enum       bool
	Options    []*Option
	Reserved   []*Ranges
	Fields     []*Field // without those of Oneofs
	Oneofs     []*Oneof
	Groups     []*Field
	Extensions []*Ranges
	Extends    []*Extend
	Types      []*Type
	Constants  []*Constant // of an enum
}

// Field is a field of a message, or a group if it has fields of its own.
type Field struct {
	Label   string // required, optional, repeated, or ""
	Type    string // as written; map<K, V> for maps
	Name    string
	Tag     int
	Options []*Option
	Default *Option
	JSON    *Option // json_name
	Fields  []*Field
}

// Oneof is a set of fields of which at most one is set.
type Oneof struct {
	Name    string
	Options []*Option
	Fields  []*Field
	Groups  []*Field
}

// Constant is a value of an enum.
type Constant struct {
	Name    string
	Tag     int
	Options []*Option
}

// Range is a range of tags, or a reserved name.
type Range struct {
	From, To int
	Name     string
}

// Ranges are the ranges of one reserved or extensions statement.
type Ranges struct {
	List    []Range
	Options []*Option
}

// Extend declares fields of another message.
type Extend struct {
	Name   string
	Fields []*Field
}

// Service and Method are only kept for the text.
type Service struct {
	Name    string
	Options []*Option
	Methods []*Method
}

// Method is a method of a Service.
type Method struct {
	Name                            string
	Request, Response               string
	RequestStreams, ResponseStreams bool
	Options                         []*Option
}

// ValueKind is the kind of an option's value.
type ValueKind uint8

// The kinds of values.
const (
	Word ValueKind = iota // an identifier, a boolean
	Number
	String
	Map
	List
	Nested // the rest of a name such as (a).b
)

// Option is an option of a file, type, field and so on.
type Option struct {
	Name   string
	Custom bool // in parentheses
	Value  Value
}

// Value is the value of an option.
type Value struct {
	Kind    ValueKind
	Text    string
	Entries []Entry
	List    []Value
	Nested  *Option
}

// Entry is a member of a Map.
type Entry struct {
	Key   string
	Value Value
}

// Get returns a member of a Map, and nil if there is none.
func (v *Value) Get(key string) *Value {
	for i := range v.Entries {
		if v.Entries[i].Key == key {
			return &v.Entries[i].Value
		}
	}
	return nil
}
