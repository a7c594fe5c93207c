// SPDX-License-Identifier: Apache-2.0

package window

import (
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/statecodec"
)

// stateKeys takes the key of an output row, which is that of one window, or the key of a group for all its windows.
func (w *window) stateKeys(key connect.Value) []connect.StateKey {
	switch start, isRow := key.Get(w.rows.start.Str()); {
	case w.rows.windowless && w.Group.Single():
		return []connect.StateKey{{Key: appendKey(nil, nil, 0)}}
	case w.rows.windowless:
		return []connect.StateKey{{Key: appendKey(nil, statecodec.Append(nil, key), 0)}}
	case w.Group.Single():
		if !key.IsInt() {
			return nil
		}
		return []connect.StateKey{{Key: appendKey(nil, nil, key.Int())}}
	case isRow && start.IsInt():
		var keys []connect.StateKey
		for _, group := range w.rows.groupsOf(key) {
			keys = append(keys, connect.StateKey{Key: appendKey(nil, statecodec.Append(nil, group), start.Int())})
		}
		return keys
	}
	return []connect.StateKey{{Key: statecodec.Append(nil, key), Prefix: true}}
}

// groupsOf returns the groups that may have led to the key of a row; see keyOf.
func (o *rows) groupsOf(key connect.Value) (groups []connect.Value) {
	var rest []connect.MapEntry
	for _, e := range key.Map() {
		if e.Key.Str() != o.start.Str() {
			rest = append(rest, e)
		}
	}
	if len(rest) == 1 && rest[0].Key.Str() == o.key.Str() {
		groups = append(groups, rest[0].Value)
	}
	return append(groups, connect.Map(rest))
}

// describeState returns the row of a window as it would be emitted now.
func (w *window) describeState(c *connect.Context, key, value []byte) (e connect.StateEntry, ok bool, err error) {
	if key[0] == tagItems {
		return e, false, nil
	}
	group, start, err := splitKey(key)
	if err != nil {
		return e, false, err
	}
	w.maths.env.Arena = c.Arena
	if _, err := w.entry.parse(c.Arena, value); err != nil {
		return e, false, err
	}
	s := span{start, w.entry.end}
	k, err := w.Group.KeyOf(c.Arena, group)
	if err != nil {
		return e, false, errCorrupt
	}
	var row connect.Record
	if err := w.rows.fill(c.Arena, &row, k, s, &w.entry, w.aggregates, w.maths, false); err != nil {
		return e, false, err
	}
	e.Key, e.Members = row.Key, []connect.MapEntry{connect.Member("value", row.Value)}
	switch w.kind.(type) {
	case *aligned:
		e.Start, e.End = s.start, s.end
	case *sliding, *session: // the end is part of the window
		e.Start, e.End = s.start, s.end+1
	}
	return e, true, nil
}
