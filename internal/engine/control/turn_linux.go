// SPDX-License-Identifier: Apache-2.0

package control

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// threadTime returns the CPU time of the current thread in nanoseconds. The call does not block, so Go's scheduler does not
// learn of it: it could give the processor to another goroutine, and the task would wait for its turn.
func threadTime() int64 {
	var t unix.Timespec
	if _, _, errno := unix.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_THREAD_CPUTIME_ID, uintptr(unsafe.Pointer(&t)), 0); errno != 0 {
		return 0
	}
	return t.Nano()
}
