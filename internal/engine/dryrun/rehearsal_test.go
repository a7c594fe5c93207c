// SPDX-License-Identifier: Apache-2.0

package dryrun

import (
	"fmt"
	"slices"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/enginetest"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/testkit"
)

// rehearse returns the rehearsal of a source with one transform, which writes the records of a topic to out-<topic>.
func rehearse(t *testing.T, step connect.Transform) *Rehearsal {
	t.Helper()
	r, err := NewRehearsal(t.Context(), plan.Options{
		Connector: "c", Purpose: plan.ToDescribe,
		Config: map[string]string{"name": "c", "connector.class": "In", "transforms": "x", "transforms.x.type": "Step", "errors.tolerance": "all"},
		Plugins: &connect.Plugins{
			Converters: format.Plugins(),
			Sources: []connect.SourcePlugin{{
				PluginInfo:  connect.PluginInfo{Class: "In", Config: connect.Define()},
				OutputTopic: func(_ connect.Config, input string) string { return "out-" + input },
			}},
			Transforms: []connect.TransformPlugin{{
				PluginInfo: connect.PluginInfo{Class: "Step", Config: connect.Define()},
				New:        func(connect.TransformContext) (connect.Transform, error) { return step, nil },
			}},
		},
	})
	testkit.Must(t, err)
	t.Cleanup(r.Close)
	return r
}

// wantOutputs processes all records before it looks at their outputs, which must be copies.
func wantOutputs(t *testing.T, r *Rehearsal, records []connect.Record, want ...string) {
	t.Helper()
	var all []connect.Record
	for _, rec := range records {
		out, err := r.Process(rec)
		if err != nil {
			out = append(out, enginetest.Text("error", err.Error()))
		}
		all = append(all, out...)
	}
	var got []string
	for _, rec := range all {
		got = append(got, rec.Topic+" "+rec.Value.Str())
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRehearsalHasOneStateWithoutFailedRecords(t *testing.T) {
	records := enginetest.Lines("in", "a=1", "a=x", "a=drop", "a=2")
	records[3].TaskPartition = 5
	wantOutputs(t, rehearse(t, enginetest.Sum()), records, "out-in a=1", `error Step: "x" is not a number`, "out-in a=3")
}

func TestRehearsalFiresTimers(t *testing.T) {
	wantOutputs(t, rehearse(t, enginetest.ReleaseAt(nil)()), enginetest.Lines("in", "1", "2", "45", "50"), "paced 1", "paced 2")
}

func TestRehearsalToleratesNoFailedTimer(t *testing.T) {
	r := rehearse(t, enginetest.ReleaseAt(func(string) { panic("broken") })())
	wantOutputs(t, r, enginetest.Lines("in", "1", "50"), "error Step: panic: broken")
}

// lookUp is a transform that appends the latest value of a side input to each record.
func lookUp(side connect.SideInput) connect.Transform {
	return enginetest.Joining{
		Stateful: enginetest.Stateful{Spec: connect.StateSpec{Version: "1"}, Function: func(c *connect.Context, r *connect.Record, emit connect.Emit) error {
			row, _ := c.State.Get([]byte("row"))
			r.Value = c.Arena.CopyString(fmt.Appendf(nil, "%s+%s", r.Value.Str(), row))
			emit(r)
			return nil
		}},
		Side: side,
		ApplySide: func(c *connect.Context, r *connect.Record, _ connect.Emit) error {
			c.State.Put([]byte("row"), r.Value.Bytes())
			return nil
		},
	}
}

func TestRehearsalFeedsSideInputs(t *testing.T) {
	r := rehearse(t, lookUp(connect.SideInput{Topic: "users"}))
	if got := r.SideTopics(); !slices.Equal(got, []string{"users"}) {
		t.Errorf("the side topics are %q", got)
	}
	wantOutputs(t, r, []connect.Record{enginetest.Text("in", "a"), enginetest.Text("users", "ann"), enginetest.Text("in", "b")}, "out-in a+", "out-in b+ann")
}
