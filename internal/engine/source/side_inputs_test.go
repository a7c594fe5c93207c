// SPDX-License-Identifier: Apache-2.0

package source_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/engine/metrics"
)

// What only a side input has led to goes where the connector writes the records of that topic. In its own topic,
// the task would read it again.
func TestSideInputWithoutARecordOfTheConnector(t *testing.T) {
	start := func(t *testing.T) (h *enginetest.Harness, out string) {
		h, side, out := enginetest.WithSideInput(t, nil, false)
		both := h.Transforms["Both"]
		h.Transforms["Both"] = func() connect.Transform {
			j := both().(enginetest.Joining)
			j.ApplySide = j.Function
			return j
		}
		h.Produce(side, 0, "a")
		return h, out
	}
	t.Run("the connector reads topics", func(t *testing.T) {
		h, out := start(t)
		h.OutputTopic = func(connect.Config, string) string { return out }
		r := run(h)
		if got := enginetest.Values(h.Await(out, 1)); got[0] != "a" {
			t.Errorf("got %q", got)
		}
		r.Stop()
	})
	t.Run("the connector has no topic for it", func(t *testing.T) {
		h, _ := start(t)
		if err := run(h).Wait(); err == nil || !strings.Contains(err.Error(), "the record has no topic") {
			t.Errorf("the task ended with %v", err)
		}
	})
}

// With transaction.boundary=connector, what a side input leads to between two transactions of the
// connector does not wait for the next one.
func TestSideInputBetweenTransactionsOfTheConnector(t *testing.T) {
	h, side, out := enginetest.WithSideInput(t, map[string]string{"transaction.boundary": "connector"}, false)
	h.Produce(side, 0, "a", "b")
	r := run(h)
	h.Await(out, 2)
	h.Source.Ends[1] = true
	h.Source.Add(enginetest.Text(out, "1"))
	h.Await(out, 3)
	h.Produce(side, 0, "c")
	if got, want := enginetest.Values(h.Await(out, 4)), []string{"side-a", "side-b", "1", "side-c"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	r.Stop()
}

// The position of a side input is committed with a transaction of the connector that takes several parts.
func TestSideInputWithinALargeTransactionOfTheConnector(t *testing.T) {
	h, side, out := enginetest.WithSideInput(t, map[string]string{"transaction.boundary": "connector"}, false)
	h.Worker.TransactionBytes = 2_000
	h.Produce(side, 0, "a")
	h.Source.Ends[20], h.Source.Ends[21] = true, true
	padding := strings.Repeat(".", 500)
	for range 20 {
		h.Source.Add(enginetest.Text(out, padding))
	}
	h.Batch = 1
	r := run(h)
	h.Await(out, 21)
	r.Stop()
	r = run(h)
	h.Source.Add(enginetest.Text(out, "last"))
	h.Until("the last record", func() bool { return slices.Contains(enginetest.Values(h.Read(out)), "last") })
	r.Stop()
	h.Await(out, 22)
}

// The records of a side input are decoded, although their batch had decoded records of the connector before. It is reused
// while those are being committed.
func TestSideInputReusesABatchOfTheConnector(t *testing.T) {
	const records = 32
	h, side, out := enginetest.WithSideInput(t, nil, false)
	h.Decodes = true
	commit, seen := make(chan struct{}), make(chan connect.Kind, 2*records)
	var once sync.Once
	h.Crash = func(point string) {
		if point == "after-produce" {
			once.Do(func() { <-commit })
		}
	}
	both := h.Transforms["Both"]
	h.Transforms["Both"] = func() connect.Transform {
		j := both().(enginetest.Joining)
		pass := j.ApplySide
		j.ApplySide = func(c *connect.Context, r *connect.Record, emit connect.Emit) error {
			seen <- r.Value.Kind()
			return pass(c, r, emit)
		}
		return j
	}
	for range records {
		in := enginetest.Text(out, "")
		in.RawValue = []byte("1")
		h.Source.Add(in)
	}
	r := run(h)
	h.Until("the records of the connector are processed", func() bool { return h.Metrics.Polled.Load() == records })
	h.Produce(side, 0, slices.Repeat([]string{"a"}, 2*records)...)
	for i := range 2 * records {
		if kind := <-seen; kind != connect.KindString {
			t.Errorf("side record %d is not decoded: %v", i, kind)
		}
	}
	close(commit)
	h.Await(out, 3*records)
	r.Stop()
}

// A table without any output is committed in transactions of limited size.
func TestLargeTableIsReadInSeveralTransactions(t *testing.T) {
	h, side, out := enginetest.WithSideInput(t, nil, true)
	h.Worker.TransactionBytes = 50_000
	rows := make([]string, 100)
	for i := range rows {
		rows[i] = strings.Repeat("r", 5_000)
	}
	h.Produce(side, 0, rows...)
	var commits atomic.Int32
	h.Crash = func(point string) {
		if point == "after-commit" {
			commits.Add(1)
		}
	}
	r := run(h)
	<-r.Started
	if n := commits.Load(); n < 5 {
		t.Errorf("500 KB are committed in %d transactions before the first record", n)
	}
	h.Source.Add(enginetest.Text(out, "1"))
	h.Await(out, 1)
	r.Stop()
}

// The task fails when it can no longer read a side input.
func TestRemovedSideInputEndsTheTask(t *testing.T) {
	t.Parallel()
	h, side, out := enginetest.WithSideInput(t, nil, false)
	h.Produce(side, 0, "a")
	r := run(h)
	h.Await(out, 1)
	h.Remove(side)
	if err := r.Wait(); err == nil || !strings.Contains(err.Error(), side) {
		t.Errorf("the task ended with %v", err)
	}
}

// A side input whose next records retention has deleted while the task was stopped is read from its start.
func TestSideInputAfterRetention(t *testing.T) {
	h, side, out := enginetest.WithSideInput(t, nil, false)
	h.Produce(side, 0, "a")
	r := run(h)
	h.Await(out, 1)
	r.Stop()
	h.Produce(side, 0, "b", "c")
	if err := h.Cluster.DeleteRecords(t.Context(), side, map[int32]int64{0: 2}); err != nil {
		t.Fatal(err)
	}
	r = run(h)
	if got, want := enginetest.Values(h.Await(out, 2)), []string{"side-a", "side-c"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	r.Stop()
}

// Two joins read the same topic, one of them as a table that is read first. Each has its own position.
func TestSideInputOfTwoSteps(t *testing.T) {
	h, side, out := enginetest.WithSideInput(t, map[string]string{"max.task.idle.ms": "3600000"}, false)
	stream := h.Transforms["Both"]
	h.Transforms["Rows"] = func() connect.Transform {
		j := stream().(enginetest.Joining)
		j.Side.Table = true
		j.ApplySide = func(c *connect.Context, r *connect.Record, _ connect.Emit) error {
			c.State.Put([]byte("row"), r.Value.Bytes())
			return nil
		}
		return j
	}
	h.Config["transforms"], h.Config["transforms.rows.type"] = "rows,both", "Rows"
	h.Produce(side, 0, "a", "b")
	r := run(h)
	<-r.Started
	r.Stop()
	if got := h.Read(out); len(got) > 0 {
		t.Fatalf("the stream does not wait for the connector: %q", enginetest.Values(got))
	}
	delete(h.Config, "max.task.idle.ms")
	r = run(h)
	h.Await(out, 2)
	r.Stop()
}

// The step's own time without records replaces max.task.idle.ms.
func TestIdleTimeOfASideInput(t *testing.T) {
	h, side, out := enginetest.WithSideInput(t, map[string]string{"max.task.idle.ms": "3600000"}, false)
	both := h.Transforms["Both"]
	h.Transforms["Both"] = func() connect.Transform {
		j := both().(enginetest.Joining)
		j.Side.IdleAfter = 20
		return j
	}
	h.Produce(side, 0, "a", "b")
	r := run(h)
	h.Await(out, 2)
	r.Stop()
}

// produceWithoutTimestamps produces records with the timestamp -1, which brokers accept and connectd's own producer does not.
func produceWithoutTimestamps(h *enginetest.Harness, topic string, vs ...string) {
	h.T.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(h.Addr))
	if err != nil {
		h.T.Fatal(err)
	}
	defer cl.Close()
	for _, v := range vs {
		r := &kgo.Record{Topic: topic, Key: []byte("k" + v), Value: []byte(v), Timestamp: time.UnixMilli(connect.NoTimestamp)}
		if err := cl.ProduceSync(h.T.Context(), r).FirstErr(); err != nil {
			h.T.Fatal(err)
		}
	}
}

// Records of a side input without timestamps do not wait for the connector: they come before what it reads next.
func TestSideInputWithoutTimestamps(t *testing.T) {
	h, side, out := enginetest.WithSideInput(t, map[string]string{"max.task.idle.ms": "3600000"}, false)
	produceWithoutTimestamps(h, side, "a", "b")
	h.Produce(side, 0, "later")
	first := enginetest.Text(out, "1")
	first.Timestamp = 500
	h.Source.Add(first)
	r := run(h)
	if got, want := enginetest.Values(h.Await(out, 3)), []string{"side-a", "side-b", "1"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	r.Stop()
}

// A row that a join refuses before the first record of the connector is in the dead letter queue as well.
func TestRefusedRowOfATable(t *testing.T) {
	h, side, _ := enginetest.WithSideInput(t, map[string]string{"errors.deadletterqueue.topic.name": "{}errors"}, true)
	refuse := h.Transforms["Both"]
	h.Transforms["Both"] = func() connect.Transform {
		j := refuse().(enginetest.Joining)
		j.ApplySide = func(*connect.Context, *connect.Record, connect.Emit) error { return connect.DataErrorf("refused") }
		return j
	}
	h.Produce(side, 0, "a")
	run(h).RecordError()
	if got := enginetest.Values(h.Await(h.Topic("errors"), 1)); got[0] != "a" {
		t.Errorf("the error record is %q", got)
	}
}

// A side input that was deleted and created again is read from its start, although the stored offset exists in
// the new topic as well.
func TestRecreatedSideInputIsReadFromItsStart(t *testing.T) {
	t.Parallel()
	for name, stopped := range map[string]bool{"while the task is stopped": true, "while the task runs": false} {
		t.Run(name, func(t *testing.T) {
			h, side, out := enginetest.WithSideInput(t, nil, false)
			h.Produce(side, 0, "a", "b")
			r := run(h)
			h.Await(out, 2)
			if stopped {
				r.Stop()
			}
			h.Remove(side)
			h.Create("side", 1, nil)
			h.Produce(side, 0, "c", "d", "e")
			if stopped {
				r = run(h)
			}
			h.Until("all records of the new topic", func() bool {
				select {
				case <-r.Done: // it has noticed that the topic was gone for a moment, and the worker restarts it
					r = run(h)
				default:
				}
				got := enginetest.Values(h.Read(out))
				return slices.Contains(got, "side-c") && slices.Contains(got, "side-d") && slices.Contains(got, "side-e")
			})
		})
	}
}

// New partitions of a side input are read while the task runs.
func TestNewPartitionsOfASideInputAreRead(t *testing.T) {
	t.Parallel()
	h, side, out := enginetest.WithSideInput(t, nil, false)
	h.Produce(side, 0, "a")
	run(h)
	h.Await(out, 1)
	if err := h.Cluster.GrowTopic(t.Context(), side, 2); err != nil {
		t.Fatal(err)
	}
	h.Produce(side, 1, "b")
	if got, want := enginetest.Values(h.Await(out, 2)), []string{"side-a", "side-b"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// A record waits for all earlier ones of a side input, also if these are more than one response has.
func TestLargeSideInputIsReadInOrder(t *testing.T) {
	for _, transforms := range []string{"both", "again,both"} {
		t.Run(transforms, func(t *testing.T) {
			t.Parallel()
			h, side, out := enginetest.WithSideInput(t, nil, false)
			h.Transforms["Again"] = func() connect.Transform {
				return repartitioner{Stateful: enginetest.Stateful{Function: func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
					emit(r)
					return nil
				}, Spec: connect.StateSpec{Version: "again/1"}}}
			}
			h.Config["transforms"], h.Config["transforms.again.type"] = transforms, "Again"
			padding := strings.Repeat(".", sideFetchBytes/4)
			var want []string
			for i := range 40 {
				h.Produce(side, 0, fmt.Sprint(i, padding))
				want = append(want, fmt.Sprint("side-", i))
			}
			last := enginetest.Text(out, "main")
			last.Timestamp = 2000 // those of the side input have 1000
			h.Source.Add(last)
			r := run(h)
			var got []string
			for _, v := range enginetest.Values(h.Await(out, 41)) {
				got = append(got, strings.TrimRight(v, "."))
			}
			if want = append(want, "main"); !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
			r.Stop()
		})
	}
}

// A pause does not wait until a backlog of a side input has been read, which may take hours.
func TestPauseWithinABacklogOfASideInput(t *testing.T) {
	t.Parallel()
	h, side, out := enginetest.WithSideInput(t, nil, false)
	h.Worker.TransactionBytes = sideFetchBytes / 4
	committed, paused := make(chan struct{}), make(chan struct{})
	var once sync.Once
	h.Crash = func(point string) {
		if point == "after-commit" {
			once.Do(func() {
				close(committed)
				<-paused
			})
		}
	}
	for range 40 {
		h.Produce(side, 0, strings.Repeat(".", sideFetchBytes/4))
	}
	last := enginetest.Text(out, "main")
	last.Timestamp = 2000 // those of the side input have 1000
	h.Source.Add(last)
	r := run(h)
	<-committed
	r.Flow.Pause()
	close(paused)
	h.Until("the task pauses", func() bool { return h.Metrics.State() == metrics.Paused })
	if n := len(h.Read(out)); n > 40 {
		t.Errorf("the task has read all %d records before", n)
	}
	r.Flow.Resume()
	h.Await(out, 41)
	r.Stop()
}

// sideFetchBytes is how much of a side input is fetched at once.
const sideFetchBytes = 256 << 10

// repartitioner is a step that passes records to another partition.
type repartitioner struct{ enginetest.Stateful }

func (repartitioner) Declare() connect.Declaration {
	return connect.Declaration{Repartition: &connect.Repartition{Partitions: 1, IdleAfter: 1000}}
}

// The batch that waits for a side input is in each transaction meanwhile. It does not fill them.
func TestSideInputBeforeALargeBatchIsNotCommittedOneByOne(t *testing.T) {
	h, side, out := enginetest.WithSideInput(t, nil, false)
	h.Worker.TransactionBytes = 10_000
	h.Produce(side, 0, slices.Repeat([]string{"a"}, 50)...)
	large := enginetest.Text(out, "main")
	large.RawValue = make([]byte, 2*h.Worker.TransactionBytes) // its size in the batch
	h.Source.Add(large)
	r := run(h)
	h.Await(out, 51)
	r.Stop()
	if n := h.Metrics.Commits.Load(); n > 2 {
		t.Errorf("51 small records were committed in %d transactions", n)
	}
}

// withoutTopics is the task of a source whose topics do not exist yet.
type withoutTopics struct{ connect.SourceTask }

func (withoutTopics) TaskPartitions() (own []int32, total int32) { return nil, 0 }

// Such a task has no state, not even after a Repartition.
func TestRepartitionWaitsForTheTopicsOfTheConnector(t *testing.T) {
	for _, after := range []string{"Timers", "Sum", "Both"} {
		t.Run(after, func(t *testing.T) {
			h, table, _ := enginetest.WithSideInput(t, nil, true)
			h.Produce(table, 0, "row")
			h.Config["transforms"], h.Config["transforms.again.type"], h.Config["transforms.x.type"] = "again,x", "Again", after
			h.Transforms["Timers"], h.Transforms["Sum"] = enginetest.ReleaseAt(nil), enginetest.Sum
			h.Transforms["Again"] = func() connect.Transform { return repartitioner{enginetest.Sum().(enginetest.Stateful)} }
			r := h.Loop(func(ctx, hard context.Context, l *enginetest.Loop) error {
				newTask := l.Plan.Source.NewTask
				l.Plan.Source.NewTask = func() connect.SourceTask { return withoutTopics{newTask()} }
				return connect.Guard(func() error { return loop(ctx, hard, l) })
			})
			select {
			case <-r.Started:
			case <-r.Done:
			}
			r.Stop()
		})
	}
}

// What a step passes on unchanged keeps its bytes only if they are those of the connector's converter.
func TestSideInputWithConvertersOfItsOwnIsEncodedAgain(t *testing.T) {
	h, side, out := enginetest.WithSideInput(t, nil, false)
	h.Decodes, h.OutputTopic = true, func(connect.Config, string) string { return out }
	both := h.Transforms["Both"]
	h.Transforms["Both"] = func() connect.Transform {
		j := both().(enginetest.Joining)
		j.ApplySide, j.Side.Converters = j.Function, map[string]string{"value.converter": "JsonConverter", "value.converter.schemas.enable": "false"}
		return j
	}
	h.Produce(side, 0, `"a"`)
	run(h)
	if got := enginetest.Values(h.Await(out, 1)); got[0] != "a" {
		t.Errorf("the StringConverter has written %s", got[0])
	}
}

// The second task of a source that names no task partitions has none before the Repartition, but some after it.
func TestSecondTaskHasStateAfterARepartition(t *testing.T) {
	h := enginetest.New(t, map[string]string{"transforms": "again,x", "transforms.again.type": "Again", "transforms.x.type": "Timers"})
	h.Transforms = map[string]func() connect.Transform{
		"Again": func() connect.Transform { return repartitioner{enginetest.Sum().(enginetest.Stateful)} }, "Timers": enginetest.ReleaseAt(nil),
	}
	h.Number = 1
	r := h.Loop(func(ctx, hard context.Context, l *enginetest.Loop) error {
		l.Plan.Tasks, l.Plan.Steps[0].Repartition.Partitions, l.Plan.Steps[1].State.Spec.ByRecordKey = 2, 2, true
		return connect.Guard(func() error { return loop(ctx, hard, l) })
	})
	select {
	case <-r.Started:
	case <-r.Done:
	}
	r.Stop()
}
