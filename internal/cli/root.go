// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"github.com/spf13/cobra"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/cli/operate"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/server"
)

const quickStart = `connectd streams records between files, databases and Kafka topics, applies stateless and
stateful transforms, and commits everything atomically. It has the REST API of Kafka
Connect and runs its connector configurations.

Quick start:
  connectd quickstart                            an example with live data
  connectd run                                   an embedded broker on 127.0.0.1:9092, REST on 127.0.0.1:8083
  connectd apply -f connector.json               create or change a connector
  connectd describe NAME                         its state, and why it has failed

On a Kafka cluster:
  connectd run -c worker.properties              an existing worker file of Kafka Connect`

// New returns the command connectd, with all others below it.
func New(plugins server.Plugins) *cobra.Command {
	root := &cobra.Command{
		Use:           "connectd",
		Short:         "Kafka Connect worker with change data capture and stateful transforms",
		Long:          quickStart,
		SilenceUsage:  true,
		SilenceErrors: true,
		// Without a command, print the help, which has the quick start.
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
		Args: knownCommand,
	}
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return exit.With(exit.BadInput, err) })
	add := func(id, title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: id, Title: title})
		for _, cmd := range commands {
			cmd.GroupID = id
		}
		root.AddCommand(commands...)
	}
	add("run", "Run a worker and develop connectors:",
		newRun(plugins), newQuickstart(plugins), newValidate(plugins), newExplain(plugins), newTest(plugins), newBackup(), newRestore(), newMigrate(plugins), newRepair(), newPlugins(plugins), newNew())
	add("operate", "Operate a running worker:", append(operate.Commands(plugins.Offline), newDoctor(plugins))...)
	root.AddCommand(newVersion())
	return root
}

// knownCommand rejects unknown commands and suggests the nearest one.
func knownCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	var names []string
	for _, c := range cmd.Commands() {
		names = append(names, c.Name())
	}
	hint := "connectd help lists the commands"
	if near := connect.Nearest(args[0], names); near != "" {
		hint = "did you mean " + near + "?"
	}
	return exit.Invalidf("unknown command %q (%s)", args[0], hint)
}
