// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/internal/cli/client"
	"github.com/connectd/connectd/internal/engine/worker/status"
	"github.com/connectd/connectd/internal/exit"
)

func newRestart() *cobra.Command {
	var onlyFailed bool
	cmd := command{
		use: "restart NAME [TASK]", short: "Restart a connector with its tasks, or one task", least: 1, most: 2, complete: firstIsConnector,
		long:    "Restarts a connector with all of its tasks, what has failed of it, or one task. Tasks resume from their last committed offsets.",
		example: "  connectd restart orders\n  connectd restart orders --failed-only\n  connectd restart orders 0",
		run: func(ctx context.Context, s *session, args []string) error {
			if len(args) == 2 {
				if onlyFailed {
					return exit.Invalidf("--failed-only cannot be combined with a task")
				}
				return s.restartTask(ctx, args[0], args[1])
			}
			return s.restart(ctx, args[0], onlyFailed)
		},
	}.cobra()
	cmd.Flags().BoolVar(&onlyFailed, "failed-only", false, "restart only what has failed")
	return cmd
}

func (s *session) restart(ctx context.Context, name string, onlyFailed bool) error {
	var st status.Status
	path := client.Path("connectors", name, "restart") + fmt.Sprintf("?includeTasks=true&onlyFailed=%t", onlyFailed)
	if err := s.Call(ctx, http.MethodPost, path, nil, &st); err != nil {
		return s.Suggest(ctx, name, err)
	}
	var restarted []string
	if st.Connector.State == "RESTARTING" {
		restarted = append(restarted, "the connector")
	}
	for _, t := range st.Tasks {
		if t.State == "RESTARTING" {
			restarted = append(restarted, fmt.Sprintf("task %d", t.ID))
		}
	}
	switch {
	case len(restarted) == 0 && onlyFailed:
		return s.printf("%s: nothing has failed\n", name)
	case len(restarted) == 0: // Kafka Connect before 3.0 does not report what it restarts
		return s.printf("%s: restarting\n", name)
	}
	return s.printf("%s: restarting %s\n", name, strings.Join(restarted, ", "))
}

func (s *session) restartTask(ctx context.Context, name, task string) error {
	if err := s.Call(ctx, http.MethodPost, client.Path("connectors", name, "tasks", task, "restart"), nil, nil); err != nil {
		if client.Unsupported(err) {
			return exit.Invalidf("invalid task %q: must be a number, as connectd describe %s shows it", task, name)
		}
		return s.Suggest(ctx, name, err)
	}
	return s.printf("%s: restarting task %s\n", name, task)
}
