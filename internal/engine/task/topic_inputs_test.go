// SPDX-License-Identifier: Apache-2.0

package task

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/connectd/connectd/connect"
)

// withSideInput returns a harness with a transform that passes records of both inputs on, those of the
// topic "side" with the prefix "side-". It stores the rows of a table, and emits nothing for them.
func withSideInput(t *testing.T, config map[string]string, table bool) (h *taskHarness, side, out string) {
	t.Helper()
	h = newHarness(t, config)
	h.worker.RefreshInterval = 200 * time.Millisecond
	side, out = h.create("side", 1, nil), h.topic("out")
	pass := func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
		emit(r)
		return nil
	}
	h.transforms = map[string]func() connect.Transform{"Both": func() connect.Transform {
		return joining{stateful{pass, connect.StateSpec{Version: "both/1", ByRecordKey: true}}, connect.SideInput{Topic: side, Table: table},
			func(c *connect.Context, r *connect.Record, emit connect.Emit) error {
				if table {
					c.State.Put([]byte("row"), r.Value.Bytes())
					return nil
				}
				r.Topic, r.Partition = out, connect.NoPartition
				r.Value = c.Arena.CopyString([]byte("side-" + r.Value.Str()))
				emit(r)
				return nil
			}}
	}}
	h.config["transforms"], h.config["transforms.both.type"] = "both", "Both"
	return h, side, out
}

// What only a side input has led to goes where the connector writes the records of that topic. In its own topic,
// the task would read it again.
func TestSideInputWithoutARecordOfTheConnector(t *testing.T) {
	start := func(t *testing.T) (h *taskHarness, out string) {
		h, side, out := withSideInput(t, nil, false)
		both := h.transforms["Both"]
		h.transforms["Both"] = func() connect.Transform {
			j := both().(joining)
			j.apply = j.function
			return j
		}
		h.produce(side, 0, "a")
		return h, out
	}
	t.Run("the connector reads topics", func(t *testing.T) {
		h, out := start(t)
		h.outputTopic = func(connect.Config, string) string { return out }
		r := h.run()
		if got := values(h.await(out, 1)); got[0] != "a" {
			t.Errorf("got %q", got)
		}
		r.stop()
	})
	t.Run("the connector has no topic for it", func(t *testing.T) {
		h, _ := start(t)
		if err := h.run().wait(); err == nil || !strings.Contains(err.Error(), "the record has no topic") {
			t.Errorf("the task ended with %v", err)
		}
	})
}

// With transaction.boundary=connector, what a side input leads to between two transactions of the
// connector does not wait for the next one.
func TestSideInputBetweenTransactionsOfTheConnector(t *testing.T) {
	h, side, out := withSideInput(t, map[string]string{"transaction.boundary": "connector"}, false)
	h.produce(side, 0, "a", "b")
	r := h.run()
	h.await(out, 2)
	h.source.ends[1] = true
	h.source.add(text(out, "1"))
	h.await(out, 3)
	h.produce(side, 0, "c")
	if got, want := values(h.await(out, 4)), []string{"side-a", "side-b", "1", "side-c"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	r.stop()
}

// The position of a side input is committed with a transaction of the connector that takes several parts.
func TestSideInputWithinALargeTransactionOfTheConnector(t *testing.T) {
	h, side, out := withSideInput(t, map[string]string{"transaction.boundary": "connector"}, false)
	h.worker.TransactionBytes = 2_000
	h.produce(side, 0, "a")
	h.source.ends[20], h.source.ends[21] = true, true
	padding := strings.Repeat(".", 500)
	for range 20 {
		h.source.add(text(out, padding))
	}
	h.batch = 1
	r := h.run()
	h.await(out, 21)
	r.stop()
	r = h.run()
	h.source.add(text(out, "last"))
	h.until("the last record", func() bool { return slices.Contains(values(h.read(out)), "last") })
	r.stop()
	h.await(out, 22)
}

// The records of a side input are decoded, although their batch had decoded records of the connector before. It is reused
// while those are being committed.
func TestSideInputReusesABatchOfTheConnector(t *testing.T) {
	const records = 32
	h, side, out := withSideInput(t, nil, false)
	h.decodes = true
	commit, seen := make(chan struct{}), make(chan connect.Kind, 2*records)
	var once sync.Once
	h.crash = func(point string) {
		if point == "after-produce" {
			once.Do(func() { <-commit })
		}
	}
	both := h.transforms["Both"]
	h.transforms["Both"] = func() connect.Transform {
		j := both().(joining)
		pass := j.apply
		j.apply = func(c *connect.Context, r *connect.Record, emit connect.Emit) error {
			seen <- r.Value.Kind()
			return pass(c, r, emit)
		}
		return j
	}
	for range records {
		in := text(out, "")
		in.RawValue = []byte("1")
		h.source.add(in)
	}
	r := h.run()
	h.until("the records of the connector are processed", func() bool { return h.metrics.Polled.Load() == records })
	h.produce(side, 0, slices.Repeat([]string{"a"}, 2*records)...)
	for i := range 2 * records {
		if kind := <-seen; kind != connect.KindString {
			t.Errorf("side record %d is not decoded: %v", i, kind)
		}
	}
	close(commit)
	h.await(out, 3*records)
	r.stop()
}

// A table without any output is committed in transactions of limited size.
func TestLargeTableIsReadInSeveralTransactions(t *testing.T) {
	h, side, out := withSideInput(t, nil, true)
	h.worker.TransactionBytes = 50_000
	rows := make([]string, 100)
	for i := range rows {
		rows[i] = strings.Repeat("r", 5_000)
	}
	h.produce(side, 0, rows...)
	var commits atomic.Int32
	h.crash = func(point string) {
		if point == "after-commit" {
			commits.Add(1)
		}
	}
	r := h.run()
	<-r.started
	if n := commits.Load(); n < 5 {
		t.Errorf("500 KB are committed in %d transactions before the first record", n)
	}
	h.source.add(text(out, "1"))
	h.await(out, 1)
	r.stop()
}

// The task fails when it can no longer read a side input.
func TestRemovedSideInputEndsTheTask(t *testing.T) {
	t.Parallel()
	h, side, out := withSideInput(t, nil, false)
	h.produce(side, 0, "a")
	r := h.run()
	h.await(out, 1)
	h.remove(side)
	if err := r.wait(); err == nil || !strings.Contains(err.Error(), side) {
		t.Errorf("the task ended with %v", err)
	}
}

// A side input whose next records retention has deleted while the task was stopped is read from its start.
func TestSideInputAfterRetention(t *testing.T) {
	h, side, out := withSideInput(t, nil, false)
	h.produce(side, 0, "a")
	r := h.run()
	h.await(out, 1)
	r.stop()
	h.produce(side, 0, "b", "c")
	if err := h.cluster.DeleteRecords(t.Context(), side, map[int32]int64{0: 2}); err != nil {
		t.Fatal(err)
	}
	r = h.run()
	if got, want := values(h.await(out, 2)), []string{"side-a", "side-c"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	r.stop()
}

// Two joins read the same topic, one of them as a table that is read first. Each has its own position.
func TestSideInputOfTwoSteps(t *testing.T) {
	h, side, out := withSideInput(t, map[string]string{"max.task.idle.ms": "3600000"}, false)
	stream := h.transforms["Both"]
	h.transforms["Rows"] = func() connect.Transform {
		j := stream().(joining)
		j.side.Table = true
		j.apply = func(c *connect.Context, r *connect.Record, _ connect.Emit) error {
			c.State.Put([]byte("row"), r.Value.Bytes())
			return nil
		}
		return j
	}
	h.config["transforms"], h.config["transforms.rows.type"] = "rows,both", "Rows"
	h.produce(side, 0, "a", "b")
	r := h.run()
	<-r.started
	r.stop()
	if got := h.read(out); len(got) > 0 {
		t.Fatalf("the stream does not wait for the connector: %q", values(got))
	}
	delete(h.config, "max.task.idle.ms")
	r = h.run()
	h.await(out, 2)
	r.stop()
}

// The step's own time without records replaces max.task.idle.ms.
func TestIdleTimeOfASideInput(t *testing.T) {
	h, side, out := withSideInput(t, map[string]string{"max.task.idle.ms": "3600000"}, false)
	both := h.transforms["Both"]
	h.transforms["Both"] = func() connect.Transform {
		j := both().(joining)
		j.side.IdleAfter = 20
		return j
	}
	h.produce(side, 0, "a", "b")
	r := h.run()
	h.await(out, 2)
	r.stop()
}

// produceWithoutTimestamps produces records with the timestamp -1, which brokers accept and connectd's own producer does not.
func (h *taskHarness) produceWithoutTimestamps(topic string, vs ...string) {
	h.t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(h.addr))
	if err != nil {
		h.t.Fatal(err)
	}
	defer cl.Close()
	for _, v := range vs {
		r := &kgo.Record{Topic: topic, Key: []byte("k" + v), Value: []byte(v), Timestamp: time.UnixMilli(connect.NoTimestamp)}
		if err := cl.ProduceSync(h.t.Context(), r).FirstErr(); err != nil {
			h.t.Fatal(err)
		}
	}
}

// Records of a side input without timestamps do not wait for the connector: they come before what it reads next.
func TestSideInputWithoutTimestamps(t *testing.T) {
	h, side, out := withSideInput(t, map[string]string{"max.task.idle.ms": "3600000"}, false)
	h.produceWithoutTimestamps(side, "a", "b")
	h.produce(side, 0, "later")
	first := text(out, "1")
	first.Timestamp = 500
	h.source.add(first)
	r := h.run()
	if got, want := values(h.await(out, 3)), []string{"side-a", "side-b", "1"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	r.stop()
}

// A row that a join refuses before the first record of the connector is in the dead letter queue as well.
func TestRefusedRowOfATable(t *testing.T) {
	h, side, _ := withSideInput(t, map[string]string{"errors.deadletterqueue.topic.name": "{}errors"}, true)
	refuse := h.transforms["Both"]
	h.transforms["Both"] = func() connect.Transform {
		j := refuse().(joining)
		j.apply = func(*connect.Context, *connect.Record, connect.Emit) error { return connect.DataErrorf("refused") }
		return j
	}
	h.produce(side, 0, "a")
	h.run().recordError()
	if got := values(h.await(h.topic("errors"), 1)); got[0] != "a" {
		t.Errorf("the error record is %q", got)
	}
}

// A side input that was deleted and created again is read from its start, although the stored offset exists in
// the new topic as well.
func TestRecreatedSideInputIsReadFromItsStart(t *testing.T) {
	t.Parallel()
	for name, stopped := range map[string]bool{"while the task is stopped": true, "while the task runs": false} {
		t.Run(name, func(t *testing.T) {
			h, side, out := withSideInput(t, nil, false)
			h.produce(side, 0, "a", "b")
			r := h.run()
			h.await(out, 2)
			if stopped {
				r.stop()
			}
			h.remove(side)
			h.create("side", 1, nil)
			h.produce(side, 0, "c", "d", "e")
			if stopped {
				r = h.run()
			}
			h.until("all records of the new topic", func() bool {
				select {
				case <-r.done: // it has noticed that the topic was gone for a moment, and the worker restarts it
					r = h.run()
				default:
				}
				got := values(h.read(out))
				return slices.Contains(got, "side-c") && slices.Contains(got, "side-d") && slices.Contains(got, "side-e")
			})
		})
	}
}

// New partitions of a side input are read while the task runs.
func TestNewPartitionsOfASideInputAreRead(t *testing.T) {
	t.Parallel()
	h, side, out := withSideInput(t, nil, false)
	h.produce(side, 0, "a")
	h.run()
	h.await(out, 1)
	if err := h.cluster.GrowTopic(t.Context(), side, 2); err != nil {
		t.Fatal(err)
	}
	h.produce(side, 1, "b")
	if got, want := values(h.await(out, 2)), []string{"side-a", "side-b"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
