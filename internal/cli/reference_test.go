// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/internal/server"
)

var update = flag.Bool("update", false, "write the table of commands of docs/reference/cli.md")

// TestReferenceOfCommands keeps the table of docs/reference/cli.md equal to the help.
func TestReferenceOfCommands(t *testing.T) {
	var b strings.Builder
	b.WriteString("| Command | |\n|---|---|\n")
	var walk func(cmd *cobra.Command)
	walk = func(cmd *cobra.Command) {
		for _, c := range cmd.Commands() {
			if !c.HasSubCommands() || c.Example != "" {
				fmt.Fprintf(&b, "| `%s` | %s. |\n", strings.ReplaceAll(strings.TrimSuffix(c.UseLine(), " [flags]"), "|", `\|`), c.Short)
			}
			walk(c)
		}
	}
	walk(New(func(server.Shared) *connect.Plugins { return &connect.Plugins{} }))
	connecttest.PageTables(t, "../../docs/reference/cli.md", map[string]string{"commands": b.String()}, *update)
}
