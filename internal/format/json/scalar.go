// SPDX-License-Identifier: Apache-2.0

package connectjson

import (
	"github.com/connectd/connectd/connect"
)

// The functions of this file are for converters that map schemas in another way than JsonConverter,
// but not values without fields or elements.

// NewScalarDecoder returns a Decoder whose numbers are for ReadScalar.
func NewScalarDecoder() *Decoder { return &Decoder{rawNumbers: true} }

// ReadScalar converts a JSON value other than null to a value of a schema that is not an array, map
// or struct.
func ReadScalar(a *connect.Arena, s *connect.Schema, v connect.Value) (connect.Value, error) {
	var r payloadReader
	return r.value(a, s, v)
}

// ScalarWriter returns a function that appends a value other than null as JSON; its schema is not
// an array, map or struct. Decimals are numbers or base64.
func ScalarWriter(numericDecimals bool) func(dst []byte, s *connect.Schema, v connect.Value) ([]byte, error) {
	w := &payloadWriter{numeric: numericDecimals}
	return w.value
}
