// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"errors"

	"github.com/connectd/connectd/connect"
)

// Reasons why a signal was not passed to the connector's task. It has no effect.
var (
	// ErrNoSignals is returned for connectors that do not support signals.
	ErrNoSignals = errors.New("the connector does not support signals")
	// ErrNotStarted is returned while the connector's task is not running.
	ErrNotStarted = errors.New("the task is not running")
	// ErrPaused is returned while the connector is paused.
	ErrPaused = errors.New("the connector is paused")
)

// Signal passes a signal to the connector's task, and returns when it is part of a committed offset. The
// error is ErrNoSignals, ErrNotStarted, ErrPaused, or that of connect.SignalHandler.
func (t *Task) Signal(ctx context.Context, signal connect.Signal) error {
	if t.plan.Source == nil {
		return ErrNoSignals
	}
	task := t.running.Load()
	if task == nil {
		return ErrNotStarted
	}
	if t.flow.Paused() {
		return ErrPaused
	}
	handler, ok := (*task).(connect.SignalHandler)
	if !ok {
		return ErrNoSignals
	}
	defer t.flow.Hurry()()
	return handler.Signal(ctx, signal)
}
