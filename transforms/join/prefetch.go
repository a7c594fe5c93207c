// SPDX-License-Identifier: Apache-2.0

package join

import "github.com/connectd/connectd/connect"

// appendStateKey knows the key for streams that look up the newest row of a table.
func (j *joiner) appendStateKey(dst []byte, r *connect.Record) []byte {
	if j.as == asStream || j.input != asStream || j.history != 0 || j.Grace != 0 {
		return dst
	}
	if key := j.direct.AppendID(append(dst, tagRight), r); len(key) > len(dst)+1 {
		return key
	}
	return dst
}
