// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"encoding/json"
	"errors"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
)

const (
	secret = "hunter2x"
	// fromProvider has the secret as its value.
	fromProvider = "${env:CONNECTD_TEST_SECRET}"
	secretURL    = "ftp://me:" + secret + "@127.0.0.1:1"
	shownURL     = "ftp://me:[hidden]@127.0.0.1:1"
	secretJAAS   = `org.apache.kafka.common.security.plain.PlainLoginModule required username="me" password="` + secret + `";`
)

// offlineShell returns a shell without a worker, in a directory with these files.
func offlineShell(t *testing.T, files map[string]string) *harness.Shell {
	t.Helper()
	c := harness.NewShell(t, &harness.Daemon{REST: "http://127.0.0.1:1"})
	c.Env = append(c.Env, "CONNECTD_TEST_SECRET="+secret)
	harness.WriteFile(t, filepath.Join(c.Dir, "in.txt"), "a\n")
	for name, text := range files {
		harness.WriteFile(t, filepath.Join(c.Dir, name), text)
	}
	return c
}

// wantNoSecret runs the commands. None of them may print the secret, and at least one has to say what is wrong: the secret
// is missing because it is hidden, not because the commands have ended earlier.
func wantNoSecret(t *testing.T, c *harness.Shell, says string, commands ...string) {
	t.Helper()
	var all string
	for _, command := range commands {
		out, _ := c.Run("connectd " + command)
		if all += out; strings.Contains(out, secret) {
			t.Errorf("connectd %s prints the secret:\n%s", command, out)
		}
	}
	if !strings.Contains(all, says) {
		t.Errorf("no command prints %q:\n%s", says, all)
	}
}

func TestCommandsHideTheSecretsOfConnectors(t *testing.T) {
	t.Parallel()
	file := harness.Config{"connector.class": "FileStreamSource", "file": "in.txt", "topic": "t"}
	database := harness.Config{
		"connector.class": "PostgresConnector", "topic.prefix": "p", "database.hostname": "127.0.0.1", "database.port": "1", "database.user": "me",
		"database.password": secret, "database.dbname": "shop",
	}
	topics := harness.Config{
		"connector.class": "KafkaSource", "topics": "a", "topic": "t", "source.cluster.bootstrap.servers": "127.0.0.1:1",
		"source.cluster.security.protocol": "SASL_PLAINTEXT", "source.cluster.sasl.mechanism": "PLAIN", "source.cluster.sasl.jaas.config": secretJAAS,
	}
	for _, c := range []struct {
		name       string
		base, with harness.Config
		says       string
	}{
		{"password", database, nil, "cannot connect to database shop"},
		{"password under a misspelt key", database, harness.Config{"database.pasword": secret}, "did you mean database.password?"},
		{"password within another value", database, harness.Config{"database.dbname": "shop-" + secret}, "database shop-[hidden]"},
		{"URL as the name of a database", database, harness.Config{"database.password": "other", "database.dbname": secretURL}, "database " + shownURL},
		{"URL as a file", file, harness.Config{"file": secretURL}, "The file " + shownURL + " does not exist"},
		{"URL of a registry", file, harness.Config{"value.converter": "AvroConverter", "value.converter.schema.registry.url": secretURL}, "schema.registry.url"},
		{"URL in an invalid transform", file, harness.Config{"transforms": "a", "transforms.a.type": "Join", "transforms.a.with": secretURL}, shownURL},
		{
			"URL in a transform that fails", file,
			harness.Config{"transforms": "a", "transforms.a.type": "Map", "transforms.a.value": `int("` + secretURL + `/" + value)`, "errors.log.include.messages": "true"},
			`"` + shownURL + `/a" is not a 64-bit integer`,
		},
		{"JAAS text without a login module", topics, harness.Config{"source.cluster.sasl.jaas.config": `password="` + secret + `";`}, "sasl.jaas.config"},
		{"JAAS text under another key", topics, harness.Config{"source.cluster.sasl.mechanism": secretJAAS}, "for configuration source.cluster.sasl.mechanism"},
		{"provided value in an error", database, harness.Config{"database.password": "other", "database.user": fromProvider}, "as " + fromProvider},
		{"provided value that is invalid", file, harness.Config{"tasks.max": fromProvider}, "Invalid value " + fromProvider},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			config := maps.Clone(c.base)
			maps.Copy(config, c.with)
			text, err := json.Marshal(config)
			testkit.Must(t, err)
			shell := offlineShell(t, map[string]string{"c.json": string(text), "test.json": `{"connector": "c.json", "records": [{"value": "a"}]}`})
			wantNoSecret(t, shell, c.says, "validate c.json", "explain c.json", "doctor c.json", "test test.json", "run --dry-run 1 c.json")
			if c.with["transforms"] != "" {
				wantNoSecret(t, shell, shownURL, "run --dry-run 1 -o json c.json")
			}
		})
	}
}

func TestCommandsHideTheSecretsOfWorkers(t *testing.T) {
	t.Parallel()
	const sasl = "bootstrap.servers=127.0.0.1:1\nsecurity.protocol=SASL_PLAINTEXT\n"
	for _, c := range []struct{ name, settings, says string }{
		{"password under a misspelt key", "key.pasword=" + secret, "key.pasword"},
		{"password within an invalid value", "ssl.key.password=" + secret + "\nlog.level=is-" + secret, "Invalid value is-[hidden]"},
		{"URL as a listener", "listeners=" + secretURL, "Invalid value " + shownURL},
		{"URL in a setting of a converter", "value.converter.schemas.enable=" + secretURL, "Invalid value " + shownURL},
		{"JAAS text without a login module", sasl + "sasl.mechanism=PLAIN\nsasl.jaas.config=" + `password="` + secret + `";`, "sasl.jaas.config"},
		{"JAAS text under another key", sasl + "sasl.mechanism=" + secretJAAS, `password="[hidden]"`},
		{"JAAS text with a missing placeholder", "sasl.jaas.config=" + strings.Replace(secretJAAS, `"me"`, `"${env:CONNECTD_TEST_NONE}"`, 1), "no value for CONNECTD_TEST_NONE"},
		{"provided value that is invalid", "log.level=" + fromProvider, "Invalid value " + fromProvider},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			shell := offlineShell(t, map[string]string{"w.properties": c.settings, "c.json": `{"connector.class": "FileStreamSource", "file": "in.txt", "topic": "t"}`})
			if strings.HasPrefix(c.settings, sasl) {
				harness.WriteFile(t, filepath.Join(shell.Dir, "c.json"), `{"connector.class": "KafkaSource", "topics": "a", "topic": "t"}`)
			}
			wantNoSecret(t, shell, c.says, "validate -c w.properties c.json", "validate --strict -c w.properties", "run --dry-run 1 -c w.properties c.json")
		})
	}
}

// In a file that cannot be parsed, nothing says which values are secrets.
func TestCommandsQuoteNoValuesOfBrokenFiles(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ file, text, says string }{
		{"f.properties", `ssl.key.password=\u` + secret, `line 1: malformed \u escape`},
		{"f.yaml", "ssl.key.password: *" + secret, "in quotes"},
		{"f.yaml", "ssl.key.password: {{" + secret + "}}", "in quotes"},
		{"f.yaml", "ssl.key.password: !!int " + secret, "in quotes"},
		{"f.yaml", secret, "must be an object"},
	} {
		shell := offlineShell(t, map[string]string{c.file: c.text})
		wantNoSecret(t, shell, c.says, "validate "+c.file, "explain "+c.file, "doctor "+c.file, "run --dry-run 1 "+c.file, "validate -c "+c.file, "run --dry-run 1 c.json -c "+c.file)
	}
}

// A tap has the same errors of transforms as a dry run.
func TestTapHidesSecretsInErrors(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	c := harness.NewShell(t, d)
	file := filepath.Join(c.Dir, "in.txt")
	harness.WriteFile(t, file, "")
	d.Create("c", harness.Config{
		"connector.class": "FileStreamSource", "file": file, "topic": d.Name("out"), "errors.tolerance": "all",
		"transforms": "a", "transforms.a.type": "Map", "transforms.a.value": `int("` + secretURL + `/" + value)`,
	})
	d.WaitTasks("c", 1, "RUNNING")
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		wantNoSecret(t, c, `"`+shownURL+`/a" is not a 64-bit integer`, "tap c -n 1")
	}()
	d.Eventually("the tap ends", func() error {
		harness.AppendFile(t, file, "a\n")
		select {
		case <-ended:
			return nil
		default:
			return errors.New("it is still open")
		}
	})
}
