// SPDX-License-Identifier: Apache-2.0

package avro

import (
	"bytes"
	"fmt"
	"math"
	"math/big"
	"math/bits"
	"testing"

	"github.com/hamba/avro/v2"
	"pgregory.net/rapid"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format/avro/avrodata"
	schema "github.com/connectd/connectd/internal/format/avro/avroschema"
	"github.com/connectd/connectd/internal/format/payload"
)

// drawer draws Avro schemas and values of what they are in Connect.
type drawer struct {
	t     *rapid.T
	names int
}

func (d *drawer) name() string {
	d.names++
	return fmt.Sprintf("N%d", d.names)
}

var scalarTexts = []string{
	`"boolean"`, `"int"`, `"long"`, `"float"`, `"double"`, `"bytes"`, `"string"`,
	`{"type":"int","connect.type":"int8"}`, `{"type":"int","connect.type":"int16"}`,
	`{"type":"int","logicalType":"date"}`, `{"type":"int","logicalType":"time-millis"}`, `{"type":"long","logicalType":"time-micros"}`,
	`{"type":"long","logicalType":"timestamp-millis"}`, `{"type":"long","logicalType":"timestamp-micros"}`,
	`{"type":"long","logicalType":"timestamp-nanos"}`, `{"type":"long","logicalType":"local-timestamp-millis"}`,
	`{"type":"long","logicalType":"local-timestamp-micros"}`, `{"type":"string","logicalType":"uuid"}`,
	`{"type":"bytes","logicalType":"decimal","precision":20,"scale":3}`,
}

func (d *drawer) options() avrodata.Options {
	o := avrodata.DefaultOptions()
	for _, flag := range []*bool{&o.ConnectMetaData, &o.Enhanced, &o.GeneralizedSumType, &o.DiscardTypeDocDefault} {
		*flag = rapid.Bool().Draw(d.t, "option")
	}
	return o
}

// schema draws the text of a schema that is no union.
func (d *drawer) schema(depth int) string {
	kinds := 4
	if depth > 0 {
		kinds = 7
	}
	switch rapid.IntRange(0, kinds).Draw(d.t, "kind") {
	case 0, 1:
		return rapid.SampledFrom(scalarTexts).Draw(d.t, "scalar")
	case 2:
		return fmt.Sprintf(`{"type":"enum","name":%q,"symbols":["A","B","C"]}`, d.name())
	case 3:
		return fmt.Sprintf(`{"type":"fixed","name":%q,"size":%d}`, d.name(), rapid.IntRange(0, 20).Draw(d.t, "size"))
	case 4:
		return fmt.Sprintf(`{"type":"fixed","name":%q,"size":9,"logicalType":"decimal","precision":18,"scale":2}`, d.name())
	case 5:
		return `{"type":"array","items":` + d.nullable(depth-1) + `}`
	case 6:
		return `{"type":"map","values":` + d.nullable(depth-1) + `}`
	}
	return d.record(depth - 1)
}

func (d *drawer) record(depth int) string {
	text := fmt.Sprintf(`{"type":"record","name":%q,"fields":[`, d.name())
	for i := range rapid.IntRange(0, 5).Draw(d.t, "fields") {
		if i > 0 {
			text += ","
		}
		text += fmt.Sprintf(`{"name":"f%d","type":%s}`, i, d.nullable(depth))
	}
	return text + "]}"
}

// nullable draws a schema that may be a union.
func (d *drawer) nullable(depth int) string {
	switch rapid.IntRange(0, 5).Draw(d.t, "union") {
	case 0:
		return `["null",` + d.schema(depth) + `]`
	case 1:
		return `[` + d.schema(depth) + `,"null"]`
	case 2:
		return `["int",` + d.record(depth-1) + `,"null","string",` + d.record(depth-1) + `]`
	}
	return d.schema(depth)
}

func (d *drawer) value(s *connect.Schema) connect.Value {
	if s.Optional() && rapid.IntRange(0, 3).Draw(d.t, "null") == 0 {
		return connect.Null()
	}
	return d.some(s)
}

// some draws a value that is not null.
func (d *drawer) some(s *connect.Schema) connect.Value {
	switch s.Type() {
	case connect.TypeArray:
		list := make([]connect.Value, rapid.IntRange(0, 4).Draw(d.t, "length"))
		for i := range list {
			list[i] = d.value(s.Elem())
		}
		return connect.Array(list)
	case connect.TypeMap: // one entry: other libraries do not keep the order
		entries := make([]connect.MapEntry, rapid.IntRange(0, 1).Draw(d.t, "entries"))
		for i := range entries {
			entries[i] = connect.MapEntry{Key: connect.String(rapid.String().Draw(d.t, "key")), Value: d.value(s.Elem())}
		}
		return connect.Map(entries)
	case connect.TypeStruct:
		return d.structOf(s)
	}
	return d.scalar(s)
}

func (d *drawer) structOf(s *connect.Schema) connect.Value {
	values := make([]connect.Value, len(s.Fields()))
	if avrodata.IsUnion(s) {
		i := rapid.IntRange(0, len(values)-1).Draw(d.t, "branch")
		values[i] = d.some(s.Fields()[i].Schema)
		return strct(s, values...)
	}
	for i := range values {
		values[i] = d.value(s.Fields()[i].Schema)
	}
	return strct(s, values...)
}

func (d *drawer) scalar(s *connect.Schema) connect.Value {
	switch connect.KindOf(s) {
	case connect.KindBool:
		return connect.Bool(rapid.Bool().Draw(d.t, "bool"))
	case connect.KindFloat32:
		return connect.Float32(rapid.Float32().Draw(d.t, "float"))
	case connect.KindFloat64:
		return connect.Float64(rapid.Float64().Draw(d.t, "double"))
	case connect.KindString:
		if _, enum := avrodata.EnumName(s); enum {
			return connect.String(rapid.SampledFrom([]string{"A", "B", "C"}).Draw(d.t, "symbol"))
		}
		return connect.String(rapid.String().Draw(d.t, "string"))
	case connect.KindBytes:
		return connect.Bytes(d.bytes(s))
	case connect.KindDecimal:
		_, scale, _ := avrodata.DecimalParams(s)
		unscaled := rapid.Int64Range(-1e17, 1e17).Draw(d.t, "unscaled")
		if unscaled < 0 && bits.OnesCount64(uint64(-unscaled)) == 1 {
			unscaled++ // the library spends a byte too many on -128, -32768, …
		}
		return connect.DecimalValue(&connect.Decimal{Unscaled: big.NewInt(unscaled), Scale: int32(scale)})
	}
	ranges := map[connect.Kind]int64{connect.KindInt8: math.MaxInt8, connect.KindInt16: math.MaxInt16, connect.KindInt32: math.MaxInt32,
		connect.KindInt64: 1 << 50, connect.KindTimestamp: 1 << 45, connect.KindTime: 86_399_999, connect.KindDate: 100_000}
	most := ranges[connect.KindOf(s)]
	least := -most
	if logical, _ := s.Param("avro.logicalType"); connect.KindOf(s) == connect.KindTime || logical == "time-micros" {
		least = 0
	}
	return payload.Integer(connect.KindOf(s), rapid.Int64Range(least, most).Draw(d.t, "number"))
}

func (d *drawer) bytes(s *connect.Schema) []byte {
	most := 20
	least := 0
	if size, ok := s.Param("connect.fixed.size"); ok {
		if _, err := fmt.Sscan(size, &most); err != nil {
			d.t.Fatal(err)
		}
		least = most
	}
	return rapid.SliceOfN(rapid.Byte(), least, most).Draw(d.t, "bytes")
}

// oneBlock is the library with arrays and maps in one block, as Avro's Java encoder writes
// them. What it is compared with here, it does not check for bounds.
var oneBlock = avro.Config{DisableBlockSizeHeader: true, BlockLength: math.MaxInt32}.Freeze()

// TestAnyValueReturnsAsItWas writes values, reads them back, and compares the bytes
// with what the library makes of the same data.
func TestAnyValueReturnsAsItWas(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d := &drawer{t: t}
		o := d.options()
		text := d.record(3)
		a, err := schema.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		s, err := o.ToConnect(a, 0)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		v := d.value(s)
		step, err := compileEncoder(o, s, a)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		data, err := step.encode(nil, v)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		back, err := readWith(o, a, a, data)
		if err != nil || !connect.Equal(back, v) {
			t.Fatalf("%s: %x came back as something else, %v", text, data, err)
		}
		compareWithLibrary(t, text, data)
	})
}

func readWith(o avrodata.Options, w, r *schema.Schema, data []byte) (connect.Value, error) {
	to, err := o.ToConnect(r, 0)
	if err != nil {
		return connect.Null(), err
	}
	plan, err := compileDecoder(o, w, r, to)
	if err != nil {
		return connect.Null(), err
	}
	limits := Limits{}.withDefaults()
	var c cursor
	c.reset(new(connect.Arena), data, &limits)
	var v connect.Value
	if err = plan.root.decode(&c, &v); err == nil && c.left() > 0 {
		err = c.fail("%d bytes are left over", c.left())
	}
	return v, err
}

func compareWithLibrary(t *rapid.T, text string, data []byte) {
	a, err := avro.ParseWithCache(text, "", &avro.SchemaCache{})
	if err != nil {
		t.Fatalf("the library refuses %s: %v", text, err)
	}
	var generic any
	if err := oneBlock.Unmarshal(a, data, &generic); err != nil {
		t.Fatalf("the library cannot read %x of %s: %v", data, text, err)
	}
	again, err := oneBlock.Marshal(a, generic)
	if err != nil || !bytes.Equal(again, data) {
		t.Fatalf("the library writes %x of %s as %x, %v", data, text, again, err)
	}
}

// TestAnyConnectSchemaHasAPlan goes from Connect schemas to Avro and back, as a source
// and a sink together do.
func TestAnyConnectSchemaHasAPlan(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d := &drawer{t: t}
		o := d.options()
		o.ConnectMetaData = true // without it an int8 comes back as an int
		a, err := schema.Parse(d.record(3))
		if err != nil {
			t.Fatal(err)
		}
		s, err := o.ToConnect(a, 0)
		if err != nil {
			t.Fatal(err)
		}
		v := d.value(s)
		own, err := o.FromConnect(s)
		if err != nil {
			t.Fatalf("%s: %v", a, err)
		}
		step, err := compileEncoder(o, s, own)
		if err != nil {
			t.Fatalf("%s: %v", own, err)
		}
		data, err := step.encode(nil, v)
		if err != nil {
			t.Fatalf("%s: %v", own, err)
		}
		back, err := readWith(o, own, own, data)
		if err != nil || !connect.Equal(unlike(back), unlike(v)) {
			t.Fatalf("%s: %x came back as something else, %v", own, data, err)
		}
		if !o.Enhanced && !o.GeneralizedSumType {
			return // enums have become strings
		}
		if _, err := readWith(o, own, a, data); err != nil {
			t.Fatalf("%s cannot be read as %s, which it was made of: %v", own, a, err)
		}
	})
}
