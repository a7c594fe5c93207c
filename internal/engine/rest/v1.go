// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/connectd/connectd/internal/engine/browse"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/rest/access"
	"github.com/connectd/connectd/internal/engine/status"
	"github.com/connectd/connectd/internal/engine/topicadmin"
)

func getActivity(_ context.Context, h *Herder, r *http.Request) (any, error) {
	return h.Statuses.Activity(r.PathValue("name")), nil
}

func (s *Server) getPipeline(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	name := r.PathValue("name")
	out, err := h.Statuses.Pipeline(name)
	peers := h.Worker.Peers()
	if err != nil || len(peers) == 0 {
		return out, err
	}
	others := gather[status.StageActivity](ctx, s, h, peers, "connectors/"+url.PathEscape(name)+"/activity")
	for _, a := range others {
		out.Activity.Add(a)
	}
	if st, err := h.Statuses.Status(name); err == nil {
		out.Activity.Missing = missing(h, st.Tasks, others)
	}
	return out, nil
}

// number returns a query parameter that is an integer.
func number(r *http.Request, name string, otherwise int64) (int64, error) {
	text := r.URL.Query().Get(name)
	if text == "" {
		return otherwise, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, &problem.Error{Status: http.StatusBadRequest, Message: "Query parameter " + name + " must be an integer, not " + strconv.Quote(text)}
	}
	return n, nil
}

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
		return nil, &problem.Error{Status: http.StatusBadRequest, Message: fmt.Sprintf("Query parameter limit must be between 1 and %d, not %d", browse.MaxRecords, limit)}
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
		return nil, &problem.Error{Status: http.StatusBadRequest, Message: "Query parameter time must be milliseconds since the epoch, and cannot be combined with from"}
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
