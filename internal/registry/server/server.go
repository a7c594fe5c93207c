// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/connectd/connectd/connect"
)

// Options configure a Server.
type Options struct {
	// Store is the log; the Server opens and closes it.
	Store Store
	// Log receives the warnings if Warnings is nil; nil discards them.
	Log *slog.Logger
	// Warnings receives errors whose details are not returned to clients.
	Warnings *connect.Warnings
	// Compatibility is the default compatibility level; "" means BACKWARD.
	Compatibility string
	// Timeout limits the duration of a write; default 30 s.
	Timeout time.Duration
	// ClusterID and GroupID are returned by /v1/metadata/id; the default of GroupID is
	// schema-registry.
	ClusterID, GroupID string
}

// Server is the registry, an http.Handler. It is safe for concurrent use.
type Server struct {
	o Options

	mu    sync.RWMutex // write-locked only while a record is applied
	state *state

	closing sync.Once
	closed  error
}

var _ http.Handler = (*Server)(nil)

// New opens the store, which replays the log, and returns a registry. The caller provides the
// listener.
func New(ctx context.Context, o Options) (*Server, error) {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Warnings == nil {
		o.Warnings = connect.NewWarnings(o.Log)
	}
	if o.Timeout == 0 {
		o.Timeout = 30 * time.Second
	}
	if o.GroupID == "" {
		o.GroupID = "schema-registry"
	}
	if o.Compatibility = strings.ToUpper(o.Compatibility); o.Compatibility == "" {
		o.Compatibility = levelBackward
	}
	if !slices.Contains(levels, o.Compatibility) {
		return nil, fmt.Errorf("open schema registry: invalid compatibility level %s: must be one of %s", o.Compatibility, strings.Join(levels, ", "))
	}
	s := &Server{o: o, state: newState()}
	if err := o.Store.Open(ctx, s.apply); err != nil {
		return nil, fmt.Errorf("open schema registry: %w", err)
	}
	return s, nil
}

// Close closes the store. Pending requests fail. It is idempotent.
func (s *Server) Close() error {
	s.closing.Do(func() { s.closed = s.o.Store.Close() })
	return s.closed
}

func (s *Server) apply(r Record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.state.apply(r); err != nil {
		s.o.Warnings.Note("internal_record_ignored", "schemas", fmt.Sprintf("The schema registry has ignored an invalid record in its topic, so a schema or setting may be missing. Key %s: %v", r.Key, err))
	}
}

// failed reports why a client gets an internal error.
func (s *Server) failed(what string, err error) {
	if !errors.Is(err, context.Canceled) { // the client has gone
		s.o.Warnings.Note("registry_request_failed", what, "A request to the schema registry has failed, and its client has to repeat it. The registry could not "+what+": "+err.Error())
	}
}

// read runs a query on the state. If it finds nothing, it is repeated after reading the log to
// its end, since another server may have written to it.
func read[T any](ctx context.Context, s *Server, question func(*state) (T, error)) (T, error) {
	ask := func() (T, error) {
		s.mu.RLock()
		defer s.mu.RUnlock()
		return question(s.state)
	}
	answer, err := ask()
	var f *failure
	if err == nil || !errors.As(err, &f) || f.status != http.StatusNotFound {
		return answer, err
	}
	ctx, cancel := context.WithTimeout(ctx, s.o.Timeout)
	defer cancel()
	if err := s.o.Store.Sync(ctx); err != nil {
		var none T
		s.failed("read the schemas topic to its end", err)
		return none, storeFailed("Error while reading the Kafka store")
	}
	return ask()
}

// errTooLarge is wrapped by stores if a record exceeds the size limit of the log.
var errTooLarge = errors.New("record is too large for the schemas topic")

// write runs decide and appends the records it returns. what is the beginning of error
// messages.
func (s *Server) write(ctx context.Context, what string, decide func(*state) ([]Record, error)) error {
	ctx, cancel := context.WithTimeout(ctx, s.o.Timeout)
	defer cancel()
	err := s.o.Store.Write(ctx, func() ([]Record, error) {
		s.mu.RLock()
		defer s.mu.RUnlock()
		return decide(s.state)
	})
	var f *failure
	switch {
	case err == nil || errors.As(err, &f):
		return err
	case errors.Is(err, errTooLarge):
		return tooLarge()
	}
	s.failed("write to the schemas topic", err)
	if errors.Is(err, context.DeadlineExceeded) {
		return timedOut(what + " operation timed out")
	}
	return storeFailed(what + " operation failed while writing to the Kafka store")
}
