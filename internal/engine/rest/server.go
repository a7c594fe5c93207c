// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/rest/access"
	"github.com/connectd/connectd/internal/logging"
	"github.com/connectd/connectd/internal/ui"
)

// Options configure a Server.
type Options struct {
	// Version, Commit and ClusterID are returned by GET /.
	Version, Commit, ClusterID string
	Plugins                    *connect.Plugins
	// Metrics serves /metrics; nil for none.
	Metrics http.Handler
	// Warnings are about the worker itself; GET /health returns them.
	Warnings    *connect.Warnings
	Levels      *logging.Levels
	CrossOrigin access.CrossOrigin
	// Headers are added to every response; see ParseHeaders.
	Headers []HeaderRule
	// Access checks user and password of each request; nil for none.
	Access func(user, password string) bool
	// Roles limit what users can do; nil for no limits.
	Roles *access.Roles
	// Peers are the TLS settings for requests to other workers of the group whose listeners use TLS.
	Peers *tls.Config
	// SignatureAlgorithm signs requests to other workers; SignatureAlgorithms are accepted in theirs. The default is
	// HmacSHA256.
	SignatureAlgorithm  string
	SignatureAlgorithms []string
	Log                 *slog.Logger
}

// Limits that protect the server from large or slow requests.
const (
	maxBody        = 16 << 20
	requestTimeout = 90 * time.Second
)

// Part is the part of the API that a listener serves.
type Part int

// The parts. Metrics are served by all of them.
const (
	// Whole is the whole API.
	Whole Part = iota
	// WithoutAdmin is the API without the /admin endpoints.
	WithoutAdmin
	// Admin is only the /admin endpoints.
	Admin
)

// Server serves the API. Until a Herder is set, GET /health returns "starting", and requests about
// connectors wait for it until they time out.
type Server struct {
	o         Options
	clusterID atomic.Pointer[string]
	routes    map[string]map[string]action
	mux       *http.ServeMux
	page      http.Handler
	audit     *access.AuditLog
	shares    shares
	infos     infos
	peers     *peers
	signed    *access.Signatures
	process   string

	herder  *Herder       // set before ready is closed, then immutable
	ready   chan struct{} // closed by SetHerder
	closing chan struct{} // closed by Close

	mu      sync.Mutex
	closed  bool
	servers []*http.Server // one for each listener
}

// New creates a server that is not listening yet.
func New(o Options) *Server {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	audit := access.NewAuditLog(o.Log)
	o.Log = o.Log.With(logging.ComponentKey, "rest")
	s := &Server{process: rand.Text(), o: o, audit: audit, peers: newPeers(o.Peers), signed: access.NewSignatures(o.SignatureAlgorithm, o.SignatureAlgorithms), ready: make(chan struct{}), closing: make(chan struct{})}
	s.clusterID.Store(&o.ClusterID)
	s.route()
	return s
}

// SetHerder makes the server ready. It must be called only once.
func (s *Server) SetHerder(h *Herder) {
	s.herder = h
	close(s.ready)
}

// get returns the Herder, or nil if it has not been set.
func (s *Server) get() *Herder {
	select {
	case <-s.ready:
		return s.herder
	default:
		return nil
	}
}

// await waits for the Herder. It returns an error with status 503 if ctx or the server ends first.
func (s *Server) await(ctx context.Context) (*Herder, error) {
	select {
	case <-s.ready:
		return s.herder, nil
	case <-s.closing:
		return nil, &problem.Error{Status: http.StatusServiceUnavailable, Message: "Worker is shutting down."}
	case <-ctx.Done():
		return nil, &problem.Error{Status: http.StatusServiceUnavailable, Message: "Request timed out. The worker is still starting up; see its log for details."}
	}
}

// SetClusterID sets the cluster id that GET / returns.
func (s *Server) SetClusterID(id string) { s.clusterID.Store(&id) }

// Serve serves the whole API on the listener until Close.
func (s *Server) Serve(l net.Listener) error { return s.ServePart(l, Whole) }

// ServePart serves a part of the API on the listener until Close. It can be called concurrently for
// several listeners. On a loopback listener it rejects requests with a foreign Host or Origin
// header, which protects against DNS rebinding and cross-site requests.
func (s *Server) ServePart(l net.Listener, part Part) error {
	handler := endpoint{s: s, part: part, local: access.OnLoopback(l)}
	server := &http.Server{
		Handler: handler, ReadHeaderTimeout: 10 * time.Second, ReadTimeout: requestTimeout, WriteTimeout: requestTimeout + 10*time.Second,
		IdleTimeout: 2 * time.Minute, ErrorLog: slog.NewLogLogger(s.o.Log.Handler(), slog.LevelDebug),
	}
	if !s.keep(server) {
		return l.Close()
	}
	err := server.Serve(l)
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}

// keep registers a server for Close. It returns false after Close.
func (s *Server) keep(server *http.Server) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.servers = append(s.servers, server)
	}
	return !s.closed
}

// Close shuts the server down gracefully on all listeners. Requests that are waiting for the worker
// to start are rejected, others can complete until ctx is done.
func (s *Server) Close(ctx context.Context) error {
	s.mu.Lock()
	servers := s.servers
	if !s.closed {
		close(s.closing)
	}
	s.closed, s.servers = true, nil
	s.mu.Unlock()
	defer s.peers.reused.CloseIdleConnections()
	var errs []error
	for _, server := range servers {
		errs = append(errs, server.Shutdown(ctx))
	}
	return errors.Join(errs...)
}

// endpoint is the server as one listener exposes it.
type endpoint struct {
	s     *Server
	part  Part
	local bool
}

// ServeHTTP checks the request and routes it.
func (f endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s := f.s
	defer s.answerPanic(w, r)
	s.answerProbe(w, r)
	for i := range s.o.Headers {
		s.o.Headers[i].apply(w.Header(), time.Now())
	}
	if f.local && !s.o.CrossOrigin.LocalHost(r) {
		s.audit.Log(access.CallerOf(r.Context()), r, access.ErrNotLocal.Status)
		answer(w, nil, access.ErrNotLocal)
		return
	}
	if f.part != Admin {
		s.o.CrossOrigin.Apply(w.Header(), r)
	}
	r.Body = http.MaxBytesReader(w, r.Body, maxBody)
	if f.part != Admin && ui.Serves(r) {
		s.page.ServeHTTP(w, r)
		return
	}
	trimSlash(r.URL)
	if !f.part.serves(r.URL.Path) {
		answer(w, nil, frameworkError(http.StatusNotFound))
		return
	}
	s.mux.ServeHTTP(w, r)
}

// answerPanic answers a request whose handler has panicked. It must be deferred.
func (s *Server) answerPanic(w http.ResponseWriter, r *http.Request) {
	switch x := recover(); x {
	case nil:
	case http.ErrAbortHandler:
		panic(x)
	default:
		s.o.Log.Error("request failed with a panic", "method", r.Method, "path", r.URL.Path, "panic", x, "stack", string(debug.Stack()))
		answer(w, nil, errors.New("internal error; the log of the worker has the details"))
	}
}

func (p Part) serves(path string) bool {
	admin := strings.HasPrefix(path, "/admin/")
	return p == Whole || path == "/metrics" || admin == (p == Admin)
}

// trimSlash removes a trailing slash: many guides use /connectors/ in examples. An encoded slash is
// part of a name and is kept.
func trimSlash(u *url.URL) {
	if escaped := u.EscapedPath(); len(escaped) > 1 && strings.HasSuffix(escaped, "/") {
		u.Path, u.RawPath = strings.TrimSuffix(u.Path, "/"), strings.TrimSuffix(u.RawPath, "/")
	}
}
