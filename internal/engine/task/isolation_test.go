// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"encoding/binary"
	"hash/crc32"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/metrics"
)

// remember puts 100 KB into the state for each record.
func remember() connect.Transform {
	n := uint64(0)
	apply := func(c *connect.Context, r *connect.Record, emit connect.Emit) error {
		n++
		c.State.Put(binary.BigEndian.AppendUint64(nil, n), make([]byte, 100_000))
		emit(r)
		return nil
	}
	return stateful{apply, connect.StateSpec{Version: "remember/1"}}
}

func growing(t *testing.T, h *taskHarness) *taskHarness {
	h.config["transforms"], h.config["transforms.x.type"], h.config["memory.max.bytes"] = "x", "Remember", "1048576"
	h.transforms = map[string]func() connect.Transform{"Remember": remember}
	h.stateDir, h.worker.BatchRecords = t.TempDir(), 10
	h.source.add(texts(h.topic("out"), 0, 100)...)
	return h
}

func TestTaskWaitsAtTheMemoryLimit(t *testing.T) {
	h := growing(t, newHarness(t, nil))
	r := h.run()
	atLimit := func() bool {
		return h.metrics.Memory.Load() >= 1<<20 && h.metrics.Active.Load() == 0 && h.metrics.State() == metrics.Running
	}
	h.until("the limit is reached and everything is committed", atLimit)
	read := h.metrics.Polled.Load()
	r.Pause()
	h.until("the task is paused", func() bool { return h.metrics.State() == metrics.Paused })
	r.Resume()
	h.until("the task has looked again", atLimit)
	if now := h.metrics.Polled.Load(); now != read || now >= 100 {
		t.Errorf("the task has read %d records, and %d before it was paused", now, read)
	}
	r.stop()
	if used := h.memory.Used(); used != 0 {
		t.Errorf("the connector still uses %d bytes", used)
	}
	h.config["memory.max.bytes"] = "100000000"
	h.run()
	h.await(h.topic("out"), 100)
}

// Tasks that need more than the limit for a single batch take turns.
func TestTasksShareTheMemoryLimit(t *testing.T) {
	h := newHarness(t, map[string]string{"memory.max.bytes": "1048576"})
	shared, big := &control.Memory{}, strings.Repeat("x", 400_000)
	h.worker.BatchBytes = 2 << 20
	for range 20 {
		h.source.add(text(h.topic("out"), big))
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 3)
	for i := range cap(done) {
		o := h.options()
		o.Task, o.Memory, o.Metrics = i, shared, &metrics.Task{}
		task, err := New(o)
		if err != nil {
			t.Fatal(err)
		}
		go func() { done <- task.Run(ctx) }()
	}
	h.await(h.topic("out"), 20*cap(done))
	cancel()
	for range cap(done) {
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	if used := shared.Used(); used != 0 {
		t.Errorf("the connector still uses %d bytes", used)
	}
}

// One connector overloads the processors, one panics after each restart, and one has state that grows. The last one keeps up
// with its input all the same.
func TestConnectorsDoNotSlowDownOthers(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: keeps a processor busy for seconds")
	}
	steady := newHarness(t, nil)
	steady.run()
	median := func(rounds int, until func() bool) time.Duration {
		var all []time.Duration
		for n := 0; n < rounds || !until(); n++ {
			start := time.Now()
			written := steady.metrics.Written.Load()
			steady.source.add(text(steady.topic("out"), "x"))
			steady.until("the record is committed", func() bool { return steady.metrics.Written.Load() > written })
			all = append(all, time.Since(start))
		}
		slices.Sort(all)
		return all[len(all)/2]
	}
	alone := median(20, func() bool { return true })

	data := make([]byte, 1<<20)
	busy := newHarnessOn(t, steady.addr, map[string]string{"transforms": "x", "transforms.x.type": "Compute"})
	busy.source.records, busy.source.endless = texts(busy.topic("out"), 0, 10), true
	busy.worker.BatchRecords = 100
	busy.transforms = map[string]func() connect.Transform{"Compute": transform(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
		if crc32.ChecksumIEEE(data) != 0 {
			emit(r)
		}
		return nil
	})}
	for busy.number = range 4 {
		busy.run()
	}
	grows := growing(t, newHarnessOn(t, steady.addr, nil))
	grows.run()
	restarts := panicking(t, newHarnessOn(t, steady.addr, nil))
	defer func() {
		t.Logf("written %d, memory %d, restarts %d", busy.metrics.Written.Load(), grows.metrics.Memory.Load(), restarts.Load())
	}()
	together := median(20, func() bool {
		return busy.metrics.Written.Load() > 0 && grows.metrics.Memory.Load() >= 1<<20 && restarts.Load() > 5
	})
	t.Logf("a record took %v alone and %v with the others", alone, together)
	if busy, own := busy.metrics.CPUNanos.Load(), steady.metrics.CPUNanos.Load(); runtime.GOOS == "linux" && busy <= own {
		t.Errorf("the busy connector has used %d ns of CPU time, the steady one %d", busy, own)
	}
}

// panicking restarts a task that always panics, and counts the restarts.
func panicking(t *testing.T, h *taskHarness) *atomic.Int64 {
	h.source.start = func() error { panic("the plugin has a bug") }
	ctx, cancel := context.WithCancel(context.Background())
	restarts, done := &atomic.Int64{}, make(chan struct{})
	go func() {
		defer close(done)
		for ; ctx.Err() == nil; restarts.Add(1) {
			task, err := New(h.options())
			if err == nil {
				err = task.Run(ctx)
			}
			if ctx.Err() == nil && (err == nil || !strings.Contains(err.Error(), "the plugin has a bug")) {
				t.Errorf("the task ended with %v", err)
				return
			}
		}
	}()
	t.Cleanup(func() {
		cancel()
		<-done
	})
	return restarts
}
