// SPDX-License-Identifier: Apache-2.0

package task

import (
	"testing"

	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/testkit"
)

func TestMain(m *testing.M) { enginetest.Main(m) }

// options returns the options of the next task of a harness.
func options(h *enginetest.Harness) Options {
	o := h.PlanOptions()
	return Options{
		Connector: o.Connector, Task: o.Task, Group: o.Group, Config: o.Config, Plugins: o.Plugins, Worker: o.Worker,
		Clusters: h.Clusters, Offsets: h.Offsets, StateDir: h.StateDir, Memory: &h.Memory, WorkerMemory: h.WorkerMemory,
		Log: h.Log, Metrics: h.Metrics, Taps: h.Taps, Now: h.Now, OnTopic: h.OnTopic, Crash: h.Crash,
	}
}

// running is a running task.
type running struct {
	*Task
	*enginetest.Running
}

// run runs a task of a harness.
func run(h *enginetest.Harness) *running {
	h.T.Helper()
	o, started := options(h), make(chan struct{})
	o.OnRunning = func() { close(started) }
	task, err := New(o)
	testkit.Must(h.T, err)
	return &running{task, h.Go(started, task.Run)}
}
