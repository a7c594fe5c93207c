// SPDX-License-Identifier: Apache-2.0

package table

import "sync"

// newestColumns has the number of the newest column that each table had when the task first saw it, by OID. If a later
// column is NOT NULL without a default, its schema gets the zero value of the type as the default, so that registries
// accept it.
type newestColumns struct{ numbers sync.Map }

// note records the number of a table's newest column, unless the table is known already, and returns the recorded one.
func (n *newestColumns) note(table uint32, newest int) int {
	first, _ := n.numbers.LoadOrStore(table, newest)
	return first.(int)
}

// isLate reports whether a column was added after the task first saw its table.
func (n *newestColumns) isLate(table uint32, known *CatalogTable, column int) bool {
	return len(known.Columns) > 0 && column > n.note(table, known.Columns[len(known.Columns)-1].Number)
}
