// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"context"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/internal/cli/client"
	"github.com/connectd/connectd/internal/engine/worker/resources"
	"github.com/connectd/connectd/internal/exit"
)

// dropEffect says what dropping means for a connector.
const dropEffect = "A connector that is created again then starts from the beginning."

func newDelete() *cobra.Command {
	var drop bool
	var cmd *cobra.Command
	cmd = command{
		use: "delete NAME…", short: "Delete connectors; their topics and offsets are kept", least: 1, most: unlimited, complete: connectorNames,
		long: "Deletes connectors. Their topics and offsets are kept: a connector that is created again under the same name resumes after the\n" +
			"last record that it has read. To start from the beginning instead, reset the offsets first.\n\n" +
			"Some connectors leave resources in other systems, such as a replication slot, which retains WAL. The command shows them, and on\n" +
			"a terminal offers to drop them. --drop drops them, together with the offsets that depend on them. Otherwise the worker\n" +
			"remembers them: see connectd leftovers.",
		example: "  connectd delete orders\n  connectd delete shop --drop --yes",
		run: func(ctx context.Context, s *session, names []string) error {
			offer := isTerminal(s.in) && !cmd.Flags().Changed("yes") && !cmd.Flags().Changed("drop")
			return each(names, func(name string) error { return s.delete(ctx, name, drop, offer) })
		},
	}.cobra()
	cmd.Flags().BoolVar(&drop, "drop", false, "also drop what the connectors leave in other systems, such as replication slots")
	guard(cmd, func(names []string) string {
		if drop {
			return "Delete " + strings.Join(names, ", ") + " and drop the resources in other systems? " + dropEffect
		}
		return "Delete " + strings.Join(names, ", ") + "? Topics and offsets are kept, but not the configuration."
	})
	return cmd
}

func (s *session) delete(ctx context.Context, name string, drop, offer bool) error {
	path := client.Path("connectors", name)
	if drop {
		path += "?drop=true"
	}
	var done resources.Dropped
	if err := s.Call(ctx, http.MethodDelete, path, nil, &done); err != nil {
		return s.Suggest(ctx, name, err)
	}
	if err := s.printf("%s: deleted\n", name); err != nil {
		return err
	}
	if drop {
		return s.printDropped(name, done)
	}
	var left []resources.Leftover
	if err := s.Get(ctx, leftoversPath(name), &left); client.Unsupported(err) || err == nil && len(left) == 0 {
		return nil
	} else if err != nil {
		return exit.Environmentf("cannot find out what %s has left: %w", name, err)
	}
	if err := s.printLeftovers(left); err != nil {
		return err
	}
	if offer && ask(s.in, s.errOut, "Drop them now? "+dropEffect) == nil {
		return s.dropLeftovers(ctx, name)
	}
	return s.printf("To drop them: connectd leftovers drop %s\n", name)
}
