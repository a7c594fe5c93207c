// SPDX-License-Identifier: Apache-2.0

package match

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/expr"
	"github.com/connectd/connectd/internal/statecodec"
	"github.com/connectd/connectd/transforms/internal/grouped"
)

// maxPartials bounds the partial matches of a group. Their number grows fast with
// contiguity=any, and with conditions that fit nearly every event.
const maxPartials = 1000

// The first byte of keys in state and of timers. Of the timers of one instant, those that end
// matches come first: an event at that time is outside.
const (
	tagGroup byte = iota
	tagEvent
	tagExpiry
	tagHeld
)

// matcher is the transform. All that it keeps across records is in state.
type matcher struct {
	*grouped.Reader
	*automaton
	pattern    string
	define     []*expr.Program
	bare       conditions // conditions that depend on the event alone
	value      *expr.Program
	names      []connect.Value // of the conditions, start, end and complete
	within     int64
	contiguity string
	skip       string
	skipTo     int // the condition of skip=first and last
	timeouts   bool

	env     expr.Env
	vars    []connect.Value // for each of names
	group   group
	pending []partial // the next partial matches
	found   []partial // complete ones
	known   conditions
	holding conditions // of known
	events  map[uint64]connect.Value
	key     []byte
	buf     []byte
}

var _ connect.Timed = (*matcher)(nil)

func newMatch(t connect.TransformContext) (connect.Transform, error) {
	c := t.Config
	m := &matcher{
		within: c.Int64("within.ms"), contiguity: strings.ToLower(c.String("contiguity")), timeouts: strings.EqualFold(c.String("timeout"), timeoutEmit),
		events: map[uint64]connect.Value{}, pattern: c.String("pattern"),
	}
	all, err := parseDefine(c.String("define"))
	if err != nil {
		return nil, fmt.Errorf("configure define: %w", err)
	}
	names := append(namesOf(all), startName)
	for i, d := range all {
		p, err := expr.CompileCondition(d.condition, names...)
		if err != nil {
			return nil, fmt.Errorf("configure define: %w", err)
		}
		m.define = append(m.define, p)
		if !slices.ContainsFunc(names, p.Reads) {
			m.bare |= 1 << i
		}
	}
	root, err := parsePattern(c.String("pattern"), namesOf(all))
	if err != nil {
		return nil, fmt.Errorf("configure pattern: %w", err)
	}
	if m.automaton, err = compile(root); err != nil {
		return nil, fmt.Errorf("configure pattern: %w", err)
	}
	names = append(names, endName, completeName)
	if text := c.String("value"); text != "" {
		if m.value, err = expr.Compile(text, names...); err != nil {
			return nil, fmt.Errorf("configure value: %w", err)
		}
	}
	for _, n := range names {
		m.names = append(m.names, connect.String(n))
	}
	m.vars = make([]connect.Value, len(names))
	kind, name, err := parseSkip(c.String("skip"))
	if err != nil {
		return nil, fmt.Errorf("configure skip: %w", err)
	}
	m.skip, m.skipTo = kind, slices.Index(names, name)
	if m.Reader, err = grouped.NewReader(t, "match"); err != nil {
		return nil, err
	}
	m.Grace, m.CloseIdle = c.Int64("grace.ms"), c.Int64("close.idle.ms")
	return m, nil
}

// StateSpec names what partial matches depend on: the pattern, and how it is searched for.
// Conditions and value may be changed over the same state.
func (m *matcher) StateSpec() connect.StateSpec {
	var pattern strings.Builder
	for _, s := range m.states {
		fmt.Fprintf(&pattern, "%d%v%d/%d;", s.condition, s.next, s.ends, s.without)
	}
	return connect.StateSpec{
		Version: fmt.Sprintf("match/%d group.by=%s within=%d grace=%d contiguity=%s pattern=%s",
			version, m.Group, m.within, m.Grace, m.contiguity, pattern.String()),
		ByRecordKey: m.Group.ByRecordKey(),
	}
}

// event is a record as the conditions see it.
type event struct {
	id     []byte // of the group
	record *connect.Record
}

// Apply matches the record, or lets it wait for earlier ones.
func (m *matcher) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	m.env.Record, m.env.Arena = r, c.Arena
	if ok, err := m.Read(c, &m.env); !ok {
		return err
	}
	if m.Time+m.Grace < c.State.StreamTime() {
		return m.Late(c)
	}
	if m.Grace > 0 {
		if err := m.hold(c, r); err != nil {
			return err
		}
		c.State.Advance(m.Time)
		return nil
	}
	c.State.Advance(m.Time) // ends the matches whose time is over
	if c.State.StreamTime() < m.Time {
		return m.hold(c, r) // another partition is behind, and may have earlier records
	}
	in := *r
	in.Timestamp = m.Time
	if err := m.load(c, m.ID); err != nil {
		return err
	}
	return m.process(c, event{m.ID, &in}, emit)
}

// OnTimer ends matches whose time is over, or matches a record whose grace is over.
func (m *matcher) OnTimer(c *connect.Context, at int64, key []byte, emit connect.Emit) error {
	if key[0] == tagExpiry {
		return m.expire(c, at, key[1:], emit)
	}
	b, ok := c.State.Get(key)
	if !ok {
		return nil
	}
	r, err := readHeld(c.Arena, b)
	if err != nil {
		return err
	}
	r.Timestamp = at - m.Grace
	id := slices.Clone(key[1 : len(key)-8])
	c.State.Delete(key)
	if err := m.load(c, id); err != nil {
		return err
	}
	m.group.waiting--
	return m.process(c, event{id, &r}, emit)
}

// process extends the partial matches of the loaded group by an event, begins a new one with it,
// and emits those that are complete.
func (m *matcher) process(c *connect.Context, e event, emit connect.Emit) error {
	g := &m.group
	hadPartials := len(g.partials) > 0
	m.env.Record, m.env.Arena, m.env.Extra = e.record, c.Arena, m.vars
	m.known, m.holding, m.pending, m.found = 0, 0, m.pending[:0], m.found[:0]
	clear(m.events)
	m.events[g.next] = e.record.Value
	for i := range g.partials {
		if err := m.extend(c, e, &g.partials[i]); err != nil {
			return err
		}
	}
	for _, s := range m.first {
		ok, err := m.holds(c, e, m.states[s].condition, nil)
		if err != nil {
			return err
		}
		if ok {
			m.take(partial{start: e.record.Timestamp}, s, e)
		}
	}
	if len(m.pending) > maxPartials {
		return &connect.DataError{Rule: "pattern", Err: fmt.Errorf("match: more than %d partial matches are open for one key: choose stricter conditions, a shorter within.ms, or another contiguity", maxPartials)}
	}
	g.topic = append(g.topic[:0:0], e.record.Topic...)
	slices.SortStableFunc(m.found, func(a, b partial) int { return int(a.first()) - int(b.first()) })
	if err := m.emitFound(c, e.id, e.record.Timestamp, emit); err != nil {
		return err
	}
	if !hadPartials && len(m.pending) > 0 {
		m.setExpiry(c, e.id, e.record.Timestamp)
	}
	g.next++
	m.store(c, e)
	return nil
}

// extend lets a partial match take the event, skip it, or end.
func (m *matcher) extend(c *connect.Context, e event, p *partial) error {
	s := &m.states[p.state]
	for watched := s.watched &^ p.met; watched != 0; watched &= watched - 1 {
		condition := bits.TrailingZeros64(uint64(watched))
		ok, err := m.holds(c, e, condition, p)
		if err != nil {
			return err
		}
		if ok {
			p.met |= 1 << condition
		}
	}
	taken, open := false, false
	for i, next := range s.next {
		if next.without&p.met != 0 {
			continue
		}
		open = true
		if slices.ContainsFunc(s.next[:i], func(o edge) bool { return o.to == next.to && o.without&p.met == 0 }) {
			continue // the same state by a way with other conditions
		}
		ok, err := m.holds(c, e, m.states[next.to].condition, p)
		if err != nil {
			return err
		}
		if ok {
			m.take(*p, next.to, e)
			taken = true
		}
	}
	later := s.ends == endsLater && s.without&p.met == 0
	switch {
	case m.contiguity == contiguityStrict:
		if later {
			m.found = append(m.found, *p) // the next event is not the one that must not occur
		}
	case (open || later) && (!taken || m.contiguity == contiguityAny):
		m.pending = append(m.pending, *p)
	}
	return nil
}

// take adds the partial match that p becomes by taking the event as state s.
func (m *matcher) take(p partial, s int, e event) {
	to := &m.states[s]
	p.events = append(slices.Clip(p.events), taken{to.condition, m.group.next})
	p.state, p.last, p.met = s, e.record.Timestamp, 0
	if to.ends == endsNow {
		m.found = append(m.found, p)
	}
	if len(to.next) > 0 || to.ends == endsLater {
		m.pending = append(m.pending, p)
	}
}

// holds evaluates a condition for the event, as the partial match p sees it; nil is a match
// that would begin with the event.
func (m *matcher) holds(c *connect.Context, e event, condition int, p *partial) (bool, error) {
	bit := conditions(1) << condition
	if m.known&bit != 0 {
		return m.holding&bit != 0, nil
	}
	program := m.define[condition]
	if m.bare&bit == 0 {
		if err := m.show(c, e.id, p, program); err != nil {
			return false, err
		}
	}
	ok, err := program.Test(&m.env)
	if err != nil {
		return false, fmt.Errorf("match: %s: %w", m.names[condition].Str(), err)
	}
	if m.bare&bit != 0 {
		m.known |= bit
		if ok {
			m.holding |= bit
		}
	}
	return ok, nil
}

// load reads the partial matches of a group.
func (m *matcher) load(c *connect.Context, id []byte) error {
	b, ok := c.State.Get(m.keyOf(tagGroup, id))
	if !ok {
		m.group = group{partials: m.group.partials[:0]}
		return nil
	}
	return m.group.parse(b, len(m.states))
}

// store writes the partial matches of the group, and the event if one of them has taken it.
func (m *matcher) store(c *connect.Context, e event) {
	number := m.group.next - 1
	if slices.ContainsFunc(m.pending, func(p partial) bool { return p.events[len(p.events)-1].event == number }) {
		m.buf = statecodec.Append(m.buf[:0], e.record.Value)
		c.State.Put(m.eventKey(e.id, number), m.buf)
	}
	m.drop(c, e.id)
}

func (m *matcher) save(c *connect.Context, id []byte) {
	key := m.keyOf(tagGroup, id)
	if len(m.group.partials) == 0 && m.group.waiting == 0 {
		c.State.Delete(key) // the next event begins to count from 0
		return
	}
	m.buf = m.group.appendTo(m.buf[:0])
	c.State.Put(key, m.buf)
}

func (m *matcher) keyOf(tag byte, id []byte) []byte {
	m.key = append(append(m.key[:0], tag), id...)
	return m.key
}

func (m *matcher) eventKey(id []byte, number uint64) []byte {
	return binary.BigEndian.AppendUint64(m.keyOf(tagEvent, id), number)
}
