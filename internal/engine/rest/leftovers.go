// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/resources"
	"github.com/connectd/connectd/internal/engine/rest/access"
)

// deleteConnector answers as Kafka Connect does, without a body, unless it is asked to drop the connector's resources.
func deleteConnector(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	name, drop := r.PathValue("name"), r.URL.Query().Get("drop")
	if drop != "" && drop != "true" && drop != "false" {
		return nil, &problem.Error{Status: http.StatusBadRequest, Message: "Query parameter drop must be true or false, not " + strconv.Quote(drop)}
	}
	if err := h.Connectors.Delete(ctx, name, conditions(r)...); err != nil {
		return nil, err
	}
	if drop == "true" {
		return h.Resources.DropLeftovers(ctx, name)
	}
	out := &reply{status: http.StatusNoContent}
	if h.Resources.HasLeft(name) {
		path := "/connectd/v1/leftovers/" + url.PathEscape(name)
		out.notice = "The connector may have left resources that use storage in another system. GET " + path + " lists them, POST " + path + "/drop drops them."
	}
	return out, nil
}

// getLeftovers returns those of the connector in the path, or of all that the caller can read.
func getLeftovers(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	if err := h.Catalog.Sync(ctx); err != nil { // the leader may just have deleted the connector
		return nil, err
	}
	all, err := h.Resources.Leftovers(ctx, r.PathValue("name"))
	c := access.CallerOf(ctx)
	return slices.DeleteFunc(all, func(l resources.Leftover) bool { return !c.Allows(access.Read, l.Connector) }), err
}

func dropLeftovers(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	name := r.PathValue("name")
	if !h.Resources.HasLeft(name) {
		return nil, &problem.Error{Status: http.StatusNotFound, Message: "Connector " + name + " has left nothing that the worker remembers"}
	}
	return h.Resources.DropLeftovers(ctx, name)
}

func dismissLeftovers(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	return &reply{status: http.StatusNoContent}, h.Resources.DismissLeftovers(ctx, r.PathValue("name"))
}
