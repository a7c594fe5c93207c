// SPDX-License-Identifier: Apache-2.0

package task

import (
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

// hooked is a converter of strings and a predicate that calls a hook for each value.
type hooked func(where string, a *connect.Arena, value string)

func (h hooked) ToConnect(a *connect.Arena, _ string, data []byte) (*connect.Schema, connect.Value, error) {
	h("decode", a, string(data))
	return nil, a.CopyString(data), nil
}

func (h hooked) FromConnect(dst []byte, _ string, _ *connect.Schema, v connect.Value) ([]byte, bool, error) {
	h("encode", nil, v.Str())
	return append(dst, v.Bytes()...), false, nil
}

func (h hooked) Test(c *connect.Context, r *connect.Record) (bool, error) {
	h("predicate", c.Arena, r.Value.Str())
	return true, nil
}

// install makes the hook the value converter, and the predicate of a transform that numbers the values in its state.
func (h hooked) install(to *taskHarness) {
	to.decodes, to.stateDir = true, to.t.TempDir()
	to.converters = []connect.ConverterPlugin{{
		PluginInfo: connect.PluginInfo{Class: "Hooked", Config: connect.Define()},
		New:        func(connect.ConverterContext) (connect.Converter, error) { return h, nil },
	}}
	to.predicates = map[string]func() connect.Predicate{"Holds": func() connect.Predicate { return h }}
	to.transforms = map[string]func() connect.Transform{"Number": func() connect.Transform {
		return stateful{func(c *connect.Context, r *connect.Record, emit connect.Emit) error {
			seen, _ := c.State.Get([]byte("seen"))
			seen = append(slices.Clone(seen), '.')
			c.State.Put([]byte("seen"), seen)
			value := r.Value.Str()
			r.Value = connect.String(value + strconv.Itoa(len(seen)))
			emit(r)
			h("transform", c.Arena, value)
			return nil
		}, connect.StateSpec{Version: "number/1"}}
	}}
	for key, value := range map[string]string{
		"value.converter": "Hooked", "errors.tolerance": "all", "errors.deadletterqueue.topic.name": "{}errors", "errors.deadletterqueue.context.headers.enable": "true",
		"transforms": "x", "transforms.x.type": "Number", "transforms.x.predicate": "p", "predicates": "p", "predicates.p.type": "Holds",
	} {
		to.config[key] = value
	}
}

func raw(topic string, values ...string) (rs []connect.Record) {
	for _, v := range values {
		rs = append(rs, connect.Record{Topic: topic, Partition: connect.NoPartition, Timestamp: connect.NoTimestamp, RawValue: []byte(v)})
	}
	return rs
}

func TestPanicsAreRecordErrors(t *testing.T) {
	for _, c := range []struct{ where, class, value, reason string }{
		{"decode", "Hooked", "bad", "panic: broken"}, {"predicate", "Holds", "bad", "panic: broken"},
		{"transform", "Number", "bad", "panic: broken"}, {"encode", "Hooked", "bad", "panic: broken"},
		{"decode", "Hooked", "huge", "more memory than one record may"}, {"transform", "Number", "huge", "more memory than one record may"},
	} {
		t.Run(c.where+" "+c.value, func(t *testing.T) {
			h := newHarness(t, map[string]string{})
			hooked(func(where string, a *connect.Arena, value string) {
				if where == c.where && value == "huge" {
					a.Bytes(budget.Record + 1)
				}
				if where == c.where && strings.HasPrefix(value, "bad") {
					panic("broken")
				}
			}).install(h)
			h.source.add(raw(h.topic("out"), "a", c.value, "b")...)
			h.run()
			if got := values(h.await(h.topic("out"), 2)); !slices.Equal(got, []string{"a1", "b2"}) {
				t.Errorf("the output is %q", got)
			}
			failed := h.await(h.topic("errors"), 1)[0]
			if class, reason := header(failed, "__connect.errors.class.name"), header(failed, "__connect.errors.exception.message"); class != c.class || !strings.Contains(reason, c.reason) {
				t.Errorf("%s has failed with %q", class, reason)
			}
		})
	}
}

func TestTimerThatPanicsFailsAlone(t *testing.T) {
	h := newReleaseHarness(t, map[string]string{"errors.tolerance": "all"})
	h.transforms["Pace"] = releaseAt(func(key string) {
		if key == "2" {
			panic("broken")
		}
	})
	h.source.add(lines("in", "1", "2", "3", "50", "100")...)
	h.run()
	if got := values(h.await(h.topic("out"), 3)); !slices.Equal(got, []string{"1", "3", "50"}) {
		t.Errorf("the timers released %q", got)
	}
}

func TestLargeValuesDoNotAddUpInABatch(t *testing.T) {
	in, want := strings.Split("abcdefghijkl", ""), strings.Fields("a1 b2 c3 d4 e5 f6 g7 h8 i9 j10 k11 l12")
	for _, kind := range []string{"source", "sink"} {
		t.Run(kind, func(t *testing.T) {
			h, sink, topic := newSinkHarness(t, 1, map[string]string{})
			var most atomic.Int64
			hooked(func(where string, a *connect.Arena, _ string) {
				if where == "decode" {
					a.Bytes(largeArena / 3)
					most.Store(max(most.Load(), int64(a.Grown())))
				}
			}).install(h)
			got := sink.got
			if kind == "sink" {
				h.produce(topic, 0, in...)
			} else {
				h.sink, got = nil, func() []string { return values(h.await(h.topic("out"), len(in))) }
				delete(h.config, "topics")
				h.source.add(raw(h.topic("out"), in...)...)
			}
			h.run()
			h.until("all records have arrived", func() bool { return len(got()) >= len(in) })
			if !slices.Equal(got(), want) || most.Load() > 2*largeArena || h.metrics.Polled.Load() != int64(len(in)) {
				t.Errorf("%d records give %q, with an arena of %d bytes", h.metrics.Polled.Load(), got(), most.Load())
			}
		})
	}
}

func TestDecompressedSizeCountsAgainstTheLimit(t *testing.T) {
	h, sink, topic := newSinkHarness(t, 1, map[string]string{"memory.max.bytes": "20000000"})
	settings, errs := kafka.ParseSettings(map[string]string{"bootstrap.servers": h.addr, "compression.type": "zstd", "max.request.size": "100000000"})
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
	sink.put = func(*connect.Batch, connect.SinkTaskContext) error {
		if held := h.metrics.Memory.Load(); held < 6e6 || held > 20e6 {
			t.Errorf("the task reports %d bytes", held)
		}
		return nil
	}
	if err := h.run().wait(); err == nil || !strings.Contains(err.Error(), "raise memory.max.bytes, or continue at offset 5") || len(sink.got()) != 4 {
		t.Errorf("after %d records: %v", len(sink.got()), err)
	}
}

func TestConnectorsShareTheMemoryOfTheWorker(t *testing.T) {
	worker := &control.WorkerMemory{Limit: 4 << 20, Warnings: connect.NewWarnings(slog.New(slog.DiscardHandler)), WarnAfter: time.Millisecond}
	start := func(h *taskHarness) *running {
		h.workerMemory, h.config["memory.max.bytes"] = worker, "100000000"
		return h.run()
	}
	waits := func(h *taskHarness) func() bool {
		return func() bool {
			return h.metrics.Active.Load() == 0 && h.metrics.State() == metrics.Running &&
				slices.ContainsFunc(worker.Warnings.List(), func(w connect.Warning) bool { return w.Subject == h.name+"-0" })
		}
	}
	first := growing(t, newHarness(t, nil))
	hog := start(first)
	first.until("the first connector waits", waits(first))
	second := growing(t, newHarnessOn(t, first.addr, nil))
	start(second)
	second.until("the second connector waits", waits(second))
	if used := worker.Used(); used > 10<<20 || len(hog.m.Warnings.List()) != 1 {
		t.Errorf("the connectors use %d bytes, and the first has the warnings %v", used, hog.m.Warnings.List())
	}
	plain := newHarnessOn(t, first.addr, map[string]string{})
	plain.source.add(texts(plain.topic("out"), 0, 100)...)
	start(plain)
	plain.await(plain.topic("out"), 100)
	read := second.metrics.Polled.Load()
	hog.stop()
	second.until("the second connector continues", func() bool { return second.metrics.Polled.Load() > read })
	if waits(first)() {
		t.Error("the warning of the stopped connector stays")
	}
}

// largeArena is the limit of pipeline.IsLarge.
const largeArena = 32 << 20
