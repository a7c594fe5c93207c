// SPDX-License-Identifier: Apache-2.0

package transforms

import "github.com/connectd/connectd/connect"

func (m *statefulMap) appendStateKey(dst []byte, r *connect.Record) []byte {
	return m.direct.AppendID(dst, r)
}

func (d *distinct) appendStateKey(dst []byte, r *connect.Record) []byte {
	group := d.directGroup.AppendID(append(dst, stateRecord), r)
	key := d.directID.AppendID(group, r)
	if len(group) == len(dst)+1 || len(key) == len(group) {
		return dst
	}
	return key
}
