// SPDX-License-Identifier: Apache-2.0

package match

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/connectd/connectd/internal/budget"
)

// conditions is a set of conditions by their number.
type conditions uint64

// maxConditions is how many conditions fit a set.
const maxConditions = 64

// edge leads to a state, unless an event has met one of the conditions since the last event
// that was taken.
type edge struct {
	to      int
	without conditions
}

// edgeSize is the cost of copying an edge, and edgesPerUnit how many are searched for a cost of 1.
const edgeSize, edgesPerUnit = 16, 4

// ending says how a match may end in a state.
type ending int

const (
	endsNot   ending = iota
	endsNow          // with the event that led to the state
	endsLater        // when the time is over without an event that must not occur
)

// state is one element of the pattern, reached by an event for which its condition holds.
type state struct {
	condition int
	next      []edge
	ends      ending
	without   conditions // for endsLater
	watched   conditions // those that must not occur on some way out of the state
}

// automaton is a compiled pattern.
type automaton struct {
	states []state
	first  []int
	// many are the conditions that a match may have several events for.
	many conditions
	// budget is that of compile.
	budget budget.Budget
}

// part is what Glushkov's construction keeps of a subtree.
type part struct {
	first, last []edge // with the conditions before the first, and after the last event
	empty       bool   // the subtree matches no event at all,
	without     conditions
}

// compile makes the automaton of a pattern.
func compile(root node) (*automaton, error) {
	m := &automaton{}
	p, err := m.build(root)
	if err = cmp.Or(m.budget.Err(), err); err != nil {
		return nil, err
	}
	if p.empty {
		return nil, errors.New("the pattern matches without any event: at least one element must be required")
	}
	for _, e := range p.first {
		if e.without != 0 {
			return nil, errors.New("a pattern cannot begin with an element that must not occur")
		}
		m.first = append(m.first, e.to)
	}
	for _, e := range p.last {
		s := &m.states[e.to]
		if e.without == 0 {
			s.ends, s.without = endsNow, 0
		} else if s.ends == endsNot {
			s.ends, s.without = endsLater, e.without
		}
	}
	for i := range m.states {
		s := &m.states[i]
		s.watched = s.without
		for _, e := range s.next {
			s.watched |= e.without
		}
	}
	m.findMany()
	return m, nil
}

func (m *automaton) build(n node) (part, error) {
	if !m.budget.Spend(budget.Step) {
		return part{}, m.budget.Err()
	}
	switch n.kind {
	case element:
		if len(m.states) == maxElements {
			return part{}, fmt.Errorf("the pattern has more than %d elements; a{3} counts as three", maxElements)
		}
		m.states = append(m.states, state{condition: n.name})
		at := []edge{{to: len(m.states) - 1}}
		return part{first: at, last: at}, nil
	case absent:
		return part{empty: true, without: 1 << n.name}, nil
	case sequence:
		return m.sequence(n.children)
	case choice:
		return m.choice(n.children)
	default:
		return m.repeated(n)
	}
}

func (m *automaton) sequence(children []node) (part, error) {
	whole := part{empty: true}
	for _, child := range children {
		p, err := m.build(child)
		if err != nil {
			return p, err
		}
		whole = m.join(whole, p)
	}
	return whole, nil
}

// join connects a with b, which follows it.
func (m *automaton) join(a, b part) part {
	if !m.budget.Spend(edgeSize * (len(a.first) + len(a.last) + len(b.first) + len(b.last))) {
		return part{}
	}
	m.connect(a.last, b.first)
	out := part{first: slices.Clone(a.first), last: slices.Clone(b.last), empty: a.empty && b.empty}
	if a.empty {
		out.first = append(out.first, with(b.first, a.without)...)
	}
	if b.empty {
		out.last = append(out.last, with(a.last, b.without)...)
	}
	if out.empty {
		out.without = a.without | b.without
	}
	return out
}

func (m *automaton) connect(last, first []edge) {
	for _, l := range last {
		for _, f := range first {
			if !m.budget.Spend(1 + len(m.states[l.to].next)/edgesPerUnit) {
				return
			}
			e := edge{f.to, l.without | f.without}
			if !slices.Contains(m.states[l.to].next, e) {
				m.states[l.to].next = append(m.states[l.to].next, e)
			}
		}
	}
}

func with(edges []edge, without conditions) []edge {
	out := slices.Clone(edges)
	for i := range out {
		out[i].without |= without
	}
	return out
}

var errLoneAbsence = errors.New("an element that must not occur cannot be an alternative or repeated by itself")

func (m *automaton) choice(children []node) (part, error) {
	var out part
	for _, child := range children {
		p, err := m.build(child)
		if err != nil {
			return p, err
		}
		if p.empty && p.without != 0 {
			return p, errLoneAbsence
		}
		out.first, out.last = append(out.first, p.first...), append(out.last, p.last...)
		out.empty = out.empty || p.empty
	}
	return out, nil
}

// repeated writes a{2,4} as a a (a (a)?)?, and a{2,} as a a+.
func (m *automaton) repeated(n node) (part, error) {
	copies := max(n.least, n.most, 1)
	whole := part{empty: true}
	var optional []part // from where on the rest may be missing
	for i := range copies {
		p, err := m.build(n.children[0])
		if err != nil {
			return p, err
		}
		if p.empty && p.without != 0 {
			return p, errLoneAbsence
		}
		if n.most == unlimited && i == copies-1 {
			m.connect(p.last, p.first)
		}
		if i >= n.least {
			optional = append(optional, whole)
		}
		whole = m.join(whole, p)
	}
	for _, shorter := range optional {
		if !m.budget.Spend(edgeSize * len(shorter.last)) {
			break
		}
		whole.last = append(whole.last, shorter.last...)
		whole.empty = whole.empty || shorter.empty
	}
	return whole, nil
}

// findMany finds the conditions that several events of one match may meet: those of a state
// that can be reached from a state with the same condition.
func (m *automaton) findMany() {
	for from := range m.states {
		seen := make([]bool, len(m.states))
		open := []int{from}
		for len(open) > 0 {
			s := open[len(open)-1]
			open = open[:len(open)-1]
			for _, e := range m.states[s].next {
				if seen[e.to] {
					continue
				}
				seen[e.to] = true
				open = append(open, e.to)
				if m.states[e.to].condition == m.states[from].condition {
					m.many |= 1 << m.states[from].condition
				}
			}
		}
	}
}
