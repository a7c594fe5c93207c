// SPDX-License-Identifier: Apache-2.0

package pgvalue

import "bytes"

// Coordinates reads the numbers of a geometric text, which is Rest: how they are grouped is known by the type.
type Coordinates struct {
	Rest []byte
	err  error
}

// Next returns the next coordinate, past brackets and commas.
func (n *Coordinates) Next() float64 {
	start := 0
	for start < len(n.Rest) && bytes.IndexByte([]byte("()[]<>{},"), n.Rest[start]) >= 0 {
		start++
	}
	end := start
	for end < len(n.Rest) && bytes.IndexByte([]byte("()[]<>{},"), n.Rest[end]) < 0 {
		end++
	}
	f, err := ParseFloat(n.Rest[start:end], 64)
	if err != nil && n.err == nil {
		n.err = err
	}
	n.Rest = n.Rest[end:]
	return f
}

// Done reports an error, or coordinates that are too many.
func (n *Coordinates) Done() error {
	if n.err != nil {
		return n.err
	}
	for _, c := range n.Rest {
		if c != ')' && c != ']' && c != '>' && c != '}' {
			return ErrTrailing
		}
	}
	return nil
}
