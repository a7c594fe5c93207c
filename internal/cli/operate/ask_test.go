// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/internal/testkit"
)

// terminal is an input that a person types.
type terminal struct{ io.Reader }

func (terminal) Stat() (fs.FileInfo, error) { return os.Stat("/dev/zero") }

func TestCommandsThatDestroyAskOnATerminal(t *testing.T) {
	null, err := os.Open(os.DevNull)
	testkit.Must(t, err)
	defer null.Close()
	typed := func(text string) io.Reader { return terminal{strings.NewReader(text)} }
	const deleted, dropped = "DELETE /connectors/a;", "POST /connectd/v1/leftovers/a/drop;"
	for _, c := range []struct {
		line string
		in   io.Reader
		want string
	}{
		{"delete a", typed("n\n"), ""},
		{"delete a", typed("y\n\n"), deleted},
		{"delete a", typed("y\ny\n"), deleted + dropped},
		{"delete a --yes", typed("y\n"), deleted},
		{"delete a", null, deleted},
		{"delete a", strings.NewReader("y\ny\n"), deleted},
		{"leftovers drop a", typed("\n"), ""},
		{"leftovers drop a", typed("yes\n"), dropped},
		{"offsets reset a", typed("n\n"), ""},
		{"offsets set a t:0=1", typed("n\n"), ""},
		{"offsets reset a", null, "DELETE /connectors/a/offsets;"},
	} {
		var got string
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet {
				_, _ = w.Write([]byte(`[{"connector": "a", "message": "It costs."}]`))
				return
			}
			got += r.Method + " " + r.URL.Path + ";"
		}))
		root := &cobra.Command{}
		root.AddCommand(Commands(nil)...)
		root.SetArgs(append(strings.Fields(c.line), "--worker", s.URL))
		root.SetIn(c.in)
		root.SetOut(io.Discard)
		root.SetErr(io.Discard)
		err := root.Execute()
		s.Close()
		if got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s sends %q, want %q: %v", c.line, got, c.want, err)
		}
	}
}
