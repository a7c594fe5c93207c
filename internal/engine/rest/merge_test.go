// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/worker/status"
	"github.com/connectd/connectd/internal/testkit"
)

// Peers returns all other members.
func (m *member) Peers() []string {
	return slices.DeleteFunc(m.urls(), func(url string) bool { return url == m.url })
}

const stoppedWorker = "http://127.0.0.1:1/"

// Status has a task on each member.
func (m *member) Status(name string) (status.Status, error) {
	st := status.Status{Name: name}
	st.Connector.Warnings = m.Reports(name)[name][status.OfConnector].Warnings
	for i, url := range m.urls() {
		st.Tasks = append(st.Tasks, status.TaskStatus{ID: i, InstanceStatus: status.InstanceStatus{State: "RUNNING", WorkerID: workerID(url)}})
		if url == m.url {
			st.Tasks[i].TaskReport = m.Reports(name)[name][i]
		}
	}
	return st, m.err
}

func (g *group) urls() (urls []string) {
	for _, m := range g.members {
		urls = append(urls, m.url)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.calls++
	if g.stopped != "" {
		urls = append(urls, g.stopped)
	}
	return urls
}

func (m *member) TaskStatus(name string, task int) (status.TaskStatus, error) {
	st, err := m.Status(name)
	return st.Tasks[task], err
}

// Reports has the metric n of the task on this member, for two connectors.
func (m *member) Reports(name string) map[string]map[int]status.TaskReport {
	out := map[string]map[int]status.TaskReport{}
	for k, c := range m.Names() {
		for i, other := range m.members {
			if other == m && (name == "" || name == c) {
				out[c] = map[int]status.TaskReport{i: {Metrics: map[string]float64{"n": float64(i + 10*k)}, Warnings: []connect.Warning{{Kind: "k"}}}}
				out[c][status.OfConnector] = status.TaskReport{Warnings: []connect.Warning{{Kind: "own"}}}
			}
		}
	}
	return out
}

// get decodes the response to a successful request.
func get[T any](t *testing.T, url string) (out T) {
	t.Helper()
	resp, body := request(t, "GET", url, "")
	if resp.StatusCode != 200 {
		t.Fatalf("%s returns %d %s", url, resp.StatusCode, body)
	}
	testkit.Must(t, json.Unmarshal([]byte(body), &out))
	return out
}

// Every worker returns the metrics and warnings of all tasks. Those of a worker that does not answer are replaced with a
// warning.
func TestStatusOfTasksElsewhere(t *testing.T) {
	g, m := startGroup(t, 3)
	g.stopped = stoppedWorker
	describe := func(tasks []status.TaskStatus) (out string) {
		for _, task := range tasks {
			out += fmt.Sprint(task.ID, task.Metrics["n"], task.Warnings[0].Kind, " ")
		}
		return out
	}
	for i := range m {
		if got := describe(get[status.Status](t, m[i].url+"/connectors/b/status").Tasks); got != "0 10k 1 11k 2 12k 3 0worker_unreachable " {
			t.Errorf("worker %d returns the status %s", i, got)
		}
		if got := describe([]status.TaskStatus{get[status.TaskStatus](t, m[i].url+"/connectors/b/tasks/1/status")}); got != "1 11k " {
			t.Errorf("worker %d returns the task %s", i, got)
		}
		all := get[map[string]expandedConnector](t, m[i].url+"/connectors?expand=status&expand=info")
		if got := describe(all["a"].Status.Tasks) + describe(all["b"].Status.Tasks); len(all) != 2 || all["b"].Info.Name != "b" ||
			got != "0 0k 1 1k 2 2k 3 0worker_unreachable 0 10k 1 11k 2 12k 3 0worker_unreachable " {
			t.Errorf("worker %d returns the list %s", i, got)
		}
		for _, st := range []status.Status{get[status.Status](t, m[i].url+"/connectors/b/status"), *all["b"].Status} {
			if len(st.Connector.Warnings) != len(m) {
				t.Errorf("worker %d returns the warnings %v about the connector, want one of each worker", i, st.Connector.Warnings)
			}
		}
	}
}

// TestInternalRequestsAreSigned checks that users cannot send the requests of workers.
func TestInternalRequestsAreSigned(t *testing.T) {
	_, m := startGroup(t, 1)
	if resp, body := request(t, "GET", m[0].url+"/connectd/internal/reports", ""); resp.StatusCode != 400 || !strings.Contains(body, "missing required signature") {
		t.Errorf("returns %d %s", resp.StatusCode, body)
	}
	m[0].keys = nil
	if resp, body := request(t, "GET", m[0].url+"/connectd/internal/reports", "", "X-Connect-Authorization", "x", "X-Connect-Request-Signature-Algorithm", "HmacSHA256"); resp.StatusCode != 503 {
		t.Errorf("without a key, it returns %d %s", resp.StatusCode, body)
	}
}

func TestMergeOverviews(t *testing.T) {
	n := func(v int64) *int64 { return &v }
	g, m := startGroup(t, 2)
	g.stopped = stoppedWorker
	own := status.Overview{Next: 100, Connectors: []status.Summary{
		{Name: "a", Read: 1, Lag: n(5), Samples: [][3]int64{{1}, {2}, {3}}}, {Name: "b", Error: "old", ErrorTime: 1, Warnings: []string{"y"}},
	}}
	others := map[string]status.Overview{
		workerID(m[1].url): {Next: 99, Connectors: []status.Summary{ // has not taken sample 99 yet
			{Name: "a", Read: 10, Written: 7, Lag: n(9), LagBytes: n(1), Samples: [][3]int64{{10, 1}, {20}, {30}, {40}}},
			{Name: "b", Error: "new", ErrorTime: 2, Warnings: []string{"x"}, Samples: [][3]int64{{1}}}, {Name: "deleted"},
		}},
		"with a wrong clock": {Next: 5, Connectors: []status.Summary{{Name: "b", Samples: [][3]int64{{5}, {6}}}}},
	}
	mergeOverviews(partsOf(m[0]), &own, others, []string{"x", "y"})
	want := status.Overview{Next: 99, Connectors: []status.Summary{
		{Name: "a", Read: 11, Written: 7, Lag: n(9), LagBytes: n(1), Samples: [][3]int64{{10, 1}, {20}, {31}, {42}}},
		{Name: "b", Error: "new", ErrorTime: 2, Warnings: []string{"x", "y"}, Samples: [][3]int64{{5}, {7}}},
	}}
	if !reflect.DeepEqual(own, want) {
		t.Errorf("the overview is\n%+v, want\n%+v", own, want)
	}
	mergeOverviews(partsOf(m[0]), &own, map[string]status.Overview{}, m[0].Peers())
	if got := strings.Join(own.Connectors[0].Warnings, " "); strings.Count(got, "does not answer") != 2 {
		t.Errorf("without other answers, the warnings are %s", got)
	}
}
