// SPDX-License-Identifier: Apache-2.0

package dryrun

import (
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/engine/trace"
	"github.com/connectd/connectd/internal/testkit"
)

// wantShown compares what a dry run of so many records shows: their outputs, or the stage of their failure. It also checks that
// no topic is created, and no offset committed.
func wantShown(t *testing.T, h *enginetest.Harness, want ...string) {
	t.Helper()
	topics := func() []string {
		all, err := h.Cluster.Topics(t.Context())
		testkit.Must(t, err)
		slices.Sort(all)
		return slices.DeleteFunc(all, func(name string) bool { return !strings.Contains(name, h.Name) })
	}
	before := topics()
	var got []string
	_, err := Run(t.Context(), h.PlanOptions(), h.Clusters, len(want), func(tr trace.Trace) error {
		text := ""
		for _, s := range tr.Steps {
			if s.Step == trace.Output {
				text += s.Before.Value.Text.Text
			}
		}
		if tr.Error != nil {
			text = tr.Error.Stage
		}
		got = append(got, text)
		return nil
	})
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
	if after := topics(); !slices.Equal(after, before) || h.Offset() != -1 || len(h.Source.Committed()) > 0 {
		t.Errorf("the topics are %q, were %q; the offset is %d, and %v acknowledged", after, before, h.Offset(), h.Source.Committed())
	}
}

func TestDryRunOfASourceShowsFailuresAndWritesNothing(t *testing.T) {
	h := enginetest.NewSumHarness(t, enginetest.WithErrors)
	out := h.Topic("out")
	h.Source.Add(enginetest.Lines(out, "a=1", "a=x", "a=drop")...)
	h.Source.Add(enginetest.Text("", "a=10"))
	h.Source.Add(enginetest.Lines(out, "a=2", "beyond=1")...)
	wantShown(t, h, "a=1", "TRANSFORMATION", "", "KAFKA_PRODUCE", "a=3")
	if h.Source.Stops != 1 {
		t.Errorf("the source was stopped %d times", h.Source.Stops)
	}
}

func TestDryRunEncodesRecords(t *testing.T) {
	for key, stage := range map[string]string{"key.converter": "KEY_CONVERTER", "value.converter": "VALUE_CONVERTER"} {
		h := enginetest.New(t, map[string]string{key: "org.apache.kafka.connect.converters.IntegerConverter"})
		r := enginetest.Text(h.Topic("out"), "no number")
		r.Key = r.Value
		h.Source.Add(r)
		wantShown(t, h, stage)
	}
}

// A table is read first, and a stream by its timestamps.
func TestDryRunReadsSideInputs(t *testing.T) {
	for table, want := range map[bool][]string{true: {"early+ann", "late+ann"}, false: {"early+", "late+ann"}} {
		h := enginetest.WithTransform(t, nil, nil)
		side := h.Create("users", 1, nil)
		h.Transforms["X"] = func() connect.Transform { return lookUp(connect.SideInput{Topic: side, Table: table}) }
		h.Produce(side, 0, "ann") // at 1000
		records := enginetest.Lines(h.Topic("out"), "early", "late")
		records[0].Timestamp, records[1].Timestamp = 500, 2000
		h.Source.Add(records...)
		wantShown(t, h, want...)
	}
}

func TestDryRunDoesNotStartASink(t *testing.T) {
	h, sink, in := enginetest.NewSinkHarness(t, 1, map[string]string{"value.converter": "json", "value.converter.schemas.enable": "false"})
	h.Produce(in, 0, `"a"`, "{bad", `"c"`, `"beyond"`)
	wantShown(t, h, "a", "VALUE_CONVERTER", "c")
	if at := h.GroupOffset(in, 0).Offset; sink.Starts > 0 || at != -1 {
		t.Errorf("the sink was started %d times, and its group is at %d", sink.Starts, at)
	}
}
