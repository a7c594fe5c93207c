// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"strings"
	"testing"
)

// undecided is an expression whose match with éÉ fails at once, as other matches do at their time limit.
const undecided = `(.)\1`

func wantUndecided(t *testing.T, err error) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), "match regular expression") || !strings.Contains(err.Error(), "éÉ") {
		t.Errorf("error %v, want that of the match", err)
	}
}

func TestFailedMatchOfATableStopsTheStart(t *testing.T) {
	t.Parallel()
	w := newWorld(t, oneTable+`; CREATE TABLE "éÉ" (id int PRIMARY KEY)`, map[string]string{"table.exclude.list": "public[.]" + undecided})
	r, err := w.tryStart()
	r.stop()
	wantUndecided(t, err)
	w.nothingMade()
}

func TestFailedMatchStopsTheStream(t *testing.T) {
	t.Parallel()
	for key, c := range map[string]struct{ prefix, sql string }{
		"column.mask.with.3.chars":    {"public[.]a[.]", `ALTER TABLE a ADD "éÉ" text; INSERT INTO a VALUES (2, 'two', 'secret')`},
		"message.prefix.include.list": {"", `SELECT pg_logical_emit_message(true, 'éÉ', 'wanted')`},
	} {
		t.Run(key, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, oneTable, map[string]string{"snapshot.mode": "no_data", key: c.prefix + undecided})
			r := w.start()
			defer r.stop()
			w.exec(c.sql)
			wantUndecided(t, r.pollUntilError())
		})
	}
}
