// SPDX-License-Identifier: Apache-2.0

package avro

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	schema "github.com/connectd/connectd/internal/format/avro/avroschema"
	"github.com/connectd/connectd/internal/format/registered"
)

type readKey struct {
	topic string
	id    uint32
}

// reading is how messages of one id of one topic are read.
type reading struct {
	key   readKey
	plan  *decodePlan
	until time.Time
	err   error
}

// ToConnect reads a message; nil is null. Strings and bytes of the value alias data,
// everything else the arena, but for decimals. A message that is damaged or beyond the
// limits is a data error.
func (c *Converter) ToConnect(a *connect.Arena, topic string, data []byte) (*connect.Schema, connect.Value, error) {
	if data == nil {
		return nil, connect.Null(), nil
	}
	if len(data) == 0 || data[0] != magic {
		return nil, connect.Null(), readError(topic, confluentErrorf("Unknown magic byte!"))
	}
	if len(data) < headerSize {
		return nil, connect.Null(), readError(topic, fmt.Errorf("a message of %d bytes has no schema id", len(data)))
	}
	return c.read(a, readKey{topic, binary.BigEndian.Uint32(data[1:])}, data[headerSize:])
}

// read reads the body of a message whose schema has this id.
func (c *Converter) read(a *connect.Arena, key readKey, body []byte) (*connect.Schema, connect.Value, error) {
	topic, r := key.topic, c.reading
	if r == nil || key != c.lastFrom || !r.until.IsZero() {
		var err error
		if r, err = c.findReading(key); err != nil {
			return nil, connect.Null(), readError(topic, err)
		}
	}
	if r.err != nil {
		return nil, connect.Null(), readError(topic, r.err)
	}
	c.cursor.reset(a, body, &c.limits)
	err := r.plan.root.decode(&c.cursor, &c.out)
	v := c.out
	c.out = connect.Null()
	if err == nil {
		err = budget.Value(r.plan.schema, v, len(body)+c.limits.Empty-c.cursor.empty)
	}
	if err == nil && c.failOnTrailing && c.cursor.left() > 0 {
		err = c.cursor.fail("Trailing data found after deserializing Avro message")
	}
	if err != nil {
		return nil, connect.Null(), readError(topic, confluentErrorf("Error deserializing Avro message for id %d: %w", key.id, err))
	}
	return r.plan.schema, v, nil
}

func readError(topic string, err error) error {
	return &connect.DataError{Field: fieldOf(err), Err: confluentErrorf("Failed to deserialize data for topic %s to Avro: %w", topic, err)}
}

func (c *Converter) findReading(key readKey) (*reading, error) {
	r, ok := c.reads.Get(key)
	if !ok || c.expired(r.until) {
		key.topic = strings.Clone(key.topic) // it may live in the batch
		r = &reading{key: key}
		r.err = c.Ask(func(ctx context.Context) error { return c.plan(ctx, r, key) })
		if connect.IsRetriable(r.err) {
			return nil, r.err
		}
		r.until = c.validity(r.err, c.readsLatest())
		c.reads.Put(key, r)
	}
	c.lastFrom, c.reading = r.key, r
	return r, nil
}

// plan asks the registry for the schemas of a message and compiles how it is read.
func (c *Converter) plan(ctx context.Context, r *reading, key readKey) error {
	text, refs, err := c.registry.ByID(ctx, int(key.id))
	if err != nil {
		return confluentErrorf("Error retrieving Avro %s schema for id %d: %w", c.what(), key.id, err)
	}
	w, err := parseRegistered(ctx, c.registry, text, refs)
	if err != nil {
		return fmt.Errorf("schema of id %d: %w", key.id, err)
	}
	subject, err := c.subject(key.topic, w)
	if err != nil {
		return err
	}
	reader, number, err := c.reader.fetch(ctx, c.registry, subject)
	if err != nil {
		return registered.OfSchema(err)
	}
	if reader == nil {
		reader = w
		if _, number, err = c.registry.Lookup(ctx, subject, text, refs, false); err != nil {
			if connect.IsRetriable(err) {
				return confluentErrorf("Error retrieving Avro %s schema version for id %d: %w", c.what(), key.id, err)
			}
			number = 0 // a topic of another name: the schema has no version here
		}
	}
	to, err := c.toConnect(reader, number)
	if err != nil {
		return err
	}
	if r.plan, err = compileDecoder(c.data, w, reader, to); err != nil {
		return registered.OfSchema(err)
	}
	return nil
}

func (c *Converter) what() string {
	if c.Key {
		return "key"
	}
	return "value"
}

// toConnect is the Connect schema of what is read. A schema that contains itself has
// none: its values come without.
func (c *Converter) toConnect(a *schema.Schema, number int) (*connect.Schema, error) {
	to, err := c.data.ToConnect(a, number)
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
