// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"encoding/binary"
	"hash/crc32"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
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
	return enginetest.Stateful{Function: apply, Spec: connect.StateSpec{Version: "remember/1"}}
}

func growing(t *testing.T, h *enginetest.Harness) *enginetest.Harness {
	h.Config["transforms"], h.Config["transforms.x.type"], h.Config["memory.max.bytes"] = "x", "Remember", "1048576"
	h.Transforms = map[string]func() connect.Transform{"Remember": remember}
	h.StateDir, h.Worker.BatchRecords = t.TempDir(), 10
	h.Source.Add(enginetest.Texts(h.Topic("out"), 0, 100)...)
	return h
}

func TestTaskWaitsAtTheMemoryLimit(t *testing.T) {
	h := growing(t, enginetest.New(t, nil))
	r := run(h)
	atLimit := func() bool {
		return h.Metrics.Memory.Load() >= 1<<20 && h.Metrics.Active.Load() == 0 && h.Metrics.State() == metrics.Running
	}
	h.Until("the limit is reached and everything is committed", atLimit)
	read := h.Metrics.Polled.Load()
	r.Pause()
	h.Until("the task is paused", func() bool { return h.Metrics.State() == metrics.Paused })
	r.Resume()
	h.Until("the task has looked again", atLimit)
	if now := h.Metrics.Polled.Load(); now != read || now >= 100 {
		t.Errorf("the task has read %d records, and %d before it was paused", now, read)
	}
	r.Stop()
	if used := h.Memory.Used(); used != 0 {
		t.Errorf("the connector still uses %d bytes", used)
	}
	h.Config["memory.max.bytes"] = "100000000"
	run(h)
	h.Await(h.Topic("out"), 100)
}

// Tasks that need more than the limit for a single batch take turns.
func TestTasksShareTheMemoryLimit(t *testing.T) {
	h := enginetest.New(t, map[string]string{"memory.max.bytes": "1048576"})
	shared, big := &control.Memory{}, strings.Repeat("x", 400_000)
	h.Worker.BatchBytes = 2 << 20
	for range 20 {
		h.Source.Add(enginetest.Text(h.Topic("out"), big))
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 3)
	for i := range cap(done) {
		o := options(h)
		o.Task, o.Memory, o.Metrics = i, shared, &metrics.Task{}
		task, err := New(o)
		if err != nil {
			t.Fatal(err)
		}
		go func() { done <- task.Run(ctx) }()
	}
	h.Await(h.Topic("out"), 20*cap(done))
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
	steady := enginetest.New(t, nil)
	run(steady)
	median := func(rounds int, until func() bool) time.Duration {
		var all []time.Duration
		for n := 0; n < rounds || !until(); n++ {
			start := time.Now()
			written := steady.Metrics.Written.Load()
			steady.Source.Add(enginetest.Text(steady.Topic("out"), "x"))
			steady.Until("the record is committed", func() bool { return steady.Metrics.Written.Load() > written })
			all = append(all, time.Since(start))
		}
		slices.Sort(all)
		return all[len(all)/2]
	}
	alone := median(20, func() bool { return true })

	data := make([]byte, 1<<20)
	busy := enginetest.NewOn(t, steady.Addr, map[string]string{"transforms": "x", "transforms.x.type": "Compute"})
	busy.Source.Records, busy.Source.Endless = enginetest.Texts(busy.Topic("out"), 0, 10), true
	busy.Worker.BatchRecords = 100
	busy.Transforms = map[string]func() connect.Transform{"Compute": enginetest.Transform(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
		if crc32.ChecksumIEEE(data) != 0 {
			emit(r)
		}
		return nil
	})}
	for busy.Number = range 4 {
		run(busy)
	}
	grows := growing(t, enginetest.NewOn(t, steady.Addr, nil))
	run(grows)
	restarts := panicking(t, enginetest.NewOn(t, steady.Addr, nil))
	defer func() {
		t.Logf("written %d, memory %d, restarts %d", busy.Metrics.Written.Load(), grows.Metrics.Memory.Load(), restarts.Load())
	}()
	together := median(20, func() bool {
		return busy.Metrics.Written.Load() > 0 && grows.Metrics.Memory.Load() >= 1<<20 && restarts.Load() > 5
	})
	t.Logf("a record took %v alone and %v with the others", alone, together)
	if busy, own := busy.Metrics.CPUNanos.Load(), steady.Metrics.CPUNanos.Load(); runtime.GOOS == "linux" && busy <= own {
		t.Errorf("the busy connector has used %d ns of CPU time, the steady one %d", busy, own)
	}
}

// panicking restarts a task that always panics, and counts the restarts.
func panicking(t *testing.T, h *enginetest.Harness) *atomic.Int64 {
	h.Source.OnStart = func() error { panic("the plugin has a bug") }
	ctx, cancel := context.WithCancel(context.Background())
	restarts, done := &atomic.Int64{}, make(chan struct{})
	go func() {
		defer close(done)
		for ; ctx.Err() == nil; restarts.Add(1) {
			task, err := New(options(h))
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

func TestLargeValuesDoNotAddUpInABatch(t *testing.T) {
	in, want := strings.Split("abcdefghijkl", ""), strings.Fields("a1 b2 c3 d4 e5 f6 g7 h8 i9 j10 k11 l12")
	for _, kind := range []string{"source", "sink"} {
		t.Run(kind, func(t *testing.T) {
			h, sink, topic := enginetest.NewSinkHarness(t, 1, map[string]string{})
			var most atomic.Int64
			enginetest.Hooked(func(where string, a *connect.Arena, _ string) {
				if where == "decode" {
					a.Bytes(largeArena / 3)
					most.Store(max(most.Load(), int64(a.Grown())))
				}
			}).Install(h)
			got := sink.Got
			if kind == "sink" {
				h.Produce(topic, 0, in...)
			} else {
				h.NewSinkTask, got = nil, func() []string { return enginetest.Values(h.Await(h.Topic("out"), len(in))) }
				delete(h.Config, "topics")
				h.Source.Add(enginetest.Raw(h.Topic("out"), in...)...)
			}
			run(h)
			h.Until("all records have arrived", func() bool { return len(got()) >= len(in) })
			if !slices.Equal(got(), want) || most.Load() > 2*largeArena || h.Metrics.Polled.Load() != int64(len(in)) {
				t.Errorf("%d records give %q, with an arena of %d bytes", h.Metrics.Polled.Load(), got(), most.Load())
			}
		})
	}
}

func TestDecompressedSizeCountsAgainstTheLimit(t *testing.T) {
	h, sink, topic := enginetest.NewSinkHarness(t, 1, map[string]string{"memory.max.bytes": "20000000"})
	settings, errs := kafka.ParseSettings(map[string]string{"bootstrap.servers": h.Addr, "compression.type": "zstd", "max.request.size": "100000000"})
	testkit.Must(t, errs.OrNil())
	cluster, err := kafka.Open(t.Context(), settings)
	testkit.Must(t, err)
	defer cluster.Close()
	p, err := cluster.NewProducer(t.Context(), kafka.ProducerOptions{})
	testkit.Must(t, err)
	for _, size := range []int{6e6, 6e6, 6e6, 6e6, 21e6} {
		p.Send(kafka.TopicPartition{Topic: topic}, []kafka.Record{{Value: make([]byte, size)}})
		testkit.Must(t, p.Flush(t.Context()))
	}
	sink.OnPut = func(*connect.Batch, connect.SinkTaskContext) error {
		if held := h.Metrics.Memory.Load(); held < 6e6 || held > 20e6 {
			t.Errorf("the task reports %d bytes", held)
		}
		return nil
	}
	if err := run(h).Wait(); err == nil || !strings.Contains(err.Error(), "raise memory.max.bytes, or continue at offset 5") || len(sink.Got()) != 4 {
		t.Errorf("after %d records: %v", len(sink.Got()), err)
	}
}

func TestConnectorsShareTheMemoryOfTheWorker(t *testing.T) {
	worker := &control.WorkerMemory{Limit: 4 << 20, Warnings: connect.NewWarnings(slog.New(slog.DiscardHandler)), WarnAfter: time.Millisecond}
	start := func(h *enginetest.Harness) *running {
		h.WorkerMemory, h.Config["memory.max.bytes"] = worker, "100000000"
		return run(h)
	}
	waits := func(h *enginetest.Harness) func() bool {
		return func() bool {
			return h.Metrics.Active.Load() == 0 && h.Metrics.State() == metrics.Running &&
				slices.ContainsFunc(worker.Warnings.List(), func(w connect.Warning) bool { return w.Subject == h.Name+"-0" })
		}
	}
	first := growing(t, enginetest.New(t, nil))
	hog := start(first)
	first.Until("the first connector waits", waits(first))
	second := growing(t, enginetest.NewOn(t, first.Addr, nil))
	start(second)
	second.Until("the second connector waits", waits(second))
	if used := worker.Used(); used > 10<<20 || len(hog.m.Warnings.List()) != 1 {
		t.Errorf("the connectors use %d bytes, and the first has the warnings %v", used, hog.m.Warnings.List())
	}
	plain := enginetest.NewOn(t, first.Addr, map[string]string{})
	plain.Source.Add(enginetest.Texts(plain.Topic("out"), 0, 100)...)
	start(plain)
	plain.Await(plain.Topic("out"), 100)
	read := second.Metrics.Polled.Load()
	hog.Stop()
	second.Until("the second connector continues", func() bool { return second.Metrics.Polled.Load() > read })
	if waits(first)() {
		t.Error("the warning of the stopped connector stays")
	}
}

// largeArena is the limit of pipeline.IsLarge.
const largeArena = 32 << 20
