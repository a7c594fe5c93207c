// SPDX-License-Identifier: Apache-2.0

package enginetest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
)

// Sink collects the records of all sink tasks of a test.
type Sink struct {
	sync.Mutex
	values  []string
	flushes int
	Opened  []connect.TopicOffset
	Closed  int
	Stops   int
	Starts  int
	Twice   bool         // Start or Stop was called twice on one task
	OnStart func() error // called by Start; nil for none
	OnPut   func(b *connect.Batch, t connect.SinkTaskContext) error
	OnFlush func(offsets []connect.TopicOffset) []connect.TopicOffset
}

// Got returns the values that were put.
func (b *Sink) Got() []string {
	b.Lock()
	defer b.Unlock()
	return slices.Clone(b.values)
}

// sinkTask is a task of a Sink.
type sinkTask struct {
	b                *Sink
	c                connect.SinkTaskContext
	started, stopped bool
}

func (t *sinkTask) Start(_ context.Context, c connect.SinkTaskContext) error {
	t.b.Lock()
	defer t.b.Unlock()
	t.b.Starts++
	t.b.Twice, t.started, t.c = t.b.Twice || t.started, true, c
	if t.b.OnStart != nil {
		return t.b.OnStart()
	}
	return nil
}

func (t *sinkTask) Open(_ context.Context, at []connect.TopicOffset) error {
	t.b.Lock()
	defer t.b.Unlock()
	t.b.Opened = append(t.b.Opened, at...)
	return nil
}

func (t *sinkTask) Put(_ context.Context, b *connect.Batch) error {
	t.b.Lock()
	defer t.b.Unlock()
	if t.b.OnPut != nil {
		if err := t.b.OnPut(b, t.c); err != nil {
			return err
		}
	}
	for i := range b.Records {
		t.b.values = append(t.b.values, string(b.Records[i].Value.Bytes()))
	}
	return nil
}

func (t *sinkTask) Flush(_ context.Context, offsets []connect.TopicOffset) ([]connect.TopicOffset, error) {
	t.b.Lock()
	defer t.b.Unlock()
	t.b.flushes++
	if t.b.OnFlush != nil {
		return t.b.OnFlush(offsets), nil
	}
	return offsets, nil
}

func (t *sinkTask) Close(context.Context, []connect.TopicPartition) error {
	t.b.Lock()
	defer t.b.Unlock()
	t.b.Closed++
	return nil
}

func (t *sinkTask) Stop(context.Context) error {
	t.b.Lock()
	defer t.b.Unlock()
	t.b.Stops++
	t.b.Twice, t.stopped = t.b.Twice || t.stopped, true
	return nil
}

// NewSinkHarness returns a harness with a sink that reads the topic "in".
func NewSinkHarness(t *testing.T, partitions int32, config map[string]string) (*Harness, *Sink, string) {
	t.Helper()
	b := &Sink{}
	h := New(t, config)
	h.NewSinkTask = func() connect.SinkTask { return &sinkTask{b: b} }
	if h.Config["topics"] == "" && h.Config["topics.regex"] == "" {
		h.Config["topics"] = "{}in"
	}
	h.Worker.RefreshInterval = 200 * time.Millisecond
	return h, b, h.Create("in", partitions, nil)
}

// AwaitSink waits until the sink has at least n values, and returns them.
func (h *Harness) AwaitSink(b *Sink, n int) []string {
	h.T.Helper()
	h.Until(fmt.Sprintf("%d records in the sink", n), func() bool { return len(b.Got()) >= n })
	return b.Got()
}
