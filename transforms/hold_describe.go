// SPDX-License-Identifier: Apache-2.0

package transforms

import (
	"encoding/binary"

	"github.com/connectd/connectd/connect"
)

func (h *hold) stateKeys(key connect.Value) []connect.StateKey {
	return []connect.StateKey{{Key: h.Group.AppendID([]byte{stateRecord}, key)}}
}

// describeState returns a held record, and the stream time at which it is emitted.
func (h *hold) describeState(c *connect.Context, key, value []byte) (e connect.StateEntry, ok bool, err error) {
	if key[0] != stateRecord {
		return e, false, nil
	}
	if e.Key, err = h.Group.KeyOf(c.Arena, key[1:]); err != nil {
		return e, false, errHold
	}
	since, n := binary.Varint(value)
	if n <= 0 {
		return e, false, errHold
	}
	r, err := h.records.Read(c.Arena, c.State, value[n:])
	if err != nil {
		return e, false, errHold
	}
	e.Start, e.End = since, since+h.delay
	e.Members = []connect.MapEntry{
		connect.Member("timestamp", connect.Int64(r.Timestamp)), connect.Member("until", connect.Int64(e.End)), connect.Member("value", r.Value),
	}
	return e, true, nil
}
