// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/internal/cli/client"
	"github.com/connectd/connectd/internal/engine/worker/status"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/process"
)

func newPause() *cobra.Command {
	return newTransition("pause", "PAUSED", "Pause connectors: their tasks keep their resources, but process no records")
}

func newResume() *cobra.Command {
	return newTransition("resume", "RUNNING", "Resume paused or stopped connectors")
}

func newStop() *cobra.Command {
	return newTransition("stop", "STOPPED", "Stop connectors: their tasks shut down, and their offsets can be changed")
}

// newTransition creates a command that changes the state of connectors.
func newTransition(verb, state, short string) *cobra.Command {
	var timeout time.Duration
	cmd := command{
		use: verb + " NAME…", short: short, least: 1, most: unlimited, complete: connectorNames,
		long:    short + ".\nThe command returns when all of them are " + state + ".",
		example: "  connectd " + verb + " orders",
		run: func(ctx context.Context, s *session, names []string) error {
			return each(names, func(name string) error { return s.transition(ctx, name, verb, state, timeout) })
		},
	}.cobra()
	cmd.Flags().DurationVar(&timeout, "timeout", 30*time.Second, "how long to wait for the new state; 0 does not wait")
	return cmd
}

func (s *session) transition(ctx context.Context, name, verb, state string, timeout time.Duration) error {
	if err := s.Call(ctx, http.MethodPut, client.Path("connectors", name, verb), nil, nil); err != nil {
		return s.Suggest(ctx, name, err)
	}
	if timeout <= 0 {
		return s.printf("%s: requested %s\n", name, state)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var st status.Status
	err := process.Until(ctx, nil, 100*time.Millisecond, name+" is "+state, func(ctx context.Context) error {
		st = status.Status{}
		if err := s.Get(ctx, client.Path("connectors", name, "status"), &st); err != nil {
			return err
		}
		return missing(st, state)
	})
	if err != nil {
		return exit.Environmentf("%w", err)
	}
	if hasFailed(st) {
		return exit.Environmentf("%s has FAILED: connectd describe %s shows why", name, name)
	}
	return s.printf("%s: %s\n", name, state)
}

// missing returns what is still to happen until a connector has reached a state; nil if it has. Failed tasks stay so.
func missing(s status.Status, state string) error {
	if s.Connector.State != state && s.Connector.State != failed {
		return fmt.Errorf("it is %s", s.Connector.State)
	}
	if state == "RUNNING" && s.Connector.State == state && len(s.Tasks) == 0 {
		return errors.New("it has no tasks yet")
	}
	for _, t := range s.Tasks {
		if state == "STOPPED" || t.State != state && t.State != failed {
			return fmt.Errorf("task %d is %s", t.ID, t.State)
		}
	}
	return nil
}
