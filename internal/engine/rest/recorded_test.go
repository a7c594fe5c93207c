// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"bufio"
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/file"
	"github.com/connectd/connectd/internal/broker/brokertest"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/logging"
	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/differences"
	"github.com/connectd/connectd/transforms"
)

var update = flag.Bool("update", false, "write the responses that differ from the recording to testdata/differences.json")

// call is a recorded request to Kafka Connect 4.3.1 with its response.
type call struct {
	N       int
	Request struct {
		Method, Path string
		Headers      map[string]string
		Body         *string
	}
	Status  int
	Headers map[string]string
	Body    string
}

// difference explains why a response differs from that of Kafka Connect. It has either the expected response or
// the parts that are not compared.
type difference struct {
	// Row is the first cell of a row in docs/reference/differences.md. If the difference is only due to the worker of
	// this test, Setup has the reason instead.
	Row    string `json:"difference,omitempty"`
	Setup  string `json:"setup,omitempty"`
	Status int    `json:"status,omitempty"`
	Body   string `json:"body,omitempty"`
	// Except are the paths that are not compared: names of members or list elements, or * for all.
	Except []string `json:"except,omitempty"`
}

const differencesFile = "testdata/differences.json"

func recordedCalls(t *testing.T) []call {
	t.Helper()
	text, err := os.ReadFile("testdata/recorded.jsonl")
	testkit.Must(t, err)
	var out []call
	lines := bufio.NewScanner(bytes.NewReader(text))
	lines.Buffer(nil, 4<<20)
	for lines.Scan() {
		var c call
		testkit.Must(t, json.Unmarshal(lines.Bytes(), &c))
		out = append(out, c)
	}
	return out
}

// running is a server with a worker and a broker.
type running struct {
	url, dir string
	worker   *worker.Herder
	targets  map[string]string // the last requested state of each connector
}

func startLive(t *testing.T, more ...connect.SourcePlugin) running {
	t.Helper()
	addr := brokertest.Start(t)
	settings, errs := kafka.ParseSettings(map[string]string{"bootstrap.servers": addr})
	testkit.Must(t, errs.OrNil())
	cluster, err := kafka.Open(testkit.Deadline(t), settings)
	testkit.Must(t, err)
	t.Cleanup(func() { testkit.Must(t, cluster.Close()) })
	converters := format.Plugins()
	plugins := &connect.Plugins{
		Sources: append(more, file.SourcePlugin()), Sinks: []connect.SinkPlugin{file.SinkPlugin()},
		Predicates: transforms.Predicates(), Converters: converters,
	}
	all := connect.Plugins{Transforms: transforms.Plugins()}
	for _, used := range []string{"Filter", "RegexRouter"} {
		plugins.Transforms = append(plugins.Transforms, *all.Transform(used))
	}
	group := brokertest.Name(t, "workers")
	topic := func(kind string, n int32) topics.Options {
		return topics.Options{Cluster: cluster, Topic: brokertest.Topic(t, kind), Partitions: n, Replication: 1}
	}
	log := slog.New(slog.NewTextHandler(io.Discard, nil))
	dir := t.TempDir()
	o := worker.Options{
		Group: group, ID: "127.0.0.1:18083", Plugins: plugins, Cluster: cluster, Clusters: &kafka.Clusters{},
		Settings: plan.Worker{
			Common: map[string]string{"bootstrap.servers": addr}, FlushInterval: 100 * time.Millisecond, Replication: 1,
			Converters: map[string]string{"key.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter": "org.apache.kafka.connect.json.JsonConverter"},
		},
		Config: topics.ConfigOptions{Options: topic("configs", 1), TransactionalID: "connect-cluster-" + group}, Offsets: topic("offsets", 25), Status: topic("status", 5),
		StateDir: filepath.Join(dir, "state"), Providers: secrets.Providers{}, Tracking: true, TrackingReset: true, GracefulStop: 5 * time.Second, Log: log,
	}
	if len(more) > 0 { // the recordings of Kafka Connect have nothing that comes from metrics
		o.Metrics = metrics.NewRegistry(nil)
	}
	w, err := worker.Start(testkit.Deadline(t), o)
	testkit.Must(t, err)
	t.Cleanup(func() { testkit.Must(t, w.Stop(testkit.Deadline(t))) })
	s := New(Options{Version: "4.3.1", Commit: "26b251a451ce941d", ClusterID: "0LXjmYRZTjW0MjwRKn3Wrw", Plugins: plugins, Levels: &logging.Levels{}, Log: log})
	s.SetHerder(HerderOf(w))
	return running{serve(t, s), dir, w, map[string]string{}}
}

// serve runs a server on a free port until the end of the test.
func serve(t testing.TB, s *Server) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	done := make(chan error, 1)
	go func() { done <- s.Serve(l) }()
	t.Cleanup(func() {
		http.DefaultClient.CloseIdleConnections()
		testkit.Must(t, s.Close(testkit.Deadline(t)))
		testkit.Must(t, <-done)
	})
	return "http://" + l.Addr().String()
}

// paths replaces the placeholders for files in recorded requests.
func (l running) paths() *strings.Replacer {
	return strings.NewReplacer("@FILE", filepath.Join(l.dir, "rest-in.txt"), "@SINK", filepath.Join(l.dir, "rest-out.txt"), "@WORK", l.dir)
}

// hide is the reverse of paths, for responses.
func (l running) hide(s string) string {
	return strings.NewReplacer(filepath.Join(l.dir, "rest-in.txt"), "@FILE", filepath.Join(l.dir, "rest-out.txt"), "@SINK", l.dir, "@WORK",
		strings.TrimPrefix(l.url, "http://"), "127.0.0.1:18083").Replace(s)
}

// do sends a recorded request.
func (l running) do(t *testing.T, c call) (status int, header http.Header, body string) {
	t.Helper()
	var in io.Reader
	if c.Request.Body != nil {
		in = strings.NewReader(l.paths().Replace(*c.Request.Body))
	}
	req, err := http.NewRequestWithContext(testkit.Deadline(t), c.Request.Method, l.url+c.Request.Path, in)
	testkit.Must(t, err)
	for k, v := range c.Request.Headers {
		req.Header.Set(k, v)
	}
	resp, err := http.DefaultClient.Do(req)
	testkit.Must(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	testkit.Must(t, err)
	return resp.StatusCode, resp.Header, l.hide(strings.TrimSuffix(string(text), "\n"))
}

// TestRecordedCalls sends the requests that were recorded with Kafka Connect 4.3.1 in the same order, and compares
// the responses. testdata/differences.json lists the accepted differences.
func TestRecordedCalls(t *testing.T) {
	if brokertest.External() {
		t.Log("on a shared broker, group ids and topics of the recording may already exist")
	}
	l := startLive(t)
	testkit.Must(t, os.WriteFile(filepath.Join(l.dir, "rest-in.txt"), []byte("a\nb\nc\n"), 0o600))
	allowed := map[string]difference{}
	text, err := os.ReadFile(differencesFile)
	testkit.Must(t, err)
	testkit.Must(t, json.Unmarshal(text, &allowed))
	for _, c := range recordedCalls(t) {
		n := fmt.Sprint(c.N)
		d, listed := allowed[n]
		wrong := l.settled(t, c, d)
		l.note(c)
		l.rest(t)
		switch {
		case wrong == "":
		case *update:
			allowed[n] = l.answered(t, c, d)
		default:
			t.Errorf("call %d, %s %s: %s", c.N, c.Request.Method, c.Request.Path, wrong)
		}
		if d.Row != "" {
			differences.Require(t, d.Row)
		}
		if listed && (d.Row == "" && d.Setup == "" || d.Body == "" && d.Status == 0 && len(d.Except) == 0) {
			t.Errorf("the difference in call %d has no reason or no content", c.N)
		}
		if listed && d.Body != "" && d.Status == 0 && same(d.Body, c.Body, nil) {
			t.Errorf("call %d is listed as a difference, but the responses are equal", c.N)
		}
	}
	if *update {
		text, err := json.MarshalIndent(allowed, "", " ")
		testkit.Must(t, err)
		testkit.Must(t, os.WriteFile(differencesFile, append(text, '\n'), 0o644))
	}
}

// answered returns the difference with the current response.
func (l running) answered(t *testing.T, c call, d difference) difference {
	t.Helper()
	status, _, body := l.do(t, c)
	if status != c.Status {
		d.Status = status
	}
	d.Body = body
	return d
}

// rest waits until every connector has its requested state, as it was done for the recording. The tasks of a
// connector must have the same state or be FAILED.
func (l running) rest(t *testing.T) {
	t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for end := testkit.Deadline(t); !l.atRest(t); {
		select {
		case <-tick.C:
		case <-end.Done():
			t.Fatal("the connectors do not reach their requested states")
		}
	}
}

// note records the state that a call requests for a connector.
func (l running) note(c call) {
	name, op, _ := strings.Cut(strings.TrimPrefix(c.Request.Path, "/connectors/"), "/")
	switch op {
	case "pause":
		l.targets[name] = "PAUSED"
	case "resume":
		l.targets[name] = "RUNNING"
	case "stop":
		l.targets[name] = "STOPPED"
	}
	var body struct {
		Name  string
		State string `json:"initial_state"`
	}
	if c.Request.Path == "/connectors" && c.Request.Body != nil && json.Unmarshal([]byte(*c.Request.Body), &body) == nil && body.State != "" && c.Status == http.StatusCreated {
		l.targets[body.Name] = strings.ToUpper(body.State)
	}
}

func (l running) atRest(t *testing.T) bool {
	t.Helper()
	for _, name := range l.worker.Catalog.Names() {
		status, err := l.worker.Statuses.Status(name)
		if err != nil {
			return false
		}
		target := l.targets[name]
		if target == "" {
			target = "RUNNING"
		}
		info, err := l.worker.Connectors.Info(name)
		testkit.Must(t, err)
		if status.Connector.State != target || len(status.Tasks) != len(info.Tasks) || target == "RUNNING" && len(info.Tasks) == 0 {
			return false
		}
		for _, task := range status.Tasks {
			if task.State != target && task.State != "FAILED" {
				return false
			}
		}
	}
	return true
}

// settled compares a response and returns the differences. Since state changes take time, it repeats GET requests
// until the responses are equal.
func (l running) settled(t *testing.T, c call, d difference) string {
	t.Helper()
	want := difference{Status: c.Status, Body: c.Body}
	if d.Status != 0 {
		want.Status = d.Status
	}
	if d.Body != "" {
		want.Body = d.Body
	}
	patience := 3 * time.Second
	// Restarting failed tasks can be repeated as well: the previous restart may still be in progress.
	if c.Request.Method != http.MethodGet && !strings.HasSuffix(c.Request.Path, "onlyFailed=true") {
		patience = 0
	}
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(patience); ; <-tick.C {
		status, header, body := l.do(t, c)
		var wrong []string
		if status != want.Status {
			wrong = append(wrong, fmt.Sprintf("status %d, want %d", status, want.Status))
		}
		if !same(body, want.Body, d.Except) {
			wrong = append(wrong, fmt.Sprintf("body\n%s\nwant\n%s", body, want.Body))
		}
		if where, ok := c.Headers["Location"]; ok && l.hide(header.Get("Location")) != where {
			wrong = append(wrong, fmt.Sprintf("location %s, want %s", header.Get("Location"), where))
		}
		if len(wrong) == 0 || time.Now().After(end) {
			return strings.Join(wrong, "; ")
		}
	}
}

// same compares responses semantically. Additional settings and groups are allowed.
func same(got, want string, except []string) bool {
	var a, b any
	if json.Unmarshal([]byte(got), &a) != nil || json.Unmarshal([]byte(want), &b) != nil {
		return got == want
	}
	for _, path := range except {
		if path == "*" {
			return true
		}
		prune(a, strings.Split(path, "/"))
		prune(b, strings.Split(path, "/"))
	}
	return agrees(a, b)
}

// prune removes the value at a path.
func prune(v any, path []string) {
	switch x := v.(type) {
	case map[string]any:
		if len(path) == 1 {
			delete(x, path[0])
			return
		}
		prune(x[path[0]], path[1:])
	case []any:
		for _, e := range x {
			if len(path) > 1 && (path[0] == "*" || nameOf(e) == path[0]) {
				prune(e, path[1:])
			}
		}
	}
}

// agrees reports whether the values are equal, except for members with the prefix connectd_, additional settings
// and timestamps.
func agrees(got, want any) bool {
	switch w := want.(type) {
	case map[string]any:
		g, ok := got.(map[string]any)
		if !ok {
			return false
		}
		for k := range g {
			if _, known := w[k]; !known && !strings.HasPrefix(k, "connectd_") {
				return false
			}
		}
		for k, v := range w {
			if x, there := g[k]; !there || k != "error_count" && !agrees(x, v) || k == "error_count" && x != v {
				return false
			}
		}
		return true
	case []any:
		g, ok := got.([]any)
		return ok && listsAgree(g, w)
	case float64:
		g, ok := got.(float64)
		return ok && (g == w || g > 1e12 && w > 1e12)
	default:
		return reflect.DeepEqual(got, want)
	}
}

// listsAgree compares lists in order. Additional settings, groups and plugins, which have names, are ignored.
func listsAgree(got, want []any) bool {
	// The recorded worker also had the plugins of Debezium.
	want = slices.DeleteFunc(slices.Clone(want), func(v any) bool { return strings.HasPrefix(nameOf(v), "io.debezium.") })
	i := 0
	for _, g := range got {
		if i < len(want) && agrees(g, want[i]) {
			i++
			continue
		}
		if nameOf(g) == "" || i < len(want) && nameOf(g) == nameOf(want[i]) {
			return false
		}
	}
	return i == len(want)
}

// nameOf returns the name of a setting, group or plugin; "" for other elements.
func nameOf(v any) string {
	m, ok := v.(map[string]any)
	if !ok {
		s, _ := v.(string)
		return s
	}
	if value, ok := m["value"].(map[string]any); ok {
		m = value
	}
	for _, k := range []string{"name", "class"} {
		if s, ok := m[k].(string); ok {
			return s
		}
	}
	return ""
}
