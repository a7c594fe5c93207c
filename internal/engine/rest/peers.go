// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/rest/access"
	"github.com/connectd/connectd/internal/engine/worker/catalog"
)

// Headers that are forwarded with requests, and returned with their responses. CORS headers and those of
// response.http.headers.config are added by the worker that the client is connected to.
var (
	forwardedHeaders = []string{"Authorization", "Accept", "Content-Type", "If-Match", "If-None-Match"}
	returnedHeaders  = []string{"Connectd-Notice", "Content-Type", "ETag", "Location", "Retry-After", "WWW-Authenticate", "X-Content-Type-Options"}
)

// peers sends requests to the other workers of the group.
type peers struct {
	// once has a connection for each request: one that fails on a reused connection may or may not have been received.
	once *http.Transport
	// reused keeps connections for requests that can be repeated.
	reused *http.Transport

	mu sync.Mutex
	// late are workers that have not answered in time, with the time until which they are not asked again. An advertised
	// address may be unreachable all the time.
	late map[string]time.Time
	// logged is when the latest error of a worker was logged.
	logged map[string]time.Time
}

// unlogged reports whether an error of a worker is to be logged: once a minute, since many clients may poll.
func (p *peers) unlogged(url string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.logged[url]) < time.Minute {
		return false
	}
	p.logged[url] = time.Now()
	return true
}

// latePause is how long a worker is not asked again that has not answered in time.
const latePause = 10 * time.Second

// errLate is returned instead of asking such a worker.
var errLate = errors.New("it has not answered in time a moment ago")

// ready reports whether a worker can be asked. Of those that ask it after a pause, one does.
func (p *peers) ready(url string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	until, late := p.late[url]
	if late && time.Now().Before(until) {
		return false
	}
	if late {
		p.late[url] = time.Now().Add(latePause)
	}
	return true
}

func (p *peers) setLate(url string, late bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if late {
		p.late[url] = time.Now().Add(latePause)
	} else {
		delete(p.late, url)
	}
}

func newPeers(conf *tls.Config) *peers {
	transport := func(once bool) *http.Transport {
		dialer := &net.Dialer{Timeout: 5 * time.Second}
		return &http.Transport{
			DialContext: dialer.DialContext, TLSClientConfig: conf, TLSHandshakeTimeout: 5 * time.Second, DisableKeepAlives: once,
			MaxIdleConnsPerHost: 4, IdleConnTimeout: time.Minute,
		}
	}
	return &peers{once: transport(true), reused: transport(false), late: map[string]time.Time{}, logged: map[string]time.Time{}}
}

// relayed is the response of another worker.
type relayed struct {
	status int
	header http.Header
	body   []byte
}

func (a *relayed) send(w http.ResponseWriter) {
	maps.Copy(w.Header(), a.header)
	w.WriteHeader(a.status)
	_, _ = w.Write(a.body) // an error means that the client has disconnected
}

// forward sends a client's request to another worker and returns its response. again says that the worker has not
// handled the request, or that the request can be repeated.
func (s *Server) forward(ctx context.Context, h *Herder, r *http.Request, target string, body []byte, hop hops) (result any, again bool, err error) {
	base, err := url.Parse(target)
	if err != nil || base.Host == "" {
		return nil, false, fmt.Errorf("%sinvalid URL %s of the worker", forwardFailed, target)
	}
	to := strings.TrimSuffix(target, "/") + r.URL.EscapedPath() + "?" + strings.TrimPrefix(r.URL.RawQuery+fmt.Sprintf("&forward=%t", hop < maxHops), "&")
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }})
	req, err := http.NewRequestWithContext(ctx, r.Method, to, bytes.NewReader(body))
	if err != nil {
		return nil, false, fmt.Errorf("%s%w", forwardFailed, err)
	}
	for _, name := range forwardedHeaders {
		if values := r.Header.Values(name); len(values) > 0 {
			req.Header[name] = values
		}
	}
	req.Header.Set("User-Agent", "connectd")
	// Without passwords, the other worker would take the certificate of this one for that of the user.
	if user := access.CallerOf(ctx).User; s.o.Access == nil && (user != access.Anonymous || base.Scheme == "https") {
		req.Header.Set(access.UserHeader, user)
		if err := s.signed.Sign(h.Catalog, req, target, body); err != nil {
			return nil, true, err
		}
	}
	answer, err := s.peers.send(req)
	if err != nil {
		if errors.Is(context.Cause(ctx), errReplaced) {
			err = errReplaced
		}
		return nil, !permanent(err) && (!connected.Load() || repeatable(r)), forwardProblem(err, r, target, connected.Load())
	}
	if location := answer.header.Get("Location"); location != "" {
		answer.header.Set("Location", sameHost(r, location))
	}
	if answer.header.Get(unhandledHeader) != "" {
		return nil, true, catalog.ErrNotLeader
	}
	// The client expects to see its change at this worker as well. If the topic cannot be read now, it will be later.
	_ = h.Catalog.Sync(ctx)
	return answer, false, nil
}

// send returns the response with the headers that are relayed.
func (p *peers) send(req *http.Request) (*relayed, error) {
	resp, err := p.once.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	out := &relayed{status: resp.StatusCode, header: http.Header{}}
	for _, name := range append(returnedHeaders, unhandledHeader) {
		if values := resp.Header.Values(name); len(values) > 0 {
			out.header[http.CanonicalHeaderKey(name)] = values
		}
	}
	out.body, err = io.ReadAll(resp.Body)
	return out, err
}

// permanent reports whether an error is due to the TLS settings of the workers.
func permanent(err error) bool {
	var certificate *tls.CertificateVerificationError
	var alert tls.AlertError
	var record tls.RecordHeaderError
	return errors.As(err, &certificate) || errors.As(err, &alert) || errors.As(err, &record)
}

// repeatable reports whether a request has the same effect and response if it is handled twice.
func repeatable(r *http.Request) bool {
	return r.Method == http.MethodGet || r.Method == http.MethodHead ||
		r.Method == http.MethodPut && cmp.Or(r.Header.Get("If-Match"), r.Header.Get("If-None-Match")) == ""
}

func forwardProblem(err error, r *http.Request, target string, sent bool) error {
	text := forwardFailed + err.Error()
	if sent && !repeatable(r) {
		text += fmt.Sprintf(". The worker at %s may or may not have handled the request: check its effect before you repeat it", target)
	}
	return &problem.Error{Status: http.StatusInternalServerError, Message: text}
}

// sameHost returns a URL with the scheme and host of a request: clients may not reach the worker that has responded.
func sameHost(r *http.Request, location string) string {
	u, err := url.Parse(location)
	if err != nil {
		return location
	}
	u.Scheme, u.Host = "http", r.Host
	if r.TLS != nil {
		u.Scheme = "https"
	}
	return u.String()
}
