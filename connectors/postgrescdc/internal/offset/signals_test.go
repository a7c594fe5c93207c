// SPDX-License-Identifier: Apache-2.0

package offset

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
)

func TestSignals(t *testing.T) {
	t.Parallel()
	ab := `{"data-collections":["public.a","public.b"]}`
	for _, c := range []struct{ name, before, kind, data, want, err string }{
		{"execute", "", SignalExecute, ab, `{"tables":[{"name":"public.a","pattern":true},{"name":"public.b","pattern":true}]}`, ""},
		{"execute more", `{"tables":[{"name":"public.x"}],"after":["1"]}`, SignalExecute, `{"data-collections":["public.a"]}`, `{"tables":[{"name":"public.x"},{"name":"public.a","pattern":true}],"after":["1"]}`, ""},
		{"a condition", "", SignalExecute, `{"data-collections":["public.a"],"additional-condition":"x > 1"}`, `{"tables":[{"name":"public.a","filter":"x \u003e 1","pattern":true}]}`, ""},
		{"no tables", "", SignalExecute, `{}`, ``, "read data of signal execute-snapshot: data-collections is empty"},
		{"no JSON", "", SignalExecute, `x`, ``, "read data of signal execute-snapshot: invalid character 'x' looking for beginning of value"},
		{"stop all", `{"tables":[{"name":"public.x"}]}`, SignalStop, ``, ``, ""},
		{"stop all but those of the snapshot", `{"tables":[{"name":"public.x","begun":true},{"name":"public.y"}],"after":["1"],"rows":3}`, SignalStop, ``, `{"tables":[{"name":"public.x","begun":true}],"after":["1"],"rows":3}`, ""},
		{"stop one of the snapshot", `{"tables":[{"name":"public.x","begun":true}]}`, SignalStop, `{"data-collections":["public.x"]}`, `{"tables":[{"name":"public.x","begun":true}]}`, ""},
		{"stop one", `{"tables":[{"name":"public.x"},{"name":"public.y"}],"after":["1"]}`, SignalStop, `{"data-collections":["public.x"]}`, `{"tables":[{"name":"public.y"}]}`, ""},
		{"stop by a quoted name", `{"tables":[{"name":"public.X"},{"name":"public.x"}]}`, SignalStop, `{"data-collections":["public.\"X\""]}`, `{"tables":[{"name":"public.x"}]}`, ""},
		{"stop in one case", `{"tables":[{"name":"public.X"},{"name":"public.x"}]}`, SignalStop, `{"data-collections":["public.x"]}`, `{"tables":[{"name":"public.X"}]}`, ""},
		{"stop by an expression that fails", `{"tables":[{"name":"éÉ"}]}`, SignalStop, `{"data-collections":["(?i)(.)\\1"]}`, `{"tables":[{"name":"éÉ"}]}`,
			"match regular expression `(?i)(.)\\1` with \"éÉ\": a back-reference with (?i) is not supported for a text that has a letter outside ASCII in two cases; write (?iu)"},
		{"pause", `{"tables":[{"name":"public.x"}],"after":["1"]}`, SignalPause, ``, `{"tables":[{"name":"public.x"}],"after":["1"],"paused":true}`, ""},
		{"resume", `{"tables":[{"name":"public.x"}],"paused":true}`, SignalResume, ``, `{"tables":[{"name":"public.x"}]}`, ""},
		{"pause nothing", ``, SignalPause, ``, ``, ""},
		{"conditions of some tables", "", SignalExecute, `{"data-collections":["public[.].*"],"additional-conditions":[{"data-collection":"public.a","filter":"x = 1"}]}`,
			`{"tables":[{"name":"public[.].*","pattern":true,"conditions":[{"data-collection":"public.a","filter":"x = 1"}]}]}`, ""},
		{"a snapshot of an unknown type", "", SignalExecute, `{"data-collections":["public.a"],"type":"full"}`, ``, `read data of signal execute-snapshot: unknown snapshot type "full", must be incremental or blocking`},
		{"a surrogate key", "", SignalExecute, `{"data-collections":["public.a"],"surrogate-key":"x"}`, ``, `read data of signal execute-snapshot: surrogate-key is not supported: tables are read by their primary key`},
		{"an invalid expression", "", SignalStop, `{"data-collections":["(a"]}`, ``, "read data of signal stop-snapshot: '(a' is not a valid regular expression: unclosed group at `(a`"},
		{"long data", "", SignalLog, `{"message":"` + strings.Repeat("x", MaxSignalBytes) + `"}`, ``, "read data of signal log: it has 65550 bytes, limit 65536"},
		{"unknown", ``, "dance", ``, ``, `read signal: unknown type "dance", must be one of execute-snapshot, stop-snapshot, pause-snapshot, resume-snapshot, log, dismiss-gap`},
		{"a typo", ``, "execute-snapshots", ``, ``, `read signal: unknown type "execute-snapshots", must be one of execute-snapshot, stop-snapshot, pause-snapshot, resume-snapshot, log, dismiss-gap; did you mean execute-snapshot?`},
		{"of another connector", ``, "set-binlog-position", ``, ``, `read signal: type "set-binlog-position" is not supported: there is no binary log; alter the connector's offset while it is stopped`},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			var n *Incremental
			if c.before != "" {
				var err error
				if n, err = parseIncremental(c.before); err != nil {
					t.Fatal(err)
				}
			}
			all, _, err := Requests{Incremental: n}.Apply(connect.Signal{Type: c.kind, Data: c.data})
			next := all.Incremental
			if (err != nil || c.err != "") && (err == nil || err.Error() != c.err) {
				t.Fatalf("error %v, want %s", err, c.err)
			}
			got := ""
			if next != nil {
				got = next.text()
			}
			if got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}
