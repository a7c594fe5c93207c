// SPDX-License-Identifier: Apache-2.0

package sink_test

import (
	"context"
	"testing"

	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/engine/sink"
)

func TestMain(m *testing.M) { enginetest.Main(m) }

// run runs the sink of a harness.
func run(h *enginetest.Harness) *enginetest.Loop {
	h.T.Helper()
	return h.Loop(func(ctx, hard context.Context, l *enginetest.Loop) error {
		return sink.Run(ctx, hard, sink.Options{Options: l.Options, Flow: l.Flow, State: l.State})
	})
}
