// SPDX-License-Identifier: Apache-2.0

package match

import (
	"math"

	"github.com/connectd/connectd/connect"
)

func (m *matcher) stateKeys(key connect.Value) []connect.StateKey {
	return []connect.StateKey{{Key: m.Group.AppendID([]byte{tagGroup}, key)}}
}

// describeState returns the partial matches of a key, each in the form of the default output, or a record that waits
// for its grace.
func (m *matcher) describeState(c *connect.Context, key, value []byte) (e connect.StateEntry, ok bool, err error) {
	tag, id := key[0], key[1:]
	switch {
	case tag == tagHeld && len(id) >= 8:
		r, err := readHeld(c.Arena, value)
		if err != nil {
			return e, false, err
		}
		e.Key, err = m.Group.KeyOf(c.Arena, id[:len(id)-8])
		e.Start, e.End = math.MinInt64, math.MaxInt64 // only its timer has the time
		e.Members = []connect.MapEntry{connect.Member("record", r.Value)}
		return e, err == nil, err
	case tag != tagGroup:
		return e, false, nil
	}
	if e.Key, err = m.Group.KeyOf(c.Arena, id); err != nil {
		return e, false, err
	}
	if err := m.load(c, id); err != nil {
		return e, false, err
	}
	clear(m.events)
	e.Start, e.End = math.MaxInt64, math.MinInt64
	matches := make([]connect.Value, len(m.group.partials))
	for i := range m.group.partials {
		p := &m.group.partials[i]
		if err := m.show(c, id, p, nil); err != nil {
			return e, false, err
		}
		n := len(m.names)
		m.vars[n-2], m.vars[n-1] = connect.Timestamp(p.last), connect.Bool(false)
		matches[i] = m.allVars(c.Arena)
		e.Start, e.End = min(e.Start, p.start), max(e.End, p.last+1)
	}
	e.Members = []connect.MapEntry{connect.Member("waiting", connect.Int64(int64(m.group.waiting))), connect.Member("matches", connect.Array(matches))}
	return e, true, nil
}
