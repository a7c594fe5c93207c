// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"slices"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/engine/plan"
)

// silence is the time for which a task has polled its inputs without getting records. When it has lasted long
// enough, steps that declare CloseAfter close what is open. Before that, the steps in front of them
// release the records that they hold back; see connect.Declaration.
type silence struct {
	steps []silentStep // those that close or release; usually none
	since time.Time    // zero after a record
}

// silentStep is a step that closes, or releases records, after some time without records.
type silentStep struct {
	step    int
	after   time.Duration
	release bool // false if the step closes
	done    bool // in this silence
}

// newSilence finds the steps that close or release. None closes before the steps in front of it, or their last
// rows would be late. After a Repartition, these rows arrive through a topic, possibly from other tasks, so the
// time of a step is added to theirs.
func newSilence(steps []plan.Step) silence {
	var s silence
	var before, last time.Duration // until the steps of earlier stages, and all so far, are done
	for i := range steps {
		if after, release := afterSilence(steps, i); after > 0 {
			last = max(last, before+time.Duration(after)*time.Millisecond)
			s.steps = append(s.steps, silentStep{step: i, after: last, release: release})
		}
		if steps[i].Repartition != nil {
			before = last
		}
	}
	return s
}

// afterSilence returns how long a step waits for records, in milliseconds, before it closes; 0 for any time. A
// step that releases records waits as long as the next one that closes.
func afterSilence(steps []plan.Step, i int) (after int64, release bool) {
	own := &steps[i]
	if own.CloseAfter > 0 || own.Release == nil {
		return own.CloseAfter, false
	}
	for _, s := range steps[i+1:] {
		if s.CloseAfter > 0 {
			return s.CloseAfter, true
		}
	}
	return 0, false
}

// begin restarts the time after the connector was not polled, or could not return the records that it has.
func (s *silence) begin(now time.Time) {
	s.since = now
	for i := range s.steps {
		s.steps[i].done = false
	}
}

// end is called for each batch of records.
func (s *silence) end() { s.since = time.Time{} }

// untilDue returns how long it is until the next step closes or releases records; negative for never.
func (s *silence) untilDue(now time.Time) time.Duration {
	d := time.Duration(-1)
	for _, e := range s.steps {
		if !e.done {
			d = shorter(d, max(0, e.after-s.lasted(now)))
		}
	}
	return d
}

func (s *silence) lasted(now time.Time) time.Duration {
	if s.since.IsZero() {
		return 0
	}
	return now.Sub(s.since)
}

// due returns the steps that are to close or to release records now.
func (s *silence) due(now time.Time) []silentStep {
	var out []silentStep
	for i := range s.steps {
		e := &s.steps[i]
		if s.since.IsZero() {
			e.done = false
		} else if !e.done && s.lasted(now) >= e.after {
			e.done = true
			out = append(out, *e)
		}
	}
	if s.since.IsZero() {
		s.since = now
	}
	return out
}

// shorter returns the shorter of two times to wait, of which negative ones have no limit.
func shorter(a, b time.Duration) time.Duration {
	if a < 0 || b >= 0 && b < a {
		return b
	}
	return a
}

// RestartSilence is called after the connector was not polled, or could not return the records that it has.
func (ti *Inputs) RestartSilence() { ti.silence.begin(ti.m.Now()) }

// closeSilent closes what the steps have open that have waited long enough for records.
func (ti *Inputs) closeSilent(owned []int32) error {
	if len(ti.silence.steps) == 0 || len(owned) == 0 && !ti.Any() {
		return nil
	}
	if !ti.atEnd(owned) {
		ti.silence.end()
	}
	for _, s := range ti.silence.due(ti.m.Now()) {
		in := ti.own
		if stage := ti.plan.Steps[s.step].Stage; stage > 0 {
			in = pipeline.DecodedInput(ti.stages[stage].step, -1)
		}
		ti.out.Open()
		if err := ti.pipeline.CloseStep(in, &connect.Batch{}, s.step, s.release); err != nil {
			return err
		}
	}
	return nil
}

// atEnd reports whether the connector and the topics are read to their ends, as far as is known.
func (ti *Inputs) atEnd(owned []int32) bool {
	for _, tp := range ti.read {
		if !ti.fetcher.ReadToEnd(tp.Group) {
			return false
		}
	}
	return !slices.ContainsFunc(owned, func(p int32) bool { return !ti.readToEnd(p) })
}
