// SPDX-License-Identifier: Apache-2.0

//go:build clients

package clients

import (
	"bufio"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/python"
)

// TestClientsSurviveBrokerRestart restarts the embedded broker while clients of other projects are
// connected, once with a kill and once gracefully. Open transactions and idle producers continue,
// and a consumer commits what it has read before, which is not delivered again.
func TestClientsSurviveBrokerRestart(t *testing.T) {
	surviveRestart(t, python.Interpreter(t), filepath.Join("testdata", "restart.py"))
}

// surviveRestart runs a program with clients, which signals when the broker may be stopped.
func surviveRestart(t *testing.T, command ...string) {
	d := harness.Start(t, harness.Settings{})
	d.Set("embedded.broker.listener", d.Kafka)
	cmd := exec.Command(command[0], append(command[1:], d.Kafka, d.Name("topic"))...)
	stderr := &strings.Builder{}
	cmd.Stderr = stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	stops := []func(){d.Kill, d.Stop}
	var got strings.Builder
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if lines.Text() != "ready" {
			got.WriteString(lines.Text() + "\n")
			continue
		}
		stops[0]()
		stops = stops[1:]
		d.Start()
		if _, err := io.WriteString(in, "continue\n"); err != nil {
			t.Fatal(err)
		}
	}
	if err := cmd.Wait(); err != nil {
		t.Fatalf("%v: %v\n%s\n%s", command, err, &got, stderr)
	}
	want, err := os.ReadFile(filepath.Join("testdata", "restart.txt"))
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got.String()); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

// TestGeneratedClients uses the REST API with clients that are generated from its description, for Go by oapi-codegen and
// for Node.js by openapi-client-axios. connect.json is the description of Kafka Connect, and client.txt is what both
// clients print with a worker of Kafka Connect 4.3.1.
func TestGeneratedClients(t *testing.T) {
	t.Parallel()
	sources, err := filepath.Abs(filepath.Join("testdata", "generated"))
	testkit.Must(t, err)
	want, err := os.ReadFile(filepath.Join(sources, "client.txt"))
	testkit.Must(t, err)
	cache, err := os.UserCacheDir()
	testkit.Must(t, err)
	installed := filepath.Join(cache, "connectd", "clients")
	if _, err := os.Stat(filepath.Join(installed, "packages")); err != nil {
		t.Fatalf("this test generates clients: make test-clients installs what it needs (%v)", err)
	}
	description := filepath.Join(sources, "connect.json")
	d := harness.Start(t, harness.Settings{})
	for _, c := range []struct {
		name    string
		command func(t *testing.T) *exec.Cmd
	}{
		{"go", func(t *testing.T) *exec.Cmd {
			return goClient(t, filepath.Join(installed, "oapi-codegen"), sources, description)
		}},
		{"node", func(*testing.T) *exec.Cmd {
			cmd := exec.Command("node", filepath.Join(sources, "client.js"), description)
			cmd.Env = append(os.Environ(), "NODE_PATH="+filepath.Join(installed, "node_modules"))
			return cmd
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			input := filepath.Join(t.TempDir(), "lines")
			testkit.Must(t, os.WriteFile(input, []byte("one\ntwo\n"), 0o644))
			cmd := c.command(t)
			cmd.Args = append(cmd.Args, d.REST, input, d.Name("topic"))
			got, err := cmd.CombinedOutput()
			if err != nil {
				t.Fatalf("%v: %v\n%s", cmd, err, got)
			}
			if diff := cmp.Diff(string(want), strings.ReplaceAll(string(got), d.Name("topic"), "TOPIC")); diff != "" {
				t.Errorf("(-want +got)\n%s", diff)
			}
		})
	}
}

// goClient generates the client into a copy of the program that uses it, and compiles both.
func goClient(t *testing.T, generator, sources, description string) *exec.Cmd {
	dir := t.TempDir()
	for _, name := range []string{"go.mod", "go.sum", "main.go"} {
		text, err := os.ReadFile(filepath.Join(sources, name))
		testkit.Must(t, err)
		testkit.Must(t, os.WriteFile(filepath.Join(dir, name), text, 0o644))
	}
	for _, args := range [][]string{
		{generator, "-generate", "types,client", "-package", "main", "-o", "client.go", description},
		{"go", "build", "-o", "client", "."},
	} {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOPROXY=off", "GOWORK=off")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v (test/clients/install.sh installs what is missing)\n%s", cmd, err, out)
		}
	}
	return exec.Command(filepath.Join(dir, "client"))
}

// TestRESTClients lets two clients of Kafka Connect create, change, restart, stop and delete connectors.
func TestRESTClients(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	input := filepath.Join(t.TempDir(), "lines")
	if err := os.WriteFile(input, []byte("one\ntwo\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	script := filepath.Join("testdata", "rest.py")
	got, err := exec.Command(python.Interpreter(t), script, d.REST, input, d.Name("topic")).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, got)
	}
	want, err := os.ReadFile(filepath.Join("testdata", "rest.txt"))
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), strings.ReplaceAll(string(got), d.Name("topic"), "TOPIC")); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

// TestAnsible runs the playbook of deploy/ansible as users do: twice with the same connector, and then with a change of
// it, a connector to delete, and one whose configuration is invalid.
func TestAnsible(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	dir := t.TempDir()
	testkit.Must(t, os.CopyFS(dir, os.DirFS(filepath.Join("..", "..", "deploy", "ansible"))))
	input := filepath.Join(dir, "input")
	testkit.Must(t, os.WriteFile(input, []byte("one\ntwo\n"), 0o600))
	run := func(vars string) string {
		cmd := exec.Command(python.Interpreter(t), "-m", "ansible", "playbook", "connectors.yml", "-e", "connect_url="+d.REST+" input="+input, "-e", vars)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "ANSIBLE_PIPELINING=1", "ANSIBLE_NOCOLOR=1", "ANSIBLE_HOME="+filepath.Join(dir, "home"))
		out, _ := cmd.CombinedOutput() // the recap has the number of failed tasks
		return string(out)
	}
	expect := func(out string, parts ...string) {
		t.Helper()
		for _, part := range parts {
			if !strings.Contains(out, part) {
				t.Errorf("the output has no %q:\n%s", part, out)
			}
		}
	}
	topic := d.Name("topic")
	expect(run("topic="+topic), " changed=1 ", " failed=0 ")
	d.WaitCount(topic, 2)
	expect(run("topic="+topic), " changed=0 ", " failed=0 ")

	testkit.Must(t, os.WriteFile(filepath.Join(dir, "connectors", "wrong.json"), []byte(`{"name": "wrong", "config": {"connector.class": "FileStreamSource", "topik": "lines"}}`), 0o600))
	d.Create("old", harness.Config{"connector.class": "FileStreamSource", "file": input, "topic": topic})
	topic = d.Name("other")
	expect(run(`{"topic": "`+topic+`", "absent": ["old"]}`), " changed=2 ", " failed=1 ",
		`Missing required configuration \"topic\" which has no default value. (found topik: did you mean topic?)`)
	var names []string
	testkit.Must(t, json.Unmarshal([]byte(d.Must(200, "GET", "/connectors", nil)), &names))
	if diff := cmp.Diff([]string{"lines"}, names); diff != "" {
		t.Errorf("connectors (-want +got)\n%s", diff)
	}
	expect(d.Must(200, "GET", "/connectors/lines/config", nil), `"topic":"`+topic+`"`)
}
