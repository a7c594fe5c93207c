// SPDX-License-Identifier: Apache-2.0

package layer

import "bytes"

// Cursor iterates over the sorted keys of one layer: an overlay or the store.
type Cursor interface {
	// Seek moves to the first key at or after the given one.
	Seek(key []byte)
	Next()
	// Key returns the key, nil at the end.
	Key() []byte
	// Value returns the value of the key, nil if the layer deletes it.
	Value() []byte
}

// overlayCursor iterates over the sorted keys of an overlay; see keyCursor.
type overlayCursor struct {
	keyCursor
	o  *Overlay
	at Ref
}

// open makes the cursor iterate over the keys of an overlay before end.
func (c *overlayCursor) open(o *Overlay, end []byte) {
	c.o, c.set = o, &o.KeySet
	c.bound(end)
}

func (c *overlayCursor) Seek(key []byte) {
	c.keyCursor.Seek(key)
	c.settle()
}

func (c *overlayCursor) Next() {
	c.keyCursor.Next()
	c.settle()
}

// settle skips keys that were written and rolled back.
func (c *overlayCursor) settle() {
	for {
		k, ok := c.ref()
		if !ok {
			c.at = None
			return
		}
		if c.o.Value(k) != None {
			c.at = k
			return
		}
		c.keyCursor.Next()
	}
}

func (c *overlayCursor) Key() []byte {
	if c.at == None {
		return nil
	}
	return c.o.KeyAt(c.at)
}

func (c *overlayCursor) Value() []byte {
	v := c.o.Value(c.at)
	if v == Tombstone {
		return nil
	}
	return c.o.valueAt(v)
}

// Merged is a Cursor for the merged layers of a table. The uppermost layer that contains a key wins. It can be
// reused, and does not allocate cursors.
type Merged struct {
	layers   []Cursor // uppermost first
	top      Cursor   // the uppermost layer with the current key
	end      []byte   // keys from here on may be deleted ones; nil for none
	buf      [3]Cursor
	overlays [2]overlayCursor
	after    []byte // buffer for SeekTimer
}

// Open starts the iteration over two overlays, each of which may be nil, and the store below them. There may be deleted keys
// from end on; nil for none.
func (m *Merged) Open(upper, lower *Overlay, store Cursor, end []byte) {
	n := 0
	if upper != nil {
		m.overlays[0].open(upper, end)
		m.buf[0], n = &m.overlays[0], 1
	}
	if lower != nil {
		m.overlays[n].open(lower, end)
		m.buf[n] = &m.overlays[n]
		n++
	}
	m.buf[n] = store
	m.layers, m.end = m.buf[:n+1], end
}

// Seek implements Cursor.
func (m *Merged) Seek(key []byte) {
	for _, c := range m.layers {
		c.Seek(key)
	}
	m.settle()
}

// SeekTimer is Seek for a timer. In the layers below an overlay, it skips the timers that have fired.
func (m *Merged) SeekTimer(from []byte) {
	n := len(m.layers) - 1
	for i := range n {
		c := &m.overlays[i]
		c.Seek(from)
		if c.o.HasFired(from[1:]) {
			m.after = append(append(m.after[:0], c.o.KeyAt(c.o.fired)...), 0)
			from = m.after
		}
	}
	m.layers[n].Seek(from)
	m.settle()
}

// Next implements Cursor.
func (m *Merged) Next() {
	m.pass()
	m.settle()
}

// settle moves to the smallest key that is not deleted. It does not search beyond the end, where a transaction may
// have deleted any number of keys.
func (m *Merged) settle() {
	for {
		m.top = nil
		for _, c := range m.layers {
			k := c.Key()
			if k != nil && (m.top == nil || bytes.Compare(k, m.top.Key()) < 0) {
				m.top = c
			}
		}
		if m.top == nil || m.top.Value() != nil || m.end != nil && bytes.Compare(m.top.Key(), m.end) >= 0 {
			return
		}
		m.pass()
	}
}

// pass moves all layers past the current key.
func (m *Merged) pass() {
	key := m.top.Key()
	for _, c := range m.layers {
		if c != m.top && bytes.Equal(c.Key(), key) {
			c.Next()
		}
	}
	m.top.Next()
}

// Key implements Cursor.
func (m *Merged) Key() []byte {
	if m.top == nil {
		return nil
	}
	return m.top.Key()
}

// Value implements Cursor.
func (m *Merged) Value() []byte { return m.top.Value() }
