// SPDX-License-Identifier: Apache-2.0

package pgtest

import (
	"encoding/binary"
	"io"
)

// ReadMessage reads a message of the frontend/backend protocol, for tests that stand between a client
// and a server. Its length ends at byte head: 5 if it begins with a type, 4 at the start of a session.
func ReadMessage(r io.Reader, head int) ([]byte, error) {
	m := make([]byte, head)
	if _, err := io.ReadFull(r, m); err != nil {
		return nil, err
	}
	m = append(m, make([]byte, binary.BigEndian.Uint32(m[head-4:])-4)...)
	_, err := io.ReadFull(r, m[head:])
	return m, err
}
