// SPDX-License-Identifier: Apache-2.0

package budget_test

import (
	"encoding/binary"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/format/jsonschema"
	"github.com/connectd/connectd/internal/format/protobuf"
	"github.com/connectd/connectd/internal/format/registered"
	"github.com/connectd/connectd/internal/testkit"
)

// refused matches the errors of all limits.
var refused = regexp.MustCompile(`too complex|when it is written out|nested deeper|more memory than|without bytes|more than 1000 characters`)

func TestShapesOfAllFormats(t *testing.T) {
	for _, f := range formats {
		for name, c := range map[string]struct {
			shape
			usable bool
		}{
			"ordinary":         {shape{levels: 5, fields: 3}, true},
			"wide":             {shape{levels: 1, fields: 1000}, true},
			"deep":             {shape{levels: 1100, fields: 1}, false},
			"shared":           {shape{levels: 40, fields: 2}, false},
			"shared and wide":  {shape{levels: 4, fields: 300}, false},
			"shared in cycles": {shape{levels: 40, fields: 2, cycle: true}, false},
		} {
			t.Run(string(f.kind)+"/"+name, func(t *testing.T) {
				defer testkit.Bounded(t, testkit.Large)()
				b := newBench(t)
				id, first := b.register(f, "?normalize=true", f.text(c.shape, false))
				if id == 0 {
					if c.usable || !refused.MatchString(first) {
						t.Errorf("the schema is refused: %s", end(first))
					}
					return
				}
				if other, answer := b.register(f, "", f.text(c.shape, true)); other != 0 || !strings.Contains(answer, `"error_code":409`) {
					t.Errorf("the incompatible schema gets %s", end(answer))
				}
				err := b.read(b.converter(f, nil), message(id, f.empty+either(f.empty == "", "", "\x00")))
				switch {
				case c.usable && err != nil:
					t.Error(err)
				case err == nil && !c.usable && (!c.cycle || f.empty == ""): // with a cycle there is no schema to expand
					t.Error("the message is decoded")
				case err != nil && !refused.MatchString(err.Error()):
					t.Errorf("the error names no limit: %s", end(err.Error()))
				}
			})
		}
	}
}

func end(text string) string { return text[max(0, len(text)-300):] }

func record(name, fields string) string {
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, fields)
}

// doubling nests records with two fields of the same type each. attributes are those of the fields.
func doubling(levels int, leaf, attributes string) string {
	text := record("R0", leaf)
	for i := range levels {
		text = record(fmt.Sprint("R", i+1), fmt.Sprintf(`{"name":"a","type":%s%s},{"name":"b","type":"R%d"%[2]s}`, text, attributes, i))
	}
	return text
}

// elements is an Avro array of n elements.
func elements(n int, each string) string {
	return string(binary.AppendVarint(nil, int64(n))) + strings.Repeat(each, n) + "\x00"
}

// hostile is a schema and a message that would cost far more than their size.
type hostile struct {
	formatCase
	schema, body string
	reader       string // reader.schema
	want         string // a part of the error of registry or converter; "" for none
}

func hostileAvro() map[string]hostile {
	long, null := strings.Repeat("x", 100_000), `{"name":"n","type":"null"}`
	array := func(items string) string { return `{"type":"array","items":` + items + "}" }
	chain := func(name string) string { return record(name, `{"name":"next","type":["null","`+name+`"]}`) }
	return map[string]hostile{
		"nulls":                        {avroFormat, doubling(40, null, ""), "", "", "null outside a union"},
		"nulls that are skipped":       {avroFormat, doubling(40, null, ""), "", record("R40", ""), ""},
		"defaults of defaults":         {avroFormat, doubling(40, `{"name":"n","type":"int","default":0}`, `,"default":{}`), "", "", "too complex"},
		"default that contains itself": {avroFormat, record("R", `{"name":"a","type":"R","default":{}}`), "", "", "nested too deep"},
		"default of the converter":     {avroFormat, `{"type":"array","connect.default":[{}],"items":` + doubling(14, `{"name":"n","type":"int","default":0}`, `,"default":{}`) + "}", "\x00", "", "too complex"},
		"cycle under another name":     {avroFormat, chain("A"), "\x02\x02\x00", chain("B"), ""},
		"map entry in itself":          {avroFormat, array(`{"type":"record","name":"M","connect.internal.type":"MapEntry","fields":[{"name":"key","type":"int"},{"name":"value","type":` + array(`"M"`) + "}]}"), "\x00", "", "too complex"},
		"long symbol, repeated":        {avroFormat, array(`{"type":"enum","name":"E","symbols":["` + long + `"]}`), elements(100_000, "\x00"), "", "the value takes more than"},
		"long name, repeated":          {avroFormat, array(record("R", `{"name":"`+long+`","type":`+record("E", "")+"}")), elements(30_000, ""), "", "the value takes more than"},
		"long namespace":               {avroFormat, `{"type":"record","name":"R","namespace":"` + long + `","fields":[` + list(5000, `{"name":"f§","type":"R"}`, ",") + "]}", "", "", "too complex"},
		"many symbols":                 {avroFormat, `{"type":"enum","name":"E","symbols":[` + list(5000, `"s§"`, ",") + "]}", "\x00", "", ""},
		"long number":                  {avroFormat, `{"type":"int","n":` + strings.Repeat("9", 1_000_000) + "}", "", "", "more than 1000 characters"},
	}
}

func hostileOthers() map[string]hostile {
	object := func(properties string) string { return `{"type":"object","properties":{` + properties + "}}" }
	types := `{"type":"integer"}`
	for range 30 {
		types = `{"type":["object","object"],"properties":{"a":` + types + "}}"
	}
	return map[string]hostile{
		"true":                    {jsonFormat, object(`"extra":true`), "{}", "", "without a type"},
		"false":                   {jsonFormat, `false`, "{}", "", "without a type"},
		"meta-schema":             {jsonFormat, object(`"a":{"$ref":"http://json-schema.org/draft-07/schema#"}`), "{}", "", "without a type"},
		"part without a type":     {jsonFormat, `{"type":["null"]}`, "null", "", "without a type"},
		"repeated types":          {jsonFormat, types, "{}", "", "too complex"},
		"shared maps":             {jsonFormat, `{"$ref":"#/d/1","d":{` + list(40, `"§":{"type":"array","items":{"anyOf":[{"$ref":"#/d/@"},{"$ref":"#/d/@"}]}}`, ",") + `,"41":{"type":"string"}}}`, "[]", "", "MiB"},
		"many absent members":     {jsonFormat, `{"type":"array","items":` + object(list(2000, `"f§":{"type":"string"}`, ",")) + "}", "[" + list(100_000, "{}", ",") + "]", "", "more memory than"},
		"many branches":           {jsonFormat, `{"oneOf":[` + list(3000, object(`"f§":{"type":"string"}`), ",") + "]}", "{" + list(100_000, `"m§":1`, ",") + "}", "", "too many branches"},
		"many absent fields":      {protobufFormat, `syntax = "proto3"; message A {repeated B b = 1;} message B {` + list(2000, "int32 f§ = §;", " ") + "}", "\x00" + strings.Repeat("\x0a\x00", 100_000), "", "more memory than"},
		"many entries":            {protobufFormat, `syntax = "proto3"; message A {map<int32, int32> m = 1;}`, "\x00" + entries(200_000), "", ""},
		"package with many parts": {protobufFormat, `syntax = "proto3"; package ` + list(50_000, "p", ".") + "; message A {" + list(100, "A f§ = §;", " ") + "}", "\x00", "", "too complex"},
	}
}

// entries are those of a Protobuf map with different keys.
func entries(n int) string {
	var b []byte
	for i := range n {
		key := binary.AppendUvarint([]byte{8}, uint64(i))
		b = append(append(b, 0x0a, byte(len(key))), key...)
	}
	return string(b)
}

func TestHostileSchemas(t *testing.T) {
	for _, cases := range []map[string]hostile{hostileAvro(), hostileOthers()} {
		for name, c := range cases {
			t.Run(string(c.kind)+"/"+name, func(t *testing.T) {
				defer testkit.Bounded(t, testkit.Large)()
				newBench(t).register(c.formatCase, "?normalize=true", c.schema)
				b := newBench(t)
				id, got := b.register(c.formatCase, "", c.schema)
				if id != 0 {
					got = ""
					if err := b.read(b.converter(c.formatCase, map[string]string{"reader.schema": c.reader}), message(id, c.body)); err != nil {
						got = err.Error()
					}
				}
				if !strings.Contains(got, c.want) || c.want == "" && got != "" {
					t.Errorf("got %q, want %q", end(got), c.want)
				}
			})
		}
	}
}

func TestHostileComparisons(t *testing.T) {
	for name, c := range map[string]struct {
		formatCase
		text string // in which ? is 1 and then 2
	}{
		"branches":   {avroFormat, "[" + list(3000, record("R§v?", ""), ",") + "]"},
		"enum":       {jsonFormat, `{"enum":[` + list(10_000, `"§v?"`, ",") + "]}"},
		"parts":      {jsonFormat, `{"oneOf":[` + list(1000, `{"const":"§v?"}`, ",") + "]}"},
		"properties": {jsonFormat, `{"properties":{` + list(3000, `"§v?":{"type":"string"}`, ",") + "}}"},
		"exponents":  {jsonFormat, `{"properties":{` + list(3000, `"§":{"multipleOf":?e-999999,"maximum":-?}`, ",") + "}}"},
		"messages":   {protobufFormat, `syntax = "proto3"; ` + list(2000, "message M§v? {}", " ")},
	} {
		t.Run(string(c.kind)+"/"+name, func(t *testing.T) {
			defer testkit.Bounded(t, testkit.Large)()
			b := newBench(t)
			if id, answer := b.register(c.formatCase, "", strings.ReplaceAll(c.text, "?", "1")); id == 0 {
				t.Fatal(end(answer))
			}
			if _, answer := b.register(c.formatCase, "", strings.ReplaceAll(c.text, "?", "2")); !strings.Contains(answer, `"error_code":409`) {
				t.Error(end(answer))
			}
		})
	}
}

func TestHostileEnvelopes(t *testing.T) {
	for want, field := range map[string]string{
		"more memory than":          list(2000, `{"field":"f§","type":"int8","optional":true}`, ","),
		"the value takes more than": `{"field":"f","type":"string","default":"` + strings.Repeat("x", 100_000) + `"}`,
	} {
		t.Run(want, func(t *testing.T) {
			defer testkit.Bounded(t, testkit.Small)()
			b := newBench(t)
			data := `{"schema":{"type":"array","items":{"type":"struct","fields":[` + field + `]}},"payload":[` + list(50_000, "{}", ",") + "]}"
			if err := b.read(b.envelope(), []byte(data)); err == nil || !strings.Contains(err.Error(), want) {
				t.Error(err)
			}
		})
	}
}

// fuzz registers two versions of a schema, decodes a message with the first, and writes its value in all formats.
func fuzz(f *testing.F, of formatCase, schema, body string) {
	small := shape{levels: 2, fields: 2}
	f.Add(of.text(small, false), of.text(small, true), of.empty+either(of.empty == "", "", "\x00"))
	f.Add(schema, schema, body)
	f.Fuzz(func(t *testing.T, first, second, body string) {
		defer testkit.Bounded(t, testkit.Large)()
		b := newBench(t)
		if id, _ := b.register(of, "", first); id != 0 {
			b.register(of, "?normalize=true", second)
			_ = b.read(b.converter(of, nil), message(id, body)) // most messages are invalid
		}
	})
}

func FuzzAvro(f *testing.F) {
	fuzz(f, avroFormat, record("R", `{"name":"a","type":["null",{"type":"map","values":"long"}],"default":null},
		{"name":"b","type":{"type":"bytes","logicalType":"decimal","precision":5,"scale":2},"default":"a"}`), "\x02\x02\x02k\x04\x00\x02\x07")
}

const (
	jsonSeed = `{"type":"object","required":["a"],"properties":{"a":{"oneOf":[{"type":"null"},{"enum":["x"]},{"type":"array","items":{"$ref":"#/$defs/n"}}]},
		"b":{"type":"object","connect.type":"map","additionalProperties":{"allOf":[{"type":"string"},{"maxLength":3}]},"default":{}}},"$defs":{"n":{"type":"number"}}}`
	jsonSeedBody = `{"a":[1.5],"b":{"k":"v"}}`
)

func FuzzJSONSchema(f *testing.F) { fuzz(f, jsonFormat, jsonSeed, jsonSeedBody) }

const (
	protobufSeed = `syntax = "proto3"; import "google/protobuf/timestamp.proto"; message A {repeated sint32 a = 1; map<string, B> m = 2;
		oneof o {E e = 3; google.protobuf.Timestamp t = 4;} message B {bytes b = 1;} enum E {X = 0;}}`
	protobufSeedBody = "\x00\x0a\x02\x01\x02\x12\x05\x0a\x01k\x12\x00\x22\x02\x08\x01"
)

func FuzzProtobuf(f *testing.F) { fuzz(f, protobufFormat, protobufSeed, protobufSeedBody) }

// fuzzFormat compares two schemas and decodes a message without a registry, and so tries far more inputs in the same time.
func fuzzFormat(f *testing.F, of formatCase, with registered.Format, schema, body string) {
	small := shape{levels: 2, fields: 2, cycle: true}
	f.Add(of.text(small, false), of.text(small, true), of.empty)
	f.Add(schema, schema, body)
	f.Fuzz(func(t *testing.T, first, second, body string) {
		defer testkit.Bounded(t, testkit.Large)()
		decode, err := with.Decoder(registered.Schema{Text: first}, 1)
		if err != nil {
			return
		}
		if reasons, _ := with.CanRead(registered.Schema{Text: second}, registered.Schema{Text: first}); len(reasons) > budget.Reasons {
			t.Errorf("%d reasons", len(reasons))
		}
		if s, _, err := decode(new(connect.Arena), []byte(body)); err == nil && s != nil {
			_, _, _ = with.Describe(s) // it may refuse, but not panic
		}
	})
}

func FuzzJSONSchemaFormat(f *testing.F) {
	fuzzFormat(f, jsonFormat, jsonschema.Options{FlattenSingletonUnions: true}, jsonSeed, jsonSeedBody)
}

func FuzzProtobufFormat(f *testing.F) {
	fuzzFormat(f, protobufFormat, protobuf.Options{IndexForUnions: true}, protobufSeed, protobufSeedBody)
}

func TestDefaultsAndKeysOfEnvelopesAreBounded(t *testing.T) {
	structs := func(fields, more string) string {
		return `{` + more + `"type":"array","items":{"type":"struct","fields":[` + fields + `]}}`
	}
	empties := func(n int) string { return "[" + list(n, "{}", ",") + "]" }
	optional := list(2000, `{"field":"f§","type":"int8","optional":true}`, ",")
	long := `{"field":"f","type":"string","default":"` + strings.Repeat("x", 100_000) + `"}`
	nested := `{"field":"f","type":"string","default":"` + strings.Repeat("x", 100) + `"}`
	for range 2 {
		nested = structs(nested, `"field":"f§","default":`+empties(100)+",")
	}
	for name, c := range map[string]struct{ schema, payload, want string }{
		"absent fields in a default": {structs(optional, `"default":`+empties(100_000)+","), "[]", "too complex"},
		"defaults in a default":      {structs(long, `"default":`+empties(100_000)+","), "[]", "too complex"},
		"many large defaults":        {structs(list(1000, nested, ","), ""), "[]", "too complex"},
		"defaults in a key":          {`{"type":"map","keys":` + structs(long, "") + `,"values":{"type":"int8"}}`, "[[" + empties(100_000) + ",1]]", "too complex"},
		"long decimal": {
			`{"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"0"}}`,
			`"` + strings.Repeat("QUFB", 1<<20) + `"`, "a decimal of 3145728 bytes",
		},
	} {
		t.Run(name, func(t *testing.T) {
			defer testkit.Bounded(t, testkit.Small)()
			b := newBench(t)
			if err := b.read(b.envelope(), []byte(`{"schema":`+c.schema+`,"payload":`+c.payload+"}")); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%.300v", err)
			}
		})
	}
}

func TestMembersInAnotherOrderAreFoundInLinearTime(t *testing.T) {
	const fields, objects = 10_000, 24
	members := make([]string, fields)
	for i := range members {
		members[i] = fmt.Sprintf(`"f%d":%d`, fields+1-i, fields+1-i) // without the first field, and with an unknown one
	}
	body := "[" + list(objects, "{"+strings.Join(members, ",")+"}", ",") + "]"
	b := newBench(t)
	object := `{"type":"object","properties":{` + list(fields, `"f§":{"type":"integer"}`, ",") + "}}"
	plain, _ := b.register(jsonFormat, "", `{"type":"array","items":`+object+"}")
	other := newBench(t)
	union, _ := other.register(jsonFormat, "", `{"type":"array","items":{"oneOf":[{"type":"string"},`+object+"]}}")
	envelope := `{"schema":{"type":"array","items":{"type":"struct","fields":[` + list(fields, `{"field":"f§","type":"int32","optional":true}`, ",") + `]}},"payload":`
	for name, c := range map[string]struct {
		connect.Converter
		empty, data []byte
	}{
		"envelope":    {b.envelope(), []byte(envelope + "[]}"), []byte(envelope + body + "}")},
		"JSON Schema": {b.converter(jsonFormat, nil), message(plain, "[]"), message(plain, body)},
		"union":       {other.converter(jsonFormat, nil), message(union, "[]"), message(union, body)},
	} {
		t.Run(name, func(t *testing.T) {
			_, _, err := c.ToConnect(new(connect.Arena), "in", c.empty) // reads the schema
			testkit.Must(t, err)
			var v connect.Value
			testkit.BoundedWork(t, func() { _, v, err = c.ToConnect(new(connect.Arena), "in", c.data) })
			testkit.Must(t, err)
			st := v.Array()[objects-1].Struct()
			if name == "union" {
				st = st.Values[1].Struct()
			}
			for i, f := range st.Schema.Fields() {
				if got := st.Values[i]; got.IsNull() != (f.Name == "f1") || !got.IsNull() && fmt.Sprint("f", got.Int()) != f.Name {
					t.Fatalf("field %s is %d", f.Name, got.Int())
				}
			}
		})
	}
}

func TestLongDecimalsAreRefused(t *testing.T) {
	read := func(f formatCase, text, body string) (*connect.Schema, error) {
		b := newBench(t)
		id, _ := b.register(f, "", text)
		s, _, err := b.converter(f, nil).ToConnect(new(connect.Arena), "in", message(id, body))
		return s, err
	}
	field := func(b string) string { return string(binary.AppendUvarint([]byte{0x0a}, uint64(len(b)))) + b }
	for n, want := range map[int]string{budget.Decimal: "<nil>", budget.Decimal + 1: "a decimal of 65537 bytes"} {
		digits := strings.Repeat("a", n)
		_, err := read(protobufFormat, `syntax = "proto3"; import "confluent/type/decimal.proto"; message R {confluent.type.Decimal d = 1;}`, "\x00"+field(field(digits)))
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("Protobuf, %d bytes: %.300v", n, err)
		}
		s, err := read(avroFormat, `{"type":"record","name":"R","fields":[{"name":"d","default":"`+digits+
			`","type":{"type":"bytes","logicalType":"decimal","precision":5,"scale":2}}]}`, "\x02a")
		testkit.Must(t, err)
		if _, has := s.Fields()[0].Schema.Default(); has != (n == budget.Decimal) { // as any default that does not fit
			t.Errorf("an Avro default of %d bytes is kept: %t", n, has)
		}
	}
}
