// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/server"
)

func newPlugins(plugins server.Plugins) *cobra.Command {
	return &cobra.Command{
		Use:   "plugins [NAME]",
		Short: "List all connectors, transforms, predicates and converters, or the settings of one",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			all := plugins.Offline()
			if len(args) == 0 {
				return listPlugins(cmd.OutOrStdout(), all)
			}
			return showPlugin(cmd.OutOrStdout(), all, args[0])
		},
	}
}

func listPlugins(w io.Writer, all *connect.Plugins) error {
	t := tabwriter.NewWriter(w, 0, 8, 2, ' ', 0)
	for kind, p := range all.All() {
		fmt.Fprintf(t, "%s\t%s\t%s\n", kind, p.Class, p.Doc)
	}
	return t.Flush()
}

func showPlugin(w io.Writer, all *connect.Plugins, name string) error {
	var names []string
	found := false
	for kind, p := range all.All() {
		names = append(append(names, connect.SimpleName(p.Class)), p.Aliases...)
		names = append(names, strings.TrimSuffix(connect.SimpleName(p.Class), "Connector"))
		if !p.Matches(kind, name) {
			continue
		}
		found = true
		if err := describe(w, kind, p); err != nil {
			return err
		}
	}
	if found {
		return nil
	}
	hint := "connectd plugins lists all of them"
	if near := connect.Nearest(name, names); near != "" {
		hint = "did you mean " + near + "?"
	}
	return exit.Invalidf("unknown plugin %q (%s)", name, hint)
}

func describe(w io.Writer, kind connect.PluginKind, p *connect.PluginInfo) error {
	version := ""
	if p.Version != "" {
		version = ", version " + p.Version
	}
	fmt.Fprintf(w, "%s (%s%s)\n%s\n", p.Class, kind, version, p.Doc)
	if len(p.Aliases) > 0 {
		fmt.Fprintf(w, "Aliases: %s\n", strings.Join(p.Aliases, ", "))
	}
	t := tabwriter.NewWriter(w, 0, 8, 2, ' ', 0)
	for _, k := range p.Config.Keys() {
		def := k.Default
		switch {
		case k.Required:
			def = "(required)"
		case k.Null:
			def = "(not set)"
		}
		fmt.Fprintf(t, "  %s\t%s\t%s\t%s\n", k.Name, strings.ToLower(string(k.Type)), def, k.Doc)
	}
	return t.Flush()
}
