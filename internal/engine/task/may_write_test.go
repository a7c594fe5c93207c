// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/connectd/connectd/internal/engine/commit"
	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/testkit"
)

// The worker of a source without transactions loses its membership before each of the steps of a commit.
func TestSourceWithoutTransactionsStopsWriting(t *testing.T) {
	for point, want := range map[string]struct {
		records int
		offset  int64
	}{"after-transform": {0, -1}, "after-produce": {1, -1}, "before-source-commit": {1, 1}} {
		t.Run(point, func(t *testing.T) {
			t.Parallel()
			h := enginetest.New(t, map[string]string{"delivery": "at-least-once"})
			var lost atomic.Bool
			h.Crash = func(at string) { lost.CompareAndSwap(false, at == point) }
			o := options(h)
			o.MayWrite = func(context.Context) error {
				if lost.Load() {
					return commit.ErrFenced
				}
				return nil
			}
			h.Source.Add(enginetest.Text(h.Topic("out"), "old"))
			task, err := New(o)
			testkit.Must(t, err)
			if err := task.Run(testkit.Deadline(t)); !errors.Is(err, commit.ErrFenced) {
				t.Errorf("Run returned %v", err)
			}
			if h.Source.Confirm == nil || !errors.Is(h.Source.Confirm(t.Context()), commit.ErrFenced) {
				t.Error("the plugin cannot find out that the task has been moved")
			}
			if records, offset := len(h.Read(h.Topic("out"))), h.Offset(); records != want.records || offset != want.offset || len(h.Source.Commits) > 0 {
				t.Errorf("%d records and the offset %d are written, and %v acknowledged", records, offset, h.Source.Commits)
			}
		})
	}
}

// A sink is held up with a record, and its successor writes that one and a newer one.
func TestSinkThatWasRemovedStopsWriting(t *testing.T) {
	t.Parallel()
	h, b, in := enginetest.NewSinkHarness(t, 1, map[string]string{
		"consumer.override.group.instance.id": "old", "consumer.override.session.timeout.ms": "6000", "consumer.override.heartbeat.interval.ms": "5000",
	})
	held, resume := make(chan struct{}), make(chan struct{})
	h.Crash = func(at string) {
		if at == "first-record" {
			close(held)
			<-resume
		}
	}
	h.Produce(in, 0, "old")
	old := run(h)
	<-held
	_, members, err := h.Cluster.GroupMembers(t.Context(), "connect-"+h.Name)
	testkit.Must(t, err)
	for _, m := range members {
		testkit.Must(t, h.Cluster.RemoveMember(t.Context(), "connect-"+h.Name, m.Instance))
	}
	silent := time.After(3 * time.Second) // half a session without a successful heartbeat
	h.Crash = nil
	delete(h.Config, "consumer.override.group.instance.id")
	h.Produce(in, 0, "new")
	successor := run(h)
	h.AwaitSink(b, 2)
	successor.Stop()
	<-silent
	close(resume)
	h.Produce(in, 0, "newest")
	got := h.AwaitSink(b, 3)
	old.Stop()
	if !slices.Equal(got, []string{"old", "new", "newest"}) {
		t.Errorf("the sink got %q", got)
	}
}
