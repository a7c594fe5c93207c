// SPDX-License-Identifier: Apache-2.0

package types

import (
	"errors"
	"fmt"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/pgvalue"
)

// ValueError reports a value that could not be decoded.
type ValueError struct {
	Column, Type string
	// Text is the beginning of the received value; binary values are in hexadecimal.
	Text string
	// Unfit is set if the value is valid but cannot be represented in the column's schema: NaN in a
	// decimal, a date out of range. By default, Debezium writes null and a warning for these
	// (event.converting.failure.handling.mode=warn).
	Unfit bool
	Err   error
}

// Error returns type, text, column and reason on one line.
func (e *ValueError) Error() string {
	return fmt.Sprintf("decode %s %q of column %s: %v", e.Type, e.Text, e.Column, e.Err)
}

// Unwrap returns the reason.
func (e *ValueError) Unwrap() error { return e.Err }

// unfit is the reason why a valid value cannot be represented in the schema.
type unfit string

func (u unfit) Error() string { return string(u) }

const (
	errNoBinary    = pgvalue.Malformed("has an unsupported binary format")
	errNoDecimal   = unfit("cannot be represented as a decimal; set decimal.handling.mode to string or double")
	errMicros      = unfit("is out of range for 64-bit microseconds")
	errNanos       = unfit("is out of range for 64-bit nanoseconds, 1677 to 2262")
	errNullElement = unfit("has a null element, but the schema requires elements; set connectd.complete.arrays=true to allow it")
)

// clipLength limits how much of a value an error contains.
const clipLength = 64

func (p *ColumnPlan) fail(data []byte, binary bool, err error) error {
	clipped := data
	if len(clipped) > clipLength {
		clipped = clipped[:clipLength]
	}
	text := string(clipped)
	if binary {
		text = fmt.Sprintf("%x", clipped)
	}
	var u unfit
	return &ValueError{Column: p.Name, Type: p.typeName, Text: text, Unfit: errors.As(err, &u), Err: err}
}
