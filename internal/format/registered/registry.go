// SPDX-License-Identifier: Apache-2.0

package registered

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format/avro/avroschema"
)

// Reference refers to a schema that another schema uses.
type Reference = avroschema.Reference

// Registry is the schema registry as used by converters, for schemas of one type. Temporary errors
// are marked with connect.Retriable; all others count as the response of the registry. A Registry
// with a Close method is closed with its converter. It must be safe for concurrent use.
type Registry interface {
	// Register registers a schema under a subject and returns its ID, which does not change if the
	// schema is already registered.
	Register(ctx context.Context, subject, text string, refs []Reference, normalize bool) (id int, err error)
	// Lookup finds the id and version of a text that is registered under a subject.
	Lookup(ctx context.Context, subject, text string, refs []Reference, normalize bool) (id, version int, err error)
	// ByID returns a schema by its id.
	ByID(ctx context.Context, id int) (text string, refs []Reference, err error)
	// Version returns a version of a subject; -1 is the latest.
	Version(ctx context.Context, subject string, version int) (id, number int, text string, refs []Reference, err error)
}

// metered counts the bytes of the texts that are fetched. What is made of them stays in a cache.
type metered struct {
	Registry
	fetched int
}

func (m *metered) ByID(ctx context.Context, id int) (text string, refs []Reference, err error) {
	text, refs, err = m.Registry.ByID(ctx, id)
	m.fetched += len(text)
	return text, refs, err
}

func (m *metered) Version(ctx context.Context, subject string, version int) (id, number int, text string, refs []Reference, err error) {
	id, number, text, refs, err = m.Registry.Version(ctx, subject, version)
	m.fetched += len(text)
	return id, number, text, refs, err
}

// Latest requests the latest version of a subject from Registry.Version.
const Latest = -1

// MaxReferences limits how deep references are nested.
const MaxReferences = 32

// slowAfter is how long the registry may take without a warning.
const slowAfter = 5 * time.Second

// ask sends a request to a registry. It gives up with a retriable error after the timeout, and when the task is stopped.
func (s *Settings) ask(question func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(cmp.Or(s.stopping, context.Background()), s.timeout)
	defer cancel()
	defer s.warnIfSlow()()
	err := question(ctx)
	if (errors.Is(err, context.DeadlineExceeded) || err != nil && ctx.Err() != nil) && !connect.IsRetriable(err) {
		return connect.Retriable(err)
	}
	return err
}

// warnIfSlow keeps a warning up from slowAfter until done is called.
func (s *Settings) warnIfSlow() (done func()) {
	const kind = "registry_slow"
	subject, raised := s.Part()+".converter", make(chan struct{})
	timer := time.AfterFunc(slowAfter, func() {
		defer close(raised)
		s.warnings.Set(kind, subject, "The task is waiting for the schema registry, which has not answered for "+slowAfter.String()+". No records are skipped. Check the registry and the network.")
	})
	return func() {
		if !timer.Stop() {
			<-raised
			s.warnings.Clear(kind, subject)
		}
	}
}

// schemaError concerns every record with a schema.
type schemaError struct{ error }

// Unwrap returns the cause.
func (e schemaError) Unwrap() error { return e.error }

// ConcernsSchema keeps the engine from advising to skip such records.
func (schemaError) ConcernsSchema() {}

// OfSchema marks an error that concerns every record with a schema, such as the refusal of a registry.
func OfSchema(err error) error { return schemaError{err} }
