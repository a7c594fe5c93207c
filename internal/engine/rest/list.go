// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"bytes"
	"compress/gzip"
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/connectd/connectd/internal/coalesce"
	"github.com/connectd/connectd/internal/engine/rest/access"
	"github.com/connectd/connectd/internal/engine/worker/admin"
	"github.com/connectd/connectd/internal/engine/worker/status"
)

// listConnectors returns the names of all connectors, or their details if the expand parameter is set. Many clients poll
// these. They share a response, since it takes about 0.1 ms per connector.
func (s *Server) listConnectors(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	expand, asked := r.URL.Query()["expand"]
	c := access.CallerOf(ctx)
	if !asked {
		return append([]string{}, c.Visible(h.Catalog.Names())...), nil
	}
	key := listKey{status: slices.Contains(expand, "status"), info: slices.Contains(expand, "info")}
	if !c.Unlimited() {
		key.user = c.User
	}
	building := context.WithoutCancel(ctx) // other clients get the response as well
	return s.shares.get(ctx, r, key, func() ([]byte, error) {
		return s.expanded(building, h, c.Visible(h.Catalog.Names()), key.status, key.info)
	})
}

// listKey identifies a response: what it has, and for which user, unless that user can see everything.
type listKey struct {
	status, info bool
	user         string
}

// expanded returns the response with the status, the info or both of connectors, which are sorted.
func (s *Server) expanded(ctx context.Context, h *Herder, names []string, withStatus, info bool) ([]byte, error) {
	var others map[string]reports
	peers := h.Worker.Peers()
	if withStatus && len(peers) > 0 {
		others = gather[reports](ctx, s, h, peers, "reports")
	}
	out := bytes.NewBufferString("{")
	for _, name := range names {
		var st status.Status
		var details []byte
		var err error
		if withStatus {
			st, err = h.Statuses.Status(name)
			addReports(h, name, st.Tasks, others)
			addConnectorWarnings(&st, others)
		}
		if info && err == nil {
			details, err = s.infos.get(h, name)
		}
		if err != nil {
			continue // it has been deleted in the meantime
		}
		if out.Len() > 1 {
			out.WriteByte(',')
		}
		if err := appendTo(out, name); err != nil {
			return nil, err
		}
		out.WriteString(":{")
		if info {
			out.WriteString(`"info":`)
			out.Write(details)
		}
		if info && withStatus {
			out.WriteByte(',')
		}
		if withStatus {
			out.WriteString(`"status":`)
			if err := appendTo(out, access.CallerOf(ctx).Status(st)); err != nil {
				return nil, err
			}
		}
		out.WriteByte('}')
	}
	s.infos.forget(h)
	out.WriteString("}\n")
	return out.Bytes(), nil
}

// sharedAnswer is a response for all clients that were waiting when building it started.
type sharedAnswer struct {
	body []byte

	once sync.Once
	gzip []byte // see compressed
}

// shares are the responses that are being built, by what they have.
type shares struct {
	mu  sync.Mutex
	all map[any]*counted
}

type counted struct {
	coalesce.Calls[*sharedAnswer]
	clients int
}

// get returns the next response for a key. It has to identify everything that build depends on.
func (s *shares) get(ctx context.Context, r *http.Request, key any, build func() ([]byte, error)) (any, error) {
	s.mu.Lock()
	if s.all == nil {
		s.all = map[any]*counted{}
	}
	c := s.all[key]
	if c == nil {
		c = &counted{}
		s.all[key] = c
	}
	c.clients++
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if c.clients--; c.clients == 0 {
			delete(s.all, key)
		}
	}()
	a, err := c.Do(ctx, func(context.Context) (*sharedAnswer, error) {
		body, err := build()
		return &sharedAnswer{body: body}, err
	})
	if err != nil {
		return nil, err
	}
	if len(a.body) > minCompressed && strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		return &relayed{status: http.StatusOK, body: a.compressed(), header: http.Header{
			"Content-Type": {"application/json"}, "Content-Encoding": {"gzip"}, "Vary": {"Accept-Encoding"}, "X-Content-Type-Options": {"nosniff"},
		}}, nil
	}
	return a.body, nil
}

// minCompressed is the size from which responses are compressed, in bytes.
const minCompressed = 64 << 10

// compressed returns the response in the format gzip. It is compressed once for all clients.
func (a *sharedAnswer) compressed() []byte {
	a.once.Do(func() {
		var out bytes.Buffer
		w, _ := gzip.NewWriterLevel(&out, gzip.BestSpeed) // the level is valid
		_, _ = w.Write(a.body)                            // a buffer does not fail
		_ = w.Close()
		a.gzip = out.Bytes()
	})
	return a.gzip
}

// infos has the texts of the infos of connectors, which change only with their configurations.
type infos struct {
	mu  sync.Mutex
	all map[string]infoText
}

type infoText struct {
	revision admin.Revision
	text     []byte
}

// get returns the info of a connector as JSON.
func (c *infos) get(h *Herder, name string) ([]byte, error) {
	now := h.Connectors.Revision(name)
	c.mu.Lock()
	known, ok := c.all[name]
	c.mu.Unlock()
	if ok && known.revision == now {
		return known.text, nil
	}
	info, err := h.Connectors.Info(name)
	if err != nil {
		return nil, err
	}
	text, err := encode(info)
	if err != nil {
		return nil, err
	}
	text = bytes.TrimSuffix(text, []byte("\n"))
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.all == nil {
		c.all = map[string]infoText{}
	}
	c.all[name] = infoText{now, text}
	return text, nil
}

// forget removes deleted connectors, if there are many.
func (c *infos) forget(h *Herder) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if names := h.Catalog.Names(); len(c.all) > 2*len(names)+100 {
		clear(c.all)
	}
}
