// SPDX-License-Identifier: Apache-2.0

package server

import (
	"bufio"
	"math"
	"os"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"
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

// usableMemory returns how many bytes of memory the worker may use: the lowest limit of GOMEMLIMIT, its control groups and the
// machine. Files of the system are below root. Without any limit it returns the largest number.
func usableMemory(root string) int64 {
	least := debug.SetMemoryLimit(-1)
	read := func(path string) {
		if n, err := firstNumber(filepath.Join(root, path)); err == nil && n > 0 {
			least = min(least, n)
		}
	}
	for group := controlGroup(root); ; group = filepath.Dir(group) {
		read("sys/fs/cgroup" + filepath.Join("/", group, "memory.max"))
		if group == "/" {
			break
		}
	}
	read("sys/fs/cgroup/memory/memory.limit_in_bytes") // version 1
	if kib, err := firstNumber(filepath.Join(root, "proc/meminfo")); err == nil {
		least = min(least, kib<<10)
	}
	return least
}

// controlGroup returns the path of the process's control group of version 2; "/" if there is none, as in a container.
func controlGroup(root string) string {
	b, err := os.ReadFile(filepath.Join(root, "proc/self/cgroup"))
	if err != nil {
		return "/"
	}
	for line := range strings.Lines(string(b)) {
		if path, ok := strings.CutPrefix(strings.TrimSpace(line), "0::"); ok {
			return filepath.Join("/", path)
		}
	}
	return "/"
}

// firstNumber returns the number in the first line of a file: "max" is the largest one, and MemTotal comes first in meminfo.
func firstNumber(path string) (int64, error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	line, err := bufio.NewReader(f).ReadString('\n')
	if line == "" {
		return 0, err
	}
	text := strings.TrimSuffix(strings.TrimSpace(strings.TrimPrefix(line, "MemTotal:")), " kB")
	if text == "max" {
		return math.MaxInt64, nil
	}
	return strconv.ParseInt(text, 10, 64)
}
