// SPDX-License-Identifier: Apache-2.0

package state

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/connectd/connectd/internal/engine/state/changelog"
	"github.com/connectd/connectd/internal/engine/state/layer"
)

// putCommitted commits a new value of a key.
func putCommitted(t *testing.T, tables *Tables, log *memoryLog, key, value string) {
	t.Helper()
	tables.Begin()
	tables.Table(0, 0).Put([]byte(key), []byte(value))
	commit(t, tables, log)
}

// inDatabase returns a value as the database has it, "" if it has none.
func inDatabase(t *testing.T, s *diskStore, key string) string {
	t.Helper()
	v, closer, err := s.db.Get(append([]byte{changelog.TagValue}, key...))
	if errors.Is(err, pebble.ErrNotFound) {
		return ""
	}
	if err != nil {
		t.Fatal(err)
	}
	defer closer.Close()
	return string(v)
}

func TestCommittedChangesAreWrittenTogether(t *testing.T) {
	log := newMemoryLog()
	o := oneTable(Disk, t.TempDir(), log)
	o.BufferBytes = 1000
	tables := open(t, o)
	table := tables.Table(0, 0)
	s := table.store.(*diskStore)
	putCommitted(t, tables, log, "k", "first")
	if v := inDatabase(t, s, "k"); v != "" {
		t.Fatalf("the database has %q after the first commit", v)
	}
	// A key that changes often never fills the buffer, but has to be written before the changelog is long.
	commits := 0
	for ; s.writing == nil; commits++ {
		putCommitted(t, tables, log, "k", fmt.Sprint(commits))
		wantValue(t, table, "k", fmt.Sprint(commits))
		if commits > diskRewrites*1000 {
			t.Fatal("nothing was written")
		}
	}
	if err := s.wait(); err != nil {
		t.Fatal(err)
	}
	if v, want := inDatabase(t, s, "k"), fmt.Sprint(commits-1); v != want {
		t.Fatalf("the database has %q, want %q", v, want)
	}
	// Many keys fill it.
	for i := 0; s.writing == nil; i++ {
		putCommitted(t, tables, log, fmt.Sprint("key ", i), fmt.Sprintf("%0100d", i))
		if i > 1000/100 {
			t.Fatal("nothing was written")
		}
	}
	wantValue(t, table, "k", fmt.Sprint(commits-1))
	wantValue(t, table, "key 0", fmt.Sprintf("%0100d", 0))
}

// If a write fails, later ones must not make the position of the database include its changes.
func TestChangesOfAFailedWriteAreRestored(t *testing.T) {
	log, dir := newMemoryLog(), t.TempDir()
	o := oneTable(Disk, dir, log)
	tables, err := Open(context.Background(), o)
	if err != nil {
		t.Fatal(err)
	}
	putCommitted(t, tables, log, "a", "1")
	s := tables.Table(0, 0).store.(*diskStore)
	if err := errors.Join(s.write(), s.wait()); err != nil {
		t.Fatal(err)
	}
	putCommitted(t, tables, log, "b", "2")
	s.writing, s.fresh = s.fresh, layer.NewOverlay(false)
	s.written = make(chan error, 1)
	full := errors.New("no space left on device")
	s.written <- full
	tables.Begin()
	tables.Table(0, 0).Put([]byte("c"), []byte("3"))
	batch, err := tables.Freeze()
	if err != nil {
		t.Fatal(err)
	}
	batch.Committed(log.commit(batch))
	if err := tables.Apply(); !errors.Is(err, full) {
		t.Fatalf("Apply = %v", err)
	}
	if err := tables.Close(context.Background()); !errors.Is(err, full) {
		t.Fatalf("Close = %v", err)
	}
	table := open(t, o).Table(0, 0)
	for key, want := range map[string]string{"a": "1", "b": "2", "c": "3"} {
		wantValue(t, table, key, want)
	}
}

// Pebble considers these errors fatal, and meets them on a goroutine of its own. They must fail the task, not the process.
func TestFatalErrorOfTheDatabaseFailsOnlyItsStore(t *testing.T) {
	log, dir := newMemoryLog(), t.TempDir()
	o := oneTable(Disk, dir, log)
	full := errors.New("no space left on device")
	failing := &errorfs.Toggle{Injector: errorfs.InjectorFunc(func(op errorfs.Op) error {
		if strings.Contains(op.Path, "MANIFEST") && (op.Kind == errorfs.OpFileWrite || op.Kind == errorfs.OpFileSync) {
			return full
		}
		return nil
	})}
	o.fs = errorfs.Wrap(vfs.Default, failing)
	tables, err := Open(context.Background(), o)
	if err != nil {
		t.Fatal(err)
	}
	putCommitted(t, tables, log, "a", "1")
	s := tables.Table(0, 0).store.(*diskStore)
	failing.On()
	if err := s.write(); err != nil {
		t.Fatal(err)
	}
	<-s.failed
	tables.Begin()
	tables.Table(0, 0).Put([]byte("b"), []byte("2"))
	batch, err := tables.Freeze()
	if err != nil {
		t.Fatal(err)
	}
	batch.Committed(log.commit(batch))
	if err := tables.Apply(); err == nil || !strings.Contains(err.Error(), full.Error()) {
		t.Fatalf("Apply = %v", err)
	}
	if err := tables.Close(context.Background()); err == nil || !strings.Contains(err.Error(), full.Error()) {
		t.Fatalf("Close = %v", err)
	}
	o.fs = nil
	table := open(t, o).Table(0, 0)
	wantValue(t, table, "a", "1")
	wantValue(t, table, "b", "2")
}

func TestCorruptDatabaseIsRestoredFromTheChangelog(t *testing.T) {
	log, dir := newMemoryLog(), t.TempDir()
	o := oneTable(Disk, dir, log)
	tables, err := Open(context.Background(), o)
	if err != nil {
		t.Fatal(err)
	}
	putCommitted(t, tables, log, "a", strings.Repeat("1", 10_000))
	if err := tables.Close(context.Background()); err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(filepath.Join(dir, "*.db", "*.sst"))
	if err != nil || len(files) != 1 {
		t.Fatalf("%v, %v", files, err)
	}
	data, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	data[20] ^= 0xff
	if err := os.WriteFile(files[0], data, 0o644); err != nil {
		t.Fatal(err)
	}
	wantValue(t, open(t, o).Table(0, 0), "a", strings.Repeat("1", 10_000))
}
