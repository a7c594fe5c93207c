// SPDX-License-Identifier: Apache-2.0

// Package operate has the commands for people who operate a worker: they show and change its connectors through the
// REST API. Those of connectors also work with the workers of Kafka Connect.
//
// command.go is what all commands have in common, output.go how they print. Each command has its own file.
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
		newOffsets(), newTopics(), newErrors(), newTap(), newLoggers(), newDelete(), newLeftovers(),
	}
}
