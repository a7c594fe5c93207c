// SPDX-License-Identifier: Apache-2.0

package registry

import (
	"context"
	"fmt"
	"math"
	"net"
	"net/http"
	"sync/atomic"

	"github.com/riferrei/srclient"

	"github.com/connectd/connectd/internal/format/avro/avroschema"
)

// Reference refers to a schema that another schema uses.
type Reference = avroschema.Reference

// Latest requests the latest version from Client.Version.
const Latest = -1

// Type is the type of a schema.
type Type = srclient.SchemaType

// The schema types of Confluent Schema Registry.
const (
	Avro     = srclient.Avro
	JSON     = srclient.Json
	Protobuf = srclient.Protobuf
)

// Client is a client of a schema registry for schemas of one type. It is safe for concurrent use.
// Its methods return an *Error for error responses; connect.IsRetriable reports errors that may be
// temporary, such as connection failures, timeouts and server errors, and connect.IsFatal
// those that need other settings, such as rejected credentials.
type Client struct {
	kind     Type
	settings settings
	pool     *http.Transport
	// lastGood is the index of the server that responded last; the next request starts with it.
	lastGood atomic.Int64
}

// Open returns a client for settings with the names of Confluent's converters:
// schema.registry.url, basic.auth.*, bearer.auth.*, http.*.timeout.ms and
// schema.registry.ssl.*. It does not connect. Invalid settings are returned as
// connect.ConfigErrors.
func Open(kind Type, props map[string]string) (*Client, error) {
	s, err := parseSettings(props)
	if err != nil {
		return nil, err
	}
	return &Client{kind: kind, settings: s, pool: &http.Transport{
		Proxy:                 http.ProxyFromEnvironment,
		DialContext:           (&net.Dialer{Timeout: s.connect}).DialContext,
		TLSHandshakeTimeout:   s.connect,
		ResponseHeaderTimeout: s.read,
		TLSClientConfig:       s.tls,
		MaxIdleConnsPerHost:   maxIdle,
		IdleConnTimeout:       idleTimeout,
	}}, nil
}

// Close closes idle connections. It is idempotent, and the client remains usable.
func (c *Client) Close() error {
	c.pool.CloseIdleConnections()
	return nil
}

// Register registers a schema under a subject and returns its id. A schema that is already
// registered keeps its id. With normalize, the registry normalizes the schema before comparing
// and storing it.
func (c *Client) Register(ctx context.Context, subject, text string, refs []Reference, normalize bool) (id int, err error) {
	err = c.try(ctx, "register a schema under "+subject, normalize, func(s *session) error {
		_, err := s.CreateSchema(subject, text, c.kind, toLibrary(refs)...)
		if s.postedID != 0 {
			// CreateSchema reads the schema back. That fails if the credentials only permit writing,
			// or if the response comes from a replica of the registry that lags behind.
			id, err = s.postedID, nil
		}
		return err
	})
	return id, err
}

// Lookup returns the id and version of a schema that is registered under a subject.
func (c *Client) Lookup(ctx context.Context, subject, text string, refs []Reference, normalize bool) (id, version int, err error) {
	err = c.try(ctx, "look up a schema under "+subject, normalize, func(s *session) error {
		found, err := s.LookupSchema(subject, text, c.kind, toLibrary(refs)...)
		if err == nil {
			id, version = found.ID(), found.Version()
		}
		return err
	})
	return id, version, err
}

// ByID returns the schema with this id.
func (c *Client) ByID(ctx context.Context, id int) (text string, refs []Reference, err error) {
	if id > math.MaxInt32 { // no registry has such an id, and Confluent's answers as if the URL were wrong
		return "", nil, &Error{Status: http.StatusNotFound, Code: 40403, Message: fmt.Sprintf("Schema %d not found", id), Request: fmt.Sprint("GET /schemas/ids/", id)}
	}
	found, err := c.get(ctx, fmt.Sprintf("get the schema with id %d", id), func(s *session) (*srclient.Schema, error) {
		return s.GetSchema(id)
	})
	if err != nil {
		return "", nil, err
	}
	return found.Schema(), fromLibrary(found.References()), nil
}

// Version returns a version of a subject; Latest requests the latest one.
func (c *Client) Version(ctx context.Context, subject string, version int) (id, number int, text string, refs []Reference, err error) {
	what := fmt.Sprintf("get version %d of %s", version, subject)
	if version == Latest {
		what = "get the latest version of " + subject
	}
	found, err := c.get(ctx, what, func(s *session) (*srclient.Schema, error) {
		if version == Latest {
			return s.GetLatestSchema(subject)
		}
		return s.GetSchemaByVersion(subject, version)
	})
	if err != nil {
		return 0, 0, "", nil, err
	}
	return found.ID(), found.Version(), found.Schema(), fromLibrary(found.References()), nil
}

// get returns a schema of the client's type, and an error for others.
func (c *Client) get(ctx context.Context, what string, request func(*session) (*srclient.Schema, error)) (found *srclient.Schema, err error) {
	err = c.try(ctx, what, false, func(s *session) (err error) {
		found, err = request(s)
		return err
	})
	if err != nil {
		return nil, err
	}
	kind := Avro // registries omit it
	if t := found.SchemaType(); t != nil && *t != "" {
		kind = *t
	}
	if kind != c.kind {
		return nil, fmt.Errorf("%s: schema type is %s, not %s", what, string(kind), string(c.kind))
	}
	if found.Schema() == "" {
		return nil, fmt.Errorf("%s: response contains no schema", what)
	}
	return found, nil
}

func toLibrary(refs []Reference) []srclient.Reference {
	var all []srclient.Reference
	for _, r := range refs {
		all = append(all, srclient.Reference(r))
	}
	return all
}

func fromLibrary(refs []srclient.Reference) []Reference {
	var all []Reference
	for _, r := range refs {
		all = append(all, Reference(r))
	}
	return all
}
