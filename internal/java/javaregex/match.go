// SPDX-License-Identifier: Apache-2.0

package javaregex

import (
	"maps"
	"strings"
	"unicode/utf8"
)

// program is a compiled expression for the backtracking matcher. No state, which is an instruction and a
// position in the text, is tried twice, so that the time is at most proportional to the size of the program
// and the square of the length of the text. Without back-references, a state that has failed always fails.
type program struct {
	code   []inst
	groups int
}

type op uint8

const (
	opMatch  op = iota
	opText      // the text, ignoring case if fold is set
	opSet       // one character
	opSplit     // try x, then y
	opJump      // to x
	opSave      // the position as slot x
	opAssert    // a condition on the position
	opAtomic    // opAtomic to opLookbehind: a program of x instructions follows, which ends with opMatch
	opLookahead
	opLookbehind // the program matches at most y characters
)

// inst is an instruction. Jumps are relative to it, so that code can be copied.
type inst struct {
	op     op
	fold   bool
	not    bool // of opLookahead and opLookbehind
	x, y   int
	text   string
	set    set
	assert func(text string, at int) bool
}

// state is an instruction and a position in the text.
type state struct{ pc, at int }

// thread is a state with the slots saved on the way. The map is replaced, never modified.
type thread struct {
	state
	slots map[int]int
}

// matcher matches one text.
type matcher struct {
	*program
	text string
	// inner are the results of nested programs.
	inner map[state]*thread
}

func (p *program) matches(text string) bool {
	m := matcher{program: p, text: text}
	return m.run(state{}, len(text)) != nil
}

func (p *program) find(text string) []int {
	m := matcher{program: p, text: text}
	for start := 0; start <= len(text); start++ {
		if start < len(text) && !utf8.RuneStart(text[start]) {
			continue
		}
		end := m.run(state{0, start}, -1)
		if end == nil {
			continue
		}
		out := make([]int, 2*p.groups+2)
		for i := range out {
			out[i] = -1
		}
		for slot, at := range end.slots {
			out[slot] = at
		}
		out[0], out[1] = start, end.at
		return out
	}
	return nil
}

// run returns the first thread that matches, or nil. If until is not negative, the match must end there.
func (m *matcher) run(from state, until int) *thread {
	tried := map[state]bool{}
	stack := []thread{{state: from}}
	for len(stack) > 0 {
		t := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		for alive := true; alive; {
			switch in := &m.code[t.pc]; in.op {
			case opMatch:
				if until < 0 || t.at == until {
					return &t
				}
				alive = false
			case opSplit:
				if alive = !tried[t.state]; alive {
					tried[t.state] = true
					stack = append(stack, thread{state{t.pc + in.y, t.at}, t.slots})
					t.pc += in.x
				}
			default:
				alive = m.step(in, &t)
			}
		}
	}
	return nil
}

// step executes an instruction with one successor, and reports whether it matches.
func (m *matcher) step(in *inst, t *thread) bool {
	rest := m.text[t.at:]
	switch in.op {
	case opText:
		if len(rest) < len(in.text) || rest[:len(in.text)] != in.text && !(in.fold && strings.EqualFold(rest[:len(in.text)], in.text)) {
			return false
		}
		t.at += len(in.text)
	case opSet:
		r, n := utf8.DecodeRuneInString(rest)
		if n == 0 || !in.set.has(r) {
			return false
		}
		t.at += n
	case opJump:
		t.pc += in.x
		return true
	case opSave:
		t.slots = maps.Clone(t.slots)
		if t.slots == nil {
			t.slots = map[int]int{}
		}
		t.slots[in.x] = t.at
	case opAssert:
		if !in.assert(m.text, t.at) {
			return false
		}
	default:
		return m.nested(in, t)
	}
	t.pc++
	return true
}

// nested executes an atomic group or lookaround.
func (m *matcher) nested(in *inst, t *thread) bool {
	end, known := m.inner[t.state]
	if !known {
		if in.op == opLookbehind {
			end = m.lookbehind(in, t.state)
		} else {
			end = m.run(state{t.pc + 1, t.at}, -1)
		}
		if m.inner == nil {
			m.inner = map[state]*thread{}
		}
		m.inner[t.state] = end
	}
	if (end == nil) != in.not {
		return false
	}
	if end != nil && len(end.slots) > 0 {
		slots := maps.Clone(end.slots)
		for slot, at := range t.slots {
			if _, again := slots[slot]; !again {
				slots[slot] = at
			}
		}
		t.slots = slots
	}
	if in.op == opAtomic {
		t.at = end.at
	}
	t.pc += in.x + 1
	return true
}

// lookbehind looks for a match that ends at the position, beginning with the shortest.
func (m *matcher) lookbehind(in *inst, s state) *thread {
	start := s.at
	for range in.y + 1 {
		if end := m.run(state{s.pc + 1, start}, s.at); end != nil {
			return end
		}
		if start == 0 {
			return nil
		}
		_, n := utf8.DecodeLastRuneInString(m.text[:start])
		start -= n
	}
	return nil
}
