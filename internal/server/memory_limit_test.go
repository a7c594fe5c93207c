// SPDX-License-Identifier: Apache-2.0

package server

import (
	"os"
	"path/filepath"
	"testing"
)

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
