// SPDX-License-Identifier: Apache-2.0

package window

import "github.com/connectd/connectd/connect"

// appendStateKey knows the key for tables and for windows of a fixed size, of which it returns the newest.
func (w *window) appendStateKey(dst []byte, r *connect.Record) []byte {
	start := int64(0)
	switch k := w.kind.(type) {
	case *total:
		if k.table {
			return dst
		}
	case *aligned:
		ts, err := w.Reader.TimeOf(r)
		if err != nil {
			return dst
		}
		start = ts - floorMod(ts-k.offset, k.advance)
	default:
		return dst
	}
	group := w.direct.AppendID(dst, r)
	if len(group) == len(dst) {
		return dst
	}
	return appendKey(dst, group[len(dst):], start)
}
