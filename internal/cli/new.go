// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"go/token"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/version"
)

// templates are the Go files of a new module: a source connector, its test, and a binary. NAME and
// CLASS stand for those of the connector.
//
//go:embed template
var templates embed.FS

var (
	packageName = regexp.MustCompile(`^[a-z][a-z0-9]*$`)
	declares    = regexp.MustCompile(`(?m)^module ` + regexp.QuoteMeta(version.Module) + `\s*$`)
	requires    = regexp.MustCompile(`(?ms)^require \(.*?^\)\n`)
)

// scaffold describes a new module.
type scaffold struct {
	Name     string // of the directory, the module and the binary
	Class    string // of the connector
	Checkout string // directory of connectd's sources
	Requires string // require directives of these sources
}

func newNew() *cobra.Command {
	parent := &cobra.Command{
		Use:   "new",
		Short: "Create a project for your own connector",
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
		Args:  knownCommand,
	}
	var named string
	connector := &cobra.Command{
		Use:   "connector NAME",
		Short: "Create a module with a source connector, its tests, and a binary that includes it",
		Long: "Creates the directory NAME with a Go module: a working source connector, a test that runs the acceptance suite,\n" +
			"and a build of connectd that includes it. Use source.go and its test as a starting point.",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return exit.Invalidf("new connector takes exactly one name, got %d: try `connectd new connector weather`", len(args))
			}
			if !packageName.MatchString(args[0]) || token.IsKeyword(args[0]) {
				return exit.Invalidf("%q is not a valid package name: use lower-case letters and digits, starting with a letter, such as weather", args[0])
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			binary, _ := os.Executable() // without it, findCheckout looks elsewhere
			dir, err := findCheckout(named, binary, version.Checkout)
			if err != nil {
				return err
			}
			return scaffold{Name: args[0], Checkout: dir}.write(cmd.OutOrStdout())
		},
	}
	connector.Flags().StringVar(&named, "checkout", "", "directory with connectd's sources to build against; by default those around this binary\n"+
		"or the current directory, or those that it was built from")
	parent.AddCommand(connector)
	return parent
}

// findCheckout returns the absolute path of the sources that the new module builds against, since
// connectd is not a published module: the named directory, or else the sources around the binary,
// around the working directory, or those that the binary was built from.
func findCheckout(named, binary, builtFrom string) (string, error) {
	if named != "" {
		dir, err := filepath.Abs(named)
		if err != nil {
			return "", exit.Environmentf("--checkout %s: %w", named, err)
		}
		if !isCheckout(dir) {
			return "", exit.Invalidf("--checkout is not a directory with connectd's sources: %s has no go.mod of %s", named, version.Module)
		}
		return dir, nil
	}
	for _, path := range []string{binary, ".", builtFrom} {
		if dir := checkoutAround(path); dir != "" {
			return dir, nil
		}
	}
	return "", exit.Invalidf("cannot find connectd's sources, which a connector is built against: name their directory with --checkout DIR")
}

// checkoutAround returns the directory with connectd's sources that is or contains path, or "" if
// there is none. It follows symbolic links.
func checkoutAround(path string) string {
	if path == "" {
		return ""
	}
	dir, err := filepath.Abs(path)
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return ""
	}
	for !isCheckout(dir) {
		if dir == filepath.Dir(dir) {
			return ""
		}
		dir = filepath.Dir(dir)
	}
	return dir
}

func isCheckout(dir string) bool {
	text, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	return err == nil && declares.Match(text)
}

// write creates the directory and prints the next steps.
func (s scaffold) write(out io.Writer) error {
	s.Class = strings.ToUpper(s.Name[:1]) + s.Name[1:] + "Source"
	files, err := s.files()
	if err != nil {
		return err
	}
	err = os.Mkdir(s.Name, 0o750)
	if errors.Is(err, fs.ErrExist) {
		return exit.Invalidf("%s already exists: choose another name, or remove it first", s.Name)
	}
	if err != nil {
		return exit.Environmentf("create the directory: %w", err)
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(s.Name, name), text, 0o640); err != nil {
			return exit.Environmentf("write the connector: %w", err)
		}
	}
	_, err = fmt.Fprintf(out, `Created %[1]s/ with the connector %[2]s. Start with source.go.
  cd %[1]s
  go test ./...     runs the acceptance suite
  go run . run      starts a worker with the connector
`, s.Name, s.Class)
	return err
}

// files returns the contents of the files by name. go.sum and the require directives are copied
// from the checkout, so that its dependencies are not downloaded again.
func (s scaffold) files() (map[string][]byte, error) {
	files := map[string][]byte{}
	list, err := os.ReadFile(filepath.Join(s.Checkout, "go.mod"))
	if err == nil {
		files["go.sum"], err = os.ReadFile(filepath.Join(s.Checkout, "go.sum"))
	}
	if err != nil {
		return nil, exit.Invalidf("connectd's sources are incomplete: %w; name others with --checkout DIR", err)
	}
	s.Requires = string(bytes.Join(requires.FindAll(list, -1), []byte("\n")))
	files["go.mod"] = []byte(s.goMod())
	fill := strings.NewReplacer("NAME", s.Name, "CLASS", s.Class)
	all, err := fs.Glob(templates, "template/*.tmpl")
	if err != nil {
		return nil, fmt.Errorf("list templates: %w", err)
	}
	for _, path := range all {
		text, err := templates.ReadFile(path)
		if err != nil {
			return nil, fmt.Errorf("read template: %w", err)
		}
		files[strings.TrimSuffix(filepath.Base(path), ".tmpl")] = []byte(fill.Replace(string(text)))
	}
	return files, nil
}

// goMod returns the go.mod file, which replaces connectd's module by the checkout.
func (s scaffold) goMod() string {
	return fmt.Sprintf("module example.com/%[1]s\n\ngo 1.26.0\n\nreplace %[2]s => %[3]q\n\nrequire %[2]s v0.0.0-00010101000000-000000000000\n\n%[4]s\n",
		s.Name, version.Module, s.Checkout, s.Requires)
}
