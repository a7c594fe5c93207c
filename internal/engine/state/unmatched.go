// SPDX-License-Identifier: Apache-2.0

package state

import (
	"fmt"
	"math"
)

// checkOffsets refuses state without the offsets of the input that it was built from: the task would read that input again,
// and count it twice. A table that no record has reached needs none.
func (r *restore) checkOffsets() error {
	lacks := r.tables.o.ownership(r.Table.step).LacksOffsets
	if lacks == nil || !lacks(r.partition) {
		return nil
	}
	used, err := r.used()
	if err != nil || !used {
		return err
	}
	return r.refuse(ErrNoOffsets, "", "", fmt.Sprintf("they were deleted or have expired, and records that are read again would count twice. Stop the connector. Then set the offsets "+
		"with PATCH /connectors/%[1]s/offsets?state=keep if you know them, or clear the state with DELETE /connectors/%[1]s/offsets, which computes and writes all results again. "+
		"If the input has none of the earlier records, set state.offsets.missing=keep", r.tables.o.Connector))
}

// used reports whether the store has a value, a timer or a stream time.
func (t *Table) used() (bool, error) {
	if t.store.position().stream != math.MinInt64 {
		return true, nil
	}
	if m, ok := t.store.(*memoryStore); ok {
		return m.size > 0, nil
	}
	c, err := t.store.cursor(nil)
	if err != nil {
		return false, t.wrap("scan", err)
	}
	keys := &merged{layers: []cursor{c}} // passes over deleted ones
	keys.seek([]byte{tagTimer})
	found := keys.key() != nil
	if err := c.close(); err != nil {
		return false, t.wrap("scan", err)
	}
	return found, nil
}
