// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"errors"
	"testing"

	"github.com/connectd/connectd/connect"
)

// Change events have the name of their table as a value. It is not secret, and errors are useless without it.
func TestTopicAndTableNamesAreNotHidden(t *testing.T) {
	text := connect.NewSchema(connect.TypeString).MustBuild()
	source := connect.NewStruct("io.debezium.connector.postgresql.Source").
		Field("schema", text).Field("table", text).Field("connector", text).MustBuild()
	row := connect.NewStruct("shop.public.orders.Value").Field("item", text).MustBuild()
	envelope := connect.NewStruct("shop.public.orders.Envelope").Field("source", source).Field("after", row).MustBuild()
	value := func(s *connect.Schema, v ...connect.Value) connect.Value {
		return connect.StructValue(&connect.Struct{Schema: s, Values: v})
	}
	r := connect.Record{Topic: "shop.public.orders", Value: value(envelope,
		value(source, connect.String("public"), connect.String("orders"), connect.String("postgresql")), value(row, connect.String("a secret")))}
	got := withoutContent(errors.New(`(table public.orders) io.debezium.connector.postgresql.Source refuses "a secret" of shop.public.orders`), &r, &origin{})
	if want := `(table public.orders) io.debezium.connector.postgresql.Source refuses "[hidden]" of shop.public.orders`; got != want {
		t.Errorf("the error is %s", got)
	}
}

// Names and literals are kept although they occur in the content, or have a part that is content.
func TestAdviceIsNotHidden(t *testing.T) {
	text := connect.NewSchema(connect.TypeString).MustBuild()
	of := func(name, value string) connect.Value {
		return connect.StructValue(&connect.Struct{Schema: connect.NewStruct(name).Field("a", text).MustBuild(), Values: []connect.Value{connect.String(value)}})
	}
	raw := &origin{rawValue: []byte("D\x00\x00@\x01Kt\x00\x05public")}
	for _, c := range []struct {
		r    connect.Record
		o    *origin
		kept string
	}{
		{connect.Record{Topic: "routed"}, raw, `the old row lacks key column "K": run ALTER TABLE "public"."t" REPLICA IDENTITY USING INDEX "t";`},
		{connect.Record{Topic: "shop.public.t"}, raw, `table "t" has no key`},
		{connect.Record{Topic: "routed", Key: of("shop.public.t.Key", "1"), Value: connect.String("shop")}, &origin{}, `schema shop.public.t.Key is incompatible`},
		{connect.Record{Value: of("my_shop.public.t.Value", "shop")}, &origin{}, `schema my_shop.public.t.Value is incompatible`},
		{connect.Record{Value: connect.String("shop")}, &origin{changed: &connect.Record{Topic: "shop.public.t"}}, `subject shop.public.t-value`},
		{connect.Record{Key: connect.String("false"), Value: connect.String(`[null,"17"]`)}, &origin{}, `{"type":["null","long"],"compatible":false}`},
	} {
		if got := withoutContent(errors.New(c.kept), &c.r, c.o); got != c.kept {
			t.Errorf("%s becomes %s", c.kept, got)
		}
	}
	r := connect.Record{Topic: "orders", Value: connect.String("all orders of Ann")}
	if got := withoutContent(errors.New("cannot parse all orders of Ann"), &r, &origin{}); got != "cannot parse [hidden]" {
		t.Errorf("content with a name in it becomes %s", got)
	}
}

// An error about a missing field has its name, which may occur elsewhere in the record.
func TestFieldNamesAreNotHidden(t *testing.T) {
	for _, c := range []struct{ raw, err, want string }{
		{`{"source": {"schema" : "private"}, "op": "c"}`, `requires "schema" and "payload", and has "private"`, `requires "schema" and "payload", and has "[hidden]"`},
		{`{"pin": "1", "hint": "pin"}`, `unexpected "pin"`, `unexpected "[hidden]"`}, // it is a value too
		{`card 4929:1234`, `unexpected "4929"`, `unexpected "[hidden]"`},
		{`{"schema":{"type":"int8"},"payload":4929123}`, `INT8: 4929123 is too much for orders-4929123`, `INT8: [hidden] is too much for orders-4929123`},
		{`{"my secret": 1}`, `unexpected "secret"`, `unexpected "[hidden]"`},
	} {
		if got := withoutContent(errors.New(c.err), &connect.Record{}, &origin{rawValue: []byte(c.raw)}); got != c.want {
			t.Errorf("the error about %s is %s, want %s", c.raw, got, c.want)
		}
	}
}
