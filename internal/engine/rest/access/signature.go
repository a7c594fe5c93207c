// SPDX-License-Identifier: Apache-2.0

package access

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/topics"
)

// Headers of signed requests. Kafka Connect has the first two.
const (
	signatureHeader = "X-Connect-Authorization"
	algorithmHeader = "X-Connect-Request-Signature-Algorithm"
	// requestIDHeader is the time of the request in milliseconds and a random text.
	requestIDHeader = "Connectd-Request-Id"
	// UserHeader is the user of a forwarded request without a password.
	UserHeader = "Connectd-User"
)

// signatureAge is how old a signed request can be. The clocks of the workers may differ by as much.
const signatureAge = time.Minute

// Keys are the session keys of the group.
type Keys interface {
	// SigningKey is nil, and VerificationKeys is empty, until this worker has read one.
	SigningKey() []byte
	VerificationKeys() [][]byte
}

// Signatures signs requests to other workers with the session key of the group, and checks those from others.
//
// Kafka Connect signs the body only. Whoever reads one request on the network could then repeat it, also with another
// path. Here, a signature is valid for one request, one worker and one minute.
type Signatures struct {
	algorithm string
	accepted  []string

	mu     sync.Mutex
	seen   map[string]time.Time // ids of requests, with the time after which they are too old
	pruned time.Time
}

// NewSignatures signs with an algorithm, HmacSHA256 by default, and accepts that or, if there are any, the accepted ones.
func NewSignatures(algorithm string, accepted []string) *Signatures {
	s := &Signatures{algorithm: cmp.Or(algorithm, "HmacSHA256"), accepted: accepted, seen: map[string]time.Time{}}
	if len(s.accepted) == 0 {
		s.accepted = []string{s.algorithm}
	}
	return s
}

// signedText is what a signature covers. target is the advertised URL of the worker that receives the request, and uri the
// path and query. Headers and URLs cannot have line breaks.
func signedText(r *http.Request, target, uri string, body []byte) []byte {
	return slices.Concat([]byte(strings.Join([]string{
		r.Method, strings.TrimSuffix(target, "/"), uri, r.Header.Get(requestIDHeader), r.Header.Get(UserHeader), "",
	}, "\n")), body)
}

// Sign adds a signature to a request. The status of the error is 503 if this worker has not read a session key yet.
func (s *Signatures) Sign(h Keys, r *http.Request, target string, body []byte) error {
	key := h.SigningKey()
	if key == nil {
		return NoSessionKey()
	}
	r.Header.Set(requestIDHeader, strconv.FormatInt(time.Now().UnixMilli(), 10)+"-"+rand.Text())
	mac := topics.NewMAC(s.algorithm, key)
	_, _ = mac.Write(signedText(r, target, r.URL.RequestURI(), body))
	r.Header.Set(signatureHeader, base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	r.Header.Set(algorithmHeader, s.algorithm)
	return nil
}

// NoSessionKey returns the error of a worker that cannot sign or verify requests yet.
func NoSessionKey() error {
	return &problem.Error{Status: http.StatusServiceUnavailable, Message: "This worker is still starting up and has not been able to read a session key from the config topic yet"}
}

// Verify returns an error unless another worker of the group has signed the request for the one at self. Statuses and messages are those of
// Kafka Connect 4.3 (DistributedHerder). The body can be read again afterwards.
func (s *Signatures) Verify(h Keys, self string, r *http.Request) error {
	signature, algorithm := r.Header.Get(signatureHeader), r.Header.Get(algorithmHeader)
	if signature == "" || algorithm == "" {
		return problem.BadRequest("Internal request missing required signature")
	}
	if !slices.ContainsFunc(s.accepted, func(a string) bool { return strings.EqualFold(a, algorithm) }) {
		return &problem.Error{Status: http.StatusBadRequest, Message: fmt.Sprintf("This worker does not support the '%s' key signing algorithm used by other workers. "+
			"This worker is currently configured to use: %v. Check that all workers' configuration files permit the same set of signature algorithms, "+
			"and correct any misconfigured worker and restart it.", algorithm, s.accepted)}
	}
	keys := h.VerificationKeys()
	if len(keys) == 0 {
		return NoSessionKey()
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	given, err := base64.StdEncoding.DecodeString(signature)
	text := signedText(r, self, r.RequestURI, body)
	if err != nil || !slices.ContainsFunc(keys, func(key []byte) bool {
		mac := topics.NewMAC(algorithm, key)
		_, _ = mac.Write(text)
		return hmac.Equal(mac.Sum(nil), given)
	}) {
		return forbidden("Internal request contained invalid signature.")
	}
	return s.fresh(r.Header.Get(requestIDHeader))
}

func forbidden(message string) error {
	return &problem.Error{Status: http.StatusForbidden, Message: message}
}

// fresh returns an error if a request with a valid signature is too old, or has been received before.
func (s *Signatures) fresh(id string) error {
	text, _, _ := strings.Cut(id, "-")
	ms, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return forbidden("Internal request has no valid time.")
	}
	now, sent := time.Now(), time.UnixMilli(ms)
	if d := now.Sub(sent); d.Abs() > signatureAge {
		return forbidden(fmt.Sprintf("Internal request has a time that differs by %s from that of this worker: synchronize the clocks of the workers.", d.Round(time.Second)))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.pruned) > time.Second {
		maps.DeleteFunc(s.seen, func(_ string, end time.Time) bool { return now.After(end) })
		s.pruned = now
	}
	if _, repeated := s.seen[id]; repeated {
		return forbidden("Internal request was received twice.")
	}
	s.seen[id] = sent.Add(signatureAge)
	return nil
}
