// SPDX-License-Identifier: Apache-2.0

package registered

import (
	"context"
	"fmt"

	"github.com/connectd/connectd/connect"
)

// Schema is a schema as a registry stores it.
type Schema struct {
	Text       string
	References []Reference
	// Resolved are the texts of all schemas that this one refers to, directly or indirectly, by the
	// names of the references.
	Resolved map[string]string
}

// Encoder appends a value. Null is set if the record gets a null key or value instead.
type Encoder func(dst []byte, v connect.Value) (out []byte, null bool, err error)

// Decoder reads what an Encoder has written. The schema can differ between messages with the same
// registered schema.
type Decoder func(a *connect.Arena, data []byte) (*connect.Schema, connect.Value, error)

// Format maps between Connect and the schemas of one type.
type Format interface {
	// Name is the name of the type in messages.
	Name() string
	// Describe returns the schema under which values of a Connect schema are registered, and its
	// name, which some subjects contain.
	Describe(s *connect.Schema) (text, name string, err error)
	// RecordName returns the name of a registered schema.
	RecordName(s Schema) (string, error)
	// Encoder compiles how values are written under a schema of the registry. The Connect schema is
	// nil for schemaless values.
	Encoder(from *connect.Schema, to Schema) (Encoder, error)
	// Decoder compiles how messages are read. version is that of the schema in its subject, or 0.
	Decoder(from Schema, version int) (Decoder, error)
	// CanRead returns why a schema cannot read what was written under another one.
	CanRead(reader, writer Schema) ([]string, error)
}

// resolve fetches the schemas that a schema refers to.
func resolve(ctx context.Context, r Registry, text string, refs []Reference) (Schema, error) {
	s := Schema{Text: text, References: refs}
	if len(refs) > 0 {
		s.Resolved = map[string]string{}
	}
	return s, collect(ctx, r, refs, s.Resolved, 0)
}

func collect(ctx context.Context, r Registry, refs []Reference, into map[string]string, depth int) error {
	if depth > MaxReferences {
		return fmt.Errorf("references are nested deeper than %d", MaxReferences)
	}
	for _, ref := range refs {
		if _, known := into[ref.Name]; known {
			continue
		}
		_, _, text, below, err := r.Version(ctx, ref.Subject, ref.Version)
		if err != nil {
			return fmt.Errorf("fetch reference %s (subject %s, version %d): %w", ref.Name, ref.Subject, ref.Version, err)
		}
		into[ref.Name] = text
		if err := collect(ctx, r, below, into, depth+1); err != nil {
			return err
		}
	}
	return nil
}
