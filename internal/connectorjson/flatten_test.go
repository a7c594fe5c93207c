// SPDX-License-Identifier: Apache-2.0

package connectorjson

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/testkit"
)

func flat(t *testing.T, text string) (string, error) {
	t.Helper()
	var members map[string]json.RawMessage
	testkit.Must(t, json.Unmarshal([]byte(text), &members))
	settings, err := Flatten(members)
	var lines []string
	for _, k := range slices.Sorted(maps.Keys(settings)) {
		if settings[k] == nil {
			lines = append(lines, k)
			continue
		}
		lines = append(lines, strings.TrimPrefix(k, "transforms.")+"="+*settings[k])
	}
	return strings.Join(lines, "\n"), err
}

func TestFlatten(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"flat settings", `{"a": "x", "b": 1.50, "c": true, "d": null, "transforms": "a,b"}`, "a=x\nb=1.50\nc=true\nd\ntransforms=a,b"},
		{"no transforms", `{"transforms": []}`, "transforms="},
		{"names", `{"transforms": [{"type": "Filter"}, {"type": "org.x.InsertField$Value"}, {"type": "Filter", "name": "paid"}]}`,
			"transforms=filter,insertfield,paid\nfilter.type=Filter\ninsertfield.type=org.x.InsertField$Value\npaid.type=Filter"},
		{"aggregates", `{"transforms": [{"type": "Window", "size": 3000, "aggregates": {"total": "sum(total_paid)", "n": "count()"}}]}`,
			"transforms=window\nwindow.aggregates=total=sum(total_paid), n=count()\nwindow.size=3000\nwindow.type=Window"},
		{"conditions", `{"transforms": [{"type": "Match", "define": {"failed": "!value.ok", "passed": "value.ok"}}]}`,
			"transforms=match\nmatch.define=failed=!value.ok; passed=value.ok\nmatch.type=Match"},
		{"rules", `{"transforms": [{"type": "Validate", "rules": {"n": "value.n > 0", "m": true}}, {"type": "Route", "rules": {"big": "value.n > 9"}}]}`,
			"transforms=validate,route\nroute.rules=value.n > 9 -> big\nroute.type=Route\nvalidate.rules=n: value.n > 0; m: true\nvalidate.type=Validate"},
		{"expressions", `{"transforms": [{"type": "Map", "value": {"z": "left.id", "a b": {"n": 1, "l": ["x", null]}}, "key": "id"}]}`,
			"transforms=map\nmap.key=id\nmap.type=Map\nmap.value={\"z\": left.id, \"a b\": {\"n\": 1, \"l\": [x, nil]}}"},
		{"lists", `{"transforms": [{"type": "Repartition", "group.by": ["user", "value.region"], "x": [1, "b"]}]}`,
			"transforms=repartition\nrepartition.group.by=user,value.region\nrepartition.type=Repartition\nrepartition.x=1,b"},
		{"predicates", `{"predicates": {"b": {"type": "HasHeaderKey", "name": "h"}, "a": {"type": "RecordIsTombstone"}}}`,
			"predicates=b,a\npredicates.a.type=RecordIsTombstone\npredicates.b.name=h\npredicates.b.type=HasHeaderKey"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got, err := flat(t, c.text); err != nil || got != c.want {
				t.Errorf("got\n%s\nwant\n%s\n%v", got, c.want, err)
			}
		})
	}
}

func TestFlattenReportsMistakes(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{`{"transforms": [{"type": "Filter"}, {"type": "filter"}]}`, `transforms has two elements called "filter" (give each a name of its own with "name": state is stored under it`},
		{`{"transforms": [{"size": "3s"}]}`, "transforms has no valid name for element 1"},
		{`{"transforms": [{"name": "a,b"}]}`, "transforms has no valid name for element 1"},
		{`{"transforms": ["a"]}`, "transforms must be a list of objects, but element 1 is none"},
		{`{"transforms": [{"type": "Window", "size": {"s": 3}}]}`, "transforms.window.size must be a string, a number or a boolean"},
		{`{"transforms": [{"type": "Window", "aggregates": ["count()"]}]}`, "transforms.window.aggregates must be a string, a number or a boolean"},
		{`{"transforms": [{"type": "Window", "agregates": {"n": "count()"}}]}`, "transforms.window.agregates must be a string, a number or a boolean (did you mean aggregates?)"},
		{`{"transforms": [{"type": "Window", "size": null}]}`, "transforms.window.size is null (remove it)"},
		{`{"transforms": [{"type": "Window", "size": 1}], "transforms.window.size": 2}`, "transforms.window.size is set twice"},
		{`{"predicates": {"a": "b"}}`, "predicates.a must be an object"},
	} {
		var errs connect.ConfigErrors
		if _, err := flat(t, c.text); !errors.As(err, &errs) || len(errs) != 1 || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %s", c.text, err, c.want)
		}
	}
	for _, text := range []string{`{"a": {}}`, `{"a": []}`, `{"transforms": {}}`, `{"predicates": []}`} {
		var errs connect.ConfigErrors
		if _, err := flat(t, text); err == nil || errors.As(err, &errs) || !strings.Contains(err.Error(), "must be a string, a number or a boolean") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func FuzzFlatten(f *testing.F) {
	f.Add(`{"transforms": [{"type": "Map", "value": {"a": [1, null, {"b": true}]}}], "predicates": {"a": {"type": "b"}}}`)
	f.Fuzz(func(t *testing.T, text string) {
		defer testkit.Bounded(t, testkit.Small)()
		var members map[string]json.RawMessage
		if json.Unmarshal([]byte(text), &members) == nil && members != nil {
			if settings, err := Flatten(members); err == nil && len(settings) < len(members) {
				t.Errorf("settings are lost: %v", settings)
			}
		}
	})
}
