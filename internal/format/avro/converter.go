// SPDX-License-Identifier: Apache-2.0

package avro

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	schema "github.com/connectd/connectd/internal/format/avro/avroschema"
	"github.com/connectd/connectd/internal/format/registered"
)

// Plugin declares the AvroConverter.
func Plugin(o registered.Options) connect.ConverterPlugin {
	o.Keys = append(dataKeys(), readKeys()...)
	plugin := registered.Plugin("io.confluent.connect.avro.AvroConverter", "avro", "Avro, under schemas of a schema registry.", o)
	plugin.New = func(c connect.ConverterContext) (connect.Converter, error) {
		own, err := newSettings(c.Config)
		if err != nil {
			return nil, err
		}
		inner, err := o.NewConverter(c, func(s *registered.Settings, r registered.Registry) registered.Planner {
			if s.UseLatest && c.Config.String(keyReaderSchema) == "" {
				own.reader.latest = true // as Confluent's deserializer does
			}
			return &registryPlanner{Settings: s, settings: own, registry: r}
		})
		if err != nil {
			return nil, err
		}
		return &converter{inner, c.Key}, nil
	}
	return plugin
}

// registryPlanner gets schemas from the registry, and compiles their plans for a registered.Converter.
type registryPlanner struct {
	*registered.Settings
	settings
	registry registered.Registry
	cursor   cursor
	out      connect.Value // what is being decoded, so that it need not be allocated
}

// EncodesNull is false: null has no bytes, unless the schema forbids it.
func (*registryPlanner) EncodesNull() bool { return false }

// Describe makes the Avro schema of a Connect schema.
func (p *registryPlanner) Describe(s *connect.Schema) (string, registered.Aim, error) {
	own, err := p.data.FromConnect(s)
	if err != nil {
		return "", nil, err
	}
	return recordName(own), func(ctx context.Context, subject string) (registered.Target, error) {
		id, to, err := p.target(ctx, subject, own, s != nil)
		return registered.Target{ID: id, Encoder: func(from *connect.Schema) (registered.Encoder, error) {
			plan, err := compileEncoder(p.data, from, to)
			return func(dst []byte, v connect.Value) ([]byte, bool, error) {
				out, err := plan.encode(dst, v)
				return out, false, err
			}, err
		}}, err
	}, nil
}

func recordName(a *schema.Schema) string {
	if a.Type != schema.Record {
		return ""
	}
	return a.FullName()
}

// target finds the Avro schema under which values are written, and its id. typed is false for values
// without a schema.
func (p *registryPlanner) target(ctx context.Context, subject string, own *schema.Schema, typed bool) (id int, to *schema.Schema, err error) {
	switch {
	case p.AutoRegister:
		if id, err = p.registry.Register(ctx, subject, own.String(), nil, p.Normalize); err != nil {
			err = refused(ctx, p.registry, subject, own, err)
		}
		return id, own, err
	case p.UseID >= 0:
		if to, err = fetchID(ctx, p.registry, p.UseID); err != nil {
			return 0, nil, confluentErrorf("Error retrieving schema ID %d: %w", p.UseID, err)
		}
		return p.UseID, to, strictly(p.IDStrict && typed, to, own, fmt.Sprintf("schema ID %d", p.UseID), registered.KeyIDStrict)
	case p.UseLatest:
		if to, id, _, err = FetchSchema(ctx, p.registry, subject, registered.Latest); err != nil {
			return 0, nil, confluentErrorf("Error retrieving latest version of Avro schema of subject %s: %w", subject, err)
		}
		return id, to, strictly(p.LatestStrict && typed, to, own, "the latest version of subject "+subject, registered.KeyLatestStrict)
	}
	if id, _, err = p.registry.Lookup(ctx, subject, own.String(), nil, p.Normalize); err != nil {
		err = confluentErrorf("Error retrieving Avro schema of subject %s, and %s=false: %w", subject, registered.KeyAutoRegister, err)
	}
	return id, own, err
}

// strictly checks that a schema can read what would be written under the own one. For
// values without a schema the plan has a better error.
func strictly(strict bool, a, own *schema.Schema, what, key string) error {
	if !strict {
		return nil
	}
	found, err := schema.CanRead(a, own)
	if err != nil {
		return err
	}
	if len(found) == 0 {
		return nil
	}
	return fmt.Errorf("%s cannot read the values' schema: %s. Set %s=false to disable this check", what, describe(found), key)
}

func describe(found []schema.Incompatibility) string {
	texts := make([]string, len(found))
	for i, f := range found {
		texts[i] = fmt.Sprintf("%s at %s: %s", f.Type, f.Path, f.Detail)
	}
	return strings.Join(texts, "; ")
}

// ReadsLatest reports whether the reader's schema may change while the task runs.
func (p *registryPlanner) ReadsLatest() bool { return p.reader.latest && p.reader.fixed == nil }

// Decoder asks the registry for the schemas of a message and compiles how it is read.
func (p *registryPlanner) Decoder(ctx context.Context, topic string, id int) (registered.Decoder, error) {
	text, refs, err := p.registry.ByID(ctx, id)
	if err != nil {
		return nil, confluentErrorf("Error retrieving Avro %s schema for id %d: %w", p.Part(), id, err)
	}
	w, err := parseRegistered(ctx, p.registry, text, refs)
	if err != nil {
		return nil, fmt.Errorf("schema of id %d: %w", id, err)
	}
	subject, err := p.Subject(topic, recordName(w))
	if err != nil {
		return nil, err
	}
	reader, number, err := p.reader.fetch(ctx, p.registry, subject)
	if err != nil {
		return nil, registered.OfSchema(err)
	}
	if reader == nil {
		reader = w
		if _, number, err = p.registry.Lookup(ctx, subject, text, refs, false); err != nil {
			if connect.IsRetriable(err) {
				return nil, confluentErrorf("Error retrieving Avro %s schema version for id %d: %w", p.Part(), id, err)
			}
			number = 0 // a topic of another name: the schema has no version here
		}
	}
	to, err := p.toConnect(reader, number)
	if err != nil {
		return nil, err
	}
	plan, err := compileDecoder(p.data, w, reader, to)
	if err != nil {
		return nil, registered.OfSchema(err)
	}
	return p.decoder(plan), nil
}

// decoder runs a plan. Strings and bytes of the value alias the message, everything else the arena,
// but for decimals.
func (p *registryPlanner) decoder(plan *decodePlan) registered.Decoder {
	return func(a *connect.Arena, body []byte) (*connect.Schema, connect.Value, error) {
		p.cursor.reset(a, body, &p.limits)
		err := plan.root.decode(&p.cursor, &p.out)
		v := p.out
		p.out = connect.Null()
		if empty := p.limits.Empty - p.cursor.empty; err == nil && empty > 0 {
			err = budget.Value(plan.schema, v, len(body)+empty) // the converter only counts the bytes
		}
		if err == nil && p.failOnTrailing && p.cursor.left() > 0 {
			err = p.cursor.fail("Trailing data found after deserializing Avro message")
		}
		return plan.schema, v, err
	}
}

// toConnect is the Connect schema of what is read. A schema that contains itself has
// none: its values come without.
func (p *registryPlanner) toConnect(a *schema.Schema, number int) (*connect.Schema, error) {
	to, err := p.data.ToConnect(a, number)
	if err != nil && containsItself(a, map[*schema.Schema]bool{}) {
		return nil, nil
	}
	return to, err
}

// containsItself reports whether a record contains itself; open is true for the schemas around,
// and false for those that are done.
func containsItself(s *schema.Schema, open map[*schema.Schema]bool) bool {
	if around, seen := open[s]; seen || s == nil {
		return around
	}
	open[s] = true
	defer func() { open[s] = false }()
	inner := func(part *schema.Schema) bool { return containsItself(part, open) }
	return inner(s.Elem) || slices.ContainsFunc(s.Union, inner) ||
		slices.ContainsFunc(s.Fields, func(f schema.Field) bool { return inner(f.Schema) })
}

// WriteError uses the wording of the Confluent converter, which users search for.
func (*registryPlanner) WriteError(topic string, v connect.Value, err error) error {
	return &connect.DataError{Field: fieldOf(err), Err: confluentErrorf("Failed to serialize Avro data from topic %s%s: %w", topic, tableOf(v), err)}
}

// ReadError uses the wording of the Confluent converter.
func (*registryPlanner) ReadError(topic string, err error) error { return readError(topic, err) }

func readError(topic string, err error) error {
	return &connect.DataError{Field: fieldOf(err), Err: confluentErrorf("Failed to deserialize data for topic %s to Avro: %w", topic, err)}
}

// DecodeError uses the wording of the Confluent converter.
func (*registryPlanner) DecodeError(id uint32, err error) error {
	return confluentErrorf("Error deserializing Avro message for id %d: %w", id, err)
}
