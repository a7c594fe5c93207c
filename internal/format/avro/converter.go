// SPDX-License-Identifier: Apache-2.0

package avro

import (
	"io"
	"time"

	"github.com/connectd/connectd/connect"
	schema "github.com/connectd/connectd/internal/format/avro/avroschema"
	"github.com/connectd/connectd/internal/format/registered"
)

// Converter is the AvroConverter. A message is a zero byte, the schema ID in four bytes, and the
// Avro data. The registry is asked once per schema, not per record. It must not be used
// concurrently.
type Converter struct {
	settings
	registry Registry
	now      func() time.Time

	writes   *registered.Cache[writeKey, *writing]
	targets  *registered.Cache[targetKey, *target]
	reads    *registered.Cache[readKey, *reading]
	lastTo   writeKey
	writing  *writing
	lastFrom readKey
	reading  *reading
	cursor   cursor
	out      connect.Value // what is being decoded, so that it need not be allocated
}

const (
	magic      = 0
	headerSize = 5

	// refusalTime is how long an error of the registry is cached, so that many invalid records do
	// not cause as many requests.
	refusalTime = 5 * time.Second
)

func newConverter(r Registry, s settings) *Converter {
	return &Converter{
		settings: s, registry: r, now: time.Now,
		writes:  registered.NewCache[writeKey, *writing](s.CacheSize),
		targets: registered.NewCache[targetKey, *target](s.LatestSize),
		reads:   registered.NewCache[readKey, *reading](s.CacheSize),
	}
}

// Close closes the registry, if it can be closed.
func (c *Converter) Close() error {
	if closer, ok := c.registry.(io.Closer); ok {
		return closer.Close()
	}
	return nil
}

// subject is the subject of a schema for a topic.
func (c *Converter) subject(topic string, a *schema.Schema) (string, error) {
	name := ""
	if a.Type == schema.Record {
		name = a.FullName()
	}
	return c.Strategy.Subject(topic, c.Key, name)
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
