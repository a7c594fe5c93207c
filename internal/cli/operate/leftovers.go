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

func newLeftovers() *cobra.Command {
	list := command{
		use: "list", short: "List what deleted and changed connectors have left in other systems", prints: true,
		long:    "Lists what deleted and changed connectors have left in other systems, such as replication slots, with the commands that\nremove it.",
		example: "  connectd leftovers list",
		run: func(ctx context.Context, s *session, _ []string) error {
			var all []resources.Leftover
			if err := s.Get(ctx, leftoversPath(), &all); err != nil {
				return s.additions(err)
			}
			return s.print(all, func() error { return s.printLeftovers(all) })
		},
	}.cobra()
	drop := command{
		use: "drop NAME…", short: "Drop what connectors have left", least: 1, most: unlimited,
		long: "Drops what connectors have left, unless somebody else uses it. If a deleted connector cannot resume without it, its offsets\n" +
			"and state are reset as well.",
		example: "  connectd leftovers drop trial",
		run: func(ctx context.Context, s *session, names []string) error {
			return each(names, func(name string) error { return s.dropLeftovers(ctx, name) })
		},
	}.cobra()
	guard(drop, func(names []string) string {
		return "Drop what was left by " + strings.Join(names, ", ") + "? " + dropEffect
	})
	dismiss := command{
		use: "dismiss NAME…", short: "Forget what connectors have left, without dropping it", least: 1, most: unlimited,
		long:    "Removes the warning about what connectors have left, and their stored configurations. The resources stay as they are.",
		example: "  connectd leftovers dismiss moved",
		run: func(ctx context.Context, s *session, names []string) error {
			return each(names, func(name string) error {
				if err := s.Call(ctx, http.MethodDelete, leftoversPath(name), nil, nil); err != nil {
					return s.additions(err)
				}
				return s.printf("%s: dismissed\n", name)
			})
		},
	}.cobra()
	return parent("leftovers", "List, drop or dismiss what connectors have left in other systems", list, drop, dismiss)
}

func leftoversPath(more ...string) string {
	return client.Path(append([]string{"connectd", "v1", "leftovers"}, more...)...)
}

func (s *session) printLeftovers(all []resources.Leftover) error {
	if len(all) == 0 {
		return s.printf("No connector has left anything.\n")
	}
	var b strings.Builder
	for _, l := range all {
		b.WriteString("warning: " + l.Message + "\n")
	}
	return s.printf("%s", b.String())
}

func (s *session) dropLeftovers(ctx context.Context, name string) error {
	var done resources.Dropped
	if err := s.Call(ctx, http.MethodPost, leftoversPath(name, "drop"), nil, &done); err != nil {
		return s.additions(err)
	}
	return s.printDropped(name, done)
}

// printDropped returns an error if something is left.
func (s *session) printDropped(name string, done resources.Dropped) error {
	var b strings.Builder
	for _, l := range done.Dropped {
		b.WriteString(name + ": dropped the " + l.TitleWithSize() + "\n")
	}
	if done.OffsetsReset {
		b.WriteString(name + ": offsets reset\n")
	}
	if err := s.printf("%s", b.String()); err != nil || len(done.Left) == 0 {
		return err
	}
	if err := s.printLeftovers(done.Left); err != nil {
		return err
	}
	return exit.Environmentf("%s: not everything was dropped; connectd leftovers drop %s tries again", name, name)
}
