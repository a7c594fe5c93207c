// SPDX-License-Identifier: Apache-2.0

package access

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/testkit"
)

// keys are session keys, the newest first.
type keys [][]byte

func (k keys) SigningKey() []byte { return k[0] }

func (k keys) VerificationKeys() [][]byte { return k }

func problemOf(err error) *problem.Error {
	p := &problem.Error{}
	errors.As(err, &p)
	return p
}

const self = "http://localhost:8083/"

const signedTarget = "http://localhost:8083/connectors/a%2Fb/status?x=1"

// signedRequest returns a request as the worker at localhost:8083 receives it.
func signedRequest(t *testing.T, s *Signatures, key, body string) *http.Request {
	t.Helper()
	r := httptest.NewRequest("POST", signedTarget, strings.NewReader(body))
	r.Header.Set(UserHeader, "alice")
	testkit.Must(t, s.Sign(keys{[]byte(key)}, r, "http://localhost:8083", []byte(body)))
	r.RequestURI = "/connectors/a%2Fb/status?x=1"
	return r
}

// TestSignatures changes each part of a signed request.
func TestSignatures(t *testing.T) {
	s := NewSignatures("", nil)
	h := keys{[]byte("new"), []byte("old")}
	const invalid = "Internal request contained invalid signature."
	for name, c := range map[string]struct {
		change func(r *http.Request)
		status int
		text   string
	}{
		"none":      {func(*http.Request) {}, 200, ""},
		"method":    {func(r *http.Request) { r.Method = "DELETE" }, 403, invalid},
		"path":      {func(r *http.Request) { r.RequestURI = "/connectors/b/status?x=1" }, 403, invalid},
		"query":     {func(r *http.Request) { r.RequestURI = "/connectors/a%2Fb/status?x=2" }, 403, invalid},
		"body":      {func(r *http.Request) { r.Body = io.NopCloser(strings.NewReader("{ }")) }, 403, invalid},
		"user":      {func(r *http.Request) { r.Header.Set(UserHeader, "bob") }, 403, invalid},
		"time":      {func(r *http.Request) { r.Header.Set(requestIDHeader, "1-x") }, 403, invalid},
		"signature": {func(r *http.Request) { r.Header.Set(signatureHeader, "?") }, 403, invalid},
		"missing":   {func(r *http.Request) { r.Header.Del(signatureHeader) }, 400, "Internal request missing required signature"},
		"algorithm": {func(r *http.Request) { r.Header.Set(algorithmHeader, "HmacSHA512") }, 400, "does not support the 'HmacSHA512' key signing algorithm"},
	} {
		r := signedRequest(t, s, "old", "{}")
		c.change(r)
		err := s.Verify(h, self, r)
		if c.status == 200 {
			testkit.Must(t, err)
			if body, _ := io.ReadAll(r.Body); string(body) != "{}" {
				t.Errorf("the body is %q after the check", body)
			}
			continue
		}
		if p := problemOf(err); p.Status != c.status || !strings.Contains(p.Message, c.text) {
			t.Errorf("with another %s, the result is %v", name, err)
		}
	}
	if err := s.Verify(h, self, signedRequest(t, s, "other", "")); problemOf(err).Status != 403 {
		t.Errorf("with another key, the result is %v", err)
	}
	if err := s.Verify(keys{}, self, signedRequest(t, s, "new", "")); problemOf(err).Status != 503 {
		t.Errorf("without a key, the result is %v", err)
	}
}

// A request that somebody has read on the network cannot be sent again.
func TestRepeatedSignatures(t *testing.T) {
	s, h := NewSignatures("", nil), keys{[]byte("k")}
	r := signedRequest(t, s, "k", "")
	testkit.Must(t, s.Verify(h, self, r))
	if err := s.Verify(h, self, r); err == nil || !strings.Contains(err.Error(), "received twice") {
		t.Errorf("the second result is %v", err)
	}
	now := time.Now()
	if err := s.fresh(strconv.FormatInt(now.Add(-2*signatureAge).UnixMilli(), 10) + "-x"); err == nil || !strings.Contains(err.Error(), "synchronize the clocks") {
		t.Errorf("an old request: %v", err)
	}
	s.pruned = time.Time{}
	for id := range s.seen {
		s.seen[id] = now.Add(-time.Second)
	}
	if testkit.Must(t, s.Verify(h, self, signedRequest(t, s, "k", ""))); len(s.seen) != 1 {
		t.Errorf("%d requests are remembered", len(s.seen))
	}
}
