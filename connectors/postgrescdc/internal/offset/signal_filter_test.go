// SPDX-License-Identifier: Apache-2.0

package offset

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
)

func TestFilterIsOneCondition(t *testing.T) {
	t.Parallel()
	for filter, problem := range map[string]string{
		`id > 1 AND (v = 'a' OR v IS NULL)`:      "",
		`v = ');--' OR v = 'it''s' OR v = 'a\'`:  "",
		`v = E'\');' OR "odd;)""name" = 1`:       "",
		`v = $$);$$ OR v = $é$ $$; $é$`:          "",
		"v = E'a'\n'\\');'":                      "",
		`a$b$ = 1 AND date'2024-01-01\' IS NULL`: "",
		`id - -1 > 2 / 1`:                        "",
		`true) OR (true`:                         "closes a bracket",
		`a$b$ ) OR ( a$b$`:                       "closes a bracket",
		`v = 'a\') OR (v = '`:                    "closes a bracket",
		`(true`:                                  "bracket is not closed",
		`true; SELECT 1`:                         "semicolon",
		`SELECT 1; SELECT 2`:                     "filter",
		`true -- x`:                              "comment",
		`true /* x */`:                           "comment",
		`v = 'a`:                                 "quote",
		`v = E'a\'`:                              "quote",
		`"v = 1`:                                 "quote",
		`v = $a$ x $b$`:                          "quote",
		"true\x00":                               "zero byte",
	} {
		text, _ := json.Marshal(filter)
		for _, kind := range []string{executeIncremental, executeBlocking} {
			for _, member := range []string{`"additional-condition":%s`, `"additional-conditions":[{"data-collection":"s.a","filter":%s}]`} {
				data := `{"type":"` + kind + `","data-collections":["s.a"],` + strings.Replace(member, "%s", string(text), 1) + "}"
				_, err := ParseSignal(connect.Signal{Type: SignalExecute, Data: data})
				if (err == nil) != (problem == "") || err != nil && !strings.Contains(err.Error(), problem) {
					t.Errorf("%s: error %v, want %q", data, err, problem)
				}
			}
		}
	}
	if checkFilter("SELECT * FROM a;", executeBlocking) != nil || checkFilter("SELECT * FROM a", executeIncremental) == nil {
		t.Error("a query must be a filter of blocking snapshots only")
	}
}
