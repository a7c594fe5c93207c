// SPDX-License-Identifier: Apache-2.0

package registered

import (
	"context"

	"github.com/connectd/connectd/connect"
)

// Encoder appends a value. Null is set if the record gets a null key or value instead.
type Encoder func(dst []byte, v connect.Value) (out []byte, null bool, err error)

// Decoder reads what an Encoder has written. The schema can differ between messages with the same
// registered schema.
type Decoder func(a *connect.Arena, data []byte) (*connect.Schema, connect.Value, error)

// Planner is what a Converter asks when it meets a schema for the first time, and how it words its
// errors. All Formats have the same one. Avro has its own, since it resolves the writer's schema
// against a reader's, and Confluent words its errors differently.
type Planner interface {
	// Describe returns the name of a schema in the format, which some subjects contain, and how to
	// find its target. s is nil for schemaless values.
	Describe(s *connect.Schema) (name string, aim Aim, err error)
	// EncodesNull reports whether null with a schema is passed to the Encoder. If not, it is a
	// tombstone wherever the schema allows null.
	EncodesNull() bool
	// Decoder asks the registry for a schema, and compiles how its messages are read.
	Decoder(ctx context.Context, topic string, id int) (Decoder, error)
	// ReadsLatest reports whether a Decoder depends on the latest version of a subject.
	ReadsLatest() bool

	// WriteError returns the data error for a value that cannot be written.
	WriteError(topic string, v connect.Value, err error) error
	// ReadError returns the data error for a message that cannot be read.
	ReadError(topic string, err error) error
	// DecodeError words the error of a Decoder for ReadError.
	DecodeError(id uint32, err error) error
}

// Aim registers or looks up the schema under which values are written to a subject.
type Aim func(ctx context.Context, subject string) (Target, error)

// Target is a registered schema under which values are written.
type Target struct {
	ID int
	// Encoder compiles how values are written under it. It does not ask the registry.
	Encoder func(from *connect.Schema) (Encoder, error)
}
