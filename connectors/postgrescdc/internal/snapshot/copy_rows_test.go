// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/connectors/postgrescdc/pgoutput"
	"github.com/connectd/connectd/internal/testkit"
)

// FuzzCopyRow parses arbitrary rows of COPY.
func FuzzCopyRow(f *testing.F) {
	f.Add("1\tx\\ty\t\\N\t\\\\N")
	f.Add("\\")
	f.Fuzz(func(t *testing.T, text string) {
		defer testkit.Bounded(t, testkit.Small)()
		w := copyRows{held: []byte(text)}
		w.split()
		if want := strings.Count(text, "\t") + 1; len(w.tuple) != want {
			t.Fatalf("%q has %d columns, want %d", text, len(w.tuple), want)
		}
		for _, c := range w.tuple {
			if len(c.Data) > len(text) {
				t.Fatalf("%q makes a column of %d bytes", text, len(c.Data))
			}
		}
	})
}

func TestCopyRow(t *testing.T) {
	t.Parallel()
	w := copyRows{held: []byte(`1	a\tb\\c\nd\re\bf\fg\v	\N		\\N`)}
	w.split()
	want := []string{"1", "a\tb\\c\nd\re\bf\fg\v", "<null>", "", `\N`}
	for i, c := range w.tuple {
		got := string(c.Data)
		if c.Kind == pgoutput.ColumnNull {
			got = "<null>"
		}
		if got != want[i] {
			t.Errorf("column %d is %q, want %q", i, got, want[i])
		}
	}
}
