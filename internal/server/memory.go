// SPDX-License-Identifier: Apache-2.0

package server

import (
	"os"
	"runtime/debug"
)

// gcPercent is GOGC: how much the heap may grow between two collections, in percent of the
// live heap. A busy task keeps tens of megabytes of reusable buffers, which are cheap to scan,
// and allocates encoded requests that are discarded soon. With Go's default of 100 the peak
// would be twice the size of the buffers.
const gcPercent = 50

// tuneGC configures the garbage collector unless the user has set GOGC or GOMEMLIMIT.
func tuneGC() {
	if os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetGCPercent(gcPercent)
	}
}
