// SPDX-License-Identifier: Apache-2.0

package registered

import (
	"context"
	"fmt"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format/payload"
)

// Schema is a schema as a registry stores it.
type Schema struct {
	Text       string
	References []Reference
	// Resolved are the texts of all schemas that this one refers to, directly or indirectly, by the
	// names of the references.
	Resolved map[string]string
}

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

// formatPlanner is the Planner of a Format.
type formatPlanner struct {
	*Settings
	format   Format
	registry Registry
}

// Describe accepts values without a schema only if they are written under a registered one.
func (p formatPlanner) Describe(s *connect.Schema) (name string, aim Aim, err error) {
	var text string
	switch {
	case s != nil:
		text, name, err = p.format.Describe(s)
	case p.AutoRegister || p.UseID < 0 && !p.UseLatest:
		err = fmt.Errorf("the value has no schema, which %s needs: use a source or transform that sets one, or write under a registered schema (%s=false with %s=true)", p.format.Name(), KeyAutoRegister, keyUseLatest)
	}
	return name, func(ctx context.Context, subject string) (Target, error) {
		id, to, err := p.target(ctx, subject, text)
		return Target{id, func(from *connect.Schema) (Encoder, error) { return p.format.Encoder(from, to) }}, err
	}, err
}

// target returns the schema under which values with a schema of their own are written, and its id.
func (p formatPlanner) target(ctx context.Context, subject, own string) (id int, s Schema, err error) {
	name := p.format.Name()
	switch {
	case p.AutoRegister:
		if id, err = p.registry.Register(ctx, subject, own, nil, p.Normalize); err != nil {
			//lint:ignore ST1005 the text is Confluent's, which users search for
			err = fmt.Errorf("Error registering %s schema under subject %s: %w%s", name, subject, err, advice(subject, err))
		}
		return id, Schema{Text: own}, err
	case p.UseID >= 0:
		text, refs, err := p.registry.ByID(ctx, p.UseID)
		if err != nil {
			return 0, s, fmt.Errorf("retrieve schema ID %d: %w", p.UseID, err)
		}
		if s, err = resolve(ctx, p.registry, text, refs); err != nil {
			return 0, s, err
		}
		return p.UseID, s, p.strictly(p.IDStrict, s, own, fmt.Sprintf("schema ID %d", p.UseID), KeyIDStrict)
	case p.UseLatest:
		id, _, text, refs, err := p.registry.Version(ctx, subject, Latest)
		if err != nil {
			return 0, s, fmt.Errorf("retrieve latest version of %s schema of subject %s: %w", name, subject, err)
		}
		if s, err = resolve(ctx, p.registry, text, refs); err != nil {
			return 0, s, err
		}
		return id, s, p.strictly(p.LatestStrict, s, own, "the latest version of subject "+subject, KeyLatestStrict)
	}
	if id, _, err = p.registry.Lookup(ctx, subject, own, nil, p.Normalize); err != nil {
		err = fmt.Errorf("retrieve %s schema of subject %s, and %s=false: %w", name, subject, KeyAutoRegister, err)
	}
	return id, Schema{Text: own}, err
}

// advice describes what to do about an incompatible schema.
func advice(subject string, err error) string {
	if connect.IsRetriable(err) || !strings.Contains(err.Error(), "incompatible") {
		return ""
	}
	return ". Undo the change at the source; or, if all readers can take it, let the registry accept it (PUT /config/" + subject +
		` {"compatibility": "NONE"}) and restart the task, which resumes at this record`
}

// strictly checks that a schema can read what would be written under the value's own one.
func (p formatPlanner) strictly(strict bool, s Schema, own, what, key string) error {
	if !strict || own == "" {
		return nil
	}
	found, err := p.format.CanRead(s, Schema{Text: own})
	if err != nil || len(found) == 0 {
		return err
	}
	return fmt.Errorf("%s cannot read the values' schema: %s. Set %s=false to disable this check", what, strings.Join(found, "; "), key)
}

// Decoder asks the registry for the schema of a message and compiles how it is read. With
// use.latest.version, that is the latest one of the subject, as in Confluent's deserializers.
func (p formatPlanner) Decoder(ctx context.Context, topic string, id int) (Decoder, error) {
	text, refs, err := p.registry.ByID(ctx, id)
	if err != nil {
		return nil, fmt.Errorf("retrieve %s schema for id %d: %w", p.format.Name(), id, err)
	}
	s, err := resolve(ctx, p.registry, text, refs)
	if err != nil {
		return nil, err
	}
	name, err := p.format.RecordName(s)
	if err != nil {
		return nil, fmt.Errorf("schema of id %d: %w", id, err)
	}
	subject, err := p.Subject(topic, name)
	if err != nil {
		return nil, err
	}
	version := 0
	if p.UseLatest {
		if _, version, text, refs, err = p.registry.Version(ctx, subject, Latest); err == nil {
			s, err = resolve(ctx, p.registry, text, refs)
		}
		if err != nil {
			return nil, OfSchema(fmt.Errorf("retrieve latest version of %s schema of subject %s: %w", p.format.Name(), subject, err))
		}
	} else if _, version, err = p.registry.Lookup(ctx, subject, text, refs, false); connect.IsRetriable(err) {
		return nil, err
	} else if err != nil {
		version = 0 // a topic of another name: the schema has no version in its subject
	}
	decode, err := p.format.Decoder(s, version)
	if err != nil {
		return nil, OfSchema(err)
	}
	return decode, nil
}

// ReadsLatest reports whether use.latest.version is set.
func (p formatPlanner) ReadsLatest() bool { return p.UseLatest }

// EncodesNull is true: the Encoder of a Format decides whether null is a tombstone.
func (formatPlanner) EncodesNull() bool { return true }

// WriteError names the topic and the field.
func (formatPlanner) WriteError(topic string, _ connect.Value, err error) error {
	//lint:ignore ST1005 the text is Confluent's, which users search for
	return &connect.DataError{Field: payload.FieldOf(err), Err: fmt.Errorf("Converting Kafka Connect data to byte[] failed due to serialization error of topic %s: %w", topic, err)}
}

// ReadError names the topic and the field.
func (formatPlanner) ReadError(topic string, err error) error {
	//lint:ignore ST1005 the text is Confluent's, which users search for
	return &connect.DataError{Field: payload.FieldOf(err), Err: fmt.Errorf("Converting byte[] to Kafka Connect data failed due to serialization error of topic %s: %w", topic, err)}
}

// DecodeError names the format and the schema.
func (p formatPlanner) DecodeError(id uint32, err error) error {
	return fmt.Errorf("deserialize %s message for id %d: %w", p.format.Name(), id, err)
}
