// SPDX-License-Identifier: Apache-2.0

package registered

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format/payload"
)

const (
	magic      = 0
	headerSize = 5

	// refusalTime is how long an error of the registry is cached, so that many invalid records do
	// not cause as many requests.
	refusalTime = 5 * time.Second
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

type readKey struct {
	topic string
	id    uint32
}

// reading is how messages with one schema id are read from one topic.
type reading struct {
	key    readKey
	decode Decoder
	until  time.Time
	err    error
}

// Converter converts values of a Format. It must not be used concurrently.
type Converter struct {
	Settings
	format   Format
	registry Registry
	now      func() time.Time

	writes *Cache[writeKey, *writing]
	reads  *Cache[readKey, *reading]
	// The schemas of consecutive records are usually the same.
	writing *writing
	reading *reading
}

// NewConverter returns a converter, which closes the registry.
func NewConverter(f Format, r Registry, s Settings) *Converter {
	return &Converter{
		Settings: s, format: f, registry: r, now: time.Now,
		writes: NewCache[writeKey, *writing](s.CacheSize), reads: NewCache[readKey, *reading](s.CacheSize),
	}
}

// Close closes the registry, if it can be closed.
func (c *Converter) Close() error {
	if closer, ok := c.registry.(io.Closer); ok {
		return closer.Close()
	}
	return nil
}

// validity returns how long a response is cached: errors for a while, the latest version for its
// time to live, everything else forever (the zero time).
func (c *Converter) validity(err error, latest bool) time.Time {
	switch {
	case err != nil:
		return c.now().Add(refusalTime)
	case latest && c.LatestTTL >= 0:
		return c.now().Add(c.LatestTTL)
	}
	return time.Time{}
}

func (c *Converter) expired(until time.Time) bool { return !until.IsZero() && !c.now().Before(until) }

// FromConnect appends a message. If the registry is unavailable the error is connect.Retriable; if
// it rejects the schema, it is a data error with the message of the registry.
func (c *Converter) FromConnect(dst []byte, topic string, s *connect.Schema, v connect.Value) ([]byte, bool, error) {
	if s == nil && v.IsNull() {
		return dst, true, nil
	}
	w := c.writing
	if w == nil || w.key.schema != s || w.key.topic != topic || !w.until.IsZero() {
		var err error
		if w, err = c.findWriting(writeKey{topic, s}); err != nil {
			return dst, false, writeError(topic, err)
		}
	}
	if w.err != nil {
		return dst, false, writeError(topic, OfSchema(w.err))
	}
	out, null, err := w.encode(append(dst, w.header[:]...), v)
	if err != nil {
		return dst, false, writeError(topic, err)
	}
	if null {
		return dst, true, nil
	}
	return out, false, nil
}

func writeError(topic string, err error) error {
	//lint:ignore ST1005 the text is Confluent's, which users search for
	return &connect.DataError{Field: payload.FieldOf(err), Err: fmt.Errorf("Converting Kafka Connect data to byte[] failed due to serialization error of topic %s: %w", topic, err)}
}

// findWriting returns errors of the registry that may be temporary, which are not cached.
func (c *Converter) findWriting(key writeKey) (*writing, error) {
	w, ok := c.writes.Get(key)
	if !ok || c.expired(w.until) {
		key.topic = strings.Clone(key.topic) // it may be part of the batch
		w = &writing{key: key}
		w.err = c.Ask(func(ctx context.Context) error { return c.aim(ctx, w) })
		if connect.IsRetriable(w.err) {
			return nil, w.err
		}
		w.until = c.validity(w.err, c.UseLatest && !c.AutoRegister)
		c.writes.Put(key, w)
	}
	c.writing = w
	return w, nil
}

// aim finds the schema under which values are written, and compiles how.
func (c *Converter) aim(ctx context.Context, w *writing) error {
	fixed := !c.AutoRegister && (c.UseID >= 0 || c.UseLatest)
	var text, name string
	var err error
	switch {
	case w.key.schema != nil:
		if text, name, err = c.format.Describe(w.key.schema); err != nil {
			return err
		}
	case !fixed:
		return fmt.Errorf("the value has no schema, which %s needs: use a source or transform that sets one, or write under a registered schema (%s=false with %s=true)", c.format.Name(), KeyAutoRegister, keyUseLatest)
	}
	subject, err := c.Strategy.Subject(w.key.topic, c.Key, name)
	if err != nil {
		return err
	}
	id, to, err := c.target(ctx, subject, text)
	if err != nil {
		return err
	}
	w.header[0] = magic
	binary.BigEndian.PutUint32(w.header[1:], uint32(id))
	w.encode, err = c.format.Encoder(w.key.schema, to)
	return err
}

// target returns the schema under which values with a schema of their own are written, and its id.
func (c *Converter) target(ctx context.Context, subject, own string) (id int, s Schema, err error) {
	name := c.format.Name()
	switch {
	case c.AutoRegister:
		if id, err = c.registry.Register(ctx, subject, own, nil, c.Normalize); err != nil {
			//lint:ignore ST1005 the text is Confluent's, which users search for
			err = fmt.Errorf("Error registering %s schema under subject %s: %w%s", name, subject, err, advice(subject, err))
		}
		return id, Schema{Text: own}, err
	case c.UseID >= 0:
		text, refs, err := c.registry.ByID(ctx, c.UseID)
		if err != nil {
			return 0, s, fmt.Errorf("retrieve schema ID %d: %w", c.UseID, err)
		}
		if s, err = resolve(ctx, c.registry, text, refs); err != nil {
			return 0, s, err
		}
		return c.UseID, s, c.strictly(c.IDStrict, s, own, fmt.Sprintf("schema ID %d", c.UseID), KeyIDStrict)
	case c.UseLatest:
		id, _, text, refs, err := c.registry.Version(ctx, subject, Latest)
		if err != nil {
			return 0, s, fmt.Errorf("retrieve latest version of %s schema of subject %s: %w", name, subject, err)
		}
		if s, err = resolve(ctx, c.registry, text, refs); err != nil {
			return 0, s, err
		}
		return id, s, c.strictly(c.LatestStrict, s, own, "the latest version of subject "+subject, KeyLatestStrict)
	}
	if id, _, err = c.registry.Lookup(ctx, subject, own, nil, c.Normalize); err != nil {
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
func (c *Converter) strictly(strict bool, s Schema, own, what, key string) error {
	if !strict || own == "" {
		return nil
	}
	found, err := c.format.CanRead(s, Schema{Text: own})
	if err != nil || len(found) == 0 {
		return err
	}
	return fmt.Errorf("%s cannot read the values' schema: %s. Set %s=false to disable this check", what, strings.Join(found, "; "), key)
}
