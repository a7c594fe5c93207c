// SPDX-License-Identifier: Apache-2.0

package source_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/enginetest"
)

func TestRetriableTransformIsRetried(t *testing.T) {
	var tries atomic.Int32
	h := enginetest.WithTransform(t, map[string]string{"errors.retry.timeout": "10000", "errors.retry.delay.max.ms": "1"}, enginetest.Transform(
		func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
			emit(r)
			if r.Value.Str() == "1" && tries.Add(1) < 4 {
				return connect.Retriable(errors.New("away"))
			}
			return nil
		}))
	out := h.Topic("out")
	h.Source.Add(enginetest.Texts(out, 0, 3)...)
	run(h)
	if got := enginetest.Values(h.Await(out, 3)); !slices.Equal(got, []string{"0", "1", "2"}) || tries.Load() != 4 {
		t.Errorf("after %d tries the output is %q", tries.Load(), got)
	}
	if n := h.Metrics.Retries.Load(); n != 3 {
		t.Errorf("%d retries are counted, want 3", n)
	}
}

func TestRecordsBeforeARetryAreCommitted(t *testing.T) {
	var open atomic.Bool
	h := enginetest.WithTransform(t, map[string]string{"errors.retry.timeout": "-1", "errors.retry.delay.max.ms": "1"}, enginetest.Transform(
		func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
			if r.Value.Str() == "2" && !open.Load() {
				return connect.Retriable(errors.New("away"))
			}
			emit(r)
			return nil
		}))
	out := h.Topic("out")
	h.Source.Add(enginetest.Texts(out, 0, 4)...)
	r := run(h)
	h.Await(out, 2)
	open.Store(true)
	if got := enginetest.Values(h.Await(out, 4)); !slices.Equal(got, []string{"0", "1", "2", "3"}) {
		t.Errorf("the output is %q", got)
	}
	r.Stop()
	if h.Offset() != 4 {
		t.Errorf("the offset is %d, want 4", h.Offset())
	}
}

func TestStopDuringARetry(t *testing.T) {
	h := enginetest.WithTransform(t, map[string]string{"errors.retry.timeout": "-1"}, enginetest.Transform(
		func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
			if r.Value.Str() == "1" {
				return connect.Retriable(errors.New("away"))
			}
			emit(r)
			return nil
		}))
	out := h.Topic("out")
	h.Source.Add(enginetest.Texts(out, 0, 2)...)
	r := run(h)
	h.Await(out, 1)
	r.Stop()
	if h.Offset() != 1 {
		t.Errorf("the offset is %d, want 1, so that the failed record is read again", h.Offset())
	}
}

func TestPermanentErrorIsNotRetried(t *testing.T) {
	tries := 0
	h := enginetest.WithTransform(t, map[string]string{"errors.retry.timeout": "10000", "errors.tolerance": "all"}, enginetest.Transform(
		func(*connect.Context, *connect.Record, connect.Emit) error { tries++; return errors.New("no") }))
	h.Source.Add(enginetest.Text(h.Topic("out"), "a"))
	r := run(h)
	h.Until("the record is skipped", func() bool { return h.Metrics.Skipped.Load() == 1 })
	r.Stop()
	if tries != 1 || h.Offset() != 1 {
		t.Errorf("%d tries, offset %d", tries, h.Offset())
	}
}

func TestPanicInATransformIsARecordError(t *testing.T) {
	h := enginetest.WithTransform(t, nil, enginetest.Transform(func(*connect.Context, *connect.Record, connect.Emit) error { panic("broken") }))
	h.Source.Add(enginetest.Text(h.Topic("out"), "a"))
	if re := run(h).RecordError(); re.Stage != connect.StageTransformation || !strings.Contains(re.Err.Error(), "broken") {
		t.Errorf("the error is %+v", re)
	}
}

func TestOneRecordManyOutputs(t *testing.T) {
	h := enginetest.WithTransform(t, nil, enginetest.Transform(func(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
		for i := range 3 {
			out := *r
			out.Topic = fmt.Sprint(r.Topic, i)
			emit(&out)
		}
		return nil
	}))
	out := h.Topic("out")
	h.Source.Add(enginetest.Text(out, "a"), enginetest.Text(out, "b"))
	run(h)
	for i := range 3 {
		if got := enginetest.Values(h.Await(fmt.Sprint(out, i), 2)); !slices.Equal(got, []string{"a", "b"}) {
			t.Errorf("topic %d holds %q", i, got)
		}
	}
}

func TestPredicateOfATransform(t *testing.T) {
	for _, negate := range []bool{false, true} {
		t.Run(fmt.Sprintf("negate %t", negate), func(t *testing.T) {
			h := enginetest.WithTransform(t, map[string]string{"predicates": "p", "predicates.p.type": "IsOne", "transforms.x.predicate": "p", "transforms.x.negate": fmt.Sprint(negate)},
				enginetest.Transform(func(*connect.Context, *connect.Record, connect.Emit) error { return nil }))
			h.Predicates = map[string]func() connect.Predicate{"IsOne": func() connect.Predicate { return isOne{} }}
			out := h.Topic("out")
			h.Source.Add(enginetest.Texts(out, 0, 3)...)
			want := []string{"0", "2"}
			if negate {
				want = []string{"1"}
			}
			run(h)
			if got := enginetest.Values(h.Await(out, len(want))); !slices.Equal(got, want) {
				t.Errorf("the output is %q", got)
			}
		})
	}
}

type isOne struct{}

func (isOne) Test(_ *connect.Context, r *connect.Record) (bool, error) {
	return r.Value.Str() == "1", nil
}

// Two transforms drop records for two reasons. One more record fails after them, and counts as skipped only.
func TestDroppedRecordsAreWarnings(t *testing.T) {
	h := enginetest.New(t, map[string]string{
		"transforms": "a,b", "transforms.a.type": "Choosy", "transforms.b.type": "Choosy", "errors.tolerance": "all",
	})
	late, early := &connect.DropReason{Kind: "late", Message: "late records are dropped", Late: true}, &connect.DropReason{Kind: "early", Message: "early records are dropped"}
	start := time.Now().UnixMilli()
	h.Transforms = map[string]func() connect.Transform{"Choosy": enginetest.Transform(func(c *connect.Context, r *connect.Record, emit connect.Emit) error {
		if c.ReadAt < start || c.ReadAt > time.Now().UnixMilli() {
			t.Errorf("the record was read at %d", c.ReadAt)
		}
		text := r.Value.Str()
		if strings.Contains(text, "late") {
			c.ReportDropped(1, late)
		}
		if strings.Contains(text, "early") {
			c.ReportDropped(2, early)
		}
		if text == "late and bad" {
			return connect.DataErrorf("bad")
		}
		emit(r)
		return nil
	})}
	out := h.Topic("out")
	h.Source.Add(enginetest.Lines(out, "late", "early", "late and bad", "late", "good")...)
	r := run(h)
	h.Await(out, 4)
	r.Stop()
	var got []string
	for _, x := range h.Metrics.Warnings() {
		got = append(got, x.Kind+" "+x.Subject+" "+strings.Repeat("|", int(x.Count)))
	}
	if want := []string{"early a ||", "early b ||", "late a ||", "late b ||", "records_skipped TRANSFORMATION |"}; !slices.Equal(got, want) {
		t.Errorf("the warnings are %q, want %q", got, want)
	}
	if n := h.Metrics.Late.Load(); n != 4 {
		t.Errorf("%d late ones are counted, want 4", n)
	}
}
