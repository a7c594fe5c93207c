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
			h := newHarness(t, map[string]string{"delivery": "at-least-once"})
			var lost atomic.Bool
			h.crash = func(at string) { lost.CompareAndSwap(false, at == point) }
			o := h.options()
			o.MayWrite = func(context.Context) error {
				if lost.Load() {
					return commit.ErrFenced
				}
				return nil
			}
			h.source.add(text(h.topic("out"), "old"))
			task, err := New(o)
			testkit.Must(t, err)
			if err := task.Run(testkit.Deadline(t)); !errors.Is(err, commit.ErrFenced) {
				t.Errorf("Run returned %v", err)
			}
			if h.source.confirm == nil || !errors.Is(h.source.confirm(t.Context()), commit.ErrFenced) {
				t.Error("the plugin cannot find out that the task has been moved")
			}
			if records, offset := len(h.read(h.topic("out"))), h.offset(); records != want.records || offset != want.offset || len(h.source.commits) > 0 {
				t.Errorf("%d records and the offset %d are written, and %v acknowledged", records, offset, h.source.commits)
			}
		})
	}
}

// A sink is held up with a record, and its successor writes that one and a newer one.
func TestSinkThatWasRemovedStopsWriting(t *testing.T) {
	t.Parallel()
	h, b, in := newSinkHarness(t, 1, map[string]string{
		"consumer.override.group.instance.id": "old", "consumer.override.session.timeout.ms": "6000", "consumer.override.heartbeat.interval.ms": "5000",
	})
	held, resume := make(chan struct{}), make(chan struct{})
	h.crash = func(at string) {
		if at == "first-record" {
			close(held)
			<-resume
		}
	}
	h.produce(in, 0, "old")
	old := h.run()
	<-held
	_, members, err := h.cluster.GroupMembers(t.Context(), "connect-"+h.name)
	testkit.Must(t, err)
	for _, m := range members {
		testkit.Must(t, h.cluster.RemoveMember(t.Context(), "connect-"+h.name, m.Instance))
	}
	silent := time.After(3 * time.Second) // half a session without a successful heartbeat
	h.crash = nil
	delete(h.config, "consumer.override.group.instance.id")
	h.produce(in, 0, "new")
	successor := h.run()
	h.awaitSink(b, 2)
	successor.stop()
	<-silent
	close(resume)
	h.produce(in, 0, "newest")
	got := h.awaitSink(b, 3)
	old.stop()
	if !slices.Equal(got, []string{"old", "new", "newest"}) {
		t.Errorf("the sink got %q", got)
	}
}
