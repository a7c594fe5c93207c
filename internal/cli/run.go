// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"os"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/server"
)

func newRun(plugins server.Plugins) *cobra.Command {
	var f runFlags
	cmd := &cobra.Command{
		Use:   "run [connector.json …]",
		Short: "Run the daemon",
		Long: "Runs a worker with the embedded broker, or on the Kafka cluster of bootstrap.servers.\n" +
			"Connectors are created or updated from the given files (JSON or properties).\n\n" + dryRunHelp,
		RunE: func(cmd *cobra.Command, files []string) error {
			if cmd.Flags().Changed("dry-run") {
				return dryRun(cmd.Context(), cmd.OutOrStdout(), plugins, f, files)
			}
			return run(cmd.Context(), plugins, f.settingsFlags, files)
		},
	}
	dataDirFlags(cmd, &f.settingsFlags)
	cmd.Flags().BoolVar(&f.strict, "strict", false, "treat unknown worker settings as errors")
	cmd.Flags().StringArrayVar(&f.set, "set", nil, "worker setting as key=value; can be repeated")
	cmd.Flags().IntVar(&f.dryRun, "dry-run", 0, "show what the transforms of a connector do to its first N records, and write nothing")
	cmd.Flags().StringVarP(&f.output, "output", "o", "text", "format of a dry run: text or json")
	return cmd
}

// run starts the daemon, applies the connector files and blocks until it stops.
func run(ctx context.Context, plugins server.Plugins, f settingsFlags, files []string) error {
	settings, unknown, err := f.settings()
	if err != nil {
		return err
	}
	connectors, err := readConnectors(files)
	if err != nil {
		return err
	}
	return server.Run(ctx, server.Options{Plugins: plugins, Settings: settings, Unknown: unknown, Out: os.Stderr},
		func(ctx context.Context, d *server.Daemon) error { return d.Apply(ctx, connectors) })
}

func readConnectors(files []string) ([]config.ConnectorFile, error) {
	var out []config.ConnectorFile
	for _, path := range files {
		c, err := config.ReadConnector(path)
		if err != nil {
			return nil, exit.Invalidf("%w", err)
		}
		for _, other := range out {
			if other.Name == c.Name {
				return nil, exit.Invalidf("%s and %s both have the connector %s: set another \"name\" in one of them", other.Path, c.Path, c.Name)
			}
		}
		out = append(out, c)
	}
	return out, nil
}
