// SPDX-License-Identifier: Apache-2.0

package registry

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/riferrei/srclient"

	"github.com/connectd/connectd/connect"
)

const (
	maxIdle     = 4
	idleTimeout = 90 * time.Second
	// maxResponse limits the size of a response.
	maxResponse = 64 << 20
)

// accepted are the content types of Confluent Schema Registry.
const accepted = "application/vnd.schemaregistry.v1+json, application/vnd.schemaregistry+json, application/json"

// session is srclient for one operation on one server. Its transport adds what srclient has no
// parameters for: the context, the credentials, and whether to normalize schemas.
type session struct {
	*srclient.SchemaRegistryClient
	client    *Client
	server    server
	normalize bool
	// postedID is the schema id in the response to the last POST request.
	postedID int
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func (c *Client) newSession(ctx context.Context, to server, normalize bool) *session {
	s := &session{client: c, server: to, normalize: normalize}
	transport := roundTripper(func(r *http.Request) (*http.Response, error) { return s.roundTrip(ctx, r) })
	s.SchemaRegistryClient = srclient.NewSchemaRegistryClient(to.url.String(), srclient.WithClient(&http.Client{Transport: transport}))
	s.CachingEnabled(false)
	return s
}

// try runs an operation on one server after another until one responds. what names the operation
// in errors.
func (c *Client) try(ctx context.Context, what string, normalize bool, operation func(*session) error) error {
	servers := c.settings.servers
	first := int(c.lastGood.Load())
	var failed error
	for i := range servers {
		at := (first + i) % len(servers)
		err := operation(c.newSession(ctx, servers[at], normalize))
		var rejected *Error
		var unreachable *url.Error
		switch {
		case err == nil:
		case ctx.Err() != nil:
			return fmt.Errorf("%s: %w", what, context.Cause(ctx))
		case errors.As(err, &rejected):
			if rejected.unavailable() && i < len(servers)-1 {
				continue
			}
			err = rejected.classify()
		case errors.As(err, &unreachable):
			failed = errors.Join(failed, fmt.Errorf("%s: %w", servers[at].url, unreachable.Err))
			continue
		default:
			err = &connect.FatalError{Err: fmt.Errorf("%s: decode response: %w", what, err)}
		}
		c.lastGood.Store(int64(at))
		return err
	}
	failed = fmt.Errorf("%s: %w", what, failed)
	var untrusted *tls.CertificateVerificationError
	if errors.As(failed, &untrusted) {
		return &connect.FatalError{Err: failed}
	}
	return connect.Retriable(failed)
}

// roundTrip sends a request within the timeouts and reads the whole response. Error responses are
// returned as *Error, since srclient's own errors lack the HTTP status.
func (s *session) roundTrip(ctx context.Context, r *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, s.client.settings.connect+s.client.settings.read)
	defer cancel()
	r = r.Clone(ctx)
	r.Header.Set("Accept", accepted)
	if s.server.authorization != "" {
		r.Header.Set("Authorization", s.server.authorization)
	}
	if s.normalize && r.Method == http.MethodPost {
		r.URL.RawQuery = "normalize=true"
	}
	response, err := s.client.pool.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(io.LimitReader(response.Body, maxResponse+1))
	if err = errors.Join(err, response.Body.Close()); err != nil {
		return nil, err
	}
	if len(text) > maxResponse {
		return nil, fmt.Errorf("response exceeds %d bytes", maxResponse)
	}
	if response.StatusCode < 200 || response.StatusCode > 299 {
		path := r.URL.EscapedPath()[len(s.server.url.EscapedPath()):]
		return nil, responseError(r.Method+" "+path, response.StatusCode, text)
	}
	if r.Method == http.MethodPost {
		var posted struct{ ID int }
		if json.Unmarshal(text, &posted) == nil {
			s.postedID = posted.ID
		}
	}
	response.Body = io.NopCloser(bytes.NewReader(text))
	return response, nil
}

func basic(user, password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
}
