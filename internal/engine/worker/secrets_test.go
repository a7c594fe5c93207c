// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/validate"
	"github.com/connectd/connectd/internal/testkit"
)

// lockedBuffer is a log buffer that is safe for concurrent use.
type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// secretive returns a setting whose config provider p returns a secret, and its log.
func secretive(t *testing.T) (*setting, *lockedBuffer) {
	s := newSetting(t)
	log := &lockedBuffer{}
	s.o.Log = slog.New(slog.NewJSONHandler(log, nil))
	s.o.Providers = secrets.Providers{"p": func(_, _ string) (string, bool, error) { return "top-s3cret", true, nil }}
	return s, log
}

func hidden(t *testing.T, where string, v any) {
	t.Helper()
	text, err := json.Marshal(v)
	testkit.Must(t, err)
	if strings.Contains(string(text), "s3cret") {
		t.Errorf("%s shows the secret: %s", where, text)
	}
}

func TestSecretsAreNotInValidationResponses(t *testing.T) {
	s, log := secretive(t)
	w := s.start(t)
	ctx := testkit.Deadline(t)
	infos, err := w.Connectors.Validate(ctx, "FakeSource", source("name", "n", "file", "${p:x}", "tasks.max", "${p:x}", "unknown", "${p:x}"))
	testkit.Must(t, err)
	hidden(t, "validate", infos)
	if infos.ErrorCount != 1 || !strings.Contains(infos.Errors()[0], "${p:x}") {
		t.Errorf("the errors are %v", infos.Errors())
	}
	for where, config := range map[string]map[string]string{
		"a wrong value":  source("tasks.max", "${p:x}"),
		"no class":       {"a": "${p:x}", "db.password": "my-s3cret"},
		"a wrong class":  source("connector.class", "${p:x}"),
		"a known secret": source("connector.class", "", "pass", "my-s3cret"),
	} {
		_, err := w.Connectors.Create(ctx, "n", config, "")
		if code(err) != 400 {
			t.Errorf("%s: %v", where, err)
			continue
		}
		hidden(t, where, err.Error())
	}
	hidden(t, "the log", log.String())
}

func TestSecretsAreNotInTraces(t *testing.T) {
	s, log := secretive(t)
	s.world.run = func(context.Context, string) error {
		return fmt.Errorf("connect to db://me:top-s3cret@host with %s", "my-s3cret")
	}
	s.world.start = func(name string) error {
		if name == "bad" {
			return fmt.Errorf("connect to db://me:top-s3cret@host with %s", "my-s3cret")
		}
		return nil
	}
	w := s.start(t)
	config := func() map[string]string {
		return source("file", "${p:x}", "pass", "my-s3cret", plan.RestartMaxAttempts, "0")
	}
	create(t, w, "c", config())
	create(t, w, "bad", config())
	eventuallyStates(t, w, "c", "RUNNING 0:FAILED")
	eventuallyStates(t, w, "bad", "FAILED")
	for _, name := range []string{"c", "bad"} {
		st, err := w.Statuses.Status(name)
		testkit.Must(t, err)
		hidden(t, "the status", st)
		trace := st.Connector.Trace
		if name == "c" {
			trace = st.Tasks[0].Trace
		}
		if !strings.Contains(trace, "connect to db://me:${p:x}@host with [hidden]") {
			t.Errorf("the trace of %s is %q", name, trace)
		}
	}
	hidden(t, "the log", log.String())
	stored, err := topics.OpenStatus(testkit.Deadline(t), s.o.Status)
	testkit.Must(t, err)
	defer stored.Close()
	hidden(t, "the status topic", stored.Tasks("c"))
}

func TestSecretsAreShownOnRequest(t *testing.T) {
	s, log := secretive(t)
	s.o.ShowSecrets = true
	w := s.start(t)
	config := source("name", "c", "pass", "own-s3cret", "file", "http://me:url-s3cret@host", "more", "${p:x}")
	info, err := w.Connectors.Create(testkit.Deadline(t), "c", config, "")
	testkit.Must(t, err)
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	tasks, err := w.Connectors.TaskConfigs("c")
	testkit.Must(t, err)
	for _, shown := range []map[string]string{info.Config, tasks[0].Config} {
		for key, value := range config {
			if shown[key] != value {
				t.Errorf("%s is %q, want %q", key, shown[key], value)
			}
		}
	}
	hidden(t, "the log", log.String())
}

// TestResponsesContainNoSecrets sends all requests about a connector that has secrets in all kinds of settings.
func TestResponsesContainNoSecrets(t *testing.T) {
	s, log := secretive(t)
	s.o.Override = validate.OverridePolicy{Name: "None"}
	s.world.run = func(context.Context, string) error { return errors.New("dial http://me:url-s3cret@host: refused") }
	w := s.start(t)
	ctx := testkit.Deadline(t)
	config := source("name", "c", "pass", "own-s3cret", "db_pass", "any-s3cret", "file", "http://me:url-s3cret@host,http://me:2nd-s3cret@host", "api_key", "key-s3cret", "more", "${p:x}",
		plan.RestartMaxAttempts, "0")
	info, err := w.Connectors.Create(ctx, "c", maps.Clone(config), "")
	testkit.Must(t, err)
	hidden(t, "the response to POST", info)
	eventuallyStates(t, w, "c", "RUNNING 0:FAILED")
	st, err := w.Statuses.Status("c")
	testkit.Must(t, err)
	hidden(t, "the status", st)
	_, err = w.Connectors.Restart(ctx, topics.Restart{Connector: "c", IncludeTasks: true})
	testkit.Must(t, err)
	testkit.Eventually(t, "the task has run again", func() bool { return s.world.runsOf("c-0") == 2 })
	s.world.set(func() {
		for _, run := range s.world.runs["c-0"] {
			hidden(t, "redacted text of the task", run.o.Redact("dial http://me:url-s3cret@host with key-s3cret or top-s3cret"))
		}
	})
	tasks, err := w.Connectors.TaskConfigs("c")
	testkit.Must(t, err)
	hidden(t, "the tasks", tasks)
	infos, err := w.Connectors.Validate(ctx, "FakeSource", info.Config)
	testkit.Must(t, err)
	hidden(t, "validate", infos)
	if infos.ErrorCount != 0 {
		t.Errorf("validating the response to POST returns errors: %v", infos.Errors())
	}
	wrong := maps.Clone(config)
	wrong["tasks.max"], wrong["producer.override.sasl.jaas.config"], wrong["file"] = "http://me:url-s3cret@host", "jaas-s3cret", "${p:x}/http://me:url-s3cret@host"
	infos, err = w.Connectors.Validate(ctx, "FakeSource", wrong)
	testkit.Must(t, err)
	hidden(t, "validation errors", infos)
	if infos.ErrorCount != 2 {
		t.Errorf("the errors are %v", infos.Errors())
	}
	info.Config["tasks.max"] = "2"
	_, _, err = w.Connectors.Put(ctx, "c", info.Config)
	testkit.Must(t, err)
	stored, _ := w.config.Connector("c")
	config["tasks.max"] = "2"
	if !maps.Equal(stored.Config, config) {
		t.Errorf("masks were stored instead of secrets: %v", stored.Config)
	}
	hidden(t, "the log", log.String())
}

// TestPlaceholderThatCanNoLongerBeResolved checks that tasks fail instead of using the placeholder literally, for
// example after the worker was started without an environment variable.
func TestPlaceholderThatCanNoLongerBeResolved(t *testing.T) {
	s := newSetting(t)
	var gone atomic.Bool
	s.o.Providers = secrets.Providers{"p": func(_, _ string) (string, bool, error) { return "s3cret", !gone.Load(), nil }}
	w := s.start(t)
	create(t, w, "c", source("pass", "${p:x}"))
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	gone.Store(true)
	testkit.Must(t, w.RestartTask(testkit.Deadline(t), "c", 0))
	testkit.Eventually(t, "the task fails", func() bool {
		st, err := w.Statuses.TaskStatus("c", 0)
		testkit.Must(t, err)
		return st.State == "FAILED" && strings.Contains(st.Trace, "the config provider p has no value for x")
	})
	_, err := w.Connectors.Restart(testkit.Deadline(t), topics.Restart{Connector: "c", IncludeTasks: true})
	testkit.Must(t, err)
	testkit.Eventually(t, "the connector fails", func() bool {
		st, err := w.Statuses.Status("c")
		testkit.Must(t, err)
		return st.Connector.State == "FAILED" && strings.Contains(st.Connector.Trace, "the config provider p has no value for x")
	})
	gone.Store(false)
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
}

func TestPasswordThatLooksLikeAPlaceholderIsMasked(t *testing.T) {
	s, _ := secretive(t)
	w := s.start(t)
	create(t, w, "c", source("pass", "${s3cret:x}", "db.password", "a${s3cret:y}", "api.key", "${p:x}"))
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	info, err := w.Connectors.Info("c")
	testkit.Must(t, err)
	if hidden(t, "the configuration", info); info.Config["api.key"] != "${p:x}" {
		t.Errorf("a placeholder with a value is shown as %s", info.Config["api.key"])
	}
	tasks, err := w.Connectors.TaskConfigs("c")
	testkit.Must(t, err)
	hidden(t, "the tasks", tasks)
	infos, err := w.Connectors.Validate(testkit.Deadline(t), "FakeSource", info.Config)
	testkit.Must(t, err)
	if hidden(t, "validate", infos); infos.ErrorCount > 0 || !strings.Contains(strings.Join(infos.Warnings, ""), "pass: unknown config provider") {
		t.Errorf("validation has the errors %q and the warnings %q", infos.Errors(), infos.Warnings)
	}
}
