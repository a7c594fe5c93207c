// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"net/http"
	"slices"

	"github.com/connectd/connectd/internal/engine/browse"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/rest/access"
	"github.com/connectd/connectd/internal/engine/worker/replay"
	"github.com/connectd/connectd/internal/engine/worker/topicadmin"
)

func getAllTopics(ctx context.Context, h *Herder, _ *http.Request) (any, error) {
	out, err := h.Topics.AllTopics(ctx)
	visible := access.CallerOf(ctx).Topics(h.usage(), access.Read)
	return slices.DeleteFunc(out, func(t topicadmin.TopicInfo) bool { return !visible(t.Name) }), err
}

// getRecords returns records of a topic.
func getRecords(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	params := r.URL.Query()
	q := browse.Query{Key: params.Get("key"), Contains: params.Get("contains")}
	limit, err := number(r, "limit", browse.DefaultRecords)
	if err != nil {
		return nil, err
	}
	if limit < 1 || limit > browse.MaxRecords {
		return nil, problem.BadRequest("Query parameter limit must be between 1 and %d, not %d", browse.MaxRecords, limit)
	}
	q.Limit = int(limit)
	if from := params.Get("from"); from != "" {
		if q.From, err = browse.ParsePositions(from); err != nil {
			return nil, &problem.Error{Status: http.StatusBadRequest, Message: err.Error()}
		}
	}
	if q.Time, err = number(r, "time", 0); err != nil {
		return nil, err
	}
	if q.Time < 0 || q.Time != 0 && q.From != nil {
		return nil, problem.BadRequest("Query parameter time must be milliseconds since the epoch, and cannot be combined with from")
	}
	if q.DeadLettersOf, err = access.CallerOf(ctx).CheckRecords(h.usage(), r.PathValue("topic")); err != nil {
		return nil, err
	}
	return h.Topics.Records(ctx, r.PathValue("topic"), q)
}

// postRecords writes records to a topic.
func postRecords(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	var body browse.NewRecords
	if err := decodeObject(r.Body, &body); err != nil {
		return nil, &problem.Error{Status: http.StatusBadRequest, Message: "parse request: " + err.Error() + " (the form is {\"records\": [{\"key\": …, \"value\": …}]})"}
	}
	if err := access.CallerOf(ctx).CheckTopic(h.usage(), access.Change, r.PathValue("topic")); err != nil {
		return nil, err
	}
	return &reply{status: http.StatusNoContent}, h.Topics.Write(ctx, r.PathValue("topic"), body)
}

func deleteTopic(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	if err := access.CallerOf(ctx).Check(access.Change, access.AllConnectors); err != nil { // only topics without a connector can be deleted
		return nil, err
	}
	if err := h.Catalog.Sync(ctx); err != nil { // the leader may just have created or deleted a connector
		return nil, err
	}
	return &reply{status: http.StatusNoContent}, h.Topics.DeleteTopic(ctx, r.PathValue("topic"))
}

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
