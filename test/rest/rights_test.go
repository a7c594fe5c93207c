// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// guarded is a worker whose users have rights. Its Daemon acts as admin.
type guarded struct {
	*harness.Daemon
	t       *testing.T
	address string
}

// startGuarded starts a worker with these lines in its file of roles.
func startGuarded(t *testing.T, roles string, env ...string) guarded {
	dir := t.TempDir()
	files := map[string]string{
		"roles": "admin change *\n" + roles, "passwords": "admin=pw\nreader=pw\noperator=pw\ndev=pw\n",
		"jaas": `KafkaConnect { org.apache.kafka.connect.rest.basic.auth.extension.PropertyFileLoginModule required file="` + dir + `/passwords"; };`,
	}
	for name, text := range files {
		testkit.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	d := harness.New(t, harness.Settings{
		Properties: map[string]string{
			"rest.extension.classes": "org.apache.kafka.connect.rest.basic.auth.extension.BasicAuthSecurityRestExtension", "rest.roles.file": dir + "/roles", "log.level": "DEBUG",
		},
		Env: append(env, "KAFKA_OPTS=-Djava.security.auth.login.config="+dir+"/jaas"),
	})
	d.Launch()
	testkit.Eventually(t, "the worker has announced its address", d.Ready)
	g := guarded{d, t, strings.TrimPrefix(d.REST, "http://")}
	d.REST = "http://admin:pw@" + g.address
	return g
}

// as sends a request as a user.
func (g guarded) as(user, method, path string, body any) (int, string) {
	g.t.Helper()
	defer func(admin string) { g.REST = admin }(g.REST)
	g.REST = "http://" + user + ":pw@" + g.address
	status, answer, err := g.Call(method, path, body)
	testkit.Must(g.t, err)
	return status, answer
}

// requests returns all requests of the API for these connectors and topics. Its description is generated from the routes.
func (g guarded) requests(connectors, topics []string) (out [][2]string) {
	var api struct {
		Paths map[string]map[string]json.RawMessage
	}
	testkit.Must(g.t, json.Unmarshal([]byte(g.Must(200, "GET", "/openapi.json", nil)), &api))
	fixed := strings.NewReplacer("{task}", "0", "{step}", "x", "{key}", "k", "{logger}", "root", "{plugin}", "FileStreamSink")
	for path, methods := range api.Paths {
		for method := range methods {
			for _, name := range connectors {
				for _, topic := range topics {
					out = append(out, [2]string{strings.ToUpper(method), strings.NewReplacer("{name}", name, "{topic}", topic).Replace(fixed.Replace(path))})
				}
			}
		}
	}
	out = append(out, [2]string{"GET", "/metrics"}, [2]string{"GET", "/ui/"}, [2]string{"GET", "/connectors?expand=info&expand=status"})
	slices.SortFunc(out, func(a, b [2]string) int { return strings.Compare(a[0]+a[1], b[0]+b[1]) })
	return slices.Compact(out)
}

// secretsOfAllKinds are settings with canaries. The variables A and B have further ones.
var secretsOfAllKinds = harness.Config{
	"my.sasl.jaas.config": `a.Plain required username="${env:A}" password="canary-jaas";`, "my.password": "${env:B}canary-joined",
	"value.converter.request.header.Authorization": "Bearer canary-header", "my.conninfo": "host=h password='canary-libpq'",
	"my.url": "http://me:canary-login@h/?api_key=canary-parameter", "column.mask.hash.SHA-256.with.salt.canary-salt": "a.b.c",
}

// failingConnectors returns sinks that fail in different ways for the record {"n":"canary-content"}.
func failingConnectors(g guarded) map[string]harness.Config {
	filter := func(condition string, more ...string) harness.Config {
		c := harness.Config{
			"connector.class": "FileStreamSink", "topics": g.Name("in"), "file": filepath.Join(g.Dir, "out"), "errors.log.enable": "true",
			"key.converter": "StringConverter", "value.converter": "JsonConverter", "value.converter.schemas.enable": "false",
			"transforms": "x", "transforms.x.type": "Filter", "transforms.x.condition": condition,
		}
		maps.Copy(c, secretsOfAllKinds)
		for i := 0; i < len(more); i += 2 {
			c[more[i]] = more[i+1]
		}
		return c
	}
	return map[string]harness.Config{
		"providers": filter(`value.n != "${env:A}" && value.n != "${env:B}" && int(value.n) > 0`),
		"computed":  filter(`int(upper(value.n)) > 0`),
		"converter": filter(`true`, "value.converter", "IntegerConverter"),
		"skipped":   filter(`int(upper(value.n) + "x") > 0`, "errors.tolerance", "all"),
		"queued":    filter(`int(upper(value.n)) > 0`, "errors.tolerance", "all", "errors.deadletterqueue.topic.name", g.Name("errors")),
		"shown":     filter(`int(upper(value.n)) > 0`, "errors.log.include.messages", "true"),
		"shown-too": filter(`int(upper(value.n)) > 0`, "errors.log.include.messages", "true", "errors.tolerance", "all"),
	}
}

// TestReadersSeeNeitherSecretsNorRecords puts canaries into secrets and records, lets connectors fail, and sends every request.
func TestReadersSeeNeitherSecretsNorRecords(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "reader read *\noperator operate *\n", "A=canary-first", "B=canary-second")
	all := failingConnectors(g)
	names := slices.Sorted(maps.Keys(all))
	g.CreateTopic(g.Name("in"), 1)
	for _, name := range names {
		g.Create(name, all[name])
	}
	g.Produce(g.Name("in"), harness.Record{Key: "canary-content-key", Value: `{"n":"canary-content"}`})
	g.Eventually("all connectors show an error", func() error {
		if text := g.Must(200, "GET", "/connectd/v1/connectors", nil); strings.Count(text, `"error":`) != len(all) || strings.Count(text, `"state":"FAILED"`) != 4 {
			return fmt.Errorf("the connectors are %s", text)
		}
		return nil
	})
	for name, want := range map[string]string{"computed": "is not a 64-bit integer", "shown": "CANARY-CONTENT", "providers": "${env:B}"} {
		if text := g.Must(200, "GET", "/connectors/"+name+"/status", nil); !strings.Contains(text, want) {
			t.Errorf("a user with all rights does not see %s in %s", want, text)
		}
	}
	canary, answered := regexp.MustCompile(`(?i)canary-\w+`), 0
	for _, r := range g.requests(names, []string{g.Name("in"), g.Name("errors"), g.Name("configs"), g.Name("status")}) {
		status, answer := g.as("reader", r[0], r[1], nil)
		if status == 200 {
			answered++
		}
		if canary.MatchString(answer) || status < 300 && r[0] != "GET" {
			t.Errorf("%s %s returns %d %s", r[0], r[1], status, answer)
		}
	}
	if answered < 8*len(names) {
		t.Errorf("only %d requests were answered", answered)
	}
	if status, answer := g.as("operator", "POST", "/connectors/shown/restart?includeTasks=true", nil); status != 202 || canary.MatchString(answer) {
		t.Errorf("a restart returns %d %s", status, answer)
	}
	for line := range strings.Lines(g.Output()) {
		for _, found := range canary.FindAllString(line, -1) {
			if !strings.EqualFold(found, "canary-content") || !strings.Contains(line, `"connector":"shown`) {
				t.Errorf("the log has %s", line)
			}
		}
	}
}

// TestUsersReachTheTopicsOfTheirConnectorsOnly checks dead letter queues and changelogs, also ones that a connector merely names.
func TestUsersReachTheTopicsOfTheirConnectorsOnly(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "dev change dev-*\n")
	in, own, shared, foreign := g.Name("in"), g.Name("own"), g.Name("shared"), g.Name("foreign")
	for _, topic := range []string{in, shared, foreign} {
		g.CreateTopic(topic, 1)
	}
	g.Produce(in, harness.Record{Value: "no number"})
	g.Produce(foreign, harness.Record{Value: "private"})
	for name, c := range map[string][2]string{"dev-own": {own, "false"}, "dev-shared": {shared, "true"}, "billing": {shared, "true"}, "dev-names": {foreign, "true"}} {
		g.Create(name, harness.Config{
			"connector.class": "FileStreamSink", "topics": in, "file": filepath.Join(g.Dir, name), "key.converter": "StringConverter", "value.converter": "IntegerConverter", "errors.tolerance": "all",
			"errors.deadletterqueue.topic.name": c[0], "errors.deadletterqueue.context.headers.enable": c[1],
		})
	}
	g.Must(400, "PUT", "/connectors/dev-status/config", harness.Config{
		"connector.class": "FileStreamSink", "topics": in, "file": filepath.Join(g.Dir, "status"), "errors.deadletterqueue.topic.name": g.Name("status"),
	})
	numbers := filepath.Join(g.Dir, "numbers")
	jobs.AppendNumbers(t, numbers, 1, 1)
	g.Create("dev-sum", jobs.SumConfig(numbers, g.Name("sums")))
	g.Create("other-sum", jobs.SumConfig(numbers, g.Name("sums")))
	for topic, n := range map[string]int{own: 1, shared: 2, foreign: 2, g.Name("sums"): 2} {
		g.WaitCount(topic, n)
	}
	records := func(topic string) string { return "/connectd/v1/topics/" + topic + "/records" }
	changelog := func(name string) string { return records(g.Group() + "-" + name + "-sum-changelog") }
	write := `{"records":[{"value":"1"}]}`
	for _, c := range []struct {
		method, path string
		body         any
		status       int
		has, hasNot  string
	}{
		{"GET", records(own), nil, 200, "no number", "-none-"},
		{"GET", records(shared), nil, 200, "dev-shared", "billing"},
		{"GET", records(foreign), nil, 200, "dev-names", "private"},
		{"GET", records(g.Name("status")), nil, 403, "", "-none-"},
		{"GET", changelog("dev-sum"), nil, 200, "", "-none-"},
		{"GET", changelog("other-sum"), nil, 403, "", "-none-"},
		{"POST", records(foreign), write, 403, "", "-none-"},
		{"POST", records(shared), write, 403, "", "-none-"},
		{"POST", "/connectd/v1/connectors/dev-names/replay", `{"records":["0:0"],"to":"` + own + `"}`, 400, "does not name this connector", "-none-"},
		{"GET", "/connectd/v1/topics", nil, 200, own, "other-sum"},
		{"GET", "/connectors/dev-own/topics", nil, 200, "", own},
	} {
		if status, answer := g.as("dev", c.method, c.path, c.body); status != c.status || !strings.Contains(answer, c.has) || strings.Contains(answer, c.hasNot) {
			t.Errorf("%s %s returns %d %s", c.method, c.path, status, answer)
		}
	}
}

// TestDataIsPrivate walks the data directory of a new, an existing and a restored installation.
func TestDataIsPrivate(t *testing.T) {
	t.Parallel()
	d := harness.New(t, harness.OwnBroker())
	data, input := filepath.Join(d.Dir, "data"), filepath.Join(d.Dir, "in")
	walk := func(root string, do func(path string, info fs.FileInfo)) {
		testkit.Must(t, filepath.Walk(root, func(path string, info fs.FileInfo, err error) error {
			if err == nil {
				do(path, info)
			}
			return err
		}))
	}
	private := func(when, root string) (all string) {
		walk(root, func(path string, info fs.FileInfo) {
			if all += path + "\n"; info.Mode()&0o077 != 0 {
				t.Errorf("%s, %s has mode %v", when, path, info.Mode())
			}
		})
		return all
	}
	testkit.Must(t, os.Mkdir(data, 0o755))
	d.Start()
	jobs.AppendNumbers(t, input, 1, 3)
	for _, store := range []string{"memory", "disk"} {
		c := jobs.SumConfig(input, d.Name(store))
		c["state.store"] = store
		d.Create(store, c)
		d.WaitCount(d.Name(store), 3)
	}
	d.Stop()
	if all := private("after the first run", data); !strings.Contains(all, ".sst") || !strings.Contains(all, ".log") {
		t.Errorf("the files are %s", all)
	}
	walk(data, func(path string, info fs.FileInfo) { testkit.Must(t, os.Chmod(path, info.Mode()|0o055)) })
	d.Start()
	c, backup, restored := harness.NewShell(t, d), filepath.Join(d.Dir, "backup.tar"), filepath.Join(d.Dir, "restored")
	c.Want(0, "connectd backup "+backup+" --data-dir "+data, "backed up")
	d.Stop()
	private("after a start with readable files", data)
	testkit.Must(t, os.Mkdir(restored, 0o755))
	c.Want(0, "connectd restore "+backup+" --data-dir "+restored, "restored")
	private("after a backup", backup)
	private("after a restore", restored)
}

// TestListenersOnLoopbackRefuseWebPages sends what a browser sends after DNS rebinding, and from a foreign page.
func TestListenersOnLoopbackRefuseWebPages(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	for _, url := range []string{d.REST + "/connectors", d.REST + "/metrics", d.REST + "/ui/", d.REST + "/admin/loggers", d.Registry + "/subjects"} {
		for foreign, want := range map[string]int{"Host": 403, "Origin": 403, "Referer": 200} {
			r, err := http.NewRequestWithContext(t.Context(), "GET", url, nil)
			testkit.Must(t, err)
			if r.Header.Set(foreign, "http://evil.example"); foreign == "Host" {
				r.Host = "evil.example"
			}
			resp, err := http.DefaultClient.Do(r)
			testkit.Must(t, err)
			testkit.Must(t, resp.Body.Close())
			if resp.StatusCode != want {
				t.Errorf("%s with a foreign %s returns %d", url, foreign, resp.StatusCode)
			}
		}
	}
}
