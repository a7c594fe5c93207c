// SPDX-License-Identifier: Apache-2.0

package live

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/task"
)

// Signaller is a task that can receive signals; *task.Task is one.
type Signaller interface {
	Signal(ctx context.Context, s connect.Signal) error
}

// Signal sends a signal to the tasks of a connector, and returns once it is part of a committed
// offset, so that a crash cannot lose it. The status of the error is 404 for an unknown connector,
// 400 if the connector does not support signals or rejects this one, and 409 if no task is running
// or ready for signals.
func (t *Tasks) Signal(ctx context.Context, name string, s connect.Signal) error {
	if _, err := t.Catalog.Find(name); err != nil {
		return err
	}
	tasks := able[Signaller](t.Running(name))
	if len(tasks) == 0 {
		return problem.Conflict("Connector %s cannot receive signals at the moment: %v", name, task.ErrNotStarted)
	}
	for _, id := range slices.Sorted(maps.Keys(tasks)) {
		if err := tasks[id].Signal(ctx, s); err != nil {
			return signalProblem(name, err)
		}
	}
	return nil
}

func signalProblem(name string, err error) error {
	var refused *connect.SignalError
	var later *connect.RetriableError
	switch {
	case errors.Is(err, task.ErrNoSignals):
		return problem.BadRequest("Connector %s: %v", name, err)
	case errors.As(err, &refused):
		return problem.BadRequest("Connector %s rejected the signal: %v", name, refused)
	case errors.Is(err, task.ErrNotStarted), errors.Is(err, task.ErrPaused), errors.As(err, &later):
		return problem.Conflict("Connector %s cannot receive signals at the moment: %v", name, err)
	default:
		return problem.Internal("Connector %s may or may not have received the signal: %v", name, err)
	}
}
