// SPDX-License-Identifier: Apache-2.0

package testkit

import (
	"runtime"
	"runtime/metrics"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// The limits of Bounded for the allocated bytes.
const (
	// Small is for parsers whose result is in proportion to their input, which has 1 MiB at most when it is fuzzed.
	Small = 256 << 20
	// Large is for code that may use up a budget or the memory of a record.
	Large = 2 << 30
)

// exhausting is several times the processor time that it takes to use up a budget, also with the race detector.
const exhausting = 30 * time.Second

// Bounded checks what input from outside has cost:
//
//	defer testkit.Bounded(t, testkit.Small)()
//
// The test fails if the process has allocated more than this many bytes in between, or if the calling goroutine has run away.
// A busy machine adds to neither. Other tests do, so the test must not be parallel.
func Bounded(t testing.TB, bytes uint64) (check func()) {
	runtime.LockOSThread()
	allocated, used := cost(t)
	return func() {
		t.Helper()
		defer runtime.UnlockOSThread()
		allocatedNow, usedNow := cost(t)
		if allocatedNow-allocated > bytes || usedNow-used > exhausting {
			t.Errorf("the cost is not bounded: %d MiB were allocated, in %v of processor time", (allocatedNow-allocated)>>20, usedNow-used)
		}
	}
}

// cost returns the bytes that the process has allocated, and the processor time of the thread.
func cost(t testing.TB) (allocated uint64, used time.Duration) {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	var now unix.Timespec
	Must(t, unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &now))
	return sample[0].Value.Uint64(), time.Duration(now.Nano())
}
