// SPDX-License-Identifier: Apache-2.0

package join

import (
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/statecodec"
)

// isLookup reports whether a stream is joined with a table.
func (j *joiner) isLookup() bool { return j.as != asStream && j.input == asStream }

// stateKeys returns the rows of the key in both tables, or the records of the key that wait on both sides. For a stream
// with a table, it is the row of the table.
func (j *joiner) stateKeys(k connect.Value) []connect.StateKey {
	leftID := []byte{tagLeft}
	if !j.Group.Single() {
		leftID = j.Group.AppendID(leftID, k)
	}
	rightID := append([]byte{tagRight}, leftID[1:]...)
	if j.withOn != nil {
		rightID = statecodec.AppendKey([]byte{tagRight}, k)
	}
	if j.isLookup() {
		return []connect.StateKey{{Key: rightID, Prefix: j.history > 0}}
	}
	return []connect.StateKey{{Key: leftID, Prefix: true}, {Key: rightID, Prefix: true}}
}

// describeState returns the side of an entry with the row of the table, or with the records of one time that wait for
// the other side until a stream time.
func (j *joiner) describeState(c *connect.Context, key, value []byte) (e connect.StateEntry, ok bool, err error) {
	tag, id := key[0], key[1:]
	if tag == tagSchema || tag == tagIndex {
		return e, false, nil
	}
	s := left
	if tag == tagRight {
		s = right
	}
	e.Members = []connect.MapEntry{connect.Member("side", connect.String([]string{asLeft, asRight}[s]))}
	isWaiting := tag == tagWaiting || j.as == asStream
	isVersion := tag == tagRight && j.history > 0
	if isWaiting || isVersion {
		if len(id) < 8 {
			return e, false, errCorrupt
		}
		id = id[:len(id)-8]
	}
	if e.Key, err = j.describeKey(c.Arena, s, id); err != nil {
		return e, false, err
	}
	switch {
	case isWaiting:
		return e, true, j.describeWaiting(c, &e, s, timeOf(key), value)
	case isVersion:
		e.Start = versionOf(key)
		e.End = e.Start + 1
		if len(value) == 0 { // a tombstone
			e.Members = append(e.Members, connect.Member("timestamp", connect.Int64(e.Start)), connect.Member("value", connect.Null()))
			return e, true, nil
		}
	case tag == tagLeft && (j.on != nil || j.withOn != nil): // the foreign key comes first
		if _, value, err = cutPart(value); err != nil {
			return e, false, err
		}
	}
	row, _, err := j.read(c, value)
	e.Start, e.End = row.ts, row.ts+1
	e.Members = append(e.Members, connect.Member("timestamp", connect.Int64(row.ts)), connect.Member("value", row.value))
	return e, err == nil, err
}

// Names of the sides.
const (
	asLeft  = "left"
	asRight = "right"
)

func (j *joiner) describeKey(a *connect.Arena, s side, id []byte) (connect.Value, error) {
	if s == right && j.withOn != nil {
		k, _, err := statecodec.Read(a, id)
		return k, err
	}
	return j.Group.KeyOf(a, id)
}

// describeWaiting adds the records of one key and time. matched is known where a record without a match is emitted.
func (j *joiner) describeWaiting(c *connect.Context, e *connect.StateEntry, s side, ts int64, b []byte) error {
	var values, matched []connect.Value
	until := ts + j.Grace
	if j.isLookup() {
		for len(b) > 0 {
			part, rest, err := cutPart(b)
			if err != nil {
				return err
			}
			r, err := j.records.Read(c.Arena, c.State, part)
			if err != nil {
				return err
			}
			values, b = append(values, r.Value), rest
		}
	} else {
		entries, err := j.readAll(c, b)
		if err != nil {
			return err
		}
		until += j.open(s)
		for i := range entries {
			values, matched = append(values, entries[i].value), append(matched, connect.Bool(entries[i].joined))
		}
	}
	e.Start, e.End = ts, ts+1
	e.Members = append(e.Members, connect.Member("timestamp", connect.Int64(ts)), connect.Member("until", connect.Int64(until)))
	if j.pads(s) && matched != nil {
		e.Members = append(e.Members, connect.Member("matched", connect.Array(matched)))
	}
	e.Members = append(e.Members, connect.Member("values", connect.Array(values)))
	return nil
}
