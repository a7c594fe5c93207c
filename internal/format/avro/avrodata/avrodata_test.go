// SPDX-License-Identifier: Apache-2.0

package avrodata

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hamba/avro/v2"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/internal/format"
	schema "github.com/connectd/connectd/internal/format/avro/avroschema"
)

var update = flag.Bool("update", false, "rewrite the golden files")

func optional(t connect.Type) *connect.Builder { return connect.NewSchema(t).Optional() }

func must(t *testing.T, s *connect.Schema, err error) *connect.Schema {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// TestSchemaTexts has the texts that the Confluent converter registers: the cases of tables are
// known from the wild, attribute by attribute.
func TestSchemaTexts(t *testing.T) {
	struct1 := func(s *connect.Schema) *connect.Schema {
		return connect.NewStruct("a.b.C").Field("f", s).MustBuild()
	}
	field := func(text string) string {
		return `{"type":"record","name":"C","namespace":"a.b","fields":[{"name":"f",` + text + `}],"connect.name":"a.b.C"}`
	}
	for _, c := range []struct {
		name string
		in   *connect.Schema
		want string
	}{
		{"int32", connect.Int32Schema, `"int"`},
		{"int16 keeps its type", connect.Int16Schema, `{"type":"int","connect.type":"int16"}`},
		{"int8 keeps its type", connect.OptionalInt8Schema, `["null",{"type":"int","connect.type":"int8"}]`},
		{"optional without default", struct1(connect.OptionalStringSchema), field(`"type":["null","string"],"default":null`)},
		{"optional with default", struct1(optional(connect.TypeInt32).Default(connect.Int32(7)).MustBuild()), field(`"type":[{"type":"int","connect.default":7},"null"],"default":7`)},
		{"required with default", struct1(connect.NewSchema(connect.TypeInt32).Default(connect.Int32(0)).MustBuild()), field(`"type":{"type":"int","connect.default":0},"default":0`)},
		{"default of a double", struct1(connect.NewSchema(connect.TypeFloat64).Default(connect.Float64(1e10)).MustBuild()), field(`"type":{"type":"double","connect.default":1.0E10},"default":1.0E10`)},
		{"default of bytes", struct1(connect.NewSchema(connect.TypeBytes).Default(connect.Bytes([]byte{1, 0xe9})).MustBuild()), field(`"type":{"type":"bytes","connect.default":"\u0001é"},"default":"\u0001é"`)},
		{"decimal", connect.DecimalSchema(2).MustBuild(), `{"type":"bytes","scale":2,"precision":64,"connect.version":1,"connect.parameters":{"scale":"2"},"connect.name":"org.apache.kafka.connect.data.Decimal","logicalType":"decimal"}`},
		{"decimal with precision", connect.DecimalSchema(2).Param("connect.decimal.precision", "10").MustBuild(), `{"type":"bytes","scale":2,"precision":10,"connect.version":1,"connect.parameters":{"scale":"2","connect.decimal.precision":"10"},"connect.name":"org.apache.kafka.connect.data.Decimal","logicalType":"decimal"}`},
		{"date", connect.DateSchema, `{"type":"int","connect.version":1,"connect.name":"org.apache.kafka.connect.data.Date","logicalType":"date"}`},
		{"time", connect.TimeSchema, `{"type":"int","connect.version":1,"connect.name":"org.apache.kafka.connect.data.Time","logicalType":"time-millis"}`},
		{"timestamp", connect.TimestampSchema, `{"type":"long","connect.version":1,"connect.name":"org.apache.kafka.connect.data.Timestamp","logicalType":"timestamp-millis"}`},
		{"semantic type", struct1(optional(connect.TypeString).Name("io.debezium.data.Enum").Version(1).Param("allowed", "a,b").Default(connect.String("a")).MustBuild()),
			field(`"type":[{"type":"string","connect.version":1,"connect.parameters":{"allowed":"a,b"},"connect.default":"a","connect.name":"io.debezium.data.Enum"},"null"],"default":"a"`)},
		{"array of optional", connect.NewArray(connect.OptionalInt64Schema).MustBuild(), `{"type":"array","items":["null","long"]}`},
		{"map with string keys", connect.NewMap(connect.StringSchema, connect.OptionalStringSchema).MustBuild(), `{"type":"map","values":["null","string"]}`},
		{"map with other keys", connect.NewMap(connect.Int16Schema, connect.Float64Schema).MustBuild(),
			`{"type":"array","items":{"type":"record","name":"MapEntry","namespace":"io.confluent.connect.avro","fields":[{"name":"key","type":{"type":"int","connect.type":"int16"}},{"name":"value","type":"double"}]}}`},
		{"struct without a name", connect.NewStruct("").Field("a", connect.Int64Schema).Field("b", connect.NewStruct("").Field("c", connect.BytesSchema).MustBuild()).MustBuild(),
			`{"type":"record","name":"ConnectDefault","namespace":"io.confluent.connect.avro","fields":[{"name":"a","type":"long"},{"name":"b","type":{"type":"record","name":"ConnectDefault2","fields":[{"name":"c","type":"bytes"}]}}]}`},
		{"doc", connect.NewSchema(connect.TypeInt32).Doc("how many").MustBuild(), `{"type":"int","connect.doc":"how many"}`},
	} {
		t.Run(c.name, func(t *testing.T) {
			a, err := DefaultOptions().FromConnect(c.in)
			if err != nil {
				t.Fatal(err)
			}
			if a.String() != c.want {
				t.Errorf("got  %s\nwant %s", a, c.want)
			}
			back, err := DefaultOptions().ToConnect(a, 0)
			if !must(t, back, err).Equal(c.in) {
				t.Errorf("%s did not come back the same", c.in)
			}
		})
	}
}

func TestASecondUseOfAStructIsItsName(t *testing.T) {
	value := connect.NewStruct("p.t.Value").Field("id", connect.Int32Schema)
	row := value.Optional().MustBuild()
	envelope := connect.NewStruct("p.t.Envelope").Version(2).Field("before", row).Field("after", row).MustBuild()
	a, err := DefaultOptions().FromConnect(envelope)
	if err != nil {
		t.Fatal(err)
	}
	want := `{"type":"record","name":"Envelope","namespace":"p.t","fields":[{"name":"before","type":["null",{"type":"record","name":"Value","fields":[{"name":"id","type":"int"}],"connect.name":"p.t.Value"}],"default":null},{"name":"after","type":["null","Value"],"default":null}],"connect.version":2,"connect.name":"p.t.Envelope"}`
	if a.String() != want {
		t.Errorf("got  %s\nwant %s", a, want)
	}
}

// TestDefaultsOfStructs: each field has a default of its own, though they share a record, and a
// new field of a struct can be read from what was written before.
func TestDefaultsOfStructs(t *testing.T) {
	amount := connect.NewStruct("Amount").Field("scale", connect.Int32Schema).Field("value", connect.BytesSchema)
	plain := amount.MustBuild()
	zero := connect.StructValue(&connect.Struct{Schema: plain, Values: []connect.Value{connect.Int32(0), connect.Bytes([]byte{0})}})
	withZero := connect.Like(plain, false).Default(zero).MustBuild()
	row := func(fields ...*connect.Schema) *schema.Schema {
		t.Helper()
		b := connect.NewStruct("Row")
		for i, f := range fields {
			b.Field(string(rune('a'+i)), f)
		}
		a, err := DefaultOptions().FromConnect(b.MustBuild())
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	before, after := row(plain), row(plain, withZero)
	if found, err := schema.CanRead(after, before); err != nil || len(found) > 0 {
		t.Errorf("%s cannot read %s: %v, %v", after, before, found, err)
	}
	back, err := DefaultOptions().ToConnect(after, 0)
	if err != nil {
		t.Fatal(err)
	}
	if v, ok := back.Field("b").Schema.Default(); !ok || v.Struct().Values[1].Len() != 1 {
		t.Errorf("the schema that is read has the default %v", v)
	}
}

func TestFromConnectRefuses(t *testing.T) {
	other := connect.NewStruct("a.A").Field("x", connect.Int64Schema).MustBuild()
	same := connect.NewStruct("a.A").Field("x", connect.Int32Schema).MustBuild()
	for _, c := range []struct {
		name string
		in   *connect.Schema
		want string
	}{
		{"a field name that Avro does not allow", connect.NewStruct("a.A").Field("x-y", connect.Int32Schema).MustBuild(), "scrub.invalid.names=true"},
		{"one name for two structs", connect.NewStruct("a.B").Field("o", other).Field("s", same).MustBuild(), "two different structs"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if a, err := DefaultOptions().FromConnect(c.in); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, %v", a, err)
			}
		})
	}
}

// A hint names the settings that help, and no others.
func TestHintsFitTheirCause(t *testing.T) {
	union := func(a, b *connect.Schema) *connect.Schema {
		return connect.NewStruct(unionName).Field("a", a).Field("b", b).MustBuild()
	}
	enum := connect.NewSchema(connect.TypeString).Param(enumParam, "Color").Param(enumParam+".RED", "RED").MustBuild()
	for _, c := range []struct {
		name             string
		in               *connect.Schema
		enhanced, scrubs bool
	}{
		{"a text and an enum", union(connect.StringSchema, enum), true, false},
		{"an invalid name", connect.NewStruct("A").Field("x-y", connect.Int32Schema).MustBuild(), false, true},
		{"both", connect.NewStruct("A").Field("x-y", union(connect.StringSchema, enum)).MustBuild(), true, true},
		{"two texts", union(connect.StringSchema, connect.StringSchema), false, false},
	} {
		_, err := DefaultOptions().FromConnect(c.in)
		if err == nil {
			t.Errorf("%s: no error", c.name)
			continue
		}
		if strings.Contains(err.Error(), KeyEnhanced+"=true") != c.enhanced || strings.Contains(err.Error(), KeyScrub+"=true") != c.scrubs {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestScrubbedNames(t *testing.T) {
	o := DefaultOptions()
	o.ScrubInvalidNames = true
	for in, want := range map[string]string{"plain_1": "plain_1", "x-y z.*": "x_y_z__", "1st": "x1st", "a$b": "a_24b", "é": "_C3_A9", "": ""} {
		if got := o.FieldName(in); got != want {
			t.Errorf("%q became %q, not %q", in, got, want)
		}
	}
	a, err := o.FromConnect(connect.NewStruct("my-prefix.t able.Value").Field("1st", connect.Int32Schema).MustBuild())
	if err != nil {
		t.Fatal(err)
	}
	if want := `{"type":"record","name":"Value","namespace":"my_prefix.t_able","fields":[{"name":"x1st","type":"int"}],"connect.name":"my-prefix.t able.Value"}`; a.String() != want {
		t.Errorf("got  %s\nwant %s", a, want)
	}
}

// TestAvroTextsComeBack reads what others registered and writes the same text again.
func TestAvroTextsComeBack(t *testing.T) {
	o := DefaultOptions()
	o.Enhanced = true
	for _, text := range []string{
		`{"type":"record","name":"Sale","namespace":"shop","doc":"one sale","fields":[{"name":"location","type":"string","doc":"where"},{"name":"quantity","type":"int"},{"name":"delivery_id","type":"int","default":0}],"connect.name":"shop.Sale"}`,
		`{"type":"record","name":"L","fields":[{"name":"a","type":{"type":"long","logicalType":"timestamp-micros"}},{"name":"b","type":["null",{"type":"string","logicalType":"uuid"}],"default":null},{"name":"c","type":{"type":"long","logicalType":"local-timestamp-nanos"}}],"connect.name":"L"}`,
		`{"type":"record","name":"U","fields":[{"name":"u","type":["null","string","long",{"type":"record","name":"In","fields":[{"name":"x","type":"double"}],"connect.name":"In"}],"default":null}],"connect.name":"U"}`,
	} {
		a, err := schema.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		s, err := o.ToConnect(a, 0)
		if err != nil {
			t.Fatal(err)
		}
		back, err := o.FromConnect(s)
		if err != nil {
			t.Fatal(err)
		}
		if got := withoutParameters(back).String(); got != text {
			t.Errorf("got  %s\nwant %s", got, text)
		}
	}
}

// withoutParameters drops what the Confluent converter adds on the way back: docs as parameters.
func withoutParameters(a *schema.Schema) *schema.Schema {
	walk(a, func(s *schema.Schema) {
		var props []schema.Prop
		for _, p := range s.Props {
			if p.Name != "connect.parameters" {
				props = append(props, p)
			}
		}
		s.Props = props
	})
	return a
}

func TestToConnectRefuses(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"null alone", `"null"`, "null outside a union"},
		{"a schema that contains itself", `{"type":"record","name":"N","fields":[{"name":"next","type":["null","N"]}]}`, "contains itself"},
		{"a connect.type that is none", `{"type":"int","connect.type":"int64"}`, "connect.type"},
		{"a version that is no number", `{"type":"int","connect.version":"x"}`, "Invalid Connect version"},
		{"parameters that are no object", `{"type":"int","connect.parameters":[]}`, "Expected JSON object"},
	} {
		t.Run(c.name, func(t *testing.T) {
			a, err := schema.Parse(c.text)
			if err != nil {
				t.Fatal(err)
			}
			if s, err := DefaultOptions().ToConnect(a, 0); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, %v", s, err)
			}
		})
	}
}

func TestEnumsAndFixed(t *testing.T) {
	text := `{"type":"record","name":"R","namespace":"n","fields":[{"name":"e","type":{"type":"enum","name":"Colour","symbols":["RED","BLUE"],"default":"RED"}},{"name":"f","type":{"type":"fixed","name":"Four","size":4}},{"name":"d","type":{"type":"fixed","name":"Money","size":8,"logicalType":"decimal","precision":10,"scale":2}}]}`
	a, err := schema.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	o := DefaultOptions()
	s, err := o.ToConnect(a, 3)
	if err != nil {
		t.Fatal(err)
	}
	if v, _ := s.Version(); v != 3 || s.Name() != "n.R" {
		t.Errorf("got %s version %d", s, v)
	}
	if e := s.Field("e").Schema; e.Type() != connect.TypeString || e.Name() != "n.Colour" {
		t.Errorf("the enum became %v %q", e.Type(), e.Name())
	}
	if d := s.Field("d").Schema; connect.KindOf(d) != connect.KindDecimal {
		t.Errorf("the decimal became %s", d)
	}
	o.Enhanced = true
	back, err := o.FromConnect(s)
	if err != nil {
		t.Fatal(err)
	}
	for i := range a.Fields {
		got, want := back.Fields[i].Schema, a.Fields[i].Schema
		if got.Type != want.Type || got.FullName() != want.FullName() || got.Size != want.Size || strings.Join(got.Symbols, ",") != strings.Join(want.Symbols, ",") {
			t.Errorf("field %s came back as %s", a.Fields[i].Name, got)
		}
	}
}

// TestRecordedSchemas makes the Avro text of every schema that Debezium 3.7 wrote in
// the recorded runs; each must be one that hamba reads, come back without loss, and
// not change from one build to the next.
func TestRecordedSchemas(t *testing.T) {
	lines, err := os.ReadFile(filepath.Join("testdata", "recorded_schemas.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	o := DefaultOptions()
	o.ScrubInvalidNames = true
	for line := range strings.Lines(string(lines)) {
		s := parseConnectSchema(t, strings.TrimSpace(line))
		a, err := o.FromConnect(s)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := avro.ParseWithCache(a.String(), "", &avro.SchemaCache{}); err != nil {
			t.Errorf("hamba refuses %s: %v", a, err)
		}
		again, err := schema.Parse(a.String())
		if err != nil || again.String() != a.String() {
			t.Errorf("the text changes by reading it: %v", err)
		}
		back, err := o.ToConnect(again, 0)
		if err != nil {
			t.Fatal(err)
		}
		if !back.Equal(s) && !strings.ContainsAny(line, "$-") {
			t.Errorf("%s did not come back the same", s)
		}
		out.WriteString(a.String() + "\n")
	}
	connecttest.Golden(t, filepath.Join("testdata", "recorded_schemas.avsc"), out.String(), *update)
}

// parseConnectSchema reads a schema as the JSON converter writes it.
func parseConnectSchema(t *testing.T, text string) *connect.Schema {
	t.Helper()
	plugins := format.Plugins()
	for i := range plugins {
		if !plugins[i].Matches(connect.KindConverter, "JsonConverter") {
			continue
		}
		c, bad := plugins[i].Config.Parse(map[string]string{"schemas.enable": "true"})
		if bad.OrNil() != nil {
			t.Fatal(bad)
		}
		converter, err := plugins[i].New(connect.ConverterContext{Config: c})
		if err != nil {
			t.Fatal(err)
		}
		var arena connect.Arena
		s, _, err := converter.ToConnect(&arena, "t", []byte(`{"schema":{"type":"struct","optional":true,"fields":[{"field":"s","optional":true,"type":"array","items":`+text+`}]},"payload":{"s":null}}`))
		if err != nil {
			t.Fatal(err)
		}
		return s.Field("s").Schema.Elem()
	}
	t.Fatal("no JSON converter")
	return nil
}

// walk visits all parts of a schema that does not contain itself.
func walk(s *schema.Schema, visit func(*schema.Schema)) {
	if s == nil {
		return
	}
	visit(s)
	walk(s.Elem, visit)
	for _, b := range s.Union {
		walk(b, visit)
	}
	for _, f := range s.Fields {
		walk(f.Schema, visit)
	}
}
