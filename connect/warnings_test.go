// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestWarningsAreLoggedOnceAndCounted(t *testing.T) {
	var log bytes.Buffer
	w := NewWarnings(slog.New(slog.NewTextHandler(&log, nil)))
	for range 20_000 {
		w.Add("value_not_representable", "public.t.n", "NaN does not fit", 1)
	}
	if n := strings.Count(log.String(), "\n"); n != 1 {
		t.Errorf("%d log lines, want 1", n)
	}
	all := w.List()
	if len(all) != 1 || all[0].Count != 20_000 || all[0].Since == 0 {
		t.Errorf("got %+v", all)
	}
	w.Clear("value_not_representable", "public.t.n")
	w.Clear("value_not_representable", "public.t.n")
	if len(w.List()) != 0 || strings.Count(log.String(), "warning resolved") != 1 {
		t.Errorf("warning not cleared, or not exactly once: %v\n%s", w.List(), &log)
	}
}

func TestWarningsAreBounded(t *testing.T) {
	w := NewWarnings(slog.New(slog.DiscardHandler))
	for i := range 2 * keptPerKind {
		w.Add("late", fmt.Sprint(i), "late", 1)
	}
	sum := int64(0)
	for _, x := range w.List() {
		sum += x.Count
	}
	if n := len(w.List()); n > listedPerKind+1 || sum != 2*keptPerKind {
		t.Errorf("%d warnings with a total of %d", n, sum)
	}
	var none *Warnings
	none.Add("a", "b", "c", 1)
	none.Clear("a", "b")
	if none.List() != nil {
		t.Error("nil collection returns warnings")
	}
}

func TestPersistentWarningsHaveTheNewestCause(t *testing.T) {
	var log strings.Builder
	w := NewWarnings(slog.New(slog.NewTextHandler(&log, nil)))
	for _, cause := range []string{"first", "second", "second"} {
		w.Set("denied", "topic", cause)
	}
	if got := w.List(); len(got) != 1 || got[0].Message != "second" || got[0].Count != 3 {
		t.Errorf("the warnings are %+v", got)
	}
	if n := strings.Count(log.String(), "level=WARN"); n != 2 {
		t.Errorf("%d messages were logged, want one for each cause:\n%s", n, &log)
	}
}

func subjectsOf(w *Warnings) string {
	var out []string
	for _, x := range w.List() {
		out = append(out, x.Subject)
	}
	return strings.Join(out, " ")
}

func TestEachKindOfWarningEndsWithItsCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := NewWarnings(slog.New(slog.DiscardHandler))
		want := func(when, subjects string) {
			t.Helper()
			if got := subjectsOf(w); got != subjects {
				t.Errorf("%s: warnings about %q, want %q", when, got, subjects)
			}
		}
		w.Add("a", "lost", "lost", 1)
		w.Note("b", "incident", "over")
		w.Check("c", "retried", "cannot write", errors.New("disk full"))
		w.Replace("d", map[string]string{"t1": "x", "t2": "x"})
		want("at first", "lost incident retried t1 t2")
		since := w.List()[4].Since

		<-time.After(10 * time.Minute)
		w.Note("b", "incident", "over")
		w.Check("c", "retried", "cannot write", nil)
		w.Replace("d", map[string]string{"t2": "y", "t3": "x"})
		<-time.After(10 * time.Minute)
		want("ten minutes after the second incident", "lost incident t2 t3")
		if x := w.List()[2]; x.Since != since || x.Message != "y" {
			t.Errorf("a condition that stays is %+v", x)
		}

		<-time.After(10 * time.Minute)
		w.Replace("d", nil)
		want("at the end", "lost")
	})
}

func TestManyWarningsOfOneKindHideNoOtherAndAreNamed(t *testing.T) {
	w := NewWarnings(slog.New(slog.DiscardHandler))
	for i := range listedPerKind + 2 {
		w.Set("many", fmt.Sprintf("t%03d", i), "no key")
	}
	w.Set("rare", "slot", "lost")
	all := w.List()
	if rest := all[listedPerKind]; !strings.Contains(rest.Message, "t100, t101") || all[len(all)-1].Subject != "slot" {
		t.Errorf("the last warnings are %+v", all[listedPerKind:])
	}
	w.Clear("many", "t100")
	w.Clear("many", "t101")
	if strings.Contains(subjectsOf(w), otherSubjects) {
		t.Error("the sum of the rest stays although the rest is resolved")
	}
}

func TestInheritKeepsLossesAndNotesButNoConditions(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	earlier, w := NewWarnings(log), NewWarnings(log)
	earlier.Add("lost", "t", "gone", 3)
	earlier.Note("noted", "t", "over")
	earlier.Set("waiting", "t", "now")
	w.Inherit(earlier)
	w.Add("lost", "t", "more", 1)
	got := w.List()
	if len(got) != 2 || got[0].Kind != "lost" || got[0].Count != 4 || got[1].Kind != "noted" {
		t.Errorf("the warnings are %+v", got)
	}
}
