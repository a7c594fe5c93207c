// SPDX-License-Identifier: Apache-2.0

package statefulmap

import (
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/statecodec"
)

func (m *statefulMap) stateKeys(key connect.Value) []connect.StateKey {
	if m.Group.Single() {
		key = connect.Null()
	}
	return []connect.StateKey{{Key: statecodec.Append(nil, key)}}
}

// describeState returns the state of a key, with the times at which it expires and wakes.
func (m *statefulMap) describeState(c *connect.Context, key, value []byte) (e connect.StateEntry, ok bool, err error) {
	if len(key) > 0 && key[0] == tagTimes {
		return e, false, nil
	}
	if e.Key, _, err = statecodec.Read(c.Arena, key); err != nil {
		return e, false, errState
	}
	state, err := unpack(c.Arena, value)
	if err != nil {
		return e, false, err
	}
	times, known, err := m.loadTimes(c, append([]byte{tagTimes}, key...))
	if err != nil {
		return e, false, err
	}
	if known && m.ttl > 0 {
		e.Members = append(e.Members, connect.Member("expires", connect.Int64(times.last+m.ttl)))
	}
	if known && times.wake != noWake {
		e.Members = append(e.Members, connect.Member("wakes", connect.Int64(times.wake)))
	}
	e.Members = append(e.Members, connect.Member("value", state))
	return e, true, nil
}
