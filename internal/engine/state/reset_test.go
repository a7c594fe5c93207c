// SPDX-License-Identifier: Apache-2.0

package state

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"testing"
)

// reset writes a reset record in its own transaction.
func (l *memoryLog) reset(topic string, partition int32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c, p := Reset(), l.partition(topic, partition)
	p.records = append(p.records, logRecord{p.end, c.Key, c.Value})
	p.end += 2
}

// fill commits a value, a timer and a stream time.
func fill(t *testing.T, tables *Tables, log *memoryLog, key string, at int64) {
	t.Helper()
	tables.Begin()
	table := tables.Table(0, 0)
	table.Put([]byte(key), []byte("1"))
	table.Advance(at)
	table.SetTimer(at+10, []byte(key))
	commit(t, tables, log)
}

// wantEmpty checks that neither values nor timers nor stream time are left.
func wantEmpty(t *testing.T, tables *Tables) {
	t.Helper()
	tables.Begin()
	table := tables.Table(0, 0)
	wantAbsent(t, table, "old")
	if at := table.StreamTime(); at != math.MinInt64 {
		t.Errorf("stream time is %d after the reset", at)
	}
	table.OnTimer(func(at int64, key []byte) { t.Errorf("the timer %d of %q is left", at, key) })
	table.Advance(math.MaxInt64)
	table.OnTimer(nil)
	tables.Abort()
}

func TestResetClearsTheState(t *testing.T) {
	for _, kind := range kinds {
		for _, local := range []string{"older", "none", "newer"} {
			for _, compacted := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/local store %s/compacted %t", kind, local, compacted), func(t *testing.T) {
					testReset(t, kind, local, compacted)
				})
			}
		}
	}
}

func testReset(t *testing.T, kind Kind, local string, compacted bool) {
	log, dir := newMemoryLog(), t.TempDir()
	o := oneTable(kind, dir, log)
	o.Log = slog.New(slog.DiscardHandler)
	o.HasOffsets = func(int32) bool { return true }
	o.Steps[0].AllowEmpty = true
	tables := open(t, o)
	for i := range 20 { // more commits than after the reset
		fill(t, tables, log, "old", int64(1000+i))
	}
	closeTables(t, tables)
	o.Steps[0].AllowEmpty = false
	log.reset(oneTopic, 0)
	if local == "newer" { // written after the reset was read
		closeTables(t, open(t, o))
	}
	if local == "none" {
		o.Dir = t.TempDir()
	}
	if compacted {
		log.compact(true)
	}
	tables = open(t, o)
	wantEmpty(t, tables)
	fill(t, tables, log, "new", 5)
	closeTables(t, tables)
	if compacted {
		log.compact(true)
	}
	for _, dir := range []string{o.Dir, t.TempDir()} {
		o.Dir = dir
		tables = open(t, o)
		tables.Begin()
		wantAbsent(t, tables.Table(0, 0), "old")
		wantValue(t, tables.Table(0, 0), "new", "1")
		if at := tables.Table(0, 0).StreamTime(); at != 5 {
			t.Errorf("stream time is %d, want 5", at)
		}
		closeTables(t, tables)
	}
}

func TestResetAllowsOtherSettings(t *testing.T) {
	for _, kind := range kinds {
		log := newMemoryLog()
		o := oneTable(kind, t.TempDir(), log)
		o.Log = slog.New(slog.DiscardHandler)
		tables := open(t, o)
		fill(t, tables, log, "old", 1000)
		closeTables(t, tables)
		o.Steps[0].Spec.Version = "v2"
		for range 2 { // a failed Open must not leave a store that the next one accepts
			if _, err := Open(t.Context(), o); err == nil {
				t.Fatal("Open accepts the state of another version")
			}
		}
		log.reset(oneTopic, 0)
		tables = open(t, o)
		wantEmpty(t, tables)
		closeTables(t, tables)
	}
}

func TestHasStateAndOwner(t *testing.T) {
	log := newMemoryLog()
	want := func(holds bool) {
		t.Helper()
		if got, err := HasState(context.Background(), log, oneTopic, 0); got != holds || err != nil {
			t.Errorf("HasState is %t, %v, want %t", got, err, holds)
		}
	}
	want(false)
	tables := open(t, oneTable(Memory, "", log))
	fill(t, tables, log, "old", 1)
	want(true)
	group, connector, ok, err := Owner(context.Background(), log, oneTopic)
	if group != "g" || connector != "c" || !ok || err != nil {
		t.Errorf("the owner is %q, %q, %t, %v", group, connector, ok, err)
	}
	log.reset(oneTopic, 0)
	want(false)
	p := log.partition("foreign", 0)
	p.records, p.end = []logRecord{{0, []byte("order-17"), nil}}, 1
	if _, _, ok, err := Owner(context.Background(), log, "foreign"); ok || err != nil {
		t.Errorf("a foreign topic has an owner: %t, %v", ok, err)
	}
}
