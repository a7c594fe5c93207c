// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/trace"
	"github.com/connectd/connectd/internal/engine/worker/live"
	"github.com/connectd/connectd/internal/engine/worker/status"
	"github.com/connectd/connectd/internal/logging"
	"github.com/connectd/connectd/internal/testkit"
)

// index is the number of the member, and of the task that it runs.
func (m *member) index() int { return slices.Index(m.members, m) }

func (m *member) Activity(string) status.StageActivity {
	return status.StageActivity{Puts: 1, Transforms: map[string]status.TransformActivity{"t": {Records: int64(m.index())}}}
}

func (m *member) Pipeline(name string) (status.Pipeline, error) {
	return status.Pipeline{From: name, Activity: m.Activity(name)}, m.err
}

func TestActivityOfAllWorkers(t *testing.T) {
	g, m := startGroup(t, 3)
	g.stopped = stoppedWorker
	a := get[status.Pipeline](t, m[1].url+"/connectd/v1/connectors/a/pipeline").Activity
	if got := fmt.Sprint(a.Puts, a.Transforms["t"].Records, a.Missing); got != "3 3 [127.0.0.1:1]" {
		t.Errorf("the activity is %s", got)
	}
}

// Signals reach the tasks of other workers, and errors come back.
func TestSignalsToOtherWorkers(t *testing.T) {
	g, m := startGroup(t, 3)
	const signal = `{"id":"1","type":"execute-snapshot","data":{"a":"b"}}`
	if resp, body := request(t, "POST", m[0].url+"/connectors/a%2Fb/signals", signal); resp.StatusCode != 202 {
		t.Errorf("the signal returns %d %s", resp.StatusCode, body)
	}
	for i := range m {
		if got := strings.Join(m[i].asked, "; "); got != `signal a/b "1" "execute-snapshot" {"a":"b"}` {
			t.Errorf("worker %d receives %s", i, got)
		}
	}
	m[2].err = &problem.Error{Status: 400, Message: "rejected"}
	if resp, body := request(t, "POST", m[0].url+"/connectors/a/signals", signal); resp.StatusCode != 400 || !strings.Contains(body, "rejected") {
		t.Errorf("a rejected signal returns %d %s", resp.StatusCode, body)
	}
	// A worker that runs no task sends it to one that has stopped, until another one has taken over.
	m[2].err = nil
	g.members, g.stopped = nil, stoppedWorker
	answers := make(chan int)
	go func() {
		resp, _ := request(t, "POST", m[0].url+"/connectors/c/signals", signal)
		answers <- resp.StatusCode
	}()
	testkit.Eventually(t, "the signal is sent again", func() bool { return g.asks() > 2 })
	g.mu.Lock()
	g.stopped = m[1].url
	g.mu.Unlock()
	if status := <-answers; status != 202 || !strings.HasPrefix(m[1].asked[len(m[1].asked)-1], "signal c") {
		t.Errorf("after the task has moved, the signal returns %d", status)
	}
}

// Tap returns two traces of the task on this member, and waits until the tap ends.
func (m *member) Tap(ctx context.Context, _ string, q live.TapQuery, opened func(), fn func(trace.Trace) bool) error {
	if m.err != nil {
		return m.err
	}
	opened()
	for range 2 {
		if !fn(trace.Trace{Task: m.index(), Time: int64(q.Rate), Steps: []trace.Step{}}) {
			return nil
		}
	}
	<-ctx.Done()
	return nil
}

func TestTapOfAllWorkers(t *testing.T) {
	_, m := startGroup(t, 3)
	path := m[1].url + "/connectd/v1/connectors/a/tap?rate=10&limit="
	resp, body := request(t, "GET", path+"6", "")
	for i := range m {
		if strings.Count(body, fmt.Sprintf(`{"task":%d,"time":4,`, i)) != 2 {
			t.Errorf("returned %d, without two records of task %d: %s", resp.StatusCode, i, body)
		}
	}
	if _, body := request(t, "GET", path+"1", ""); strings.Count(body, "\n") != 1 {
		t.Errorf("with a limit of 1, it returned %s", body)
	}
	m[2].err = &problem.Error{Status: 429, Message: "too many taps"}
	if resp, body := request(t, "GET", path+"6", ""); resp.StatusCode != 429 || !strings.Contains(body, "too many taps") {
		t.Errorf("if another worker refuses the tap, it returned %d %s", resp.StatusCode, body)
	}
}

// StateHere has the partitions i and i+3 of member i, unless it has an error.
func (m *member) StateHere(string) (live.StateHere, error) {
	if m.err != nil {
		return live.StateHere{}, nil
	}
	i := m.index()
	parts := []live.PartitionState{{Partition: int32(i), Task: i}, {Partition: int32(i + 3), Task: i}}
	return live.StateHere{Tasks: []int{i}, Stores: []live.StateStore{{Step: "sum", Partitions: parts}}}, nil
}

// ReadStateHere returns three entries in each partition. A key is in the partition of its number only.
func (m *member) ReadStateHere(_ context.Context, _ string, q live.StateQuery, fn func(live.StateEntry) bool) error {
	if q.Step == "broken" && m.index() == 1 {
		return &problem.Error{Status: 500, Message: "the disk is broken"}
	}
	for _, p := range []int32{int32(m.index()), int32(m.index() + 3)} {
		for i := range byte(3) {
			if q.After != nil && (p < q.After.Partition || p == q.After.Partition && i <= q.After.Position[0]) || q.Key != nil && *q.Key != fmt.Sprint(p) {
				continue
			}
			if !fn(live.StateEntry{Cursor: live.StateCursor{Partition: p, Position: []byte{i}}, Only: q.Key != nil, JSON: fmt.Appendf(nil, "[%d,%d]", p, i)}) || q.Key != nil {
				return nil
			}
		}
	}
	return nil
}

func TestStateOfAllWorkers(t *testing.T) {
	_, m := startGroup(t, 3)
	path := m[2].url + "/connectors/a/state"
	var all, pages []string
	for p := range 6 {
		for i := range 3 {
			all = append(all, fmt.Sprintf("[%d,%d]", p, i))
		}
	}
	if _, body := request(t, "GET", path+"/sum?format=ndjson", ""); strings.TrimSpace(body) != strings.Join(all, "\n") {
		t.Errorf("the export is %s", body)
	}
	for after := ""; ; {
		page := get[entriesPage](t, path+"/sum?limit=5"+after)
		for _, e := range page.Entries {
			pages = append(pages, string(e))
		}
		if after = "&after=" + page.Next; page.Next == "" {
			break
		}
	}
	if !slices.Equal(pages, all) {
		t.Errorf("the pages have %s", pages)
	}
	for path, want := range map[string]string{
		path + "/sum/4": "200 [4,0]\n", path + "/sum/7": "404", path + "/broken": "500", path + "/broken/2": "200 [2,0]", path + "/broken/7": "500",
		path: `200 {"stores":[{"step":"sum","type":"","changelog":"","partitions":[{"partition":0,"task":0,`,
	} {
		if resp, body := request(t, "GET", path, ""); !strings.HasPrefix(fmt.Sprint(resp.StatusCode, " ", body), want) {
			t.Errorf("%s returns %d %s, want %s", path, resp.StatusCode, body, want)
		}
	}
	m[0].err = &problem.Error{Status: 409, Message: "closed"}
	for path, want := range map[string]int{path: 409, path + "/sum": 409, path + "/sum/4": 200, path + "/sum/7": 409} {
		if resp, body := request(t, "GET", path, ""); resp.StatusCode != want {
			t.Errorf("while a task restores its state, %s returns %d %s, want %d", path, resp.StatusCode, body, want)
		}
	}
}

// TestLoggersOfAllWorkers changes a level on this worker only, and then on all.
func TestLoggersOfAllWorkers(t *testing.T) {
	g, m := startGroup(t, 2)
	level := func(i int) string { return get[logging.LoggerLevel](t, m[i].url+"/admin/loggers/root").Level }
	set := func(query, to string) (int, string) {
		resp, body := request(t, "PUT", m[0].url+"/admin/loggers/root"+query, `{"level":"`+to+`"}`)
		return resp.StatusCode, body
	}
	if status, body := set("", "WARN"); status != 200 || level(0) != "WARN" || level(1) != "INFO" {
		t.Errorf("on one worker, the levels are %s and %s: %d %s", level(0), level(1), status, body)
	}
	if status, body := set("?scope=cluster", "DEBUG"); status != 204 || level(0) != "DEBUG" || level(1) != "DEBUG" {
		t.Errorf("on all workers, the levels are %s and %s: %d %s", level(0), level(1), status, body)
	}
	g.stopped = stoppedWorker
	if status, body := set("?scope=cluster", "INFO"); status != 500 || level(1) != "INFO" || !strings.Contains(body, "not on all workers: worker 127.0.0.1:1 does not answer") {
		t.Errorf("without a worker, it returns %d %s, and the level is %s", status, body, level(1))
	}
}

// A worker that never answers delays one response, and not those after it.
func TestUnreachableWorkerIsNotAskedAgain(t *testing.T) {
	g, m := startGroup(t, 1)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	defer l.Close()
	g.stopped = "http://" + l.Addr().String()
	for i := range 3 {
		st := get[status.Status](t, m[0].url+"/connectors/a/status")
		if w := st.Tasks[1].Warnings; len(w) != 1 || w[0].Kind != "worker_unreachable" {
			t.Errorf("response %d has the warnings %+v", i, w)
		}
		if i == 0 { // the second request would be in the backlog of the listener
			c, err := l.Accept()
			testkit.Must(t, err)
			defer c.Close()
			testkit.Must(t, l.Close())
			if m[0].server.peers.ready(g.stopped) {
				t.Error("the worker would be asked again")
			}
		}
	}
	m[0].server.peers.late[g.stopped] = time.Now()
	if !m[0].server.peers.ready(g.stopped) || m[0].server.peers.ready(g.stopped) {
		t.Error("after the pause, the worker is not asked once")
	}
}
