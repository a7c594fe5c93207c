// SPDX-License-Identifier: Apache-2.0

package model

import "testing"

// plain is the state of one task without transactions, on a worker that the group can remove. Nothing fences it. The model takes
// the check of the lease and the write as one step: a suspension between the two is not covered.
type plain struct {
	member    bool // the group has the worker
	recent    bool // it has heard from the group within half a session
	rejoined  bool // it has joined again since the task read the offsets
	overtaken bool // another worker has written since then
}

// leaseRules can be broken, to show that each of them is needed.
type leaseRules struct{ noConfirm, continueAfterRejoin bool }

// next returns the states after all possible steps, and whether the task can write in this one.
func (r leaseRules) next(s plain) (after []plain, writes bool) {
	step := func(possible bool, change func(*plain)) {
		if to := s; possible {
			change(&to)
			after = append(after, to)
		}
	}
	step(true, func(s *plain) { s.recent = false })                                       // time passes
	step(s.member, func(s *plain) { s.recent = true })                                    // a heartbeat, or the task confirms
	step(!s.recent, func(s *plain) { s.member = false })                                  // the session ends
	step(!s.member, func(s *plain) { s.overtaken = true })                                // the successor writes
	step(!s.member, func(s *plain) { s.member, s.recent, s.rejoined = true, true, true }) // the worker joins again
	step(s.member, func(s *plain) { s.rejoined, s.overtaken = false, false })             // the task starts again
	return after, (s.recent || r.noConfirm) && (!s.rejoined || r.continueAfterRejoin)
}

// writesLate reports whether the task can write after its successor.
func (r leaseRules) writesLate() bool {
	first := plain{member: true, recent: true}
	seen := map[plain]bool{first: true}
	for queue := []plain{first}; len(queue) > 0; queue = queue[1:] {
		after, writes := r.next(queue[0])
		if writes && queue[0].overtaken {
			return true
		}
		for _, s := range after {
			if !seen[s] {
				seen[s], queue = true, append(queue, s)
			}
		}
	}
	return false
}

func TestTaskWithoutTransactionsNeverWritesAfterItsSuccessor(t *testing.T) {
	for r, want := range map[leaseRules]bool{{}: false, {noConfirm: true}: true, {continueAfterRejoin: true}: true} {
		if got := r.writesLate(); got != want {
			t.Errorf("with %+v, it writes after its successor: %t", r, got)
		}
	}
}
