// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/rest/access"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker/admin"
	"github.com/connectd/connectd/internal/engine/worker/resources"
	connectjson "github.com/connectd/connectd/internal/format/json"
)

func createConnector(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	req, err := decodeCreate(r)
	if err != nil {
		return nil, err
	}
	if err := access.CallerOf(ctx).Check(access.Change, req.name); err != nil {
		return nil, err
	}
	info, err := h.Connectors.Create(ctx, req.name, req.config, req.target, req.offsets...)
	if err != nil {
		return nil, err
	}
	return &reply{status: http.StatusCreated, location: location(r, info.Name), body: info}, nil
}

func location(r *http.Request, name string) string {
	scheme := "http://"
	if r.TLS != nil {
		scheme = "https://"
	}
	return scheme + r.Host + "/connectors/" + url.PathEscape(name)
}

func getConnector(_ context.Context, h *Herder, r *http.Request) (any, error) {
	return h.Connectors.Info(r.PathValue("name"))
}

func getConfig(_ context.Context, h *Herder, r *http.Request) (any, error) {
	info, err := h.Connectors.Info(r.PathValue("name"))
	return &reply{status: http.StatusOK, etag: etag(info), body: info.Config}, err
}

// etag returns the entity tag of a configuration.
func etag(info admin.Info) string { return fmt.Sprintf(`"%d"`, info.Version) }

// conditions returns those in the headers If-Match and If-None-Match.
func conditions(r *http.Request) (out []admin.Condition) {
	for name, want := range map[string]bool{"If-Match": true, "If-None-Match": false} {
		if tags := r.Header.Values(name); len(tags) > 0 {
			out = append(out, func(version int64, exists bool) bool { return hasTag(tags, version, exists) == want })
		}
	}
	return out
}

func hasTag(tags []string, version int64, exists bool) bool {
	for _, tag := range strings.Split(strings.Join(tags, ","), ",") {
		if tag = strings.TrimSpace(tag); exists && (tag == "*" || tag == etag(admin.Info{Version: version})) {
			return true
		}
	}
	return false
}

func putConfig(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	config, err := decodeConfig(r)
	if err != nil {
		return nil, err
	}
	info, created, err := h.Connectors.Put(ctx, r.PathValue("name"), config, conditions(r)...)
	if err != nil {
		return nil, err
	}
	if created {
		return &reply{status: http.StatusCreated, location: location(r, info.Name), etag: etag(info), body: info}, nil
	}
	return &reply{status: http.StatusOK, etag: etag(info), body: info}, nil
}

func patchConfig(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	patch, err := decodePatch(r)
	if err != nil {
		return nil, err
	}
	info, err := h.Connectors.Patch(ctx, r.PathValue("name"), patch, conditions(r)...)
	return &reply{status: http.StatusOK, etag: etag(info), body: info}, err
}

func restartConnector(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	flag := func(name string) bool { return strings.EqualFold(r.URL.Query().Get(name), "true") }
	req := topics.Restart{Connector: r.PathValue("name"), IncludeTasks: flag("includeTasks"), OnlyFailed: flag("onlyFailed")}
	status, err := h.Connectors.Restart(ctx, req)
	if err != nil {
		return nil, err
	}
	if !req.IncludeTasks && !req.OnlyFailed {
		return &reply{status: http.StatusNoContent}, nil
	}
	return &reply{status: http.StatusAccepted, body: access.CallerOf(ctx).Status(status)}, nil
}

func setTarget(target topics.Target, status int) handler {
	return func(ctx context.Context, h *Herder, r *http.Request) (any, error) {
		return &reply{status: status}, h.Connectors.SetTarget(ctx, r.PathValue("name"), target)
	}
}

func getTasks(_ context.Context, h *Herder, r *http.Request) (any, error) {
	return h.Connectors.TaskConfigs(r.PathValue("name"))
}

// taskNumber parses the task number in the path; an invalid one results in status 404.
func taskNumber(r *http.Request) (int, error) {
	n, err := strconv.Atoi(r.PathValue("task"))
	if err != nil {
		return 0, frameworkError(http.StatusNotFound)
	}
	return n, nil
}

func restartTask(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	n, err := taskNumber(r)
	if err != nil {
		return nil, err
	}
	return &reply{status: http.StatusNoContent}, h.Worker.RestartTask(ctx, r.PathValue("name"), n)
}

func getTopics(_ context.Context, h *Herder, r *http.Request) (any, error) {
	list, err := h.Topics.ActiveTopics(r.PathValue("name"))
	if err != nil {
		return nil, err
	}
	return map[string]any{r.PathValue("name"): map[string]any{"topics": list}}, nil
}

func resetTopics(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	return &reply{status: http.StatusAccepted}, h.Topics.ResetTopics(ctx, r.PathValue("name"))
}

func getOffsets(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	ps, err := h.Offsets.Positions(ctx, r.PathValue("name"))
	if err != nil {
		return nil, err
	}
	type entry struct {
		Partition json.RawMessage `json:"partition"`
		Offset    json.RawMessage `json:"offset"`
	}
	entries := []entry{}
	for _, p := range ps {
		entries = append(entries, entry{asJSON(p.Partition), asJSON(access.CallerOf(ctx).Offset(r.PathValue("name"), p.Offset))})
	}
	return map[string]any{"offsets": entries}, nil
}

func asJSON(v connect.Value) json.RawMessage { return connectjson.Append(nil, v) }

func alterOffsets(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	ps, err := decodePositions(r)
	if err != nil {
		return nil, err
	}
	message, err := h.Offsets.AlterPositions(ctx, r.PathValue("name"), ps, r.URL.Query().Get("state"))
	return map[string]string{"message": message}, err
}

func resetOffsets(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	message, err := h.Offsets.ResetPositions(ctx, r.PathValue("name"))
	return map[string]string{"message": message}, err
}

func validateConfig(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	members, err := decodeMembers(r)
	if err != nil {
		return nil, err
	}
	settings, err := flatten(members)
	if err != nil {
		return nil, err
	}
	config, nulls := withoutNulls(settings)
	if name := config["name"]; name != "" { // the worker adds the secrets of this connector
		if err := access.CallerOf(ctx).Check(access.Change, name); err != nil {
			return nil, err
		}
	}
	infos, err := h.Connectors.Validate(ctx, r.PathValue("plugin"), config)
	if err != nil {
		return nil, err
	}
	for _, k := range nulls {
		infos.Add(k, nullValue)
	}
	return infos, nil
}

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
