// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/rest/access"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker/status"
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

// overviewKey identifies an overview: its first sample, and for which user, unless that user can see everything.
type overviewKey struct {
	since int64
	user  string
}

// getOverview returns all connectors with their recent activity. Pages that poll at the same time share it.
func (s *Server) getOverview(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	since, err := number(r, "since", 0)
	if err != nil {
		return nil, err
	}
	c, key := access.CallerOf(ctx), overviewKey{since: since}
	if !c.Unlimited() {
		key.user = c.User
	}
	building := context.WithoutCancel(ctx)
	return s.shares.get(ctx, r, key, func() ([]byte, error) {
		out := s.overview(building, h, since)
		if !c.Unlimited() {
			out.Connectors = slices.DeleteFunc(out.Connectors, func(s status.Summary) bool { return !c.Allows(access.Read, s.Name) })
			for i := range out.Connectors {
				out.Connectors[i] = c.Summary(out.Connectors[i], h.Statuses.Status)
			}
		}
		return encode(out)
	})
}

// overview adds what other workers know to the overview of this one.
func (s *Server) overview(ctx context.Context, h *Herder, since int64) status.Overview {
	out := h.Statuses.Overview(since)
	if peers := h.Worker.Peers(); len(peers) > 0 {
		mergeOverviews(h, &out, gather[status.Overview](ctx, s, h, peers, fmt.Sprint("overview?since=", since)), peers)
	}
	return out
}

// getOwnOverview returns the connectors that have been active on this worker.
func getOwnOverview(_ context.Context, h *Herder, r *http.Request) (any, error) {
	since, err := number(r, "since", 0)
	out := h.Statuses.Overview(since)
	out.Connectors = slices.DeleteFunc(out.Connectors, func(s status.Summary) bool {
		return s.Read+s.Written+s.Failed+s.ErrorTime == 0 && len(s.Samples)+len(s.Warnings) == 0 && s.Lag == nil && s.LagBytes == nil
	})
	return out, err
}

// clockTolerance is by how many samples the clocks of two workers may differ.
const clockTolerance = 3

// mergeOverviews adds up what the workers know about each connector. Samples have the same numbers on all of them. Those
// that a worker has not taken yet are left for the next request.
func mergeOverviews(h *Herder, out *status.Overview, others map[string]status.Overview, peers []string) {
	own := out.Next
	for _, o := range others {
		if own-o.Next <= clockTolerance {
			out.Next = min(out.Next, o.Next)
		}
	}
	index := make(map[string]*status.Summary, len(out.Connectors))
	for i := range out.Connectors {
		c := &out.Connectors[i]
		c.Samples = c.Samples[:max(0, len(c.Samples)-int(own-out.Next))]
		index[c.Name] = c
	}
	for _, o := range others {
		for i := range o.Connectors {
			s := &o.Connectors[i]
			if extra := o.Next - out.Next; extra > 0 && extra <= clockTolerance {
				s.Samples = s.Samples[:max(0, len(s.Samples)-int(extra))]
			}
			if c := index[s.Name]; c != nil {
				addSummary(c, s)
			}
		}
	}
	if len(others) < len(peers) {
		for i := range out.Connectors {
			warnUnreachable(h, &out.Connectors[i], others)
		}
	}
}

func addSummary(to, s *status.Summary) {
	to.Read, to.Written, to.Failed = to.Read+s.Read, to.Written+s.Written, to.Failed+s.Failed
	to.Memory, to.CPU = to.Memory+s.Memory, to.CPU+s.CPU
	to.Lag, to.LagBytes = largest(to.Lag, s.Lag), largest(to.LagBytes, s.LagBytes)
	if to.Error == "" || s.ErrorTime > to.ErrorTime {
		to.Error, to.ErrorTime = s.Error, s.ErrorTime
	}
	to.Warnings = append(to.Warnings, s.Warnings...)
	slices.Sort(to.Warnings)
	a, b := to.Samples, s.Samples
	if len(a) < len(b) {
		a, b = b, a
	}
	for i, n := range b { // the latest one is the last one
		at := &a[len(a)-len(b)+i]
		for k := range n {
			at[k] += n[k]
		}
	}
	to.Samples = a
}

func largest(a, b *int64) *int64 {
	if a == nil || b != nil && *b > *a {
		return b
	}
	return a
}

// warnUnreachable adds a warning for each worker that runs tasks of a connector but has not answered.
func warnUnreachable(h *Herder, c *status.Summary, others map[string]status.Overview) {
	st, err := h.Statuses.Status(c.Name)
	if err != nil {
		return // deleted meanwhile
	}
	for _, id := range missing(h, st.Tasks, others) {
		c.Warnings = append(c.Warnings, unreachable(id))
	}
	slices.Sort(c.Warnings)
}
