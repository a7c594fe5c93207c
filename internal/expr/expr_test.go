// SPDX-License-Identifier: Apache-2.0

package expr

import (
	"errors"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"testing"

	exprlang "github.com/expr-lang/expr"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/internal/testkit"
)

const orderText = `{"id":17,"status":"Paid","quantity":3,"price":2.5,"big":9223372036854775807,"none":null,"name":"Ünal",
	"customer":{"name":"Ann","tags":["a","b"]},"items":[{"p":"x","n":2},{"p":"y","n":5}],"key":"inner"}`

func testEnv(t testing.TB) *Env {
	return &Env{Arena: new(connect.Arena), Record: &connect.Record{
		Topic: "orders", Partition: 2, Offset: 99, Timestamp: 1700000000123,
		Key: connecttest.Parse(t, `{"id":"k1"}`), Value: connecttest.Parse(t, orderText),
		Headers: []connect.Header{{Key: "h", Value: connect.String("old")}, {Key: "h", Value: connect.String("new")}, {Key: "n", Value: connect.Int32(4)}},
	}}
}

func eval(t testing.TB, source string) (connect.Value, error) {
	t.Helper()
	p, err := Compile(source)
	if err != nil {
		return connect.Value{}, err
	}
	return p.Eval(testEnv(t))
}

func TestEval(t *testing.T) {
	cases := []struct{ source, want string }{
		// the record
		{`value.status`, `"Paid"`}, {`status`, `"Paid"`}, {`value["status"]`, `"Paid"`}, {`value.customer.name`, `"Ann"`}, {`customer.tags[1]`, `"b"`},
		{`customer.tags[-1]`, `"b"`}, {`value.customer?.name`, `"Ann"`}, {`value.nope`, `null`}, {`value.nope.deeper`, `null`}, {`nope?.deeper ?? 1`, `1`},
		{`key.id`, `"k1"`}, {`value.key`, `"inner"`}, {`topic`, `"orders"`}, {`partition`, `2`}, {`offset`, `99`}, {`timestamp`, `1700000000123`},
		{`headers.h`, `"new"`}, {`headers["n"]`, `4`}, {`headers.n == 4`, `true`}, {`headers.n == "4"`, `true`}, {`"4" != headers.n`, `false`}, {`headers.n == "04"`, `false`}, {`headers.zz == "4"`, `false`}, {`headers.zz`, `null`}, {`headers`, `{"h":"new","n":4}`}, {`"h" in headers`, `true`},
		{`value.none ?? "x"`, `"x"`}, {`value.status ?? "x"`, `"Paid"`},
		// numbers
		{`quantity + 1`, `4`}, {`quantity * price`, `7.5`}, {`7 / 2`, `3.5`}, {`6 / 2`, `3`}, {`div(7, 2)`, `3`}, {`div(-7, 2)`, `-3`}, {`7 % 3`, `1`}, {`-7 % 3`, `-1`},
		{`2 ** 10`, `1024`}, {`big - 1`, `9223372036854775806`}, {`-big`, `-9223372036854775807`}, {`+quantity`, `3`},
		{`decimal(big) + 1`, `9223372036854775808`}, {`decimal("0.1") + decimal("0.2")`, `0.3`}, {`decimal("1.5") * 2`, `3.0`}, {`decimal(1) / 3`, `0.3333333333`},
		{`decimal("1.00") / 4`, `0.25`}, {`decimal("7.5") % 2`, `1.5`}, {`decimal("1.5") - 1`, `0.5`}, {`-decimal("1.5")`, `-1.5`}, {`decimal(0.1)`, `0.1`},
		{`1 == 1.0`, `true`}, {`decimal("1.0") == 1`, `true`}, {`big == 9223372036854775807.0`, `false`}, {`big < 9.3e18`, `true`}, {`decimal("0.1") < 0.1`, `true`},
		{`abs(-3)`, `3`}, {`abs(-2.5)`, `2.5`}, {`round(2.5)`, `3`}, {`floor(-1.5)`, `-2`}, {`ceil(quantity)`, `3`}, {`round(decimal("-2.5"))`, `-3`},
		{`floor(decimal("-2.1"))`, `-3`}, {`ceil(decimal("2.1"))`, `3`}, {`round(decimal("0.001"))`, `0`},
		{`int("42")`, `42`}, {`int(3.9)`, `3`}, {`int(decimal("-3.9"))`, `-3`}, {`int(decimal("1e3"))`, `1000`}, {`float("1.5")`, `1.5`}, {`float(2)`, `2`},
		{`max(1, 2.5, 2)`, `2.5`}, {`min([3, 1, 2])`, `1`}, {`max([])`, `null`}, {`max("a", "b")`, `"b"`}, {`max(1, nil)`, `1`},
		{`mean([1, 2])`, `1.5`}, {`mean([-1, big])`, `4.611686018427388e+18`}, {`median([3, 1, 2])`, `2`}, {`median([1, 2, 3, 4])`, `2.5`},
		{`bitand(6, 3)`, `2`}, {`bitor(6, 3)`, `7`}, {`bitxor(6, 3)`, `5`}, {`bitnot(0)`, `-1`}, {`bitshl(1, 4)`, `16`}, {`bitshr(-8, 1)`, `-4`}, {`bitushr(-1, 63)`, `1`},
		// texts
		{`name + "!"`, `"Ünal!"`}, {`len(name)`, `4`}, {`name[0]`, `"Ü"`}, {`name[1:3]`, `"na"`}, {`name[:-1]`, `"Üna"`}, {`name[9:]`, `""`}, {`upper(name)`, `"ÜNAL"`},
		{`indexOf(name, "n")`, `1`}, {`status | lower() | split("a")`, `["p","id"]`}, {`status contains "ai"`, `true`}, {`status not startsWith "P"`, `false`},
		{`nope contains "x"`, `false`}, {`status matches "^P.*d$"`, `true`}, {`nope matches "x"`, `false`}, {`string(17) + string(2.5) + string(true) + string(nil)`, `"172.5truenull"`},
		{`string(customer)`, `"{\"name\":\"Ann\",\"tags\":[\"a\",\"b\"]}"`}, {`string(decimal("1.50"))`, `"1.50"`}, {`repeat("ab", 3)`, `"ababab"`}, {`join(customer.tags, "-")`, `"a-b"`},
		{`replace("aXbX", "X", "--")`, `"a--b--"`}, {`toBase64("hi")`, `"aGk="`}, {`fromBase64("aGk=")`, `"hi"`}, {`trim("  a ")`, `"a"`}, {`hasSuffix(status, "id")`, `true`},
		// logic
		{`status == "Paid" && quantity > 2`, `true`}, {`false || not (quantity > 2)`, `false`}, {`quantity > 2 ? "many" : "few"`, `"many"`}, {`if quantity > 5 { 1 } else { 2 }`, `2`},
		{`0 < quantity < 5`, `true`}, {`status in ["Paid", "Done"]`, `true`}, {`"id" in value`, `true`}, {`quantity in 1..3`, `true`}, {`1 in nope`, `false`},
		{`nope == nil`, `true`}, {`status != nil`, `true`}, {`nope == 1`, `false`}, {`{"a": 1, "b": 2} == {"b": 2, "a": 1.0}`, `true`}, {`[1, 2] == [1, 2.0]`, `true`},
		{`false && nope > 1`, `false`}, {`true || nope > 1`, `true`},
		// as in Groovy and JavaScript
		{`status === "Paid" && status !== 'x' && "===" != "=="`, `true`}, {`nope == null`, `true`}, {`status == 'Paid' ? 'a' : null`, `"a"`}, {`value.null`, `null`}, {`{null: 1}`, `{"null":1}`},
		{`status.startsWith("P") && status.endsWith('d') && !status?.contains("x")`, `true`}, {`nope.startsWith("P")`, `false`}, {`["Paid", "x"].contains(status)`, `true`},
		{`status.matches('P.*')`, `true`}, {`status.matches('ai')`, `false`}, {`status.equals("Paid")`, `true`}, {`status.trim().toLowerCase() + status.toUpperCase()`, `"paidPAID"`},
		{`items.size() + status.length()`, `6`}, {`value.get('customer').getString("name")`, `"Ann"`}, {`items.get(0).n.toString()`, `"2"`}, {`status.includes("ai");`, `true`},
		// lists and maps
		{`{"z": 1, "a": quantity, "m": {"y": 1, "b": 2}}`, `{"z":1,"a":3,"m":{"y":1,"b":2}}`}, {`{a: 1, b: 2, a: 3}`, `{"a":3,"b":2}`}, {`{("x" + "y"): 1}`, `{"xy":1}`},
		{`merge(value.customer, {"age": 5, "name": "Bob"})`, `{"name":"Bob","tags":["a","b"],"age":5}`}, {`without(customer, "tags")`, `{"name":"Ann"}`}, {`merge(nil, {"a": 1})`, `{"a":1}`},
		{`map(items, .n * 2)`, `[4,10]`}, {`filter(items, .n > 2)`, `[{"p":"y","n":5}]`}, {`all(items, .n > 1)`, `true`}, {`any(items, .n > 4)`, `true`}, {`none(items, .n > 9)`, `true`},
		{`one(items, .n > 4)`, `true`}, {`count(items, .n > 1)`, `2`}, {`count([true, false])`, `1`}, {`sum(items, .n)`, `7`}, {`sum(1..4)`, `10`}, {`find(items, .p == "y").n`, `5`},
		{`findIndex(items, .p == "y")`, `1`}, {`findLast(1..5, # < 4)`, `3`}, {`findLastIndex(1..5, # > 9)`, `-1`}, {`map(3..4, # * #index)`, `[0,4]`},
		{`reduce(1..4, #acc * #)`, `24`}, {`reduce(items, #acc + .n, 100)`, `107`}, {`sortBy(items, -.n)`, `[{"p":"y","n":5},{"p":"x","n":2}]`}, {`sortBy(1..3, #, "desc")`, `[3,2,1]`},
		{`groupBy(1..4, # % 2)`, `{"1":[1,3],"0":[2,4]}`}, {`map(items, {let x = .n; map(1..x, # + x)})`, `[[3,4],[6,7,8,9,10]]`},
		{`first(items).p`, `"x"`}, {`last([])`, `null`}, {`take(1..9, 2)`, `[1,2]`}, {`reverse(1..3)`, `[3,2,1]`}, {`sort([3, 1.5, 2])`, `[1.5,2,3]`}, {`sort(["b", "a"], "desc")`, `["b","a"]`},
		{`uniq([1, 2, 1.0, "1"])`, `[1,2,"1"]`}, {`concat([1], [2, 3])`, `[1,2,3]`}, {`flatten([1, [2, [3]]])`, `[1,2,3]`}, {`(1..9)[2:4]`, `[3,4]`}, {`len(value.items)`, `2`},
		{`keys(customer)`, `["name","tags"]`}, {`values({"b": 1, "a": 2})`, `[1,2]`}, {`toPairs({"b": 1})`, `[["b",1]]`}, {`fromPairs([["b", 1], ["a", 2]])`, `{"b":1,"a":2}`}, {`get(items, 7)`, `null`},
		{`fromJSON("{\"b\":1,\"a\":[2.5]}")`, `{"b":1,"a":[2.5]}`}, {`toJSON({"b": 1, "a": [nil, true]})`, `"{\"b\":1,\"a\":[null,true]}"`}, {`type(items) + type(1) + type(nil) + type(value)`, `"arrayintnilmap"`},
		// variables and time
		{`let x = quantity; let y = x * 2; x + y`, `9`}, {`1; 2`, `2`}, {`date("2023-08-14").Year()`, `2023`}, {`date("2023-08-14 00:00:00", "2006-01-02 15:04:05", "Europe/Zurich").Unix()`, `1691964000`},
		{`date("2023-08-14") + duration("1h") - date("2023-08-14")`, `3600000`}, {`date("2023-08-14") < date("2023-08-15")`, `true`}, {`date(0).Format("2006-01-02")`, `"1970-01-01"`},
		{`date(0).FormatZone("15:04", "America/New_York")`, `"19:00"`}, {`int(date(5))`, `5000`},
	}
	for _, c := range cases {
		v, err := eval(t, c.source)
		if err != nil {
			t.Errorf("%s: %v", c.source, err)
		} else if got := connecttest.Text(v); got != c.want {
			t.Errorf("%s gives %s, want %s", c.source, got, c.want)
		}
	}
}

// Where expr-lang's own machine gives an answer without a record, ours is the same.
func TestAgreesWithExprLang(t *testing.T) {
	for _, source := range []string{
		`1 + 2 * 3 - 4`, `7 / 2`, `-7 % 3`, `2 ** 3 ** 2`, `(1 + 2) * 3`, `1.5 + 1`, `"a" + "b"`, `1 < 2 and 2 < 3`, `not true or false`, `1..5`, `5..1`,
		`[1, 2, 3][1:]`, `[1, 2, 3][-1]`, `"hello"[1:3]`, `"hello"[:-2]`, `{"a": 1}.a`, `"a" in {"a": 1}`, `2 in [1, 2]`, `nil ?? 3`, `true ? 1 : 2`,
		`filter(1..10, # % 3 == 0)`, `map(1..3, # * #)`, `all(1..3, # > 0)`, `none(1..3, # > 5)`, `any(1..3, # == 2)`, `one(1..3, # == 2)`, `count(1..10, # > 4)`, `sum(1..10)`, `sum([1, 2], # * 10)`,
		`find(1..9, # > 4)`, `findIndex(1..9, # > 4)`, `findLast(1..9, # < 4)`, `findLastIndex(1..9, # < 4)`, `reduce(1..9, #acc + #)`, `reduce(1..9, #acc + #, 100)`, `sortBy([3, 1, 2], #)`, `sortBy([3, 1, 2], #, "desc")`,
		`len("Ünal")`, `upper("abc")`, `lower("ABC")`, `trim("__Hello__", "_")`, `trim("  x ")`, `trimPrefix("HelloWorld", "Hello")`, `trimSuffix("HelloWorld", "World")`, `split("a,b,c", ",")`, `split("a,b,c", ",", 2)`,
		`splitAfter("a,b,c", ",")`, `replace("Hello World", "World", "Universe")`, `repeat("Hi", 3)`, `join(["a", "b"], "-")`, `join(["a", "b"])`, `indexOf("apple pie", "pie")`, `lastIndexOf("apple pie apple", "apple")`, `hasPrefix("HelloWorld", "Hello")`,
		`max(5, 7)`, `min(5, 7)`, `max([1, 4, 2])`, `mean([1, 2, 3])`, `median([1, 2, 3])`, `median([1, 2, 3, 4])`, `abs(-5)`, `ceil(1.5)`, `floor(1.5)`, `round(1.5)`, `int("123")`, `int(1.9)`, `float("1.5")`, `string(123)`, `string(true)`,
		`first([1, 2])`, `last([1, 2])`, `take([1, 2, 3], 2)`, `concat([1, 2], [3])`, `flatten([1, 2, [3, 4]])`, `uniq([1, 2, 3, 2, 1])`, `reverse([1, 2, 3])`, `sort([3, 1, 2])`, `sort([3, 1, 2], "desc")`,
		`"abc" contains "b"`, `"abc" startsWith "a"`, `"abc" endsWith "c"`, `"abc" matches "^a.c$"`, `toBase64("Hello")`, `fromBase64("SGVsbG8=")`, `bitand(12, 10)`, `bitor(12, 10)`, `bitxor(12, 10)`, `bitnand(12, 10)`, `bitnot(12)`, `bitshl(3, 2)`, `bitshr(12, 2)`, `bitushr(-12, 62)`,
		`let x = 3; x * x`, `if 1 > 2 { "a" } else { "b" }`, `"a,b" | split(",") | join("+")`, `get({"a": 1}, "a")`, `get([1], 5)`, `"x" not in ["y"]`, `date("2023-08-14").YearDay()`, `1_000 + 0x10`, `1 != 1.0`, `get({"a": 1}, "b")`,
		`log2(8)`, `log2(0.3)`, `duration("1h").Seconds()`, `duration("-100m1ms").Hours()`, `duration("1.001s").Minutes()`, `duration("1.5s").Milliseconds()`, `(date("2023-08-15") - date("2023-08-14")).Hours()`,
		`date("2023-08-14 23:00:00").In(timezone("Europe/Zurich")).Day()`, `date("2023-08-14").In(timezone("Asia/" + "Kolkata")).Format("15:04 MST")`, `date("2023-08-14").In(timezone("Asia/Tokyo")).Unix()`,
	} {
		want, err := exprlang.Eval(source, nil)
		if err != nil {
			t.Fatalf("%s: expr-lang: %v", source, err)
		}
		got, err := eval(t, source)
		if err != nil {
			t.Errorf("%s: %v", source, err)
			continue
		}
		if g, w := connecttest.Text(got), connecttest.Text(ofGo(t, want)); g != w {
			t.Errorf("%s gives %s, expr-lang gives %s", source, g, w)
		}
	}
}

// TestDocumentedDifferences has the results that README.md says are different. Running jobs depend on them.
func TestDocumentedDifferences(t *testing.T) {
	for _, c := range []struct{ source, ours, theirs string }{
		{`findIndex([1], # > 1)`, `-1`, `null`},
		{`findLastIndex([1], # > 1)`, `-1`, `null`},
		{`string(nil)`, `"null"`, `"<nil>"`},
		{`string([1, 2])`, `"[1,2]"`, `"[1 2]"`},
		{`toJSON([1])`, `"[1]"`, `"[\n  1\n]"`},
		{`{a: 1, a: 2}.a`, `2`, `1`},
		{`date("2023-08-14 12:00", "2006-01-02 15:04", "Europe/Zurich").Hour()`, `10`, `12`},
	} {
		theirs, err := exprlang.Eval(c.source, nil)
		testkit.Must(t, err)
		ours, err := eval(t, c.source)
		testkit.Must(t, err)
		if o, e := connecttest.Text(ours), connecttest.Text(ofGo(t, theirs)); o != c.ours || e != c.theirs {
			t.Errorf("%s gives %s, and %s in expr-lang; want %s and %s", c.source, o, e, c.ours, c.theirs)
		}
	}
}

func ofGo(t *testing.T, x any) connect.Value {
	switch x := x.(type) {
	case nil:
		return connect.Null()
	case bool:
		return connect.Bool(x)
	case int:
		return connect.Int64(int64(x))
	case int64:
		return connect.Int64(x)
	case float64:
		return connect.Float64(x)
	case string:
		return connect.String(x)
	case []int:
		var all []connect.Value
		for _, e := range x {
			all = append(all, connect.Int64(int64(e)))
		}
		return connect.Array(all)
	case []string:
		var all []connect.Value
		for _, e := range x {
			all = append(all, connect.String(e))
		}
		return connect.Array(all)
	case []any:
		var all []connect.Value
		for _, e := range x {
			all = append(all, ofGo(t, e))
		}
		return connect.Array(all)
	}
	t.Fatalf("%T", x)
	return connect.Value{}
}

func TestEvalErrors(t *testing.T) {
	cases := []struct{ source, field, want string }{
		{`nope > 1`, "nope", `expression "nope > 1", column 6: null cannot be compared with int64: the field is null or missing; ?? gives it a value (field nope)`},
		{`1 < value.customer.age`, "customer.age", `column 3: int64 cannot be compared with null`},
		{`status > 1`, "status", `string cannot be compared with int64`},
		{`quantity + nope`, "nope", `int64 + null: the field is null or missing`},
		{`status + 1`, "status", `string + int64: string() makes a text of a value`},
		{`big + 1`, "big", `the result does not fit a 64-bit integer; decimal() makes exact numbers of any size`},
		{`big * 2`, "big", `does not fit`},
		{`quantity / (quantity - 3)`, "quantity", `division by zero`},
		{`quantity % 0`, "quantity", `division by zero`},
		{`status.x`, "status.x", `string has no member x`},
		{`items[5]`, "items", `index 5 is out of range: there are 2`},
		{`items["a"]`, "items.a", `array has no member a`},
		{`items[status]`, "items", `an index is an integer, this is string`},
		{`key.id - 1`, "key.id", `string - int64 is not defined`},
		{`status && true`, "status", `string is neither true nor false`},
		{`quantity ? 1 : 2`, "quantity", `int64 is neither true nor false`},
		{`!status`, "status", `string is neither true nor false`},
		{`map(nope, # + 1)`, "nope", `map() goes over an array, this is null`},
		{`filter(items, .n)`, "items", `filter(): the predicate gives true or false, this gave int64`},
		{`upper(quantity)`, "quantity", `upper(): a text is needed, this is int64`},
		{`int(status)`, "status", `int(): "Paid" is not a 64-bit integer`},
		{`fromJSON(status)`, "status", `fromJSON(): the text is not JSON`},
		{`date(status)`, "status", `"Paid" is not a time`},
		{`quantity.Year()`, "quantity", `Year(): a timestamp is needed, this is int64; date() makes one`},
		{`log2(quantity - 3)`, "quantity", `log2(): a number above 0 is needed`},
		{`price.Seconds()`, "price", `Seconds(): a duration is needed, this is float64`},
		{`date(0).In(timezone(status)).Hour()`, "status", `unknown time zone "Paid"`},
		{`status matches name`, "", ``},
	}
	for _, c := range cases {
		v, err := eval(t, c.source)
		if c.want == "" {
			if err != nil {
				t.Errorf("%s: %v", c.source, err)
			}
			continue
		}
		var data *connect.DataError
		if !errors.As(err, &data) {
			t.Errorf("%s gives %s, error %v", c.source, connecttest.Text(v), err)
			continue
		}
		if data.Field != c.field || !strings.Contains(err.Error(), c.want) || data.Rule != c.source {
			t.Errorf("%s: field %q, rule %q, error %s", c.source, data.Field, data.Rule, err)
		}
	}
}

func TestCompileErrors(t *testing.T) {
	cases := []struct{ source, want string }{
		{``, `the expression is empty`},
		{`value.`, `column 6: unexpected end of expression`},
		{`1 +`, `column 3: the expression ends too early`},
		{`valeu.status`, `column 1: unknown name valeu: did you mean value? A field of that name is value.valeu`},
		{`topics == "a"`, `unknown name topics: did you mean topic? A field of that name is value.topics`},
		{`stat + 1`, `unknown name stat: did you mean state?`},
		{`let null = 1; null`, `null is there already`},
		{`state.x === 1 && valeu.y === 1`, `column 18: unknown name valeu`},
		{`topic ==~ /a/`, `column 9: Groovy's ==~ is not part of this language: write text.matches('pattern')`},
		{`topic.matches(key)`, `column 7: matches() needs its pattern in quotes`},
		{`topic.toLowerCase(1)`, `toLowerCase() takes no arguments, this has 1`},
		{`now()`, `now() is refused: its answer differs each time, so a replay would differ: use timestamp, the time of the record`},
		{`value.t > now()`, `column 11: now() is refused`},
		{`uper(status)`, `unknown function uper(): did you mean upper()?`},
		{`random()`, `unknown function random()`},
		{`upper()`, `upper() takes 1 argument, this has 0`},
		{`replace("a", "b")`, `replace() takes 3 to 4 arguments, this has 2`},
		{`status.upper()`, `unknown method upper: write upper(x), or x | upper()`},
		{`date(0).Yeer()`, `unknown method Yeer: did you mean Year?`},
		{`"a" - 1`, `column 5: string - int64 is not defined`},
		{`9223372036854775807 + 1`, `does not fit a 64-bit integer`},
		{`99999999999999999999`, `invalid integer literal`},
		{`status matches "("`, `the pattern is not valid: missing closing )`},
		{`#`, `unexpected token Operator("#")`},
		{`map(items, #acc)`, `#acc is there in reduce only`},
		{`map(items, #foo)`, `unknown name #foo`},
		{`map(5, #)`, `map() goes over an array, this gives a number`},
		{`filter(items, 5)`, `true or false is needed, this gives a number`},
		{`"a" && true`, `true or false is needed, this gives a text`},
		{`1 ? 2 : 3`, `true or false is needed, this gives a number`},
		{`{(1): 2}`, `a key of a map is a text, this gives a number`},
		{`let value = 1; value`, `value is there already: a variable needs another name`},
		{`$env.x`, `$env is not available: name what is needed`},
		{`date("2023-08-14", "2006-01-02", "Nowhere/X")`, `unknown time zone "Nowhere/X"`},
		{`date("2023-08-14", "2006-01-02", "Local")`, `differs between machines`},
		{`timezone("UTC")`, `timezone() is refused`},
		{`let t = date(0).In(timezone("Asia/Tokyo")); t.Hour()`, `a timestamp does not keep a time zone`},
		{strings.Repeat("(", 16) + "a" + strings.Repeat(" ?: b)", 16), `too many ?:`},
		{"a[" + strings.Repeat("(1 < ", 16) + "a" + strings.Repeat(" < 2)", 16) + "].Year()", `too many ?:`},
		{`a ?? b || c`, `cannot be mixed`},
		{strings.Repeat("(", 20000), `20000 bytes, at most 16384`},
		{strings.Repeat("1+", 3000) + "1", `exceeds maximum allowed nodes`},
		{strings.Repeat("(", 8000) + "1", `the expression ends too early`},
	}
	for _, c := range cases {
		_, err := Compile(c.source, "state")
		var e *Error
		if !errors.As(err, &e) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.40s: error %v, want %q", c.source, err, c.want)
		}
	}
}

func TestConditions(t *testing.T) {
	for source, want := range map[string]string{
		`quantity + 1`:   "",
		`quantity * 1`:   "a condition gives true or false, this gives a number",
		`"text"`:         "a condition gives true or false, this gives a text",
		`quantity > 1`:   "",
		`{"a": 1}`:       "a condition gives true or false, this gives a map",
		`value.active`:   "",
		`upper(status)`:  "a condition gives true or false, this gives a text",
		`let x = 1; [x]`: "a condition gives true or false, this gives an array",
	} {
		rule, _ := CheckCondition()(source)
		if rule != want {
			t.Errorf("%s: %q, want %q", source, rule, want)
		}
	}
	p, err := CompileCondition(`value.status`)
	if err != nil {
		t.Fatal(err)
	}
	_, err = p.Test(testEnv(t))
	if err == nil || !strings.Contains(err.Error(), "a condition gives true or false, this gave string") {
		t.Error(err)
	}
	if rule, _ := Check("state")(`state + valeu`); rule != "column 9: unknown name valeu: did you mean value? A field of that name is value.valeu" {
		t.Error(rule)
	}
}

func TestExtraNames(t *testing.T) {
	p, err := Compile(`state + value.quantity + n`, "state", "n")
	if err != nil {
		t.Fatal(err)
	}
	e := testEnv(t)
	e.Extra = []connect.Value{connect.Int64(10), connect.Int64(100)}
	v, err := p.Eval(e)
	if err != nil || v.Int() != 113 {
		t.Error(connecttest.Text(v), err)
	}
	for source, want := range map[string]string{"key": "key", "state": "state", "key.id": "", "(topic)": "topic", "status": "", "1": ""} {
		if p, err := Compile(source, "state"); err != nil || p.Name() != want {
			t.Errorf("%s: name %q, %v", source, p.Name(), err)
		}
	}
}

func TestFields(t *testing.T) {
	for source, want := range map[string]string{
		`value.a.b > 1 && c == key.id && headers.h != nil`: "a.b c key.id headers.h",
		`let x = value.q; x + upper(y) + value.q`:          "q y",
		`map(items, .price)`:                               "items",
		`value`:                                            "",
		`key`:                                              "key",
		`value["a b"].c[2].d`:                              "a b.c",
		`date(value.t).Year() > timestamp`:                 "t",
		`value.get('a').b.startsWith(c)`:                   "a.b c",
	} {
		p, err := Compile(source)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(p.Fields(), " "); got != want {
			t.Errorf("%s reads %q, want %q", source, got, want)
		}
	}
}

func TestLimits(t *testing.T) {
	for source, want := range map[string]string{
		`all(1..2000, all(1..2000, # > 0 || offset > 0))`:                                                         "visits more than",
		`map(1..1000, map(1..1000, map(1..1000, # + offset)))`:                                                    "more than",
		`reduce(1..100000, #acc + topic + "xxxxxxxxxxxxxxxxxxxxxxxxxxxx", "")`:                                    "makes more than 16 MiB of values",
		`reduce(1..100, [#acc, #acc], offset)`:                                                                    "works on more than",
		`let s = repeat(topic, 1000000); map(1..100000, s)`:                                                       "works on more than",
		`let s = repeat(topic, 1000000); any(1..100000, s contains "?")`:                                          "works on more than",
		`let a = [repeat(topic, 1000000)]; ` + strings.Repeat("map(", 40) + "a" + strings.Repeat(", [#, #])", 40): "works on more than",
		"[" + strings.Repeat(`repeat("x", 16000000), `, 100) + "offset]":                                          "the constants of the expression",
		`repeat(topic, 100000000)`:                                                                                "makes more than 16 MiB of values",
		`offset..(offset + 10000000)`:                                                                             "visits more than",
		`reduce(1..64, #acc * #acc, decimal(offset))`:                                                             "the number has more than 10000 digits",
		`decimal("1e9999") + decimal("1e-9999")`:                                                                  "the number has more than 10000 digits",
		`replace(repeat(topic, 1000), "o", repeat("y", 100000))`:                                                  "makes more than 16 MiB",
	} {
		_, err := eval(t, source)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", source, err, want)
		}
	}
}

func TestStructs(t *testing.T) {
	inner := connect.NewStruct("Inner").Field("n", connect.Int32Schema).MustBuild()
	schema := connect.NewStruct("Order").Field("status", connect.StringSchema).Field("inner", inner).Field("amount", connect.DecimalSchema(2).MustBuild()).MustBuild()
	amount, err := connect.ParseDecimal("12.50")
	if err != nil {
		t.Fatal(err)
	}
	e := testEnv(t)
	e.Record.Value = connect.StructValue(&connect.Struct{Schema: schema, Values: []connect.Value{
		connect.String("Paid"), connect.StructValue(&connect.Struct{Schema: inner, Values: []connect.Value{connect.Int32(7)}}), connect.DecimalValue(amount),
	}})
	for source, want := range map[string]string{
		`value.status`: `"Paid"`, `value.inner.n + 1`: `8`, `value.nope`: `null`, `value.amount * 2`: `25.00`, `"status" in value`: `true`, `keys(value)`: `["status","inner","amount"]`,
		`merge(value, {"x": 1})`: `{"status":"Paid","inner":{"n":7},"amount":12.50,"x":1}`, `value.inner == {"n": 7}`: `true`, `len(value)`: `3`, `value["inner"]["n"]`: `7`,
	} {
		p, err := Compile(source)
		if err != nil {
			t.Fatal(err)
		}
		for range 2 { // the second time by what is kept of the schema
			if v, err := p.Eval(e); err != nil || connecttest.Text(v) != want {
				t.Errorf("%s gives %s, want %s (%v)", source, connecttest.Text(v), want, err)
			}
		}
	}
	p, err := Compile(`value.inner`)
	if err != nil {
		t.Fatal(err)
	}
	if v, err := p.Eval(e); err != nil || v.Struct().Schema != inner {
		t.Error("a struct loses its schema", err)
	}
}

func TestNullRecord(t *testing.T) {
	e := &Env{Arena: new(connect.Arena), Record: &connect.Record{Partition: connect.NoPartition, Timestamp: connect.NoTimestamp}}
	for _, source := range []string{`value`, `value.status`, `status`, `key`, `partition`, `timestamp`, `value.items[1]`, `value[1:2]`} {
		p, err := Compile(source)
		if err != nil {
			t.Fatal(err)
		}
		if v, err := p.Eval(e); err != nil || !v.IsNull() {
			t.Errorf("%s gives %s, %v", source, connecttest.Text(v), err)
		}
	}
}

func FuzzCompile(f *testing.F) {
	for _, source := range []string{`value.a.b > 1 && c == key.id`, `map(items, {let x = .n; x + #index})`, `{"a": [1, 2.5, "x"]}`, `reduce(1..9, #acc + #, decimal("1.5"))`, `date("2023-08-14").Year() ?? -1`, `a[1:][0]?.b`, `a.get("b").size() === 1 || ['x'].contains(null)`} {
		f.Add(source)
	}
	e := testEnv(f)
	f.Fuzz(func(t *testing.T, source string) {
		defer testkit.Bounded(t, testkit.Large)()
		p, err := Compile(source)
		if err != nil {
			return
		}
		a, errA := p.Eval(e)
		b, errB := p.Eval(e)
		if (errA == nil) != (errB == nil) || !connect.Equal(a, b) {
			t.Fatalf("%q gives %s (%v), then %s (%v)", source, connecttest.Text(a), errA, connecttest.Text(b), errB)
		}
		e.Arena.Reset()
	})
}

func benchmark(b *testing.B, source string) {
	p, err := Compile(source)
	if err != nil {
		b.Fatal(err)
	}
	e := testEnv(b)
	b.ReportAllocs()
	b.ResetTimer()
	for i := range b.N {
		if i%1024 == 0 {
			e.Arena.Reset()
		}
		if _, err := p.Eval(e); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkEval(b *testing.B) {
	for _, source := range []string{
		`value.status == "Paid"`, `value.status == "Paid" && value.quantity * value.price > 5`, `value.customer.name startsWith "A"`, `{"id": id, "total": quantity * price}`, `sum(items, .n)`,
	} {
		b.Run(source, func(b *testing.B) { benchmark(b, source) })
	}
}

// BenchmarkExprLang is the same condition on expr-lang's machine over a map that is
// there already.
func BenchmarkExprLang(b *testing.B) {
	env := map[string]any{"value": map[string]any{"status": "Paid"}}
	p, err := exprlang.Compile(`value.status == "Paid"`, exprlang.Env(map[string]any{"value": map[string]any{}}))
	if err != nil {
		b.Fatal(err)
	}
	b.ReportAllocs()
	for b.Loop() {
		if _, err := exprlang.Run(p, env); err != nil {
			b.Fatal(err)
		}
	}
}

func TestBytesEqualTheirText(t *testing.T) {
	for source, want := range map[string]bool{
		`key == "k"`: true, `"k" == key`: true, `key != "k"`: false, `key in ["a", "k"]`: true, `key == "K"`: false, `[key] == ["k"]`: true, `key == nil`: false, `key == 107`: false,
	} {
		p, err := Compile(source)
		if err != nil {
			t.Fatal(err)
		}
		v, err := p.Eval(&Env{Arena: new(connect.Arena), Record: &connect.Record{Key: connect.Bytes([]byte("k"))}})
		if err != nil || v.Kind() != connect.KindBool || v.Bool() != want {
			t.Errorf("%s is %v, %v; want %t", source, v, err, want)
		}
	}
}

func TestLargeMapsAreComparedInLinearTime(t *testing.T) {
	entries := make([]connect.MapEntry, 100_000)
	for i := range entries {
		entries[i] = connect.MapEntry{Key: connect.String(strconv.Itoa(i)), Value: connect.Int64(int64(i))}
	}
	reversed := slices.Clone(entries)
	slices.Reverse(reversed)
	testkit.BoundedWork(t, func() {
		same := equal(connect.Map(entries), connect.Map(reversed))
		if reversed[0].Value = connect.Null(); !same || equal(connect.Map(entries), connect.Map(reversed)) {
			t.Error("the order of members counts, or their values do not")
		}
	})
}

func TestMapsWithOtherKeysAreComparedInLinearTime(t *testing.T) {
	row := connect.NewStruct("").Field("n", connect.Int32Schema).MustBuild()
	for name, keys := range map[string]func(n int32) (a, b connect.Value){
		"numbers": func(n int32) (a, b connect.Value) { return connect.Int32(n), connect.Float64(float64(n)) },
		"dates":   func(n int32) (a, b connect.Value) { return connect.Date(n), connect.Date(n) },
		"lists": func(n int32) (a, b connect.Value) {
			return connect.Array([]connect.Value{connect.Int32(n)}), connect.Array([]connect.Value{connect.Int64(int64(n))})
		},
		"structs": func(n int32) (a, b connect.Value) {
			return connect.StructValue(&connect.Struct{Schema: row, Values: []connect.Value{connect.Int32(n)}}),
				connect.Map([]connect.MapEntry{{Key: connect.String("n"), Value: connect.Int32(n)}})
		},
	} {
		const n = 50_000
		entries, reversed := make([]connect.MapEntry, n), make([]connect.MapEntry, n)
		for i := range int32(n) {
			a, b := keys(i)
			entries[i], reversed[n-1-i] = connect.MapEntry{Key: a, Value: connect.Int32(i)}, connect.MapEntry{Key: b, Value: connect.Int32(i)}
		}
		testkit.BoundedWork(t, func() {
			same := equal(connect.Map(entries), connect.Map(reversed))
			if reversed[0].Value = connect.Null(); !same || equal(connect.Map(entries), connect.Map(reversed)) {
				t.Errorf("%s: the order of members counts, or their values do not", name)
			}
		})
	}
}

func TestDecimalKeysThatRoundToOneFloatAreComparedInLinearTime(t *testing.T) {
	const n = 10_000
	entries, reversed := make([]connect.MapEntry, n), make([]connect.MapEntry, n)
	for i := range int64(n) {
		u := new(big.Int).Add(pow10(40), big.NewInt(i))
		entries[i].Key = connect.DecimalValue(&connect.Decimal{Unscaled: u})
		reversed[n-1-i].Key = connect.DecimalValue(&connect.Decimal{Unscaled: new(big.Int).Mul(u, big.NewInt(10)), Scale: 1})
	}
	testkit.BoundedWork(t, func() {
		if !equal(connect.Map(entries), connect.Map(reversed)) {
			t.Error("the order or the scale of keys counts")
		}
	})
}

func TestEqualNumbersHaveOneHash(t *testing.T) {
	for text, v := range map[string]connect.Value{
		"0.00": connect.Float64(math.Copysign(0, -1)), "-7.0": connect.Int8(-7), "-3e2": connect.Float64(-300), "-0.3750": connect.Float32(-0.375),
		"-9223372036854775808": connect.Int64(math.MinInt64), "9223372036854775807.0": connect.Int64(math.MaxInt64), "1e22": connect.Float64(1e22),
	} {
		d, err := connect.ParseDecimal(text)
		testkit.Must(t, err)
		if w := connect.DecimalValue(d); !equal(v, w) || hashOf(v) != hashOf(w) {
			t.Errorf("%s differs from the %s", text, v.Kind())
		}
	}
}
