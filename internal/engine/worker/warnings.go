// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/connectd/connectd/connect"
)

// Kinds of warnings about a connector that the worker raises.
const (
	warnStatusNotWritten = "status_not_written"
	warnTasksNotRemoved  = "task_configs_not_removed"
	warnSlowStop         = "task_slow_to_stop"
	warnRestarting       = "task_restarting"
	warnStandby          = "standby_not_updated"
)

// connectorWarnings are the warnings about a connector, as opposed to those of its tasks. It is safe for concurrent use.
type connectorWarnings struct {
	// Warnings are those that the worker raises. They end with the connector at the latest.
	*connect.Warnings
	// plugin has those of the plugin's instance, and ends with it.
	plugin atomic.Pointer[connect.Warnings]
}

// forInstance returns the collection for a new instance of the plugin.
func (cw *connectorWarnings) forInstance(log *slog.Logger, redact func(string) string) *connect.Warnings {
	w := connect.NewWarnings(log)
	w.RedactWith(redact)
	cw.plugin.Store(w)
	return w
}

func (cw *connectorWarnings) all() []connect.Warning {
	return slices.Concat(cw.plugin.Load().List(), cw.List())
}

// warningsOf returns the collection for what the worker finds about a connector; nil if it has been deleted.
func (w *Worker) warningsOf(name string) *connect.Warnings {
	if c := w.connectorNamed(name); c != nil {
		return c.warnings.Warnings
	}
	return nil
}

// connectorWarnings returns the warnings about a connector that this worker has.
func (w *Worker) connectorWarnings(name string) []connect.Warning {
	if c := w.connectorNamed(name); c != nil {
		return c.warnings.all()
	}
	return nil
}

// allConnectorWarnings returns the warnings about connectors that this worker has, by name.
func (w *Worker) allConnectorWarnings() map[string][]connect.Warning {
	out := map[string][]connect.Warning{}
	for _, name := range w.config.Names() {
		if all := w.connectorWarnings(name); len(all) > 0 {
			out[name] = all
		}
	}
	return out
}
