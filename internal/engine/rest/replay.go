// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"net/http"

	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/replay"
	"github.com/connectd/connectd/internal/engine/rest/access"
)

func getReplayed(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	done, err := h.Replays.Replayed(ctx, r.PathValue("name"))
	return map[string]any{"replayed": done}, err
}

// postReplay lets a connector process error records again.
func postReplay(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	var q replay.ReplayRequest
	if err := decodeObject(r.Body, &q); err != nil {
		return nil, &problem.Error{Status: http.StatusBadRequest, Message: "parse request: " + err.Error() + ` (the form is {"records": ["partition:offset"]} or {"all": true})`}
	}
	if q.To != "" {
		if err := access.CallerOf(ctx).CheckTopic(h.usage(), access.Change, q.To); err != nil {
			return nil, err
		}
	}
	q.Readable = access.CallerOf(ctx).Topics(h.usage(), access.Records)
	return h.Replays.Replay(ctx, r.PathValue("name"), q)
}
