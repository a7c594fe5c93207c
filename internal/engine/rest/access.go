// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/topicadmin"
)

// Anonymous is the name of a user who has neither a password nor a client certificate, as in Kafka.
const Anonymous = "ANONYMOUS"

// caller is who sent a request.
type caller struct {
	user  string
	roles *Roles
	// need is the right that the request needs, and connector what it is about if its path does not say so.
	need      right
	connector string
	// newLevel is the log level that the request has set.
	newLevel string
}

type callerKey struct{}

// callerOf returns who sent the request of a handler.
func callerOf(ctx context.Context) *caller {
	if c, ok := ctx.Value(callerKey{}).(*caller); ok {
		return c
	}
	return &caller{user: Anonymous}
}

// identify returns the user of a request, and whether its password is valid. Without passwords, the user is the
// subject of the client certificate, or the one that another worker has identified before it forwarded the request.
func (s *Server) identify(r *http.Request) (user string, valid bool, err error) {
	if s.o.Access != nil {
		user, password, ok := r.BasicAuth()
		if !ok {
			return Anonymous, false, nil
		}
		return user, s.o.Access(user, password), nil
	}
	if user := r.Header.Get(userHeader); user != "" {
		return user, true, s.fromPeer(r)
	}
	if r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
		var subject pkix.RDNSequence
		if _, err := asn1.Unmarshal(r.TLS.PeerCertificates[0].RawSubject, &subject); err == nil && len(subject) > 0 {
			return subject.String(), true, nil
		}
	}
	return Anonymous, true, nil
}

// fromPeer returns an error unless another worker of the group has signed a request.
func (s *Server) fromPeer(r *http.Request) error {
	h := s.get()
	if h == nil {
		return noSessionKey()
	}
	return s.signed.verify(h.Catalog, h.Worker.URL(), r)
}

// protect adds authentication and the audit log to a handler.
func (s *Server) protect(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, valid, err := s.identify(r)
		c := &caller{user: user, roles: s.o.Roles}
		out := &auditWriter{ResponseWriter: w, log: func(status int) { s.audit.log(c, r, status) }}
		if err != nil {
			c.user = Anonymous
			answer(out, nil, err)
			return
		}
		if !valid && !preflight(r) {
			out.Header().Set("WWW-Authenticate", `Basic realm="connectd"`) // makes browsers ask
			http.Error(out, "User cannot access the resource.", http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(out, r.WithContext(context.WithValue(r.Context(), callerKey{}, c)))
		out.finish()
	})
}

// authorize checks the right that a route needs. Routes that are about several connectors or about topics check
// further what they have read from the request.
func authorize(ctx context.Context, r *http.Request, pattern string, need right) error {
	c := callerOf(ctx)
	c.need = need
	switch {
	case strings.Contains(pattern, "{name}"):
		return c.check(need, r.PathValue("name"))
	case strings.HasPrefix(pattern, "/admin/"), pattern == "/metrics":
		return c.check(need, allConnectors)
	case !c.roles.allowSome(c.user, need):
		return c.refused(need, "any connector")
	}
	return nil
}

// check returns an error unless the caller has a right for a connector.
func (c *caller) check(need right, connector string) error {
	if c.connector = connector; c.roles.allow(c.user, need, connector) {
		return nil
	}
	if connector == allConnectors {
		return c.refused(need, "all connectors")
	}
	return c.refused(need, "connector "+connector)
}

func (c *caller) refused(need right, object string) error {
	return &problem.Error{Status: http.StatusForbidden, Message: fmt.Sprintf("User %s does not have the right %q for %s. Rights are granted in the worker's rest.roles.file.", c.user, need, object)}
}

// visible returns the connectors that the caller can read.
func (c *caller) visible(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !c.roles.allow(c.user, read, name) })
}

// unlimited reports whether the caller can see all connectors, with the content of their records.
func (c *caller) unlimited() bool { return c.seesRecords(allConnectors) }

// checkTopic returns an error unless the caller has a right for one of the connectors that use a topic, or for all
// connectors.
func (c *caller) checkTopic(h *Herder, need right, topic string) error {
	if c.topics(h, need)(topic) {
		return nil
	}
	return c.refused(need, "a connector that uses topic "+topic)
}

// topics returns which topics the caller has a right for.
func (c *caller) topics(h *Herder, need right) func(topic string) bool {
	if c.roles.allow(c.user, need, allConnectors) {
		return func(string) bool { return true }
	}
	used := map[string]bool{}
	for _, name := range h.Catalog.Names() {
		if !c.roles.allow(c.user, need, name) {
			continue
		}
		list, err := h.Topics.ActiveTopics(name)
		if err != nil {
			continue // topics are not tracked
		}
		for _, topic := range list {
			used[topic] = true
		}
	}
	own := c.ownTopics(h, need)
	return func(topic string) bool {
		return used[topic] || slices.Contains(own.Queues, topic) || need != change && own.Internal(topic) || need == read && own.Shared[topic] != nil
	}
}

func (c *caller) ownTopics(h *Herder, need right) topicadmin.OwnTopics {
	return h.Topics.OwnTopics(func(name string) bool { return c.roles.allow(c.user, need, name) })
}

// checkRecords is like checkTopic for reading. Of a dead letter queue that may have other records too, the caller can read
// those that the returned connectors have written; nil stands for all records.
func (c *caller) checkRecords(h *Herder, topic string) (connectors []string, err error) {
	if err = c.checkTopic(h, records, topic); err != nil {
		if connectors = c.ownTopics(h, records).Shared[topic]; connectors != nil {
			return connectors, nil
		}
	}
	return nil, err
}
