// SPDX-License-Identifier: Apache-2.0

package source_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/engine/source"
)

func TestMain(m *testing.M) { enginetest.Main(m) }

// run runs the source of a harness.
func run(h *enginetest.Harness) *enginetest.Loop {
	h.T.Helper()
	return h.Loop(loop)
}

func loop(ctx, hard context.Context, l *enginetest.Loop) error {
	return source.Run(ctx, hard, source.Options{Options: l.Options, Flow: l.Flow, State: l.State, Running: &atomic.Pointer[connect.SourceTask]{}})
}
