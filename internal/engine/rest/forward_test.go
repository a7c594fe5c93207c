// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/worker/admin"
	"github.com/connectd/connectd/internal/engine/worker/catalog"
	"github.com/connectd/connectd/internal/testkit"
)

// group is what the members of a test's group agree on.
type group struct {
	mu            sync.Mutex
	leader, owner string // URLs; "" while there is none
	changed       chan struct{}
	calls         int // of Leader
	members       []*member
	stopped       string // URL of a further worker that has just stopped
}

func (g *group) elect(leader, owner string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.leader, g.owner = leader, owner
	if g.changed != nil {
		close(g.changed)
	}
	g.changed = make(chan struct{})
}

func (g *group) asks() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.calls
}

// wait returns the result of get once it is not empty.
func (g *group) wait(ctx context.Context, get func() string) (string, error) {
	for {
		g.mu.Lock()
		url, changed := get(), g.changed
		g.mu.Unlock()
		if url != "" {
			return url, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
}

// member is one worker of a group. Its connectors have three tasks.
type member struct {
	herder
	*group
	url    string
	server *Server
	synced int
	// believes is the leader according to this worker, if it differs from that of the group.
	believes string
}

func (m *member) Leader(ctx context.Context) (string, error) {
	return m.other(m.wait(ctx, func() string {
		m.calls++
		return cmp.Or(m.believes, m.leader)
	}))
}

func (m *member) Owner(ctx context.Context, _ string, task int) (string, error) {
	if task > 1 {
		return "", errors.New("there is no such task")
	}
	return m.other(m.wait(ctx, func() string { return m.owner }))
}

func (m *member) URL() string { return m.url }

func (m *member) other(url string, err error) (string, error) {
	if url == m.url {
		return "", err
	}
	return url, err
}

func (m *member) Info(name string) (admin.Info, error) {
	return admin.Info{Name: name, Tasks: []admin.TaskID{{Task: 0}, {Task: 1}, {Task: 2}}}, nil
}

func (m *member) Sync(context.Context) error {
	m.synced++
	return nil
}

// startGroup starts the workers of a group, without a leader.
func startGroup(t *testing.T, n int) (*group, []*member) {
	t.Helper()
	g := &group{}
	g.elect("", "")
	for range n {
		m := &member{group: g, server: server(nil)}
		m.url, m.keys = serve(t, m.server), [][]byte{[]byte("k")}
		g.members = append(g.members, m)
	}
	for _, m := range g.members {
		m.server.SetHerder(partsOf(m))
	}
	return g, g.members
}

// request sends a request over the network, and returns the status and the body.
func request(t *testing.T, method, url, body string, header ...string) (*http.Response, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(testkit.Deadline(t), method, url, strings.NewReader(body))
	testkit.Must(t, err)
	if body != "" {
		req.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	resp, err := http.DefaultClient.Do(req)
	testkit.Must(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	testkit.Must(t, err)
	return resp, string(text)
}

// TestForwarding sends requests to a worker that is neither the leader nor the owner of the tasks.
func TestForwarding(t *testing.T) {
	g, m := startGroup(t, 3)
	g.elect(m[1].url, m[2].url)
	for _, c := range []struct {
		method, path, body string
		by                 int
		asked              string
		status             int
	}{
		{"POST", "/connectors", `{"name":"a/b","config":{}}`, 1, `create "a/b" `, 201},
		{"PUT", "/connectors/a%2Fb/config", `{"x":"y"}`, 1, "put a/b", 200},
		{"PATCH", "/connectors/a/config", `{"x":null}`, 1, `patch a {"x":null}`, 200},
		{"DELETE", "/connectors/a", "", 1, "delete a", 204},
		{"PUT", "/connectors/a/pause", "", 1, "target a PAUSED", 202},
		{"POST", "/connectors/a/restart?includeTasks=true&onlyFailed=true", "", 1, "restart a true true", 202},
		{"PATCH", "/connectors/a/offsets?state=keep", `{"offsets":[{"partition":{},"offset":null}]}`, 1, `alter a {} nullkeep`, 200},
		{"POST", "/connectors/a/tasks/1/restart", "", 2, "restart a-1", 204},
		{"POST", "/connectors/a/tasks/7/restart", "", 1, "restart a-7", 204}, // the leader knows whether it exists
	} {
		resp, body := request(t, c.method, m[0].url+c.path, c.body)
		if got := strings.Join(m[c.by].asked, "; "); got != c.asked || resp.StatusCode != c.status || len(m[0].asked) > 0 {
			t.Errorf("%s %s asked worker %d for %q, and returned %d %s", c.method, c.path, c.by, got, resp.StatusCode, body)
		}
		if location := resp.Header.Get("Location"); c.status == 201 && location != m[0].url+"/connectors/a%2Fb" {
			t.Errorf("the location is %q", location)
		}
		m[c.by].asked = nil
	}
	if m[0].synced != 9 {
		t.Errorf("the worker reads the changes after %d requests", m[0].synced)
	}
}

// Errors have the status and body of the worker that handles the request, also for headers with conditions.
func TestForwardedErrors(t *testing.T) {
	g, m := startGroup(t, 2)
	g.elect(m[1].url, m[1].url)
	m[1].err = &problem.Error{Status: 412, Message: "changed"}
	if resp, body := request(t, "PUT", m[0].url+"/connectors/a/config", "{}", "If-Match", `"7"`); resp.StatusCode != 412 || body != `{"error_code":412,"message":"changed"}`+"\n" {
		t.Errorf("returned %d %s", resp.StatusCode, body)
	}
	if resp, body := request(t, "PUT", m[0].url+"/connectors/a/config", `{"x":"`+strings.Repeat("x", maxBody)+`"}`); resp.StatusCode != 413 {
		t.Errorf("a large request returned %d %s", resp.StatusCode, body)
	}
}

// TestForwardingWaitsForTheGroup sends a request while there is no leader, and then elects one that has stopped.
func TestForwardingWaitsForTheGroup(t *testing.T) {
	g, m := startGroup(t, 2)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	stopped := "http://" + l.Addr().String()
	testkit.Must(t, l.Close())
	answers := make(chan string)
	go func() {
		resp, body := request(t, "POST", m[0].url+"/connectors", `{"name":"a","config":{}}`)
		answers <- fmt.Sprint(resp.StatusCode, " ", body)
	}()
	g.elect(stopped, "")
	asked := g.asks()
	testkit.Eventually(t, "the request is repeated", func() bool { return g.asks() > asked+1 })
	g.elect(m[1].url, "")
	if got := <-answers; !strings.HasPrefix(got, "201 ") || len(m[1].asked) != 1 {
		t.Errorf("returned %s; asked for %q", got, m[1].asked)
	}
}

// TestForwardingInCircles sends a request to workers that disagree about the leader until they have read the new assignment.
func TestForwardingInCircles(t *testing.T) {
	g, m := startGroup(t, 3)
	for i := range m {
		m[i].believes = m[(i+1)%3].url
	}
	answers := make(chan string)
	go func() {
		resp, body := request(t, "POST", m[0].url+"/connectors", `{"name":"a","config":{}}`)
		answers <- fmt.Sprint(resp.StatusCode, " ", body)
	}()
	testkit.Eventually(t, "the request is repeated", func() bool { return g.asks() > 6 })
	g.mu.Lock()
	for i := range m {
		m[i].believes = ""
	}
	g.mu.Unlock()
	g.elect(m[2].url, "")
	if got := <-answers; !strings.HasPrefix(got, "201 ") || len(m[2].asked) != 1 || len(m[0].asked)+len(m[1].asked) > 0 {
		t.Errorf("returned %s; asked for %q, %q and %q", got, m[0].asked, m[1].asked, m[2].asked)
	}
	m[0].believes = m[1].url
	resp, body := request(t, "POST", m[0].url+"/connectors?forward=false", `{"name":"a","config":{}}`)
	if resp.StatusCode != 409 || resp.Header.Get(unhandledHeader) == "" || !strings.Contains(body, catalog.ErrNotLeader.Error()) {
		t.Errorf("after two hops, it returned %d %s", resp.StatusCode, body)
	}
}

// TestBrokenConnections lets the leader stop while it handles a request. Only requests that can be repeated are.
func TestBrokenConnections(t *testing.T) {
	g, m := startGroup(t, 2)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	defer l.Close()
	received := make(chan string)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			first, _ := bufio.NewReader(c).ReadString(' ')
			received <- first
			_ = c.Close()
		}
	}()
	for _, c := range []struct{ method, path, match, want string }{
		{"POST", "/connectors", "", "may or may not have handled"}, {"PUT", "/connectors/a/config", `"7"`, "may or may not have handled"},
		{"PUT", "/connectors/a/config", "", `"name":"a"`},
	} {
		g.elect("http://"+l.Addr().String(), "")
		answers := make(chan string)
		go func() {
			header := []string{}
			if c.match != "" {
				header = append(header, "If-Match", c.match)
			}
			_, body := request(t, c.method, m[0].url+c.path, `{"name":"a"}`, header...)
			answers <- body
		}()
		if got := <-received; got != c.method+" " {
			t.Errorf("the leader received %q", got)
		}
		if strings.HasPrefix(c.want, `"`) {
			<-received // repeated
			g.elect(m[1].url, "")
		}
		for body := ""; body == ""; {
			select {
			case body = <-answers:
				if !strings.Contains(body, c.want) {
					t.Errorf("%s %s with If-Match %q returned %s", c.method, c.path, c.match, body)
				}
			case <-received:
			}
		}
	}
}

// TestSuspendedLeader sends a request to a leader that never answers, until the group has another one.
func TestSuspendedLeader(t *testing.T) {
	g, m := startGroup(t, 2)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	defer l.Close()
	for method, want := range map[string]string{"PUT": `"name":"a"`, "PATCH": "it has left the group before it answered. The worker at"} {
		g.elect("http://"+l.Addr().String(), "")
		answers := make(chan string)
		go func() {
			_, body := request(t, method, m[0].url+"/connectors/a/config", "{}")
			answers <- body
		}()
		c, err := l.Accept()
		testkit.Must(t, err)
		_, err = bufio.NewReader(c).ReadString('\n')
		testkit.Must(t, err)
		g.elect(m[1].url, "")
		if body := <-answers; !strings.Contains(body, want) {
			t.Errorf("%s returns %s, want %s", method, body, want)
		}
		testkit.Must(t, c.Close())
	}
}
