// SPDX-License-Identifier: Apache-2.0

package task

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
)

// Two transforms drop records for two reasons. One more record fails after them, and counts as skipped only.
func TestDroppedRecordsAreWarnings(t *testing.T) {
	h := newHarness(t, map[string]string{
		"transforms": "a,b", "transforms.a.type": "Choosy", "transforms.b.type": "Choosy", "errors.tolerance": "all",
	})
	late, early := &connect.DropReason{Kind: "late", Message: "late records are dropped", Late: true}, &connect.DropReason{Kind: "early", Message: "early records are dropped"}
	start := time.Now().UnixMilli()
	h.transforms = map[string]func() connect.Transform{"Choosy": transform(func(c *connect.Context, r *connect.Record, emit connect.Emit) error {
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
	out := h.topic("out")
	h.source.add(lines(out, "late", "early", "late and bad", "late", "good")...)
	r := h.run()
	h.await(out, 4)
	r.stop()
	var got []string
	for _, x := range h.metrics.Warnings() {
		got = append(got, x.Kind+" "+x.Subject+" "+strings.Repeat("|", int(x.Count)))
	}
	if want := []string{"early a ||", "early b ||", "late a ||", "late b ||", "records_skipped TRANSFORMATION |"}; !slices.Equal(got, want) {
		t.Errorf("the warnings are %q, want %q", got, want)
	}
	if n := h.metrics.Late.Load(); n != 4 {
		t.Errorf("%d late ones are counted, want 4", n)
	}
}
