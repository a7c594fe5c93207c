// SPDX-License-Identifier: Apache-2.0

package protobuf

import (
	"errors"
	"fmt"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format/protobuf/protoschema"
	"github.com/connectd/connectd/internal/format/registered"
)

// Options control the mapping of schemas and values. The comments name the settings.
type Options struct {
	Enhanced                  bool // enhanced.protobuf.schema.support
	ScrubInvalidNames         bool // scrub.invalid.names
	IntForEnums               bool // int.for.enums
	OptionalForNullables      bool // optional.for.nullables
	OptionalForProto2         bool // optional.for.proto2
	WrapperForNullables       bool // wrapper.for.nullables
	WrapperForRawPrimitives   bool // wrapper.for.raw.primitives
	IndexForUnions            bool // generate.index.for.unions
	FlattenUnions             bool // flatten.unions
	GeneralizedSumType        bool // generalized.sum.type.support
	IgnoreDefaultForNullables bool // ignore.default.for.nullables
}

// settings are the keys, all of them booleans, with where they go.
var settings = []struct {
	key   string
	def   bool
	doc   string
	field func(*Options) *bool
}{
	{"enhanced.protobuf.schema.support", false, "Whether schemas have full names, with the package", func(o *Options) *bool { return &o.Enhanced }},
	{"scrub.invalid.names", false, "Whether to scrub invalid names by replacing invalid characters with valid ones", func(o *Options) *bool { return &o.ScrubInvalidNames }},
	{"int.for.enums", false, "Whether to represent enums as integers", func(o *Options) *bool { return &o.IntForEnums }},
	{"optional.for.nullables", false, "Whether nullable fields should be specified with an optional label", func(o *Options) *bool { return &o.OptionalForNullables }},
	{"optional.for.proto2", true, "Whether proto2 optionals are supported", func(o *Options) *bool { return &o.OptionalForProto2 }},
	{"wrapper.for.nullables", false, "Whether nullable fields should use primitive wrapper messages", func(o *Options) *bool { return &o.WrapperForNullables }},
	{"wrapper.for.raw.primitives", true, "Whether a wrapper message should be interpreted as a raw primitive at the root level", func(o *Options) *bool { return &o.WrapperForRawPrimitives }},
	{"generate.index.for.unions", true, "Whether to suffix union names with an underscore followed by an index", func(o *Options) *bool { return &o.IndexForUnions }},
	{"flatten.unions", false, "Whether to flatten unions (oneofs)", func(o *Options) *bool { return &o.FlattenUnions }},
	{"generalized.sum.type.support", false, "Toggle for enabling/disabling generalized sum type support: interoperability of enum/union with other schema formats", func(o *Options) *bool { return &o.GeneralizedSumType }},
	{"ignore.default.for.nullables", false, "Whether to ignore the default for nullable fields when the value is null", func(o *Options) *bool { return &o.IgnoreDefaultForNullables }},
}

func configKeys() []connect.ConfigKey {
	var keys []connect.ConfigKey
	for _, s := range settings {
		keys = append(keys, connect.BoolKey(s.key, s.def, s.doc).In(registered.GroupData))
	}
	return keys
}

func newOptions(c connect.Config) Options {
	var o Options
	for _, s := range settings {
		*s.field(&o) = c.Bool(s.key)
	}
	return o
}

// Plugin declares the ProtobufConverter.
func Plugin(o registered.Options) connect.ConverterPlugin {
	o.Keys = configKeys()
	o.Format = func(c connect.Config) (registered.Format, error) { return newOptions(c), nil }
	return registered.Plugin("io.confluent.connect.protobuf.ProtobufConverter", "protobuf", "Protobuf, under schemas of a schema registry.", o)
}

// Name returns the name of the format in messages.
func (Options) Name() string { return "Protobuf" }

// Describe returns the Protobuf schema of a Connect schema, and the full name of its message.
func (o Options) Describe(s *connect.Schema) (text, name string, err error) {
	made, err := o.fromConnect(s)
	if err != nil {
		return "", "", err
	}
	return made.text, made.name, nil
}

func link(s registered.Schema) (*protoschema.Linked, error) {
	f, err := protoschema.Parse(s.Text)
	if err != nil {
		return nil, err
	}
	return protoschema.Link(f, s.Resolved)
}

// RecordName returns the full name of the first message.
func (Options) RecordName(s registered.Schema) (string, error) {
	f, err := protoschema.Parse(s.Text)
	if err != nil {
		return "", err
	}
	messages := protoschema.Messages(f.Types)
	if len(messages) == 0 {
		return "", errors.New("the schema has no message")
	}
	return qualified(f.Package, messages[0].Name), nil
}

func qualified(within, name string) string {
	if within == "" {
		return name
	}
	return within + "." + name
}

// CanRead returns why messages of one schema cannot be read as those of another one.
func (Options) CanRead(reader, writer registered.Schema) ([]string, error) {
	r, err := link(reader)
	if err != nil {
		return nil, err
	}
	w, err := link(writer)
	if err != nil {
		return nil, err
	}
	differences, err := protoschema.Check(w, r)
	var found []string
	for _, d := range differences {
		found = append(found, d.Describe("registered", "value's"))
	}
	return found, err
}

// Encoder writes messages of the value's own schema. The registered one only determines the
// indexes of the message, as in Confluent's serializer.
func (o Options) Encoder(from *connect.Schema, to registered.Schema) (registered.Encoder, error) {
	if from == nil {
		return nil, errors.New("a value without a schema cannot be written as Protobuf")
	}
	made, err := o.fromConnect(from)
	if err != nil {
		return nil, err
	}
	f, err := protoschema.Parse(to.Text)
	if err != nil {
		return nil, err
	}
	local, inPackage := strings.CutPrefix(made.name, f.Package+".")
	if f.Package == "" {
		local, inPackage = made.name, true
	}
	indexes, ok := indexesOf(f.Types, strings.Split(local, "."))
	if !ok || !inPackage {
		return nil, fmt.Errorf("the registered schema has no message %s", made.name)
	}
	return encoder(appendIndexes(nil, indexes), made.plan), nil
}

func indexesOf(types []*protoschema.Type, names []string) ([]int, bool) {
	for i, m := range protoschema.Messages(types) {
		if m.Name != names[0] {
			continue
		}
		if len(names) == 1 {
			return []int{i}, true
		}
		rest, ok := indexesOf(m.Types, names[1:])
		return append([]int{i}, rest...), ok
	}
	return nil, false
}
