// SPDX-License-Identifier: Apache-2.0

package cartjoin

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/internal/testkit"
)

var update = flag.Bool("update", false, "write golden files")

func newTransform(t testing.TB, props map[string]string) connect.Transform {
	t.Helper()
	return connecttest.Configure(t, Plugin(), props)()
}

func record(v connect.Value) connect.Record {
	return connect.Record{Topic: "carts", Partition: 3, Timestamp: 17, Value: v}
}

// recorded returns the rows that Bytewax has written in one run of the recording, as JSON.
func recorded(t *testing.T, run string) []string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("testdata", "cart_join.expected"))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, found := strings.Cut(string(b), "## "+run+"\n")
	if !found {
		t.Fatalf("no run %q in the recording", run)
	}
	var rows []string
	for _, line := range strings.Split(rest, "\n") {
		if !strings.HasPrefix(line, "{") {
			break
		}
		rows = append(rows, connecttest.Text(connecttest.Parse(t, strings.ReplaceAll(line, "'", `"`))))
	}
	return rows
}

func TestMatchesBytewax(t *testing.T) {
	lines, err := os.ReadFile(filepath.Join("testdata", "cart-join.json"))
	if err != nil {
		t.Fatal(err)
	}
	step := connecttest.NewStep(newTransform(t, nil))
	var got []string
	for _, line := range strings.Split(strings.TrimSpace(string(lines)), "\n") {
		if line == "FAIL HERE" { // the source fails here, and the task restarts with a new instance
			step.Restart(newTransform(t, nil))
			continue
		}
		out, err := step.Apply(record(connecttest.Parse(t, line)))
		if err != nil || len(out) != 1 {
			t.Fatalf("%s: %d outputs, %v", line, len(out), err)
		}
		if user, _ := out[0].Value.Get("user_id"); !connect.Equal(out[0].Key, user) {
			t.Errorf("%s: the key is %s", line, connecttest.Text(out[0].Key))
		}
		if out[0].Partition != connect.NoPartition || out[0].Timestamp != 17 || out[0].Topic != "carts" {
			t.Errorf("%s: the output goes to %s-%d at %d", line, out[0].Topic, out[0].Partition, out[0].Timestamp)
		}
		got = append(got, connecttest.Text(out[0].Value))
	}
	want := append(recorded(t, "seed flow, batch_size=1, snapshot interval 0 s: run 1 (bad line raises)"),
		recorded(t, "same: resume with the fixed function")...)
	if len(want) != 7 {
		t.Fatalf("recording has %d rows", len(want))
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func order(user string, id any) string   { return eventText("order", user, id) }
func payment(user string, id any) string { return eventText("payment", user, id) }

func eventText(typ, user string, id any) string {
	if s, ok := id.(string); ok {
		id = fmt.Sprintf("%q", s)
	}
	return fmt.Sprintf(`{"user_id":%q,"type":%q,"order_id":%v}`, user, typ, id)
}

func TestCart(t *testing.T) {
	keep := map[string]string{"payment.before.order": "keep"}
	cases := []struct {
		name  string
		props map[string]string
		in    []string
		want  []string // "paid unpaid" after each event
	}{
		{"a payment before its order is ignored", nil, []string{payment("a", 1), order("a", 1), payment("a", 1)}, []string{"[] []", "[] [1]", "[1] []"}},
		{"a payment before its order is kept", keep, []string{payment("a", 1), order("a", 2), order("a", 1)}, []string{"[] []", "[] [2]", "[1] [2]"}},
		{"a kept payment twice", keep, []string{payment("a", 1), payment("a", 1), order("a", 1), order("a", 1), payment("a", 1)}, []string{"[] []", "[] []", "[1] []", "[1] []", "[1] []"}},
		{"a payment twice", nil, []string{order("a", 1), payment("a", 1), payment("a", 1)}, []string{"[] [1]", "[1] []", "[1] []"}},
		{"an order twice", nil, []string{order("a", 1), order("a", 1)}, []string{"[] [1]", "[] [1]"}},
		{"an order again after its payment", nil, []string{order("a", 1), payment("a", 1), order("a", 1)}, []string{"[] [1]", "[1] []", "[1] []"}},
		{"payments from the middle", nil, []string{order("a", 1), order("a", 2), order("a", 3), payment("a", 2), payment("a", 3), payment("a", 1)},
			[]string{"[] [1]", "[] [1,2]", "[] [1,2,3]", "[2] [1,3]", "[2,3] [1]", "[2,3,1] []"}},
		{"ids of several kinds", nil, []string{order("a", "1"), order("a", 1), order("a", 1.5), payment("a", "1"), payment("a", 1.5)},
			[]string{`[] ["1"]`, `[] ["1",1]`, `[] ["1",1,1.5]`, `["1"] [1,1.5]`, `["1",1.5] [1]`}},
		{"large and negative ids", nil, []string{order("a", int64(1)<<62), order("a", -1), payment("a", int64(1)<<62)},
			[]string{"[] [4611686018427387904]", "[] [4611686018427387904,-1]", "[4611686018427387904] [-1]"}},
		{"users that are text and number are two", nil, []string{order("1", 1), `{"user_id":1,"type":"order","order_id":2}`, order("1", 3)},
			[]string{"[] [1]", "[] [2]", "[] [1,3]"}},
		{"an empty user is a user", nil, []string{order("", 1)}, []string{"[] [1]"}},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			step := connecttest.NewStep(newTransform(t, c.props))
			for i, in := range c.in {
				out, err := step.Apply(record(connecttest.Parse(t, in)))
				if err != nil || len(out) != 1 {
					t.Fatalf("%s: %d outputs, %v", in, len(out), err)
				}
				paid, _ := out[0].Value.Get("paid_order_ids")
				unpaid, _ := out[0].Value.Get("unpaid_order_ids")
				if got := connecttest.Text(paid) + " " + connecttest.Text(unpaid); got != c.want[i] {
					t.Errorf("after %s: %s, want %s", in, got, c.want[i])
				}
			}
		})
	}
}

func TestIgnoredEventsAreCounted(t *testing.T) {
	step := connecttest.NewStep(newTransform(t, nil))
	for _, in := range []string{payment("a", 1), order("a", 1), order("a", 1), payment("a", 1), payment("a", 1)} {
		if _, err := step.Apply(record(connecttest.Parse(t, in))); err != nil {
			t.Fatal(err)
		}
	}
	b, _ := step.State.Get([]byte(step.State.Keys()[0]))
	c, err := parse(b)
	if err != nil || c.ignored != 3 {
		t.Errorf("ignored %d, want 3 (%v)", c.ignored, err)
	}
}

func TestInvalidEvents(t *testing.T) {
	cases := []struct{ name, in, field, text string }{
		{"no user", `{"type":"order","order_id":1}`, "user_id", "field user_id: missing"},
		{"no type", `{"user_id":"a","order_id":1}`, "type", "field type: missing"},
		{"no id", `{"user_id":"a","type":"order"}`, "order_id", "field order_id: missing"},
		{"null user", `{"user_id":null,"type":"order","order_id":1}`, "user_id", "unexpected null"},
		{"null type", `{"user_id":"a","type":null,"order_id":1}`, "type", `unexpected null, want "order" or "payment"`},
		{"null id", `{"user_id":"a","type":"order","order_id":null}`, "order_id", "unexpected null"},
		{"unknown type", `{"user_id":"a","type":"refund","order_id":1}`, "type", `unexpected event type "refund", want "order" or "payment"`},
		{"type of another kind", `{"user_id":"a","type":1,"order_id":1}`, "type", "unexpected int64"},
		{"composite user", `{"user_id":["a"],"type":"order","order_id":1}`, "user_id", "unexpected array, want a string or number"},
		{"boolean id", `{"user_id":"a","type":"order","order_id":true}`, "order_id", "unexpected boolean"},
		{"text", `"FAIL HERE"`, "", "value is string, not a map or struct"},
		{"tombstone", `null`, "", "value is null"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			step := connecttest.NewStep(newTransform(t, nil))
			out, err := step.Apply(record(connecttest.Parse(t, c.in)))
			var data *connect.DataError
			if !errors.As(err, &data) || len(out) != 0 {
				t.Fatalf("%d outputs, error %v", len(out), err)
			}
			if data.Field != c.field || !strings.Contains(err.Error(), c.text) || !strings.HasPrefix(err.Error(), "join cart: ") {
				t.Errorf("field %q, text %q", data.Field, err)
			}
			if len(step.State.Keys()) != 0 {
				t.Error("invalid event has modified the state")
			}
		})
	}
}

func TestCustomFieldNames(t *testing.T) {
	step := connecttest.NewStep(newTransform(t, map[string]string{
		"key.field": "customer", "type.field": "op", "id.field": "cart", "order.type": "O", "payment.type": "P",
	}))
	var got string
	for _, in := range []string{`{"op":"O","customer":7,"cart":"x"}`, `{"op":"P","customer":7,"cart":"x"}`} {
		out, err := step.Apply(record(connecttest.Parse(t, in)))
		if err != nil {
			t.Fatal(err)
		}
		got = connecttest.Text(out[0].Value)
	}
	if want := `{"customer":7,"paid_carts":["x"],"unpaid_carts":[]}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestInvalidConfig(t *testing.T) {
	cases := []struct {
		name  string
		props map[string]string
		want  string
	}{
		{"types are equal", map[string]string{"payment.type": "order"}, "Invalid value order for configuration payment.type: must differ from order.type"},
		{"fields are equal", map[string]string{"id.field": "type"}, "Invalid value type for configuration id.field: must differ from type.field"},
		{"two owners", map[string]string{"key.field": "a", "group.by": "b"}, "Invalid value a for configuration key.field: is an older name for group.by, and both are set (remove key.field)"},
		{"owner and id are equal", map[string]string{"group.by": "value.order_id"}, "Invalid value order_id for configuration id.field: must differ from group.by"},
		{"no field", map[string]string{"key.field": ""}, "Invalid value  for configuration key.field: String must be non-empty"},
		{"unknown policy", map[string]string{"payment.before.order": "kept"}, "did you mean keep?"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			p := Plugin()
			conf, errs := p.Config.Parse(c.props)
			errs = append(errs, p.Validate(conf)...)
			if !strings.Contains(errs.Error(), c.want) {
				t.Errorf("got %q, want %q", errs, c.want)
			}
		})
	}
}

func TestStructsKeepTheirSchema(t *testing.T) {
	in := connect.NewStruct("Event").Field("user_id", connect.StringSchema).Field("type", connect.StringSchema).Field("order_id", connect.Int32Schema).MustBuild()
	step := connecttest.NewStep(newTransform(t, nil))
	var got connect.Record
	for _, typ := range []string{"order", "payment"} {
		st := &connect.Struct{Schema: in, Values: []connect.Value{connect.String("a"), connect.String(typ), connect.Int32(5)}}
		r := record(connect.StructValue(st))
		r.ValueSchema = in
		out, err := step.Apply(r)
		if err != nil {
			t.Fatal(err)
		}
		got = out[0]
	}
	if err := connect.Check(got.ValueSchema, got.Value); err != nil {
		t.Error(err)
	}
	if got.KeySchema != connect.StringSchema || got.ValueSchema.Name() != schemaName {
		t.Errorf("schemas %s and %s", got.KeySchema, got.ValueSchema)
	}
	if text := connecttest.Text(got.Value); text != `{"user_id":"a","paid_order_ids":[5],"unpaid_order_ids":[]}` {
		t.Error(text)
	}
}

func TestAcceptance(t *testing.T) {
	var input []connect.Record
	for i := range 60 {
		user, id := fmt.Sprintf("u%d", i%3), fmt.Sprintf("o%d", i*7%20)
		text := order(user, id)
		if i%4 == 3 {
			text = payment(user, fmt.Sprintf("o%d", (i-3)*7%20))
		}
		if i%9 == 5 {
			text = `{"user_id":"u1","type":"refund"}`
		}
		input = append(input, record(connecttest.Parse(t, text)))
	}
	for _, policy := range []string{ignorePayment, keepPayment} {
		t.Run(policy, func(t *testing.T) {
			connecttest.Transform(t, connecttest.TransformCase{
				New:   func() connect.Transform { return newTransform(t, map[string]string{"payment.before.order": policy}) },
				Input: input,
			})
		})
	}
}

// TestGoldenState pins the encoding of carts, which must stay compatible.
func TestGoldenState(t *testing.T) {
	step := connecttest.NewStep(newTransform(t, map[string]string{"payment.before.order": "keep"}))
	for _, in := range []string{
		order("a", 1), order("a", 300), order("a", "x-1"), order("a", -2.5), payment("a", 300), payment("a", 77), order("a", 1), order("b", 1),
		`{"user_id":9,"type":"order","order_id":9}`,
	} {
		if _, err := step.Apply(record(connecttest.Parse(t, in))); err != nil {
			t.Fatal(err)
		}
	}
	connecttest.Golden(t, filepath.Join("testdata", "state.golden"), step.State.Text(), *update)
}

func FuzzParse(f *testing.F) {
	c := cart{ignored: 3}
	c.unpaid.add([]byte{6, 2})
	f.Add(c.appendTo(nil))
	f.Add([]byte{version, 0, 1, 2, 0, 0, 0, 0, 6, 2})
	f.Add([]byte{version, 0, 255, 255, 255, 255, 255, 255, 255, 255, 255, 1, 1})
	f.Fuzz(func(t *testing.T, b []byte) {
		defer testkit.Bounded(t, testkit.Small)()
		c, err := parse(b)
		if err != nil {
			return
		}
		if again, err := parse(c.appendTo(nil)); err != nil || again.ignored != c.ignored || again.paid.n != c.paid.n {
			t.Fatalf("%x does not survive a round trip: %v", b, err)
		}
		var a connect.Arena
		for _, l := range []*ids{&c.paid, &c.unpaid, &c.early} {
			_, _ = l.values(&a)
		}
		if c.order([]byte{6, 2}) == nil {
			_ = c.payment([]byte{6, 4}, true)
		}
	})
}

func TestIgnoredPaymentsAreReported(t *testing.T) {
	for _, before := range []string{"ignore", "keep"} {
		step := connecttest.NewStep(newTransform(t, map[string]string{"payment.before.order": before}))
		for _, text := range []string{
			`{"user_id":"a","type":"order","order_id":1}`, `{"user_id":"a","type":"payment","order_id":1}`,
			`{"user_id":"a","type":"payment","order_id":1}`, `{"user_id":"a","type":"payment","order_id":2}`,
		} {
			if _, err := step.Apply(connect.Record{Value: connecttest.Parse(t, text)}); err != nil {
				t.Fatal(err)
			}
		}
		want := 1
		if before == "keep" {
			want = 0
		}
		if got := step.Dropped["payments_without_order"]; got != want {
			t.Errorf("%s: %d payments reported, want %d", before, got, want)
		}
	}
}
