// SPDX-License-Identifier: Apache-2.0

package runtime

import (
	"context"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/state"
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
	step    *step
	after   time.Duration
	release bool // false if the step closes
	done    bool // in this silence
}

// newSilence finds the steps that close or release. None closes before the steps in front of it, or their last
// rows would be late. After a Repartition, these rows arrive through a topic, possibly from other tasks, so the
// time of a step is added to theirs.
func newSilence(c *chain) silence {
	var s silence
	var before, last time.Duration // until the steps of earlier stages, and all so far, are done
	for i := range c.steps {
		st := &c.steps[i]
		if after, release := c.afterSilence(i); after > 0 {
			last = max(last, before+time.Duration(after)*time.Millisecond)
			s.steps = append(s.steps, silentStep{step: st, after: last, release: release})
		}
		if st.declared.Repartition != nil {
			before = last
		}
	}
	return s
}

// afterSilence returns how long a step waits for records, in milliseconds, before it closes; 0 for any time. A
// step that releases records waits as long as the next one that closes.
func (c *chain) afterSilence(i int) (after int64, release bool) {
	own := &c.steps[i].declared
	if own.CloseAfter > 0 || own.Release == nil {
		return own.CloseAfter, false
	}
	for _, s := range c.steps[i+1:] {
		if s.declared.CloseAfter > 0 {
			return s.declared.CloseAfter, true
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

// closeSilent closes what the steps have open that have waited long enough for records.
func (r *sourceRun) closeSilent(ctx context.Context) error {
	if len(r.silence.steps) == 0 || r.tables == nil {
		return nil
	}
	if !r.atEnd() {
		r.silence.end()
	}
	for _, s := range r.silence.due(r.t.o.Now()) {
		if err := r.closeStep(ctx, s); err != nil {
			return unlessStopped(ctx, err)
		}
	}
	return nil
}

// atEnd reports whether the connector and the topics of transforms are read to their ends, as far as is known.
func (r *sourceRun) atEnd() bool {
	if !r.topics.atEnd() {
		return false
	}
	e, able := r.task.(connect.EndReporter)
	if !able {
		return true
	}
	for _, p := range r.restorer.owned {
		if !e.ReadToEnd(p) {
			return false
		}
	}
	return true
}

func (r *sourceRun) closeStep(ctx context.Context, e silentStep) error {
	closing := e.step
	b := r.out.pool.batch(&r.t.o.Worker)
	defer r.out.pool.release(b)
	r.tx.hold(b)
	if r.tx.opened.IsZero() {
		r.tx.opened = r.t.o.Now()
	}
	r.out.w.ctx, r.out.w.now = ctx, millis(r.t.o.Now)
	in := *r.in
	if closing.stage > 0 {
		in = input{entry: entry{r.topics.stages[closing.stage].step, -1}}
	}
	for p, table := range closing.tables {
		if table == nil {
			continue
		}
		err := r.timers(ctx, &in, &b.Batch, int32(p), func(s *step, t *state.Table) {
			switch {
			case s != closing:
			case e.release:
				r.chain.release(s, t)
			default:
				t.FireAll()
			}
		})
		if err != nil {
			return err
		}
	}
	r.countDropped()
	return r.storeError()
}

// release makes a step emit the records that it holds back.
func (c *chain) release(s *step, t *state.Table) {
	t.Release(func(at int64, key []byte) (fire bool) {
		if c.failed != nil {
			return false
		}
		ok := c.runTimer(s, at, key, func() (err error) {
			fire, err = s.declared.Release(&s.ctx, at, key, s.emitTimer)
			return err
		})
		if !ok {
			t.DeleteTimer(at, key) // as if it had fired
		}
		return ok && fire
	})
}
