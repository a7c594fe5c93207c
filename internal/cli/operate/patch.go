// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/cli/client"
	"github.com/connectd/connectd/internal/engine/worker/admin"
	"github.com/connectd/connectd/internal/exit"
)

func newPatch(plugins func() *connect.Plugins) *cobra.Command {
	var remove []string
	cmd := command{
		use: "patch NAME key=value…", short: "Change settings of a connector", least: 1, most: unlimited, complete: firstIsConnector,
		long:    "Changes settings of a connector and keeps all others. The worker validates the result and restarts the connector with it.",
		example: "  connectd patch orders errors.tolerance=all errors.log.enable=true\n  connectd patch orders --remove errors.log.enable",
		run: func(ctx context.Context, s *session, args []string) error {
			patch := map[string]*string{}
			for _, key := range remove {
				patch[key] = nil
			}
			for _, arg := range args[1:] {
				key, value, ok := strings.Cut(arg, "=")
				if _, twice := patch[key]; !ok || key == "" || twice {
					return exit.Invalidf("invalid setting %q: must be of the form key=value, and each key can be given once", arg)
				}
				patch[key] = &value
			}
			if len(patch) == 0 {
				return exit.Invalidf("patch takes at least one setting: connectd patch %s key=value", args[0])
			}
			return s.patch(ctx, plugins(), args[0], patch)
		},
	}.cobra()
	cmd.Flags().StringArrayVar(&remove, "remove", nil, "setting to remove; can be repeated")
	return cmd
}

func (s *session) patch(ctx context.Context, plugins *connect.Plugins, name string, patch map[string]*string) error {
	var old map[string]string
	path := client.Path("connectors", name, "config")
	if err := s.Get(ctx, path, &old); err != nil {
		return s.Suggest(ctx, name, err)
	}
	var info admin.Info
	err := s.Call(ctx, http.MethodPatch, path, patch, &info)
	if client.Unsupported(err) { // Kafka Connect before 3.8
		wanted := maps.Clone(old)
		for key, value := range patch {
			if value == nil {
				delete(wanted, key)
			} else {
				wanted[key] = *value
			}
		}
		err = s.Call(ctx, http.MethodPut, path, wanted, &info)
	}
	if err != nil {
		return err
	}
	changes := compare(plugins, nil, old, info.Config)
	for _, key := range slices.Sorted(maps.Keys(patch)) {
		if value := info.Config[key]; strings.Contains(value, connect.Hidden) && value == old[key] {
			changes = append(changes, difference{key, &value, &value}) // a secret, which the worker does not disclose
		}
	}
	if len(changes) == 0 {
		return s.printf("%s: unchanged\n", name)
	}
	if err := s.printf("%s: changed\n", name); err != nil {
		return err
	}
	for _, d := range changes {
		if err := s.printf("  %s\n", d.text()); err != nil {
			return err
		}
	}
	return nil
}
