// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/rest/access"
	"github.com/connectd/connectd/internal/engine/status"
	"github.com/connectd/connectd/internal/engine/topics"
)

// reports are the reports of tasks, by connector and task.
type reports map[string]map[int]status.TaskReport

func getReports(_ context.Context, h *Herder, r *http.Request) (any, error) {
	return h.Statuses.Reports(r.URL.Query().Get("connector")), nil
}

func (s *Server) getStatus(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	st, err := h.Statuses.Status(r.PathValue("name"))
	if err != nil {
		return nil, err
	}
	if len(h.Worker.Peers()) > 0 {
		all := gather[reports](ctx, s, h, involved(h, st), "reports?connector="+url.QueryEscape(st.Name))
		addReports(h, st.Name, st.Tasks, all)
		addConnectorWarnings(&st, all)
	}
	return access.CallerOf(ctx).Status(st), nil
}

// involved returns the other workers that have the instance, tasks or standby copies of a connector.
func involved(h *Herder, st status.Status) []string {
	withTasks := owners(h, st.Tasks)
	return slices.DeleteFunc(slices.Clone(h.Worker.Peers()), func(url string) bool {
		id := workerID(url)
		return id != st.Connector.WorkerID && !slices.Contains(st.Standby, id) && !slices.Contains(withTasks, url)
	})
}

// addConnectorWarnings adds the warnings that other workers have about the connector itself.
func addConnectorWarnings(st *status.Status, all map[string]reports) {
	for _, id := range slices.Sorted(maps.Keys(all)) {
		st.Connector.Warnings = append(st.Connector.Warnings, all[id][st.Name][status.OfConnector].Warnings...)
	}
}

func (s *Server) getTaskStatus(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	n, err := taskNumber(r)
	if err != nil {
		return nil, err
	}
	name := r.PathValue("name")
	st, err := h.Statuses.TaskStatus(name, n)
	if err != nil {
		return nil, err
	}
	one := []status.TaskStatus{st}
	if peers := owners(h, one); len(h.Worker.Peers()) > 0 {
		addReports(h, name, one, gather[reports](ctx, s, h, peers, "reports?connector="+url.QueryEscape(name)))
	}
	return access.CallerOf(ctx).TaskStatus(name, one[0]), nil
}

// addReports completes the status of tasks with the reports of other workers. A task whose worker has not answered has a
// warning instead.
func addReports(h *Herder, connector string, tasks []status.TaskStatus, all map[string]reports) {
	if len(h.Worker.Peers()) == 0 {
		return
	}
	self := workerID(h.Worker.URL())
	for i := range tasks {
		t := &tasks[i]
		if t.WorkerID == self {
			continue
		}
		if answer, ok := all[t.WorkerID]; ok {
			t.TaskReport = answer[connector][t.ID]
		} else if runs(t.State) {
			t.Warnings = []connect.Warning{{Kind: "worker_unreachable", Subject: t.WorkerID, Message: unreachable(t.WorkerID), Count: 1, Since: time.Now().UnixMilli()}}
		}
	}
}

func runs(state string) bool {
	return state == string(topics.StateRunning) || state == string(topics.StatePaused)
}

func unreachable(id string) string {
	return "Worker " + id + " does not answer, so metrics and warnings of its tasks are missing here. If it has stopped, other workers take over its tasks."
}
