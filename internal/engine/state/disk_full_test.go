// SPDX-License-Identifier: Apache-2.0

package state

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/connectd/connectd/internal/testkit"
)

// Wherever a full disk meets the store, each start names it, and the first one with space succeeds.
func TestFullDiskIsNamed(t *testing.T) {
	for name, c := range map[string]struct {
		size    int
		written bool // before the store is closed
	}{
		"a small write": {10, true}, "a write larger than the memtables": {4 * diskMemtable, true}, "the write at the end": {10, false},
	} {
		t.Run(name, func(t *testing.T) {
			log := newMemoryLog()
			o := oneTable(Disk, t.TempDir(), log)
			full := &errorfs.Toggle{Injector: errorfs.InjectorFunc(func(op errorfs.Op) error {
				if op.Kind == errorfs.OpFileWrite {
					return syscall.ENOSPC
				}
				return nil
			})}
			o.fs, o.BufferBytes = errorfs.Wrap(vfs.Default, full), 1<<30
			named := func(what string, err error) {
				t.Helper()
				if !errors.Is(err, syscall.ENOSPC) && (err == nil || !strings.Contains(err.Error(), syscall.ENOSPC.Error())) {
					t.Fatalf("%s = %v", what, err)
				}
			}
			tables, err := Open(context.Background(), o)
			testkit.Must(t, err)
			value := strings.Repeat("1", c.size)
			putCommitted(t, tables, log, "a", value)
			full.On()
			if s := tables.Table(0, 0).store.(*diskStore); c.written {
				testkit.Must(t, s.write())
				<-s.failed
			}
			named("Close", tables.Close(context.Background()))
			for range 2 {
				_, err = Open(context.Background(), o)
				named("Open", err)
			}
			full.Off()
			wantValue(t, open(t, o).Table(0, 0), "a", value)
		})
	}
}
