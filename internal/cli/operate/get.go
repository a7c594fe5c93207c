// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/cli/client"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/engine/worker/admin"
	"github.com/connectd/connectd/internal/engine/worker/status"
)

func newGet(plugins func() *connect.Plugins) *cobra.Command {
	return command{
		use: "get [connectors|NAME]", short: "List the connectors of a worker, or show one with its configuration",
		long: "Lists all connectors with their state, or shows one. With -o yaml or -o json, the output for a connector can be edited and\n" +
			"passed to connectd apply. A worker of connectd masks secrets, and keeps them if they are applied as masks. With these formats,\n" +
			"the output is the response of the worker: that of Kafka Connect has the secrets.",
		example: "  connectd get\n  connectd get orders -o yaml",
		most:    1, prints: true, complete: connectorNames,
		run: func(ctx context.Context, s *session, args []string) error {
			if len(args) == 1 && args[0] != "connectors" {
				return s.getOne(ctx, plugins, args[0])
			}
			return s.getAll(ctx)
		},
	}.cobra()
}

// listed is a connector in the response of GET /connectors?expand=….
type listed struct {
	Status status.Status
	Info   admin.Info
}

func (s *session) getAll(ctx context.Context) error {
	var raw json.RawMessage
	if err := s.Get(ctx, "/connectors?expand=status&expand=info", &raw); err != nil {
		return err
	}
	return s.print(raw, func() error {
		var all map[string]listed
		if err := json.Unmarshal(raw, &all); err != nil {
			return err
		}
		if len(all) == 0 {
			return s.printf("There are no connectors. connectd apply -f FILE creates one.\n")
		}
		var rows [][]string
		failed := ""
		for _, name := range slices.Sorted(maps.Keys(all)) {
			c := all[name]
			rows = append(rows, row(name, c))
			if failed == "" && hasFailed(c.Status) {
				failed = name
			}
		}
		err := writeTable(s.out, "NAME|TYPE|CLASS|STATE|TASKS", rows)
		if err == nil && failed != "" {
			err = s.printf("\nconnectd describe %s shows why it has failed.\n", failed)
		}
		return err
	})
}

func (s *session) getOne(ctx context.Context, plugins func() *connect.Plugins, name string) error {
	var raw json.RawMessage
	if err := s.Get(ctx, client.Path("connectors", name), &raw); err != nil {
		return s.Suggest(ctx, name, err)
	}
	return s.print(raw, func() error {
		c := listed{}
		if err := json.Unmarshal(raw, &c.Info); err != nil {
			return err
		}
		if err := s.Get(ctx, client.Path("connectors", name, "status"), &c.Status); err != nil && !client.NotFound(err) {
			return err
		}
		if err := writeTable(s.out, "NAME|TYPE|CLASS|STATE|TASKS", [][]string{row(name, c)}); err != nil {
			return err
		}
		var rows [][]string
		shown := secrets.Mask(plugins(), c.Info.Config) // Kafka Connect returns secrets
		for _, key := range slices.Sorted(maps.Keys(shown)) {
			rows = append(rows, []string{key, shown[key]})
		}
		if err := s.printf("\n"); err != nil {
			return err
		}
		return writeTable(s.out, "SETTING|VALUE", rows)
	})
}

// row returns the cells of a connector.
func row(name string, c listed) []string {
	return []string{name, c.Info.Type, connect.SimpleName(c.Info.Config["connector.class"]), c.Status.State(), taskStates(c.Status.Tasks)}
}

// taskStates counts the tasks by state: 2 RUNNING, 1 FAILED.
func taskStates(tasks []status.TaskStatus) string {
	counts := map[string]int{}
	for _, t := range tasks {
		counts[t.State]++
	}
	var parts []string
	for _, state := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprintf("%d %s", counts[state], state))
	}
	if len(parts) == 0 {
		return "-"
	}
	return strings.Join(parts, ", ")
}

const failed = "FAILED"

func hasFailed(s status.Status) bool {
	return s.State() == failed
}
