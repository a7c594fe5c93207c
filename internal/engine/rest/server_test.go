// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/validate"
	"github.com/connectd/connectd/internal/engine/worker/admin"
	"github.com/connectd/connectd/internal/engine/worker/status"
	"github.com/connectd/connectd/internal/engine/worker/topicadmin"
	connectjson "github.com/connectd/connectd/internal/format/json"
	"github.com/connectd/connectd/internal/logging"
	"github.com/connectd/connectd/internal/testkit"
)

// whole is a fake of all parts of a Herder.
type whole interface {
	Worker
	Catalog
	Connectors
	Statuses
	Offsets
	Resources
	Topics
	Replays
	Tasks
}

func partsOf(w whole) *Herder { return &Herder{w, w, w, w, w, w, w, w, w} }

// herder is a whole that records its calls. Unexpected operations panic, since the embedded interface is nil.
type herder struct {
	whole
	asked  []string
	config map[string]string
	err    error
	keys   [][]byte // session keys
	// classes are the connector classes of the connectors.
	classes map[string]string
}

func (*herder) OwnTopics(func(string) bool) topicadmin.OwnTopics { return topicadmin.OwnTopics{} }

func (h *herder) ask(format string, args ...any) {
	h.asked = append(h.asked, fmt.Sprintf(format, args...))
}

func (h *herder) HasLeft(string) bool { return false }

func (h *herder) Health() error { return h.err }

// Leader and Owner return this worker, as in a group with one member.
func (h *herder) Leader(context.Context) (string, error) { return "", nil }

func (h *herder) Owner(context.Context, string, int) (string, error) { return "", nil }

func (h *herder) Peers() []string { return nil }

func (h *herder) URL() string { return "http://localhost:8083/" }

func (h *herder) SigningKey() []byte { return h.keys[0] }

func (h *herder) VerificationKeys() [][]byte { return h.keys }

func (h *herder) Names() []string { return []string{"a", "b"} }

func (h *herder) Info(name string) (admin.Info, error) {
	h.ask("info %s", name)
	return admin.Info{Name: name, Config: h.settings(name), Tasks: []admin.TaskID{}, Type: "source"}, h.err
}

func (h *herder) Revision(string) admin.Revision {
	return admin.Revision{Config: int64(len(h.asked))}
}

func (h *herder) settings(name string) map[string]string {
	out := map[string]string{"name": name}
	if class := h.classes[name]; class != "" {
		out["connector.class"] = class
	}
	return out
}

func (h *herder) Status(name string) (status.Status, error) {
	return status.Status{Name: name}, h.err
}

func (h *herder) Create(_ context.Context, name string, config map[string]string, target topics.Target, initial ...connect.Position) (admin.Info, error) {
	at := ""
	for _, p := range initial {
		at += fmt.Sprintf(" %s at %s", asJSON(p.Partition), asJSON(p.Offset))
	}
	h.ask("create %q %s%s", name, target, at)
	h.config = config
	return admin.Info{Name: name}, h.err
}

func (h *herder) Put(_ context.Context, name string, config map[string]string, _ ...admin.Condition) (admin.Info, bool, error) {
	h.ask("put %s", name)
	h.config = config
	return admin.Info{Name: name}, false, h.err
}

func (h *herder) Patch(_ context.Context, name string, patch map[string]*string, _ ...admin.Condition) (admin.Info, error) {
	text, _ := json.Marshal(patch)
	h.ask("patch %s %s", name, text)
	return admin.Info{Name: name}, h.err
}

func (h *herder) Delete(_ context.Context, name string, _ ...admin.Condition) error {
	h.ask("delete %s", name)
	return h.err
}

func (h *herder) SetTarget(_ context.Context, name string, target topics.Target) error {
	h.ask("target %s %s", name, target)
	return h.err
}

func (h *herder) Restart(_ context.Context, r topics.Restart) (status.Status, error) {
	h.ask("restart %s %t %t", r.Connector, r.IncludeTasks, r.OnlyFailed)
	return status.Status{Name: r.Connector}, h.err
}

func (h *herder) RestartTask(_ context.Context, name string, task int) error {
	h.ask("restart %s-%d", name, task)
	return h.err
}

func (h *herder) AlterPositions(_ context.Context, name string, ps []connect.Position, state string) (string, error) {
	for _, p := range ps {
		h.ask("alter %s %s %s%s", name, connectjson.Append(nil, p.Partition), connectjson.Append(nil, p.Offset), state)
	}
	return "done", h.err
}

func (h *herder) ResetState(_ context.Context, name, step string) (string, error) {
	h.ask("reset state %s%s", name, step)
	return "done", h.err
}

func (h *herder) Signal(_ context.Context, name string, s connect.Signal) error {
	h.ask("signal %s %q %q %s", name, s.ID, s.Type, s.Data)
	return h.err
}

func server(h whole) *Server {
	s := New(Options{Version: "1", Commit: "2", ClusterID: "3", Plugins: &connect.Plugins{}, Levels: &logging.Levels{},
		Metrics: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "metric 1\n") })})
	if h != nil {
		s.SetHerder(partsOf(h))
	}
	return s
}

// ask sends a request to the server without a network connection.
func ask(s *Server, method, path, body string, header ...string) *httptest.ResponseRecorder {
	return endpoint{s: s}.ask(method, path, body, header...)
}

func (f endpoint) ask(method, path, body string, header ...string) *httptest.ResponseRecorder {
	var in io.Reader
	if body != "" {
		in = strings.NewReader(body)
	}
	r := httptest.NewRequest(method, path, in)
	r.Host = "localhost:8083"
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i < len(header); i += 2 {
		if r.Header.Set(header[i], header[i+1]); header[i] == "Host" {
			r.Host = header[i+1]
		}
	}
	w := httptest.NewRecorder()
	f.ServeHTTP(w, r)
	return w
}

func TestOperations(t *testing.T) {
	cases := []struct {
		method, path, body string
		asked              string
		status             int
	}{
		{"POST", "/connectors", `{"name":" a ","config":{"n":1,"b":true,"s":"x"}}`, `create "a" `, 201},
		{"POST", "/connectors/", `{"name":"a","config":{}}`, `create "a" `, 201},
		{"POST", "/connectors", `{"name":"a","config":{},"initial_state":"stopped"}`, `create "a" STOPPED`, 201},
		{"POST", "/connectors", `{"name":"a","config":{},"initial_offsets":[{"partition":{"f":"x"},"offset":{"n":1}}]}`, `create "a"  {"f":"x"} at {"n":1}`, 201},
		{"POST", "/connectors", `{"name":"a","config":{},"initial_offsets":null}`, `create "a" `, 201},
		{"POST", "/connectors", `{"name":"a","config":{},"initial_state":"RUNNING"}`, `create "a" STARTED`, 201},
		{"GET", "/connectors/a%2Fb%20c", "", "info a/b c", 200},
		{"GET", "/connectors/a/", "", "info a", 200},
		{"GET", "/connectors/a%2F", "", "info a/", 200},
		{"PUT", "/connectors/a/config", `{"x":"y"}`, "put a", 200},
		{"PATCH", "/connectors/a/config", `{"x":null,"y":2}`, `patch a {"x":null,"y":"2"}`, 200},
		{"PATCH", "/connectors/a/config", `{"transforms":[{"type":"Hold","for":"1m"}]}`, `patch a {"transforms":"hold","transforms.":null,"transforms.hold.for":"1m","transforms.hold.type":"Hold"}`, 200},
		{"DELETE", "/connectors/a", "", "delete a", 204},
		{"PUT", "/connectors/a/pause", "", "target a PAUSED", 202},
		{"PUT", "/connectors/a/resume", "", "target a STARTED", 202},
		{"PUT", "/connectors/a/stop", "", "target a STOPPED", 204},
		{"POST", "/connectors/a/restart", "", "restart a false false", 204},
		{"POST", "/connectors/a/restart?includeTasks=true", "", "restart a true false", 202},
		{"POST", "/connectors/a/restart?onlyFailed=TRUE&includeTasks=no", "", "restart a false true", 202},
		{"POST", "/connectors/a/tasks/3/restart", "", "info a; restart a-3", 204},
		{"PATCH", "/connectors/a/offsets", `{"offsets":[{"partition":{"b":1,"a":"x"},"offset":{"p":12345678901234567890}}]}`, `alter a {"b":1,"a":"x"} {"p":12345678901234567890}`, 200},
		{"PATCH", "/connectors/a/offsets?state=keep", `{"offsets":[{"partition":{},"offset":null}]}`, `alter a {} nullkeep`, 200},
		{"DELETE", "/connectors/a/state", ``, `reset state a`, 200},
	}
	for _, c := range cases {
		t.Run(c.method+" "+c.path, func(t *testing.T) {
			h := &herder{}
			w := ask(server(h), c.method, c.path, c.body)
			if got := strings.Join(h.asked, "; "); got != c.asked || w.Code != c.status {
				t.Errorf("asked %q and answered %d %s; want %q and %d", got, w.Code, w.Body, c.asked, c.status)
			}
			if (c.status == 202 || c.status == 204) && c.method != "POST" && w.Body.Len() != 0 {
				t.Errorf("the body is %q", w.Body)
			}
		})
	}
}

// conditional is a herder with version 7 of the connector a.
type conditional struct{ herder }

func (c *conditional) Info(name string) (admin.Info, error) {
	return admin.Info{Name: name, Version: 7, Config: map[string]string{}}, nil
}

func (c *conditional) Put(_ context.Context, name string, _ map[string]string, conditions ...admin.Condition) (admin.Info, bool, error) {
	for _, holds := range conditions {
		if !holds(7, name == "a") {
			return admin.Info{}, false, &problem.Error{Status: 412, Message: "changed"}
		}
	}
	return admin.Info{Name: name, Version: 8}, false, nil
}

func TestEntityTags(t *testing.T) {
	s := server(&conditional{})
	if w := ask(s, "GET", "/connectors/a/config", ""); w.Code != 200 || w.Header().Get("ETag") != `"7"` || w.Body.String() != "{}\n" {
		t.Errorf("the configuration is %d %s with %v", w.Code, w.Body, w.Header())
	}
	for match, want := range map[string]int{`"7"`: 200, `"6", "7"`: 200, "*": 200, `"8"`: 412, `W/"7"`: 412, "7": 412} {
		w := ask(s, "PUT", "/connectors/a/config", "{}", "If-Match", match)
		if w.Code != want || want == 200 && w.Header().Get("ETag") != `"8"` {
			t.Errorf("If-Match: %s returned %d with %v, want %d", match, w.Code, w.Header(), want)
		}
	}
	if w := ask(s, "PUT", "/connectors/b/config", "{}", "If-Match", "*"); w.Code != 412 {
		t.Errorf("a missing connector returned %d", w.Code)
	}
	for path, want := range map[string]int{"/connectors/a/config": 412, "/connectors/b/config": 200} {
		if w := ask(s, "PUT", path, "{}", "If-None-Match", "*"); w.Code != want {
			t.Errorf("PUT %s of a new connector returned %d, want %d", path, w.Code, want)
		}
	}
	if w := ask(s, "PUT", "/connectors/b/config", "{}"); w.Code != 200 {
		t.Errorf("without the header, the status is %d", w.Code)
	}
}

func TestConfigValuesAreConvertedToStrings(t *testing.T) {
	h := &herder{}
	ask(server(h), "PUT", "/connectors/a/config", `{"int":1,"big":12345678901234567890,"float":1.50,"bool":true,"text":"<é>"}`)
	for k, want := range map[string]string{"int": "1", "big": "12345678901234567890", "float": "1.50", "bool": "true", "text": "<é>"} {
		if h.config[k] != want {
			t.Errorf("%s is %q, want %q", k, h.config[k], want)
		}
	}
}

func TestInvalidBodies(t *testing.T) {
	cases := []struct {
		method, path, body string
		status             int
	}{
		{"POST", "/connectors", "{", 500}, {"POST", "/connectors", "", 500}, {"POST", "/connectors", "null", 500}, {"POST", "/connectors", "[]", 500},
		{"POST", "/connectors", `{"name":[],"config":{}}`, 500}, {"POST", "/connectors", `{"name":"a","config":{"a":[]}}`, 500},
		{"POST", "/connectors", `{"name":"a","config":{},"more":1}`, 500}, {"POST", "/connectors", `{"name":"a","config":{"a":null}}`, 400},
		{"PUT", "/connectors/a/config", `"x"`, 500}, {"PUT", "/connectors/a/config", `{"a":{}}`, 500}, {"PUT", "/connectors/a/config", `{} {}`, 500},
		{"POST", "/connectors", `{"name":"a","config":{}} more`, 500},
		{"PATCH", "/connectors/a/config", `{"a":[]}`, 500}, {"PUT", "/connectors/a/config", `{"transforms":[{"x":1}]}`, 400}, {"PATCH", "/connectors/a/offsets", `[]`, 500}, {"PATCH", "/connectors/a/offsets", `{"offsets":[1]}`, 500},
		{"PUT", "/admin/loggers/root", `{"level":1}`, 500}, {"PUT", "/admin/loggers/root", `{}`, 400}, {"PUT", "/admin/loggers/root", `{"level":"loud"}`, 404},
	}
	for _, c := range cases {
		h := &herder{}
		w := ask(server(h), c.method, c.path, c.body)
		var body errorBody
		if err := json.Unmarshal(w.Body.Bytes(), &body); err != nil || w.Code != c.status || body.Code != c.status || body.Message == "" {
			t.Errorf("%s %s %s returned %d %s", c.method, c.path, c.body, w.Code, w.Body)
		}
		if len(h.asked) != 0 {
			t.Errorf("%s %s %s asks for %v", c.method, c.path, c.body, h.asked)
		}
		if strings.Contains(body.Message, "struct {") {
			t.Errorf("the message names a type of the program: %s", body.Message)
		}
	}
}

func TestRepeatedParametersAreRejected(t *testing.T) {
	const offsets = `{"offsets":[{"partition":{},"offset":null}]}`
	cases := []struct{ method, path, body, name string }{
		{"PATCH", "/connectors/a/offsets?state=keep&state=reset", offsets, "state"},
		{"PATCH", "/connectors/a/offsets?state=keep&state=keep", offsets, "state"},
		{"POST", "/connectors/a/restart?includeTasks=true&onlyFailed=true&includeTasks=false", "", "includeTasks"},
		{"PUT", "/admin/loggers/root?scope=worker&scope=cluster", `{"level":"INFO"}`, "scope"},
		{"GET", "/connector-plugins?connectorsOnly=true&connectorsOnly=false", "", "connectorsOnly"},
		{"GET", "/connectors?expand=status&expand=info", "", ""},
	}
	for _, c := range cases {
		h := &herder{}
		w := ask(server(h), c.method, c.path, c.body)
		if c.name == "" {
			if w.Code != 200 {
				t.Errorf("%s %s returned %d %s", c.method, c.path, w.Code, w.Body)
			}
			continue
		}
		if w.Code != 400 || !strings.Contains(w.Body.String(), `Query parameter \"`+c.name+`\" is given more than once`) || len(h.asked) != 0 {
			t.Errorf("%s %s returned %d %s, and asks for %v", c.method, c.path, w.Code, w.Body, h.asked)
		}
	}
}

func TestErrorResponses(t *testing.T) {
	cases := map[string]struct {
		err    error
		status int
	}{
		"a problem": {&problem.Error{Status: 409, Message: "m"}, 409}, "a wrapped one": {fmt.Errorf("x: %w", &problem.Error{Status: 404, Message: "m"}), 404},
		"anything": {errors.New("m"), 500}, "time": {fmt.Errorf("x: %w", context.DeadlineExceeded), 500},
	}
	for name, c := range cases {
		w := ask(server(&herder{err: c.err}), "GET", "/connectors/a", "")
		if w.Code != c.status || !strings.Contains(w.Body.String(), fmt.Sprintf(`{"error_code":%d,"message":`, c.status)) || w.Header().Get("Content-Type") != "application/json" {
			t.Errorf("%s: %d %s", name, w.Code, w.Body)
		}
	}
}

func TestFrameworkResponses(t *testing.T) {
	cases := []struct {
		method, path string
		header       []string
		status       int
	}{
		{"GET", "/nothing", nil, 404}, {"GET", "/connectors/a/tasks/x/status", nil, 404}, {"DELETE", "/connectors", nil, 405}, {"POST", "/health", nil, 405},
		{"GET", "/connectors", []string{"Accept", "text/html"}, 406}, {"GET", "/connectors", []string{"Accept", "text/html, */*;q=0.1"}, 200},
		{"OPTIONS", "/connectors", nil, 200}, {"HEAD", "/connectors", nil, 200}, {"GET", "/metrics", nil, 200},
	}
	for _, c := range cases {
		if w := ask(server(&herder{}), c.method, c.path, "", c.header...); w.Code != c.status {
			t.Errorf("%s %s %v returned %d %s", c.method, c.path, c.header, w.Code, w.Body)
		}
	}
	if w := ask(server(&herder{}), "PUT", "/connectors/a/config", "{}", "Content-Type", "text/plain"); w.Code != 415 {
		t.Errorf("text/plain returned %d", w.Code)
	}
	if w := ask(server(&herder{}), "PUT", "/connectors/a/config", "{}", "Content-Type", "application/json; charset=utf-8"); w.Code != 200 {
		t.Errorf("JSON with a charset returned %d", w.Code)
	}
}

func TestLargeRequests(t *testing.T) {
	h := &herder{}
	w := ask(server(h), "PUT", "/connectors/a/config", `{"a":"`+strings.Repeat("x", maxBody)+`"}`)
	if w.Code != http.StatusRequestEntityTooLarge || len(h.asked) != 0 {
		t.Errorf("it returned %d and asks for %v", w.Code, h.asked)
	}
}

// TestTooManySettings checks that oversized configurations are rejected before they are validated.
func TestTooManySettings(t *testing.T) {
	var config strings.Builder
	for i := range 2 * validate.MostKeys {
		fmt.Fprintf(&config, `%q:"x",`, "k"+strconv.Itoa(i))
	}
	text := "{" + config.String() + `"connector.class":"x"}`
	for _, c := range []struct{ method, path, body string }{
		{"POST", "/connectors", `{"name":"a","config":` + text + "}"}, {"PUT", "/connectors/a/config", text}, {"PATCH", "/connectors/a/config", text},
		{"PUT", "/connector-plugins/x/config/validate", text},
	} {
		h := &herder{}
		w := ask(server(h), c.method, c.path, c.body)
		if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "limit of 10000 settings") || len(h.asked) != 0 {
			t.Errorf("%s %s returned %d %.200s and asks for %v", c.method, c.path, w.Code, w.Body, h.asked)
		}
	}
}

// A web page must not reach the API on the user's machine, neither by a cross-site request nor by DNS rebinding.
func TestForeignHostsAreRejected(t *testing.T) {
	cases := []struct {
		host, origin string
		allowed      bool
	}{
		{"localhost:8083", "", true}, {"127.0.0.1:8083", "", true}, {"[::1]:8083", "", true}, {"LOCALHOST", "", true}, {"127.0.0.2", "", true},
		{"localhost:8083", "http://localhost:3000", true}, {"localhost:8083", "https://127.0.0.1", true},
		{"evil.example:8083", "", false}, {"localhost.evil.example", "", false}, {"127.0.0.1.evil.example:8083", "", false}, {"", "", false},
		{"localhost:8083", "http://evil.example", false}, {"localhost:8083", "null", false}, {"localhost:8083", "http://localhost.evil.example", false},
		{"localhost:8083", "http://localhost@evil.example", false}, {"192.168.0.7:8083", "", false},
	}
	for _, c := range cases {
		s := server(&herder{})
		header := []string{"Host", c.host}
		if c.origin != "" {
			header = append(header, "Origin", c.origin)
		}
		for _, path := range []string{"/connectors", "/metrics", "/nothing"} {
			w := endpoint{s: s, local: true}.ask("GET", path, "", header...)
			if (w.Code != http.StatusForbidden) != c.allowed {
				t.Errorf("%s with host %q and origin %q returned %d", path, c.host, c.origin, w.Code)
			}
		}
		if w := ask(s, "GET", "/connectors", "", header...); w.Code != 200 {
			t.Errorf("a listener for all refuses host %q and origin %q: %d", c.host, c.origin, w.Code)
		}
	}
}

func TestLoopbackListenerRejectsForeignHosts(t *testing.T) {
	url := serve(t, server(&herder{}))
	req, err := http.NewRequestWithContext(testkit.Deadline(t), "GET", url+"/connectors", nil)
	testkit.Must(t, err)
	req.Host = "evil.example"
	resp, err := http.DefaultClient.Do(req)
	testkit.Must(t, err)
	testkit.Must(t, resp.Body.Close())
	if resp.StatusCode != http.StatusForbidden {
		t.Errorf("a foreign name on loopback returned %d", resp.StatusCode)
	}
}

func FuzzDecode(f *testing.F) {
	for _, body := range []string{`{"name":"a","config":{"a":"b"}}`, `{"offsets":[{"partition":{},"offset":null}]}`, `{"a":null}`, `[`, `{"a":1e999}`, ``} {
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		defer testkit.Bounded(t, testkit.Small)()
		for _, to := range [][2]string{{"POST", "/connectors"}, {"PUT", "/connectors/a/config"}, {"PATCH", "/connectors/a/config"}, {"PATCH", "/connectors/a/offsets"}} {
			w := ask(server(&herder{}), to[0], to[1], body)
			if w.Code >= 300 && w.Code != 400 && w.Code != 500 {
				t.Fatalf("%v %q returned %d", to, body, w.Code)
			}
		}
	})
}
