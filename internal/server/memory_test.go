// SPDX-License-Identifier: Apache-2.0

package server

import (
	"os"
	"path/filepath"
	"runtime/debug"
	"testing"
)

func TestGCSettingsOfTheUserTakePrecedence(t *testing.T) {
	before := debug.SetGCPercent(123)
	defer debug.SetGCPercent(before)
	for _, c := range []struct {
		name, value string
		want        int
	}{
		{"GOGC", "200", 123}, {"GOMEMLIMIT", "1GiB", 123}, {"GOGC", "", gcPercent},
	} {
		t.Run(c.name+"="+c.value, func(t *testing.T) {
			t.Setenv("GOGC", "")
			t.Setenv("GOMEMLIMIT", "")
			t.Setenv(c.name, c.value)
			tuneGC()
			if got := debug.SetGCPercent(123); got != c.want {
				t.Errorf("GOGC is %d, want %d", got, c.want)
			}
		})
	}
}

func TestUsableMemoryIsTheLowestLimit(t *testing.T) {
	const meminfo = "MemTotal:        8000000 kB\nMemFree:          100 kB\n"
	for name, c := range map[string]struct {
		files map[string]string
		want  int64
	}{
		"the machine":           {map[string]string{"proc/meminfo": meminfo}, 8000000 << 10},
		"no limit of the group": {map[string]string{"proc/meminfo": meminfo, "sys/fs/cgroup/memory.max": "max\n"}, 8000000 << 10},
		"a container":           {map[string]string{"proc/meminfo": meminfo, "proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "1000000\n"}, 1000000},
		"a service of systemd": {map[string]string{
			"proc/meminfo": meminfo, "proc/self/cgroup": "0::/system.slice/connectd.service\n",
			"sys/fs/cgroup/system.slice/connectd.service/memory.max": "max\n", "sys/fs/cgroup/system.slice/memory.max": "2000000\n",
		}, 2000000},
		"version 1": {map[string]string{"proc/meminfo": meminfo, "proc/self/cgroup": "4:memory:/a\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "3000000\n"}, 3000000},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			for path, text := range c.files {
				path = filepath.Join(root, path)
				if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			if got := usableMemory(root); got != c.want {
				t.Errorf("usable memory is %d, want %d", got, c.want)
			}
		})
	}
}
