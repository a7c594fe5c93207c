// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"net"
	"net/http"

	"github.com/connectd/connectd/internal/engine/rest/access"
)

// identify returns the user of a request, and whether its password is valid. Without passwords, the user is the
// subject of the client certificate, or the one that another worker has identified before it forwarded the request.
func (s *Server) identify(r *http.Request) (user string, valid bool, err error) {
	if s.o.Access != nil {
		user, password, ok := r.BasicAuth()
		if !ok {
			return access.Anonymous, false, nil
		}
		return user, s.o.Access(user, password), nil
	}
	if user := r.Header.Get(access.UserHeader); user != "" {
		return user, true, s.fromPeer(r)
	}
	if r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
		var subject pkix.RDNSequence
		if _, err := asn1.Unmarshal(r.TLS.PeerCertificates[0].RawSubject, &subject); err == nil && len(subject) > 0 {
			return subject.String(), true, nil
		}
	}
	return access.Anonymous, true, nil
}

// fromPeer returns an error unless another worker of the group has signed a request.
func (s *Server) fromPeer(r *http.Request) error {
	h := s.get()
	if h == nil {
		return access.NoSessionKey()
	}
	return s.signed.Verify(h.Catalog, h.Worker.URL(), r)
}

// protect adds authentication and the audit log to a handler.
func (s *Server) protect(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, valid, err := s.identify(r)
		c := access.NewCaller(user, s.o.Roles)
		out, finish := s.audit.Watch(c, r, w)
		if err != nil {
			c.User = access.Anonymous
			answer(out, nil, err)
			return
		}
		if !valid && !access.Preflight(r) {
			out.Header().Set("WWW-Authenticate", `Basic realm="connectd"`) // makes browsers ask
			http.Error(out, "User cannot access the resource.", http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(out, r.WithContext(access.WithCaller(r.Context(), c)))
		finish()
	})
}

// GuardLoopback protects the handler of another listener as the REST API is protected: on a loopback address, it refuses
// requests with a foreign Host or Origin header, which web pages can send by DNS rebinding or across sites.
func GuardLoopback(l net.Listener, next http.Handler) http.Handler {
	if !access.OnLoopback(l) {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !new(access.CrossOrigin).LocalHost(r) {
			answer(w, nil, access.ErrNotLocal)
			return
		}
		next.ServeHTTP(w, r)
	})
}
