// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/server"
)

// TestDoctorChecksAWorker checks that all warnings, and all states in which no data flows, are reported.
func TestDoctorChecksAWorker(t *testing.T) {
	healthy := `{"status":"healthy","message":"ready"}`
	running := `{"a":{"status":{"name":"a","connector":{"state":"RUNNING","worker_id":"w:1"},"tasks":[%s],"type":"source"}}}`
	cases := []struct {
		name, health, names, status string
		code                        int
		says                        []string
	}{
		{"no connectors", healthy, `[]`, `{}`, 0, []string{": connectors: 0, errors: 0, warnings: 0"}},
		{"running", healthy, `["a"]`, fmt.Sprintf(running, `{"id":0,"state":"RUNNING"}`), 0, []string{": connectors: 1, errors: 0, warnings: 0"}},
		{"stopped by an operator", healthy, `["a"]`, `{"a":{"status":{"name":"a","connector":{"state":"STOPPED"}}}}`, 0, []string{"errors: 0, warnings: 0"}},
		{
			"a task has failed", healthy, `["a"]`, fmt.Sprintf(running, `{"id":1,"state":"FAILED","trace":"no such table\nat x"}`), exit.Environment,
			[]string{"error: a, task 1 is FAILED\n  no such table\n", "errors: 1, warnings: 0"},
		},
		{
			"a connector has failed", healthy, `["a"]`, `{"a":{"status":{"name":"a","connector":{"state":"FAILED","trace":"no such class"},"tasks":[{"id":0,"state":"UNASSIGNED"}]}}}`, exit.Environment,
			[]string{"error: connector a is FAILED\n  no such class\n", "errors: 1, warnings: 0"},
		},
		{
			"a warning of a task", healthy, `["a"]`, fmt.Sprintf(running, `{"id":0,"state":"RUNNING","connectd_warnings":[{"kind":"file_missing","subject":"in.txt","message":"It is not there.","count":3,"since":0}]}`), 0,
			[]string{"warning: a, task 0: in.txt\n  It is not there.\n  since 1970-01-01T00:00:00Z, count: 3 (file_missing)\n", "errors: 0, warnings: 1"},
		},
		{"a task waits", healthy, `["a"]`, fmt.Sprintf(running, `{"id":0,"state":"UNASSIGNED"}`), 0, []string{"warning: a, task 0 is UNASSIGNED", "warnings: 1"}},
		{
			"a connector without a worker", healthy, `["a"]`, `{"a":{"status":{"name":"a","connector":{"state":"UNASSIGNED","worker_id":"gone:1"}}}}`, 0,
			[]string{"warning: connector a is UNASSIGNED", "gone:1", "warnings: 1"},
		},
		{"a connector without a status", healthy, `["a"]`, `{}`, 0, []string{"warning: connector a has no status", "connectors: 1, errors: 0, warnings: 1"}},
		{
			"the worker", `{"status":"unhealthy","message":"No broker answers.","connectd_warnings":[{"kind":"kafka_unavailable","subject":"k:1","message":"No data flows.","count":1,"since":0}]}`, `[]`, `{}`,
			exit.Environment, []string{"error: worker\n  No broker answers.\n", "warning: worker: k:1", "errors: 1, warnings: 1"},
		},
		{"not a worker", `<html>`, `[]`, `{}`, exit.Environment, nil},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				body := map[string]string{"/health": c.health, "/connectors": c.names, "/connectors?expand=status": c.status}[r.URL.String()]
				if strings.Contains(body, "unhealthy") {
					w.WriteHeader(http.StatusInternalServerError)
				}
				fmt.Fprint(w, body)
			}))
			defer server.Close()
			var out strings.Builder
			err := checkWorker(t.Context(), &out, server.URL+"/")
			if code := codeOf(err); code != c.code {
				t.Errorf("the exit code is %d, want %d: %v", code, c.code, err)
			}
			for _, want := range c.says {
				if !strings.Contains(out.String(), want) {
					t.Errorf("%q is missing in\n%s", want, out.String())
				}
			}
		})
	}
}

// TestDoctorOfASecureWorker checks that a refusal is a sentence without the password of the address.
func TestDoctorOfASecureWorker(t *testing.T) {
	for path, want := range map[string]string{"/health": "requires a valid user and password", "/connectors": "User me has no right"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path != path:
				fmt.Fprint(w, "{}")
			case path == "/health":
				http.Error(w, "User cannot access the resource.", http.StatusUnauthorized)
			default:
				w.WriteHeader(http.StatusForbidden)
				fmt.Fprint(w, `{"error_code":403,"message":"User me has no right"}`)
			}
		}))
		err := checkWorker(t.Context(), io.Discard, strings.Replace(server.URL, "//", "//me:s3cret@", 1))
		server.Close()
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s is refused: %v, want %s", path, err, want)
		}
	}
}

// TestDoctorReady checks the health check of containers: it depends on the worker alone, not on its connectors.
func TestDoctorReady(t *testing.T) {
	status, body := http.StatusOK, ""
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/health" {
			t.Errorf("request for %s", r.URL)
		}
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}))
	for _, c := range []struct {
		status, code int
		body, says   string
	}{
		{http.StatusOK, 0, `{"status":"healthy","message":"ready"}`, "ready"},
		{http.StatusServiceUnavailable, exit.Environment, `{"status":"starting","message":"still starting"}`, "is not ready: still starting"},
		{http.StatusInternalServerError, exit.Environment, `{"status":"unhealthy","message":"No broker answers."}`, "No broker answers."},
		{http.StatusOK, exit.Environment, `<html>`, "not a connectd worker"},
	} {
		status, body = c.status, c.body
		text, err := execute("doctor", "--ready", "--worker", server.URL)
		if code := codeOf(err); code != c.code || !strings.Contains(text+fmt.Sprint(err), c.says) {
			t.Errorf("%s: exit code %d, %q, %v", c.body, code, text, err)
		}
	}
	server.Close()
	if _, err := execute("doctor", "--ready", "--worker", server.URL); codeOf(err) != exit.Environment {
		t.Errorf("without a worker: %v", err)
	}
	if _, err := execute("doctor", "--ready", "connector.json"); codeOf(err) != exit.BadInput {
		t.Errorf("with a file: %v", err)
	}
}

// TestDoctorChecksFiles checks that problems are reported which would prevent a connector from starting.
func TestDoctorChecksFiles(t *testing.T) {
	dir := t.TempDir()
	cases := []struct {
		name, config string
		good         bool
		says         string
	}{
		{"good", `"file":"` + filepath.Join(dir, "in.txt") + `"`, true, "is valid"},
		{"a directory", `"file":"` + dir + `"`, false, "is a directory"},
		{"a mistake", `"file":"f","tasks.max":"x"`, false, "tasks.max"},
		{"no value", `"file":"${env:CONNECTD_TEST_NONE}"`, false, "the config provider env has no value for CONNECTD_TEST_NONE"},
		{"a misspelt key", `"file":"f","task.max":"2"`, true, "did you mean tasks.max?"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "c.json")
			text := `{"name":"c","config":{"connector.class":"FileStreamSource","topic":"t",` + c.config + `}}`
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			var out strings.Builder
			good, err := checkFile(t.Context(), &out, filesOnly, path)
			if err != nil || good != c.good || !strings.Contains(out.String(), c.says) {
				t.Errorf("valid is %t, %v, want %t with %q:\n%s", good, err, c.good, c.says, out.String())
			}
		})
	}
}

// TestDoctorCallsThePlugin checks that a connector's own checks are used, with resolved placeholders, whose values
// are not printed.
func TestDoctorCallsThePlugin(t *testing.T) {
	path := filepath.Join(t.TempDir(), "c.json")
	if err := os.WriteFile(path, []byte(`{"name":"c","config":{"connector.class":"FileStreamSource","topic":"t","file":"${env:CONNECTD_TEST_FILE}"}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("CONNECTD_TEST_FILE", "in.txt")
	for _, fatal := range []bool{false, true} {
		withDoctor := func(s server.Shared) *connect.Plugins {
			p := filesOnly(s)
			p.Sources[0].Doctor = func(_ context.Context, props map[string]string, w io.Writer) (bool, error) {
				_, err := fmt.Fprintf(w, "examined %s\n", props["file"])
				if props["file"] != "in.txt" {
					t.Errorf("the plugin gets the file %s", props["file"])
				}
				return fatal, err
			}
			return p
		}
		var out strings.Builder
		good, err := checkFile(t.Context(), &out, withDoctor, path)
		if err != nil || good == fatal || !strings.Contains(out.String(), "examined ${env:CONNECTD_TEST_FILE}") {
			t.Errorf("fatal %t: valid is %t, %v:\n%s", fatal, good, err, out.String())
		}
	}
}
