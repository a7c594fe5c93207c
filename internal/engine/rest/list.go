// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"bytes"
	"context"
	"net/http"
	"slices"

	"github.com/connectd/connectd/internal/engine/admin"
	"github.com/connectd/connectd/internal/engine/rest/access"
	"github.com/connectd/connectd/internal/engine/status"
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

// expandedConnector is an element of the response with the status, the info or both of connectors.
type expandedConnector struct {
	Info   *admin.Info    `json:"info,omitempty"`
	Status *status.Status `json:"status,omitempty"`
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
