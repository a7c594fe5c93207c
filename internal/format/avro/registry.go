// SPDX-License-Identifier: Apache-2.0

package avro

import (
	"context"
	"fmt"

	"github.com/connectd/connectd/internal/budget"
	schema "github.com/connectd/connectd/internal/format/avro/avroschema"
	"github.com/connectd/connectd/internal/format/registered"
)

// Registry is the schema registry as used by the converter.
type Registry = registered.Registry

// Latest requests the latest version of a subject from Registry.Version.
const Latest = registered.Latest

// FetchSchema returns a version of a subject as a tree, with all that it refers to; the
// version may be Latest.
func FetchSchema(ctx context.Context, r Registry, subject string, version int) (s *schema.Schema, id, number int, err error) {
	id, number, text, refs, err := r.Version(ctx, subject, version)
	if err != nil {
		return nil, 0, 0, err
	}
	s, err = parseRegistered(ctx, r, text, refs)
	return s, id, number, err
}

// fetchID returns a schema by its id as a tree, with all that it refers to.
func fetchID(ctx context.Context, r Registry, id int) (*schema.Schema, error) {
	text, refs, err := r.ByID(ctx, id)
	if err != nil {
		return nil, err
	}
	return parseRegistered(ctx, r, text, refs)
}

// parseRegistered parses a registered schema. Invalid defaults are accepted, as Confluent Schema
// Registry does.
func parseRegistered(ctx context.Context, r Registry, text string, refs []schema.Reference) (*schema.Schema, error) {
	f := fetching{registry: r, done: map[schema.Reference]bool{}}
	if err := f.references(ctx, refs, 0); err != nil {
		return nil, err
	}
	return schema.Options{LaxDefaults: true, Budget: &f.budget}.Parse(text, f.known...)
}

// fetching collects the schemas that a text refers to, each once, those that are
// referred to before those that refer to them.
type fetching struct {
	registry Registry
	done     map[schema.Reference]bool
	known    []*schema.Schema
	budget   budget.Budget
}

func (f *fetching) references(ctx context.Context, refs []schema.Reference, depth int) error {
	if depth > registered.MaxReferences {
		return fmt.Errorf("references are nested deeper than %d", registered.MaxReferences)
	}
	for _, ref := range refs {
		if f.done[ref] {
			continue
		}
		f.done[ref] = true
		_, _, text, below, err := f.registry.Version(ctx, ref.Subject, ref.Version)
		if err != nil {
			return fmt.Errorf("fetch reference %s (subject %s, version %d): %w", ref.Name, ref.Subject, ref.Version, err)
		}
		if err := f.references(ctx, below, depth+1); err != nil {
			return err
		}
		s, err := schema.Options{LaxDefaults: true, Budget: &f.budget}.Parse(text, f.known...)
		if err != nil {
			return fmt.Errorf("reference %s (subject %s, version %d): %w", ref.Name, ref.Subject, ref.Version, err)
		}
		f.known = append(f.known, s)
	}
	return nil
}
