// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"go/format"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/internal/version"
)

func TestNewConnectorRejectsInvalidArguments(t *testing.T) {
	sources := fakeCheckout(t)
	t.Chdir(t.TempDir())
	if err := os.Mkdir("there", 0o700); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args []string
		says string
	}{
		{nil, "try `connectd new connector weather`"},
		{[]string{"a", "b"}, "takes exactly one name, got 2"},
		{[]string{"My-Source"}, "use lower-case letters and digits"},
		{[]string{"../up"}, "use lower-case letters and digits"},
		{[]string{"func"}, "is not a valid package name"},
		{[]string{"there", "--checkout", sources}, "there already exists: choose another name"},
		{[]string{"fine", "--checkout", "there"}, "--checkout is not a directory with connectd's sources"},
		{[]string{"fine"}, "name their directory with --checkout DIR"},
	} {
		_, err := execute(append([]string{"new", "connector"}, c.args...)...)
		if err == nil || exit.Code(err) != exit.BadInput || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%q: %v, want %q", c.args, err, c.says)
		}
	}
	if left, err := filepath.Glob("*"); err != nil || len(left) != 1 {
		t.Errorf("files %q exist after errors, %v", left, err)
	}
}

// TestNewConnector follows the printed instructions, with this checkout.
func TestNewConnector(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: it builds a binary")
	}
	sources, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	out, err := execute("new", "connector", "weather", "--checkout", sources)
	if err != nil || !strings.Contains(out, "cd weather") {
		t.Fatalf("%v, %s", err, out)
	}
	t.Chdir("weather")
	for _, name := range []string{"main.go", "source.go", "source_test.go"} {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if formatted, err := format.Source(text); err != nil || string(formatted) != string(text) {
			t.Errorf("%s is not formatted, %v", name, err)
		}
	}
	for _, args := range [][]string{
		{"go", "test", "./..."}, {"go", "build", "-ldflags=-s -w", "-o", "weather", "."}, {"./weather", "plugins", "WeatherSource"},
	} {
		text, err := exec.Command(args[0], args[1:]...).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", strings.Join(args, " "), err, text)
		}
		out = string(text)
	}
	if !strings.Contains(out, "Reads the lines of a file.") {
		t.Errorf("the connector is missing in the binary: %s", out)
	}
}

// fakeCheckout returns a directory that looks like connectd's sources after `make build`.
func fakeCheckout(t *testing.T) string {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	testkit.Must(t, err)
	testkit.Must(t, os.Mkdir(filepath.Join(dir, "build"), 0o700))
	for name, text := range map[string]string{"go.mod": "module " + version.Module + "\n", "go.sum": "", "build/connectd": ""} {
		testkit.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	return dir
}

func TestFindCheckout(t *testing.T) {
	want, other, outside := fakeCheckout(t), fakeCheckout(t), t.TempDir()
	link, copied := filepath.Join(outside, "link"), filepath.Join(outside, "connectd")
	testkit.Must(t, os.Symlink(filepath.Join(want, "build", "connectd"), link))
	testkit.Must(t, os.WriteFile(copied, nil, 0o600))
	testkit.Must(t, os.WriteFile(filepath.Join(outside, "go.mod"), []byte("module "+version.Module+"/examples/plugins\n"), 0o600))
	for _, c := range []struct{ name, named, binary, current, builtFrom, want string }{
		{"named", want, filepath.Join(other, "build", "connectd"), other, other, want},
		{"named by a relative path", "..", copied, filepath.Join(want, "build"), other, want},
		{"named wrongly", outside, link, other, other, ""},
		{"around the binary", "", filepath.Join(want, "build", "connectd"), other, other, want},
		{"through a symbolic link", "", link, other, other, want},
		{"the current directory", "", copied, want, other, want},
		{"around the current directory", "", copied, filepath.Join(want, "build"), other, want},
		{"built from", "", copied, outside, want, want},
		{"built from sources that are gone", "", copied, outside, filepath.Join(outside, "gone"), ""},
		{"nowhere", "", "", outside, "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Chdir(c.current)
			got, err := findCheckout(c.named, c.binary, c.builtFrom)
			if got != c.want || c.want == "" && (err == nil || !strings.Contains(err.Error(), "--checkout")) {
				t.Errorf("the checkout is %q, %v; want %q", got, err, c.want)
			}
		})
	}
}

// TestNewConnectorUsesTheSourcesOfTheBuild checks the variable that the linker sets.
func TestNewConnectorUsesTheSourcesOfTheBuild(t *testing.T) {
	version.Checkout = fakeCheckout(t)
	t.Cleanup(func() { version.Checkout = "" })
	t.Chdir(t.TempDir())
	_, err := execute("new", "connector", "weather")
	testkit.Must(t, err)
	text, err := os.ReadFile(filepath.Join("weather", "go.mod"))
	if want := "replace " + version.Module + ` => "` + version.Checkout + `"`; err != nil || !strings.Contains(string(text), want) {
		t.Errorf("go.mod is %q, %v; want %q in it", text, err, want)
	}
}
