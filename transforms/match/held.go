// SPDX-License-Identifier: Apache-2.0

package match

import (
	"encoding/binary"
	"fmt"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/statecodec"
)

// hold keeps a record until stream time has passed it by the grace: until then an earlier one
// may still come. Conditions that depend on the record alone are tried at once: an error in a timer
// could not name the record.
func (m *matcher) hold(c *connect.Context, r *connect.Record) error {
	m.env.Extra = m.vars
	for i, p := range m.define {
		if m.bare&(1<<i) == 0 {
			continue
		}
		if _, err := p.Test(&m.env); err != nil {
			return fmt.Errorf("match: %s: %w", m.names[i].Str(), err)
		}
	}
	if err := m.load(c, m.ID); err != nil {
		return err
	}
	key := binary.BigEndian.AppendUint64(m.keyOf(tagHeld, m.ID), m.group.arrived)
	c.State.Put(key, appendHeld(nil, r))
	c.State.SetTimer(m.Time+m.Grace, key)
	m.group.arrived++
	m.group.waiting++
	m.save(c, m.ID)
	return nil
}

// release ends the grace. Records can only be matched in their order, so stream time has to pass
// those that are held. Matches that wait for the end of within.ms keep waiting: they are dated at that time.
func (m *matcher) release(_ *connect.Context, _ int64, key []byte, _ connect.Emit) (bool, error) {
	return key[0] == tagHeld, nil
}

// appendHeld writes what expressions see of a record.
func appendHeld(dst []byte, r *connect.Record) []byte {
	dst = append(binary.AppendUvarint(append(dst, version), uint64(len(r.Topic))), r.Topic...)
	dst = binary.AppendVarint(dst, int64(r.Partition))
	dst = binary.AppendVarint(dst, r.Offset)
	dst = statecodec.Append(statecodec.Append(dst, r.Key), r.Value)
	for _, h := range r.Headers {
		dst = statecodec.Append(statecodec.Append(dst, connect.String(h.Key)), h.Value)
	}
	return dst
}

// readHeld reads what appendHeld wrote. Schemas are not kept: structs are maps.
func readHeld(a *connect.Arena, b []byte) (connect.Record, error) {
	var r connect.Record
	if len(b) == 0 || b[0] != version {
		return r, errCorrupt
	}
	in := reader{b: b[1:]}
	n := in.uvarint()
	if in.failed || n > uint64(len(in.b)) {
		return r, errCorrupt
	}
	r.Topic, in.b = string(in.b[:n]), in.b[n:]
	r.Partition, r.Offset = int32(in.varint()), in.varint()
	rest, err := in.b, error(nil)
	for _, to := range []*connect.Value{&r.Key, &r.Value} {
		if *to, rest, err = statecodec.Read(a, rest); err != nil {
			return r, errCorrupt
		}
	}
	for len(rest) > 0 {
		var name, value connect.Value
		if name, rest, err = statecodec.Read(a, rest); err != nil {
			return r, errCorrupt
		}
		if value, rest, err = statecodec.Read(a, rest); err != nil {
			return r, errCorrupt
		}
		r.Headers = append(r.Headers, connect.Header{Key: name.Str(), Value: value})
	}
	return r, nil
}
