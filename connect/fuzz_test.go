// SPDX-License-Identifier: Apache-2.0

package connect_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/testkit"
)

func FuzzParse(f *testing.F) {
	f.Add("int", "5")
	f.Add("list", "a,,b")
	f.Add("double", "0x1p-2")
	f.Add("password", "\xff")
	f.Fuzz(checkParse)
}

func checkParse(t *testing.T, key, value string) {
	defer testkit.Bounded(t, testkit.Small)()
	props := map[string]string{"name": "n"}
	props[key] = value
	c, errs := connect.EveryType.Parse(props)
	for _, e := range errs {
		if strings.TrimSuffix(e.Key, ".ms") != strings.TrimSuffix(key, ".ms") || e.Error() == "" {
			t.Fatalf("error of %s is reported for %s", key, e.Key)
		}
	}
	for _, k := range connect.EveryType.Keys() {
		again, errs := connect.EveryType.Parse(map[string]string{"name": c.String("name"), k.Name: value})
		if errs == nil && again.IsNull(k.Name) {
			t.Fatalf("%s=%q is accepted but null", k.Name, value)
		}
	}
	connect.EveryType.Unknown(props)
}

func FuzzParseDecimal(f *testing.F) {
	for _, s := range []string{"0", "-12.50", "1e3", ".5", "5.", "1e-99999", "++1", "e"} {
		f.Add(s)
	}
	f.Fuzz(checkParseDecimal)
}

func checkParseDecimal(t *testing.T, s string) {
	defer testkit.Bounded(t, testkit.Small)()
	d, err := connect.ParseDecimal(s)
	if err != nil {
		return
	}
	again, err := connect.ParseDecimal(connect.Scientific(d))
	if err != nil && d.Scale > -connect.MaxDecimalDigits && d.Scale < connect.MaxDecimalDigits {
		t.Fatalf("%q: %v", s, err)
	}
	if err == nil && !again.Equal(d) {
		t.Fatalf("%q is %s, then %s", s, connect.Scientific(d), connect.Scientific(again))
	}
}

// TestLongInputsAreCheap has inputs that the fuzzer rarely makes, and that would slow it down as seeds.
func TestLongInputsAreCheap(t *testing.T) {
	items := make([]string, 1<<16)
	for i := range items {
		items[i] = strconv.Itoa(i)
	}
	long := strings.Repeat("9", 1<<20)
	checkParse(t, "list", strings.Join(items, ","))
	checkParse(t, "list", strings.Repeat("a,", 1<<17))
	checkParse(t, "long.ms", strings.Repeat("1s", 1<<18))
	checkParse(t, "mode", long)
	checkParse(t, long, "1")
	checkParseDecimal(t, long)
	checkParseDecimal(t, long[:connect.MaxDecimalDigits-len("e0")])
}
