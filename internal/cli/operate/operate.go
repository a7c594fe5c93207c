// SPDX-License-Identifier: Apache-2.0

// Package operate has the commands for people who operate a worker: they show and change its connectors through the
// REST API. Those of connectors also work with the workers of Kafka Connect.
//
// Each command has a file of its name; resume and stop are in pause.go. To add one, declare it as loggers.go does, and list
// it in [Commands]. command.go gives it --worker, --output, the check of its arguments and completion; output.go prints
// tables, JSON and YAML; ask.go asks before something is destroyed. The tests in test/cli run the examples of its help.
package operate

import (
	"github.com/spf13/cobra"

	"github.com/connectd/connectd/connect"
)

// Commands returns the commands. plugins returns those of this binary, which know what is a secret.
func Commands(plugins func() *connect.Plugins) []*cobra.Command {
	return []*cobra.Command{
		newGet(plugins), newDescribe(), newTop(), newPause(), newStop(), newResume(), newRestart(),
		newApply(plugins), newPatch(plugins),
		newOffsets(), newTopics(), newErrors(), newTap(), newLoggers(), newDelete(), newLeftovers(), newState(),
	}
}
