// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/logging"
	"github.com/connectd/connectd/internal/testkit"
)

func TestLevels(t *testing.T) {
	s := server(&herder{})
	for _, name := range []string{"TRACE", "debug", "Info", "WARN", "ERROR", "OFF"} {
		w := ask(s, "PUT", "/admin/loggers/root", `{"level":"`+name+`"}`)
		if w.Code != 200 || !strings.HasSuffix(strings.TrimSpace(w.Body.String()), `"root"]`) {
			t.Errorf("%s returned %d %s", name, w.Code, w.Body)
		}
		if got := ask(s, "GET", "/admin/loggers/root", "").Body.String(); !strings.Contains(got, `"level":"`+strings.ToUpper(name)+`"`) || strings.Contains(got, "null") {
			t.Errorf("after %s the level is %s", name, got)
		}
	}
	if w := ask(s, "PUT", "/admin/loggers/root?scope=cluster", `{"level":"INFO"}`); w.Code != 204 {
		t.Errorf("for the cluster: %d", w.Code)
	}
	if w := ask(s, "GET", "/admin/loggers/nobody", ""); w.Code != 404 {
		t.Errorf("nobody: %d", w.Code)
	}
}

// TestLevelsOfComponentsAndConnectors sets levels and checks which messages are logged.
func TestLevelsOfComponentsAndConnectors(t *testing.T) {
	s := server(&herder{}) // with the connectors a and b
	var out bytes.Buffer
	log := slog.New(s.o.Levels.Handler(slog.NewJSONHandler(&out, &slog.HandlerOptions{Level: logging.Everything})))
	broker := log.With(logging.ComponentKey, "broker")
	task := log.With(logging.ComponentKey, "worker").With("connector", "a").With(logging.ComponentKey, "runtime")
	type set struct{ logger, level, changed string }
	cases := []struct {
		name string
		sets []set
		want string // the debug messages that are logged
	}{
		{"nothing is set", nil, ""},
		{"a component", []set{{"runtime", "DEBUG", `["runtime"]`}}, "task"},
		{"another component", []set{{"runtime", "INFO", `["runtime"]`}, {"broker", "TRACE", `["broker"]`}}, "broker"},
		{"a connector wins over its component", []set{{"connector.a", "debug", `["connector.a"]`}}, "broker task"},
		{"another connector", []set{{"connector.a", "WARN", `["connector.a"]`}, {"connector.b", "DEBUG", `["connector.b"]`}}, "broker"},
		{"all connectors", []set{{"connector", "DEBUG", `["connector","connector.a","connector.b"]`}}, "broker task"},
		{"root is over all", []set{{"root", "ERROR", `["broker","connector","connector.a","connector.b","root","runtime","worker"]`}}, ""},
		{"what nobody knows", []set{{"org.example", "DEBUG", `[]`}, {"connector.c", "DEBUG", `[]`}}, ""},
		{"root again", []set{{"root", "DEBUG", `["broker","connector","connector.a","connector.b","root","runtime","worker"]`}}, "bare broker task"},
	}
	for _, c := range cases {
		for _, x := range c.sets {
			w := ask(s, "PUT", "/admin/loggers/"+x.logger, `{"level":"`+x.level+`"}`)
			if got := strings.TrimSpace(w.Body.String()); w.Code != 200 || got != x.changed {
				t.Errorf("%s: %s returned %d %s, want %s", c.name, x.logger, w.Code, got, x.changed)
			}
		}
		out.Reset()
		log.Debug("bare")
		broker.Debug("broker")
		task.Debug("task")
		var got []string
		for _, line := range strings.Fields(out.String()) {
			var r struct{ Msg string }
			if err := json.Unmarshal([]byte(line), &r); err != nil {
				t.Fatalf("%s: %v", line, err)
			}
			got = append(got, r.Msg)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: logged %q, want %q", c.name, got, c.want)
		}
	}
	if n := strings.Count(out.String(), `"component":"runtime"`); n != 1 || strings.Contains(out.String(), `"component":"worker"`) {
		t.Errorf("the component is not logged exactly once: %s", out.String())
	}
}

// TestLevelsOfJavaPackages checks that scripts for Kafka Connect and Debezium change the loggers that correspond to
// their packages and classes.
func TestLevelsOfJavaPackages(t *testing.T) {
	h := &herder{classes: map[string]string{"a": "PostgresConnector", "b": "org.apache.kafka.connect.file.FileStreamSinkConnector"}}
	s := server(h)
	s.o.Plugins.Sources = []connect.SourcePlugin{{PluginInfo: connect.PluginInfo{Class: "io.debezium.connector.postgresql.PostgresConnector"}}}
	log := slog.New(s.o.Levels.Handler(slog.DiscardHandler))
	for _, component := range []string{"broker", "rest", "runtime", "worker"} {
		log.With(logging.ComponentKey, component)
	}
	for logger, want := range map[string]string{
		"io.debezium": `["connector.a"]`,
		"io.debezium.connector.postgresql.PostgresStreamingChangeEventSource": `["connector.a"]`,
		"io.debezium.connector.mysql":                                         `[]`,
		"org.apache.kafka.connect.file":                                       `["connector.b"]`,
		"org.apache.kafka.connect.runtime.rest":                               `["rest"]`,
		"org.apache.kafka.connect.runtime.WorkerSourceTask":                   `["runtime"]`,
		"org.apache.kafka.connect.runtime.distributed.DistributedHerder":      `["worker"]`,
		"org.apache.kafka.connect":                                            `["connector.b","rest","runtime","worker"]`,
		"org.apache.kafka":                                                    `["broker","connector.b","rest","runtime","worker"]`,
		"org.apache.kafka.clients":                                            `[]`,
	} {
		if w := ask(s, "PUT", "/admin/loggers/"+logger, `{"level":"DEBUG"}`); w.Code != 200 || strings.TrimSpace(w.Body.String()) != want {
			t.Errorf("%s returned %d %s, want %s", logger, w.Code, w.Body, want)
		}
		if w := ask(s, "GET", "/admin/loggers/"+logger, ""); (w.Code == 200 && strings.Contains(w.Body.String(), "DEBUG")) != (want != "[]") {
			t.Errorf("%s is %d %s", logger, w.Code, w.Body)
		}
	}
}

func TestLoggersAreListed(t *testing.T) {
	s := server(&herder{})
	s.o.Levels.Handler(slog.DiscardHandler).WithAttrs([]slog.Attr{slog.String(logging.ComponentKey, "broker")})
	ask(s, "PUT", "/admin/loggers/connector.a", `{"level":"DEBUG"}`)
	var list map[string]logging.LoggerLevel
	testkit.Must(t, json.Unmarshal(ask(s, "GET", "/admin/loggers", "").Body.Bytes(), &list))
	if got := slices.Sorted(maps.Keys(list)); !slices.Equal(got, []string{"broker", "connector", "connector.a", "connector.b", "root"}) {
		t.Errorf("loggers %v", got)
	}
	if list["connector.a"].Level != "DEBUG" || list["connector.a"].Modified == nil || list["root"].Level != "INFO" || list["root"].Modified != nil {
		t.Errorf("the list is %v", list)
	}
	for logger, want := range map[string]string{"broker": `{"level":"INFO","last_modified":null}`, "connector.b": `{"level":"INFO","last_modified":null}`} {
		if w := ask(s, "GET", "/admin/loggers/"+logger, ""); w.Code != 200 || strings.TrimSpace(w.Body.String()) != want {
			t.Errorf("%s returned %d %s", logger, w.Code, w.Body)
		}
	}
}
