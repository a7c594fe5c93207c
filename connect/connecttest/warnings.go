// SPDX-License-Identifier: Apache-2.0

package connecttest

import (
	"context"
	"log/slog"
	"testing"

	"github.com/connectd/connectd/connect"
)

// Log returns a logger for a plugin that fails the test at each line of level WARN or ERROR. Users do not see such a line:
// problems belong in [connect.Warnings].
func Log(t testing.TB) *slog.Logger { return slog.New(noProblems{t}) }

// Warnings returns an empty collection that logs nothing.
func Warnings() *connect.Warnings { return connect.NewWarnings(slog.New(slog.DiscardHandler)) }

// Raised returns the warnings of one kind that are up.
func Raised(w *connect.Warnings, kind string) (found []connect.Warning) {
	for _, x := range w.List() {
		if x.Kind == kind {
			found = append(found, x)
		}
	}
	return found
}

// noProblems is the slog.Handler of Log.
type noProblems struct{ t testing.TB }

// Enabled implements slog.Handler.
func (noProblems) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelWarn }

// Handle implements slog.Handler.
func (h noProblems) Handle(_ context.Context, r slog.Record) error {
	h.t.Errorf("the plugin has logged %q at level %s; report problems through the Warnings of its context", r.Message, r.Level)
	return nil
}

// WithAttrs implements slog.Handler.
func (h noProblems) WithAttrs([]slog.Attr) slog.Handler { return h }

// WithGroup implements slog.Handler.
func (h noProblems) WithGroup(string) slog.Handler { return h }
