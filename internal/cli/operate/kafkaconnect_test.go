// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/testkit"
)

// kafkaConnect responds like a worker of Kafka Connect 3.5 with the connector a, which has failed. Requests that change
// something are recorded.
func kafkaConnect(t *testing.T) (address string, changes *[]string) {
	t.Helper()
	const config = `{"connector.class":"io.aiven.connect.jdbc.JdbcSinkConnector","name":"a","topics":"t","connection.password":"hunter2"}`
	responses := map[string]string{
		"GET /connectors":            `["a"]`,
		"GET /connectors/a/config":   config,
		"GET /connectors/a":          `{"name":"a","config":` + config + `,"tasks":[],"type":"sink"}`,
		"GET /connectors/a/status":   `{"name":"a","connector":{"state":"RUNNING","worker_id":"w:8083"},"tasks":[{"id":0,"state":"FAILED","worker_id":"w:8083","trace":"org.apache.kafka.connect.errors.ConnectException: no such table\n\tat java.base/x"}],"type":"sink"}`,
		"GET /connectors/a/topics":   `{"a":{"topics":["t"]}}`,
		"GET /connectors/a/offsets":  `{"offsets":[{"partition":{"kafka_partition":0,"kafka_topic":"t"},"offset":{"kafka_offset":4}}]}`,
		"PUT /connectors/a/config":   `{"name":"a","config":` + strings.Replace(config, `"t"`, `"u"`, 1) + `,"tasks":[],"type":"sink"}`,
		"POST /connectors/a/restart": ``,
		"PATCH /connectors/a/config": ``,
		"PUT /connector-plugins/io.aiven.connect.jdbc.JdbcSinkConnector/config/validate": `{"name":"x","error_count":0,"groups":[],"configs":[]}`,
	}
	changes = new([]string)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		route := r.Method + " " + r.URL.Path
		body, ok := responses[route]
		switch {
		case route == "PATCH /connectors/a/config":
			w.WriteHeader(http.StatusMethodNotAllowed)
			body = `{"error_code":405,"message":"HTTP 405 Method Not Allowed"}`
		case !ok:
			w.WriteHeader(http.StatusNotFound)
			body = `{"error_code":404,"message":"HTTP 404 Not Found"}`
		case r.Method != http.MethodGet && !strings.HasSuffix(route, "/validate"):
			*changes = append(*changes, route)
		}
		_, _ = w.Write([]byte(body))
	}))
	t.Cleanup(s.Close)
	return s.URL, changes
}

// run runs a command line and returns its output with the error.
func run(t *testing.T, address, in string, args ...string) (string, int) {
	t.Helper()
	root := &cobra.Command{Use: "connectd", SilenceErrors: true, SilenceUsage: true}
	root.AddCommand(Commands(func() *connect.Plugins { return &connect.Plugins{} })...)
	var out bytes.Buffer
	root.SetArgs(append(args, "--worker", address))
	root.SetIn(strings.NewReader(in))
	root.SetOut(&out)
	if err := root.ExecuteContext(testkit.Deadline(t)); err != nil {
		return out.String() + err.Error(), exit.Code(err)
	}
	return out.String(), 0
}

func TestWorkersOfKafkaConnect(t *testing.T) {
	address, changes := kafkaConnect(t)
	const file = "name: a\nconnector.class: io.aiven.connect.jdbc.JdbcSinkConnector\ntopics: t\nconnection.password: "
	for _, c := range []struct {
		args    []string
		in      string
		code    int
		want    string
		changes string
	}{
		{[]string{"describe", "a"}, "", 0, "Task 0 has failed: no such table\nFix the cause, then restart it", ""},
		{[]string{"describe", "a"}, "", 0, "TOPIC  PARTITION  OFFSET\nt      0          4", ""},
		{[]string{"get", "a"}, "", 0, "connection.password  [hidden]", ""},
		{[]string{"top"}, "", exit.BadInput, "is a worker of Kafka Connect", ""},
		{[]string{"topics"}, "", exit.BadInput, "is a worker of Kafka Connect", ""},
		{[]string{"restart", "a"}, "", 0, "a: restarting", "POST /connectors/a/restart"},
		{[]string{"patch", "a", "topics=u"}, "", 0, "~ topics: t → u", "PUT /connectors/a/config"},
		{[]string{"apply", "-y", "-f", "-"}, file + "hunter2\n", 0, "a: unchanged", ""},
		{[]string{"apply", "-y", "-f", "-"}, file + "hunter3\n", 0, "~ connection.password: [hidden]", "PUT /connectors/a/config"},
		{[]string{"apply", "-y", "-f", "-"}, file + "\"[hidden]\"\n", exit.BadInput, "connection.password contains [hidden]", ""},
	} {
		*changes = nil
		got, code := run(t, address, c.in, c.args...)
		if code != c.code || !strings.Contains(got, c.want) || strings.Join(*changes, " ") != c.changes || strings.Contains(got, "hunter") {
			t.Errorf("%s: exits with code %d after %q, want %d, %q and %q:\n%s", c.args, code, *changes, c.code, c.changes, c.want, got)
		}
	}
}
