// SPDX-License-Identifier: Apache-2.0

package task

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/kafka"
)

// A compacted dead letter queue refuses records without a key, however short they are. The task then continues as
// it would without a dead letter queue.
func TestRefusedErrorRecordsDoNotStopTheTask(t *testing.T) {
	refuse := func() connect.Transform {
		return enginetest.Function(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
			if r.Value.Str() == "2" {
				return connect.DataErrorf("two is refused")
			}
			emit(r)
			return nil
		})
	}
	t.Run("source", func(t *testing.T) {
		h := enginetest.New(t, enginetest.WithErrors)
		h.Config["transforms"], h.Config["transforms.x.type"] = "x", "Refuse"
		h.Transforms = map[string]func() connect.Transform{"Refuse": refuse}
		errorTopic := h.Create("errors", 1, map[string]string{"cleanup.policy": "compact"})
		out := h.Topic("out")
		h.Source.Add(enginetest.Texts(out, 1, 4)...)
		r := run(h)
		if got := enginetest.Values(h.Await(out, 2)); !slices.Equal(got, []string{"1", "3"}) {
			t.Errorf("the topic holds %q", got)
		}
		h.AwaitWarning("dead_letters_lost", errorTopic, true)
		r.Stop()
	})
	t.Run("sink", func(t *testing.T) {
		h, b, in := enginetest.NewSinkHarness(t, 1, enginetest.WithErrors)
		h.Config["transforms"], h.Config["transforms.x.type"] = "x", "Refuse"
		h.Transforms = map[string]func() connect.Transform{"Refuse": refuse}
		errorTopic := h.Create("errors", 1, map[string]string{"cleanup.policy": "compact"})
		p, err := h.Cluster.NewProducer(t.Context(), kafka.ProducerOptions{})
		if err != nil {
			t.Fatal(err)
		}
		p.Send(kafka.TopicPartition{Topic: in}, []kafka.Record{{Value: []byte("1")}, {Value: []byte("2")}, {Value: []byte("3")}})
		if err := p.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		r := run(h)
		h.AwaitSink(b, 2)
		r.Stop()
		h.AwaitWarning("dead_letters_lost", errorTopic, true)
		if o := h.GroupOffset(in, 0); o.Offset != 3 {
			t.Errorf("the group is at %d, want 3", o.Offset)
		}
	})
}

func TestErrorSaysWhetherOtherRecordsWouldFail(t *testing.T) {
	const bad, good = "{", "{}"
	for _, c := range []struct {
		name   string
		values []string
		worked bool
		want   string // "" if the record is the only one
	}{
		{"the only record", []string{bad}, false, "none has succeeded with this configuration. Set value.converter, now JsonConverter,"},
		{"all records", []string{bad, bad, bad}, false, "Set value.converter"},
		{"the first record", []string{bad, bad, good}, false, ""},
		{"the last record", []string{good, bad}, false, ""},
		{"the format has changed", []string{good, bad, bad, bad}, false, "the next ones cannot be read either"},
		{"the last record after a restart", []string{bad}, true, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			h, _, in := enginetest.NewSinkHarness(t, 1, map[string]string{"value.converter": "json", "value.converter.schemas.enable": "false"})
			h.Produce(in, 0, c.values...)
			o := options(h)
			o.Worked = &atomic.Bool{}
			o.Worked.Store(c.worked)
			task, err := New(o)
			if err != nil {
				t.Fatal(err)
			}
			err = task.Run(t.Context())
			if !pipeline.IsRecordError(err) || strings.Contains(err.Error(), pipeline.OthersFailToo) != (c.want != "") || !strings.Contains(err.Error(), c.want) {
				t.Errorf("the error is %v, want %q", err, c.want)
			}
			if o.Worked.Load() != (c.want == "") {
				t.Errorf("Worked is %v", o.Worked.Load())
			}
		})
	}
}
