// SPDX-License-Identifier: Apache-2.0

package budget

import (
	"fmt"
	"runtime/debug"

	"github.com/connectd/connectd/connect"
)

// Record is the memory in bytes that decoding and transforming one record may take; see [connect.Arena.Allow].
const Record = 512 << 20

// Decimal is the length in bytes of the unscaled number of a decimal in a record. Printing one takes more than linear time. The
// largest numeric of PostgreSQL has 60 KiB.
const Decimal = 64 << 10

// DecimalOf is [connect.DecimalFromBytes] for bytes from outside. It refuses more than [Decimal] of them.
func DecimalOf(unscaled []byte, scale int32) (connect.Value, error) {
	if len(unscaled) > Decimal {
		return connect.Null(), fmt.Errorf("a decimal of %d bytes, at most %d", len(unscaled), Decimal)
	}
	return connect.DecimalValue(connect.DecimalFromBytes(unscaled, scale)), nil
}

// Value checks the size that a decoded value has when it is written out. A schema can make that much larger than the message,
// with names, symbols and defaults that each element repeats. elements is an upper bound of the elements in the message,
// usually its length. The value is only looked at if both message and schema are large, or if there is no schema.
func Value(s *connect.Schema, v connect.Value, elements int) error {
	if s != nil && elements < Record/s.Size() || connect.SizeOf(v, Record) <= Record {
		return nil
	}
	return connect.DataErrorf("%w: with the names and defaults of its schema, the value takes more than %d MiB", ErrExceeded, Record>>20)
}

// Recovered returns the error for what recover has returned while a record was converted or transformed. It returns a stack
// if the panic is a fault in the code, and none if the record has exceeded its memory.
func Recovered(x any) (stack []byte, err error) {
	if exceeded, ok := x.(*connect.DataError); ok {
		return nil, exceeded
	}
	return debug.Stack(), fmt.Errorf("panic: %v", x)
}
