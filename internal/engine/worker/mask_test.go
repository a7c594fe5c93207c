// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"errors"
	"maps"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/connectd/connectd/internal/engine/runtime"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/testkit"
)

func TestSecretsByName(t *testing.T) {
	for key, want := range map[string]bool{
		"passwd": true, "db_pass": true, "db.pwd": true, "apikey": true, "api_key": true, "API-Key": true, "my.credential": true, "my.api.token": true, "clientSecret": true,
		"sasl.jaas.config": true, "ssl.keystore.key": true, "basic.auth.user.info": true, "transforms.x.secret.salt": true,
		"basic.auth.credentials.source": false, "transforms.maskPassword.type": false, "predicates.token.pattern": false, "file": false, "passive": false, "message.key.columns": false,
	} {
		if got := isSecret(key); got != want {
			t.Errorf("%s: %t", key, got)
		}
	}
}

func TestSecretsInURLs(t *testing.T) {
	for value, want := range map[string]string{
		"http://user:pa55@host:8081":                                      "http://user:[hidden]@host:8081",
		"http://u:one@a:1,http://u:two@b:2":                               "http://u:[hidden]@a:1,http://u:[hidden]@b:2",
		"postgres://u:p@ss:w@host/db":                                     "postgres://u:[hidden]@host/db",
		"http://u:p/ss@host/x":                                            "http://u:[hidden]@host/x",
		"http://u:p,ss@host/x":                                            "http://u:[hidden]@host/x",
		"mongodb://u:pw@h1:27017,h2:27017/?replicaSet=r":                  "mongodb://u:[hidden]@h1:27017,h2:27017/?replicaSet=r",
		"jdbc:postgresql://h/db?user=me&password=pa55&ssl=true&api_key=k": "jdbc:postgresql://h/db?user=me&password=[hidden]&ssl=true&api_key=[hidden]",
		"http://user@host:8081/a:b@c":                                     "http://user@host:8081/a:b@c",
		"http://user:${env:PW}@host":                                      "http://user:${env:PW}@host",
		"http://host:8081":                                                "http://host:8081",
		"value.token == 'a' ? x : y@z":                                    "value.token == 'a' ? x : y@z",
		"a,b":                                                             "a,b",
	} {
		if got := (masks{}).value("k", value); got != want {
			t.Errorf("%s was masked as %s, want %s", value, got, want)
		}
	}
}

func TestSecretsAreShownOnRequest(t *testing.T) {
	s, log := secretive(t)
	s.o.ShowSecrets = true
	w := s.start(t)
	config := source("name", "c", "pass", "own-s3cret", "file", "http://me:url-s3cret@host", "more", "${p:x}")
	info, err := w.Create(testkit.Deadline(t), "c", config, "")
	testkit.Must(t, err)
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	tasks, err := w.TaskConfigs("c")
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
	s.o.Override = OverridePolicy{Name: "None"}
	s.world.run = func(context.Context, string) error { return errors.New("dial http://me:url-s3cret@host: refused") }
	w := s.start(t)
	ctx := testkit.Deadline(t)
	config := source("name", "c", "pass", "own-s3cret", "db_pass", "any-s3cret", "file", "http://me:url-s3cret@host,http://me:2nd-s3cret@host", "api_key", "key-s3cret", "more", "${p:x}",
		runtime.RestartMaxAttempts, "0")
	info, err := w.Create(ctx, "c", maps.Clone(config), "")
	testkit.Must(t, err)
	hidden(t, "the response to POST", info)
	eventuallyStates(t, w, "c", "RUNNING 0:FAILED")
	st, err := w.Status("c")
	testkit.Must(t, err)
	hidden(t, "the status", st)
	_, err = w.Restart(ctx, topics.Restart{Connector: "c", IncludeTasks: true})
	testkit.Must(t, err)
	testkit.Eventually(t, "the task has run again", func() bool { return s.world.runsOf("c-0") == 2 })
	s.world.set(func() {
		for _, run := range s.world.runs["c-0"] {
			hidden(t, "redacted text of the task", run.o.Redact("dial http://me:url-s3cret@host with key-s3cret or top-s3cret"))
		}
	})
	tasks, err := w.TaskConfigs("c")
	testkit.Must(t, err)
	hidden(t, "the tasks", tasks)
	infos, err := w.Validate(ctx, "FakeSource", info.Config)
	testkit.Must(t, err)
	hidden(t, "validate", infos)
	if infos.ErrorCount != 0 {
		t.Errorf("validating the response to POST returns errors: %v", infos.Errors())
	}
	wrong := maps.Clone(config)
	wrong["tasks.max"], wrong["producer.override.sasl.jaas.config"], wrong["file"] = "http://me:url-s3cret@host", "jaas-s3cret", "${p:x}/http://me:url-s3cret@host"
	infos, err = w.Validate(ctx, "FakeSource", wrong)
	testkit.Must(t, err)
	hidden(t, "validation errors", infos)
	if infos.ErrorCount != 2 {
		t.Errorf("the errors are %v", infos.Errors())
	}
	info.Config["tasks.max"] = "2"
	_, _, err = w.Put(ctx, "c", info.Config)
	testkit.Must(t, err)
	stored, _ := w.config.Connector("c")
	config["tasks.max"] = "2"
	if !maps.Equal(stored.Config, config) {
		t.Errorf("masks were stored instead of secrets: %v", stored.Config)
	}
	hidden(t, "the log", log.String())
}

// TestUnresolvedPlaceholders checks that placeholders without a value are reported, since connectors would use
// them literally.
func TestUnresolvedPlaceholders(t *testing.T) {
	t.Setenv("CONNECTD_TEST_FILE", "in.txt")
	providers, errs := NewProviders([]string{"env", "file", "directory"}, nil, lines)
	testkit.Must(t, errs.OrNil())
	v := validator(newWorld().plugins(), OverridePolicy{})
	v.Providers = providers
	for _, c := range []struct {
		value, mistake, warning string
		elsewhere               bool
	}{
		{"${env:CONNECTD_TEST_FILE}", "", "", false},
		{"${env:CONNECTD_TEST_NONE}", "the config provider env has no value for CONNECTD_TEST_NONE", "", false},
		{"${env:CONNECTD_TEST_NONE}", "", "the config provider env has no value for CONNECTD_TEST_NONE", true},
		{"${vault:a:b}", "", "unknown config provider vault", false},
	} {
		v.Elsewhere = c.elsewhere
		infos, err := v.Validate(source("name", "n", "file", c.value))
		testkit.Must(t, err)
		for want, got := range map[string]string{"e" + c.mistake: strings.Join(infos.Errors(), "\n"), "w" + c.warning: strings.Join(infos.Warnings, "\n")} {
			if want = want[1:]; (want == "") != (got == "") || !strings.Contains(got, want) {
				t.Errorf("%s: %q, want %q", c.value, got, want)
			}
		}
	}
	v.Elsewhere = false
	if infos, err := v.Validate(source("name", "n", "pass", "${env:CONNECTD_TEST_NONE}")); err != nil || !strings.Contains(strings.Join(infos.Errors(), ""), "${env:CONNECTD_TEST_NONE}") {
		t.Errorf("the placeholder of a secret is hidden: %v, %v", infos.Errors(), err)
	}
	v.Elsewhere = true
	if infos, err := v.Validate(source("name", "n", "tasks.max", "${env:CONNECTD_TEST_NONE}")); err != nil || infos.ErrorCount != 0 {
		t.Errorf("a number that only the worker can resolve: %v, %v", infos, err)
	}
}

// TestPlaceholderThatCanNoLongerBeResolved checks that tasks fail instead of using the placeholder literally, for
// example after the worker was started without an environment variable.
func TestPlaceholderThatCanNoLongerBeResolved(t *testing.T) {
	s := newSetting(t)
	var gone atomic.Bool
	s.o.Providers = Providers{"p": func(_, _ string) (string, bool, error) { return "s3cret", !gone.Load(), nil }}
	w := s.start(t)
	create(t, w, "c", source("pass", "${p:x}"))
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	gone.Store(true)
	testkit.Must(t, w.RestartTask(testkit.Deadline(t), "c", 0))
	testkit.Eventually(t, "the task fails", func() bool {
		st, err := w.TaskStatus("c", 0)
		testkit.Must(t, err)
		return st.State == "FAILED" && strings.Contains(st.Trace, "the config provider p has no value for x")
	})
	_, err := w.Restart(testkit.Deadline(t), topics.Restart{Connector: "c", IncludeTasks: true})
	testkit.Must(t, err)
	testkit.Eventually(t, "the connector fails", func() bool {
		st, err := w.Status("c")
		testkit.Must(t, err)
		return st.Connector.State == "FAILED" && strings.Contains(st.Connector.Trace, "the config provider p has no value for x")
	})
	gone.Store(false)
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
}
