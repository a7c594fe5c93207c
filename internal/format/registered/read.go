// SPDX-License-Identifier: Apache-2.0

package registered

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/format/payload"
)

// ToConnect reads a message; nil is null.
func (c *Converter) ToConnect(a *connect.Arena, topic string, data []byte) (*connect.Schema, connect.Value, error) {
	if data == nil {
		return nil, connect.Null(), nil
	}
	if len(data) == 0 || data[0] != magic {
		//lint:ignore ST1005 the text is Confluent's, which users search for
		return nil, connect.Null(), c.readError(topic, errors.New("Unknown magic byte!"))
	}
	if len(data) < headerSize {
		return nil, connect.Null(), c.readError(topic, fmt.Errorf("a message of %d bytes has no schema id", len(data)))
	}
	id := binary.BigEndian.Uint32(data[1:])
	r := c.reading
	if r == nil || r.key.id != id || r.key.topic != topic || !r.until.IsZero() {
		var err error
		if r, err = c.findReading(readKey{topic, id}); err != nil {
			return nil, connect.Null(), c.readError(topic, err)
		}
	}
	if r.err != nil {
		return nil, connect.Null(), c.readError(topic, r.err)
	}
	s, v, err := r.decode(a, data[headerSize:])
	if err == nil {
		err = budget.Value(s, v, len(data))
	}
	if err != nil {
		return nil, connect.Null(), c.readError(topic, fmt.Errorf("deserialize %s message for id %d: %w", c.format.Name(), id, err))
	}
	return s, v, nil
}

func (c *Converter) readError(topic string, err error) error {
	//lint:ignore ST1005 the text is Confluent's, which users search for
	return &connect.DataError{Field: payload.FieldOf(err), Err: fmt.Errorf("Converting byte[] to Kafka Connect data failed due to serialization error of topic %s: %w", topic, err)}
}

func (c *Converter) findReading(key readKey) (*reading, error) {
	r, ok := c.reads.Get(key)
	if !ok || c.expired(r.until) {
		key.topic = strings.Clone(key.topic) // it may be part of the batch
		r = &reading{key: key}
		r.err = c.Ask(func(ctx context.Context) error { return c.plan(ctx, r) })
		if connect.IsRetriable(r.err) {
			return nil, r.err
		}
		r.until = c.validity(r.err, c.UseLatest)
		c.reads.Put(key, r)
	}
	c.reading = r
	return r, nil
}

// plan asks the registry for the schema of a message and compiles how it is read. With
// use.latest.version, that is the latest one of the subject, as in Confluent's deserializers.
func (c *Converter) plan(ctx context.Context, r *reading) error {
	text, refs, err := c.registry.ByID(ctx, int(r.key.id))
	if err != nil {
		return fmt.Errorf("retrieve %s schema for id %d: %w", c.format.Name(), r.key.id, err)
	}
	s, err := resolve(ctx, c.registry, text, refs)
	if err != nil {
		return err
	}
	name, err := c.format.RecordName(s)
	if err != nil {
		return fmt.Errorf("schema of id %d: %w", r.key.id, err)
	}
	subject, err := c.Strategy.Subject(r.key.topic, c.Key, name)
	if err != nil {
		return err
	}
	version := 0
	if c.UseLatest {
		if _, version, text, refs, err = c.registry.Version(ctx, subject, Latest); err == nil {
			s, err = resolve(ctx, c.registry, text, refs)
		}
		if err != nil {
			return OfSchema(fmt.Errorf("retrieve latest version of %s schema of subject %s: %w", c.format.Name(), subject, err))
		}
	} else if _, version, err = c.registry.Lookup(ctx, subject, text, refs, false); connect.IsRetriable(err) {
		return err
	} else if err != nil {
		version = 0 // a topic of another name: the schema has no version in its subject
	}
	if r.decode, err = c.format.Decoder(s, version); err != nil {
		return OfSchema(err)
	}
	return nil
}
