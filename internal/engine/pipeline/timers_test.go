// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/testkit"
)

// delaying holds each value back with a timer, until the value "go" moves time. The timer of "fails" has an error after its
// output, and that of "panics" panics.
type delaying struct{ numbering }

func (delaying) Apply(c *connect.Context, r *connect.Record, _ connect.Emit) error {
	if r.Value.Str() == "go" {
		c.State.Advance(100)
	} else {
		c.State.SetTimer(r.Offset, r.Value.Bytes())
	}
	return nil
}

func (d delaying) OnTimer(c *connect.Context, at int64, key []byte, emit connect.Emit) error {
	err := d.numbering.Apply(c, &connect.Record{Timestamp: at, Value: c.Arena.CopyString(key)}, emit)
	switch string(key) {
	case "fails":
		return connect.DataErrorf("the timer fails")
	case "panics":
		panic("the timer panics")
	}
	return err
}

func TestTimersFailAlone(t *testing.T) {
	for _, c := range []struct {
		value, class string
		want         []string
	}{
		{"fails", "Step0", []string{"a1", "a", "b2", "b"}},
		{"panics", "Step0", []string{"a1", "a", "b2", "b"}},
		{"bad", "Step1", []string{"a1", "a", "bad2", "b3", "b"}}, // only one output of the timer is lost
	} {
		for how, fire := range map[string]func(*rig) error{
			"by a record": func(r *rig) error { return r.process("go") },
			"by time":     func(r *rig) error { return r.Advance(r.in, &r.batch, 0, 100) },
			"by closing":  func(r *rig) error { return r.CloseStep(r.in, &r.batch, 0, false) },
		} {
			t.Run(c.value+" "+how, func(t *testing.T) {
				r := newRig(t, tolerant, delaying{}, refuseBad)
				testkit.Must(t, r.process("a", c.value, "b"))
				testkit.Must(t, fire(r))
				testkit.Must(t, r.FireDue(r.in, &r.batch, 0)) // none fires again
				r.wantWritten(t, c.want...)
				if len(r.letters) != 1 {
					t.Fatalf("the dead letters are %v", r.letters)
				}
				if h := headersOf(r.letters[0]); h[headerTimer] != "true" || h["class.name"] != c.class {
					t.Errorf("the dead letter has the headers %q", h)
				}
			})
		}
	}
}

// Without tolerance, the record that has moved time is rolled back with all timers that it has fired.
func TestFailedTimerFailsItsRecord(t *testing.T) {
	r := newRig(t, nil, delaying{})
	if err := r.process("a", "fails", "go"); !IsRecordError(err) {
		t.Fatalf("the error is %v", err)
	}
	r.wantWritten(t)
	testkit.Must(t, r.Advance(r.in, &r.batch, 0, 10))
	r.wantWritten(t, "a1", "a")
}
