// SPDX-License-Identifier: Apache-2.0

package transforms

import (
	"encoding/binary"
	"math"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/statecodec"
)

// stateKeys returns the ids of a key. If all records are in one group, the key is the id.
func (d *distinct) stateKeys(key connect.Value) []connect.StateKey {
	return []connect.StateKey{{Key: statecodec.Append([]byte{stateRecord}, key), Prefix: !d.Group.Single()}}
}

// describeState returns an id, the times of its records that are not duplicates of another one, and the stream time
// until which duplicates are dropped. With keep=last, it adds the values of the records that are emitted then.
func (d *distinct) describeState(c *connect.Context, key, _ []byte) (e connect.StateEntry, ok bool, err error) {
	if key[0] != stateRecord {
		return e, false, nil
	}
	rest := key[1:]
	if !d.Group.Single() {
		if e.Key, rest, err = statecodec.Read(c.Arena, rest); err != nil {
			return e, false, errDistinct
		}
	}
	id, _, err := statecodec.Read(c.Arena, rest)
	if err != nil {
		return e, false, errDistinct
	}
	d.key = append(d.key[:0], key...)
	if err := d.load(c); err != nil {
		return e, false, err
	}
	e.Start, e.End = math.MaxInt64, math.MinInt64
	var times, values []connect.Value
	for _, s := range d.list {
		e.Start, e.End = min(e.Start, s.start), max(e.End, s.start+d.within+d.Grace+1)
		times = append(times, connect.Int64(s.start))
		if !d.last {
			continue
		}
		_, n := binary.Varint(s.record)
		r, err := d.records.Read(c.Arena, c.State, s.record[max(n, 0):])
		if err != nil {
			return e, false, errDistinct
		}
		values = append(values, r.Value)
	}
	e.Members = []connect.MapEntry{connect.Member("id", id), connect.Member("timestamps", connect.Array(times)), connect.Member("until", connect.Int64(e.End-1))}
	if d.last {
		e.Members = append(e.Members, connect.Member("values", connect.Array(values)))
	}
	return e, true, nil
}
