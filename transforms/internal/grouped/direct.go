// SPDX-License-Identifier: Apache-2.0

package grouped

import "github.com/connectd/connectd/connect"

// Direct reads a group that is the key of the record or a field of its value, without evaluating an expression. It is for
// prefetching state, see Declaration.AppendStateKey, so it may miss a group but changes nothing. The zero value reads none.
type Direct struct {
	group *Group
	field string // "" for the key
}

// Direct returns the reader of g, which reads nothing if g is any other expression.
func (g *Group) Direct() Direct {
	if field := g.Field(); field != "" || g.ByRecordKey() {
		return Direct{g, field}
	}
	return Direct{}
}

// AppendID appends the bytes that stand for the group of r in state; nothing if they are not known.
func (d *Direct) AppendID(dst []byte, r *connect.Record) []byte {
	if d.group == nil {
		return dst
	}
	key := r.Key
	if d.field != "" {
		key, _ = r.Value.Get(d.field)
	}
	if key.IsNull() {
		return dst
	}
	return d.group.AppendID(dst, key)
}
