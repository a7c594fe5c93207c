// SPDX-License-Identifier: Apache-2.0

package registered

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
)

const (
	magic      = 0
	headerSize = 5

	// RefusalTime is how long an error of the registry is cached, so that many invalid records do
	// not cause as many requests.
	RefusalTime = 5 * time.Second
)

type writeKey struct {
	topic  string
	schema *connect.Schema
}

// writing is how values of one schema are written to one topic.
type writing struct {
	key    writeKey
	header [headerSize]byte
	encode Encoder
	until  time.Time
	err    error
}

type targetKey struct {
	subject string
	hash    uint64
}

// target is what the registry said about a schema.
type target struct {
	Target
	of    *connect.Schema
	bytes int // of that schema, and of the texts that were fetched for it
	until time.Time
	err   error
}

type readKey struct {
	topic string
	id    uint32
}

// reading is how messages with one schema id are read from one topic.
type reading struct {
	key    readKey
	decode Decoder
	bytes  int             // of the texts that were fetched, and of the schemas that decode has returned
	last   *connect.Schema // of the latest message
	seen   map[uint64]bool // the hashes of those schemas
	until  time.Time
	err    error
}

// Converter frames messages with the id of their schema, and keeps what its Planner has compiled. It
// must not be used concurrently.
type Converter struct {
	// Now is the clock by which cached responses expire.
	Now func() time.Time

	settings    Settings
	planner     Planner
	encodesNull bool
	registry    *metered

	writes  *Cache[writeKey, *writing]
	targets *Cache[targetKey, *target]
	reads   *Cache[readKey, *reading]
	// The schemas of consecutive records are usually the same.
	writing *writing
	reading *reading
}

// Close closes the registry, if it can be closed.
func (c *Converter) Close() error {
	if closer, ok := c.registry.Registry.(io.Closer); ok {
		return closer.Close()
	}
	return nil
}

// validity returns how long a response is cached: errors for a while, the latest version for its
// time to live, everything else forever (the zero time).
func (c *Converter) validity(err error, latest bool) time.Time {
	switch {
	case err != nil:
		return c.Now().Add(RefusalTime)
	case latest && c.settings.latestTTL >= 0:
		return c.Now().Add(c.settings.latestTTL)
	}
	return time.Time{}
}

func (c *Converter) expired(until time.Time) bool { return !until.IsZero() && !c.Now().Before(until) }

// FromConnect appends a message. If the registry is unavailable the error is connect.Retriable; if
// it rejects the schema, it is a data error with the message of the registry.
func (c *Converter) FromConnect(dst []byte, topic string, s *connect.Schema, v connect.Value) ([]byte, bool, error) {
	if v.IsNull() && (s == nil || !c.encodesNull) {
		if err := connect.Check(s, v); err != nil {
			return dst, false, c.planner.WriteError(topic, v, err)
		}
		return dst, true, nil
	}
	w := c.writing
	if w == nil || w.key.schema != s || w.key.topic != topic || !w.until.IsZero() {
		var err error
		if w, err = c.findWriting(writeKey{topic, s}); err != nil {
			return dst, false, c.planner.WriteError(topic, v, err)
		}
	}
	if w.err != nil {
		return dst, false, c.planner.WriteError(topic, v, OfSchema(w.err))
	}
	out, null, err := w.encode(append(dst, w.header[:]...), v)
	if err != nil {
		return dst, false, c.planner.WriteError(topic, v, err)
	}
	if null {
		return dst, true, nil
	}
	return out, false, nil
}

// findWriting returns errors of the registry that may be temporary, which are not cached.
func (c *Converter) findWriting(key writeKey) (*writing, error) {
	w, ok := c.writes.Get(key)
	if !ok || c.expired(w.until) {
		key.topic = strings.Clone(key.topic) // it may be part of the batch
		t := c.findTarget(key)
		if connect.IsRetriable(t.err) {
			return nil, t.err
		}
		w = &writing{key: key, header: [headerSize]byte{magic}, until: t.until, err: t.err}
		if t.err == nil {
			binary.BigEndian.PutUint32(w.header[1:], uint32(t.ID))
			if w.encode, w.err = t.Encoder(key.schema); w.err != nil {
				w.until = c.validity(w.err, false)
				t.until = w.until // the latest version may be another one by then
			}
		}
		c.writes.Put(key, w, t.bytes)
	}
	c.writing = w
	return w, nil
}

// findTarget asks the registry once for a subject and schemas that are equal.
func (c *Converter) findTarget(key writeKey) *target {
	var k targetKey
	name, aim, err := c.planner.Describe(key.schema)
	if err == nil {
		k.subject, err = c.settings.Subject(key.topic, name)
	}
	if err != nil {
		return &target{bytes: budget.SchemaSize(key.schema), err: err, until: c.validity(err, false)}
	}
	if key.schema != nil {
		k.hash = key.schema.Hash()
	}
	if t, ok := c.targets.Get(k); ok && t.of.Equal(key.schema) && !c.expired(t.until) {
		return t
	}
	t := &target{of: key.schema}
	c.registry.fetched = 0
	t.err = c.settings.ask(func(ctx context.Context) (err error) {
		t.Target, err = aim(ctx, k.subject)
		return err
	})
	t.bytes = budget.SchemaSize(key.schema) + c.registry.fetched
	if !connect.IsRetriable(t.err) {
		t.until = c.validity(t.err, c.settings.UseLatest && !c.settings.AutoRegister)
		c.targets.Put(k, t, t.bytes)
	}
	return t
}

// ToConnect reads a message; nil is null.
func (c *Converter) ToConnect(a *connect.Arena, topic string, data []byte) (*connect.Schema, connect.Value, error) {
	if data == nil {
		return nil, connect.Null(), nil
	}
	if len(data) == 0 || data[0] != magic {
		//lint:ignore ST1005 the text is Confluent's, which users search for
		return nil, connect.Null(), c.planner.ReadError(topic, errors.New("Unknown magic byte!"))
	}
	if len(data) < headerSize {
		return nil, connect.Null(), c.planner.ReadError(topic, fmt.Errorf("a message of %d bytes has no schema id", len(data)))
	}
	return c.Read(a, topic, binary.BigEndian.Uint32(data[1:]), data[headerSize:])
}

// Read reads the body of a message whose schema has this id.
func (c *Converter) Read(a *connect.Arena, topic string, id uint32, body []byte) (*connect.Schema, connect.Value, error) {
	r := c.reading
	if r == nil || r.key.id != id || r.key.topic != topic || !r.until.IsZero() {
		var err error
		if r, err = c.findReading(readKey{topic, id}); err != nil {
			return nil, connect.Null(), c.planner.ReadError(topic, err)
		}
	}
	if r.err != nil {
		return nil, connect.Null(), c.planner.ReadError(topic, r.err)
	}
	s, v, err := r.decode(a, body)
	if s != r.last && s != nil {
		c.count(r, s)
	}
	if err == nil {
		err = budget.Value(s, v, headerSize+len(body))
	}
	if err != nil {
		return nil, connect.Null(), c.planner.ReadError(topic, c.planner.DecodeError(id, err))
	}
	return s, v, nil
}

// count adds the schema of a message to the size of its reading. It can be much larger than the text, and a Decoder may keep
// one for each type in the text.
func (c *Converter) count(r *reading, s *connect.Schema) {
	if r.last = s; !r.seen[s.Hash()] {
		r.seen[s.Hash()], r.bytes = true, r.bytes+s.Size()
		c.reads.Put(r.key, r, r.bytes)
	}
}

func (c *Converter) findReading(key readKey) (*reading, error) {
	r, ok := c.reads.Get(key)
	if !ok || c.expired(r.until) {
		key.topic = strings.Clone(key.topic) // it may be part of the batch
		r = &reading{key: key, seen: map[uint64]bool{}}
		c.registry.fetched = 0
		r.err = c.settings.ask(func(ctx context.Context) (err error) {
			r.decode, err = c.planner.Decoder(ctx, key.topic, int(key.id))
			return err
		})
		if connect.IsRetriable(r.err) {
			return nil, r.err
		}
		r.until = c.validity(r.err, c.planner.ReadsLatest())
		r.bytes = c.registry.fetched
		c.reads.Put(key, r, r.bytes)
	}
	c.reading = r
	return r, nil
}
