// SPDX-License-Identifier: Apache-2.0

package live

import (
	"github.com/connectd/connectd/internal/engine/trace"
	"github.com/connectd/connectd/internal/engine/worker/catalog"
)

// Tasks passes requests to the tasks that run on one worker.
type Tasks struct {
	Catalog *catalog.Catalog
	// Running returns what runs of a connector; the zero value if it has been deleted.
	Running func(connector string) Connector
	// Readable returns an error for a topic whose records nobody may see.
	Readable func(topic string) error
}

// Connector is what runs of a connector on this worker.
type Connector struct {
	// Tasks are its tasks by number. Each may be a StateReader and a Signaller.
	Tasks map[int]any
	Taps  *trace.Taps
	// Done is closed when the connector has been deleted, or the worker stops.
	Done <-chan struct{}
}

// able returns the tasks that implement T.
func able[T any](c Connector) map[int]T {
	out := map[int]T{}
	for id, task := range c.Tasks {
		if t, ok := task.(T); ok {
			out[id] = t
		}
	}
	return out
}
