// SPDX-License-Identifier: Apache-2.0

package access

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/worker/topicadmin"
)

// Anonymous is the name of a user who has neither a password nor a client certificate, as in Kafka.
const Anonymous = "ANONYMOUS"

// Caller is who sent a request.
type Caller struct {
	User  string
	roles *Roles
	// need is the right that the request needs, and connector what it is about if its path does not say so.
	need      Right
	connector string
	// NewLevel is the log level that the request has set.
	NewLevel string
}

// NewCaller returns a user who has the rights that roles grant.
func NewCaller(user string, roles *Roles) *Caller { return &Caller{User: user, roles: roles} }

type callerKey struct{}

// WithCaller returns a context for CallerOf.
func WithCaller(ctx context.Context, c *Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, c)
}

// CallerOf returns who sent the request of a handler.
func CallerOf(ctx context.Context) *Caller {
	if c, ok := ctx.Value(callerKey{}).(*Caller); ok {
		return c
	}
	return &Caller{User: Anonymous}
}

// Authorize checks the right that a route needs. Routes that are about several connectors or about topics check
// further what they have read from the request.
func Authorize(ctx context.Context, r *http.Request, pattern string, need Right) error {
	c := CallerOf(ctx)
	c.need = need
	switch {
	case strings.Contains(pattern, "{name}"):
		return c.Check(need, r.PathValue("name"))
	case strings.HasPrefix(pattern, "/admin/"), pattern == "/metrics":
		return c.Check(need, AllConnectors)
	case !c.roles.allowSome(c.User, need):
		return c.refused(need, "any connector")
	}
	return nil
}

// Allows reports whether the caller has a right for a connector.
func (c *Caller) Allows(need Right, connector string) bool {
	return c.roles.allow(c.User, need, connector)
}

// Require is Check for a request that needs a higher right than its route.
func (c *Caller) Require(need Right, connector string) error {
	c.need = need
	return c.Check(need, connector)
}

// Check returns an error unless the caller has a right for a connector.
func (c *Caller) Check(need Right, connector string) error {
	if c.connector = connector; c.Allows(need, connector) {
		return nil
	}
	if connector == AllConnectors {
		return c.refused(need, "all connectors")
	}
	return c.refused(need, "connector "+connector)
}

func (c *Caller) refused(need Right, object string) error {
	return &problem.Error{Status: http.StatusForbidden, Message: fmt.Sprintf("User %s does not have the right %q for %s. Rights are granted in the worker's rest.roles.file.", c.User, need, object)}
}

// Visible returns the connectors that the caller can read.
func (c *Caller) Visible(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !c.Allows(Read, name) })
}

// Unlimited reports whether the caller can see all connectors, with the content of their records.
func (c *Caller) Unlimited() bool { return c.seesRecords(AllConnectors) }

// TopicUsage says which topics belong to which connectors.
type TopicUsage interface {
	Names() []string
	ActiveTopics(connector string) ([]string, error)
	OwnTopics(mine func(connector string) bool) topicadmin.OwnTopics
}

// CheckTopic returns an error unless the caller has a right for one of the connectors that use a topic, or for all
// connectors.
func (c *Caller) CheckTopic(h TopicUsage, need Right, topic string) error {
	if c.Topics(h, need)(topic) {
		return nil
	}
	return c.refused(need, "a connector that uses topic "+topic)
}

// Topics returns which topics the caller has a right for.
func (c *Caller) Topics(h TopicUsage, need Right) func(topic string) bool {
	if c.Allows(need, AllConnectors) {
		return func(string) bool { return true }
	}
	used := map[string]bool{}
	for _, name := range h.Names() {
		if !c.Allows(need, name) {
			continue
		}
		list, err := h.ActiveTopics(name)
		if err != nil {
			continue // topics are not tracked
		}
		for _, topic := range list {
			used[topic] = true
		}
	}
	own := c.ownTopics(h, need)
	return func(topic string) bool {
		return used[topic] || slices.Contains(own.Queues, topic) || need != Change && own.Internal(topic) || need == Read && own.Shared[topic] != nil
	}
}

func (c *Caller) ownTopics(h TopicUsage, need Right) topicadmin.OwnTopics {
	return h.OwnTopics(func(name string) bool { return c.Allows(need, name) })
}

// CheckRecords is like CheckTopic for reading. Of a dead letter queue that may have other records too, the caller can read
// those that the returned connectors have written; nil stands for all records.
func (c *Caller) CheckRecords(h TopicUsage, topic string) (connectors []string, err error) {
	if err = c.CheckTopic(h, Records, topic); err != nil {
		if connectors = c.ownTopics(h, Records).Shared[topic]; connectors != nil {
			return connectors, nil
		}
	}
	return nil, err
}
