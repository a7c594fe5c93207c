// SPDX-License-Identifier: Apache-2.0

package test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/daemon/operate"
	"github.com/connectd/connectd/test/harness"
)

// commandLine runs connectd against the worker of a test, as a user would in a directory.
type commandLine struct {
	t   *testing.T
	dir string
	env []string
}

func newCommandLine(t *testing.T, d *harness.Daemon) *commandLine {
	t.Helper()
	bin, dir := t.TempDir(), t.TempDir()
	if err := os.Symlink(harness.Binary(t), filepath.Join(bin, "connectd")); err != nil {
		t.Fatal(err)
	}
	return &commandLine{t, dir, append(os.Environ(), "CONNECTD_WORKER="+d.REST, "PATH="+bin+":"+os.Getenv("PATH"))}
}

// run runs a line in a shell, and returns its output and exit code.
func (c *commandLine) run(line string) (string, int) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), harness.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", line)
	cmd.Dir, cmd.Env, cmd.WaitDelay = c.dir, c.env, time.Second
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		c.t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// want runs a line and checks its exit code, and words that its output has in this order.
func (c *commandLine) want(code int, line string, words ...string) {
	c.t.Helper()
	out, got := c.run(line)
	rest, ok := strings.Join(strings.Fields(out), " "), got == code
	for _, word := range words {
		_, after, found := strings.Cut(rest, word)
		rest, ok = after, ok && found
	}
	if !ok {
		c.t.Errorf("%s\nexits with code %d, want %d and %q:\n%s", line, got, code, words, out)
	}
}

// TestCommandsOperateAWorker reads and changes the connectors of a worker.
func TestCommandsOperateAWorker(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	c := newCommandLine(t, d)
	c.want(0, "connectd get", "There are no connectors")
	good, bad := filepath.Join(d.Dir, "good.txt"), filepath.Join(d.Dir, "bad.json")
	writeFile(t, good, "1\n")
	writeFile(t, bad, "{\n{}\n")
	d.Create("good", lineSource(good, d.Name("good")))
	config := lineSource(bad, d.Name("bad"))
	config["format"] = "json"
	d.Create("bad", config)
	d.WaitTasks("bad", 1, "FAILED")
	d.WaitCount(d.Name("good"), 1)

	c.want(0, "connectd get", "NAME TYPE CLASS STATE TASKS", "bad source FileStreamSource FAILED 1 FAILED", "good source FileStreamSource RUNNING 1 RUNNING", "connectd describe bad")
	c.want(0, "connectd get bad", "bad source FileStreamSource FAILED 1 FAILED")
	c.want(0, "connectd get good -o json", `"name": "good", "config": {`)
	c.want(0, "connectd tap bad --for 1s", "bad has FAILED: `connectd describe bad` says why")
	c.want(0, "connectd describe bad", "State: FAILED on", "Task 0 has failed", "invalid JSON", "connectd patch bad errors.tolerance=all", "0 FAILED")
	c.want(0, "connectd describe good", "State: RUNNING on", "Topics: "+d.Name("good"), `{"position":2`)
	c.want(0, "connectd top", "1 FAILED, 1 RUNNING", "NAME STATE RECORDS/S LAG CPU MEMORY ERRORS PROBLEM", "bad FAILED", "invalid JSON", "good RUNNING")
	c.want(0, "connectd pause good", "good: PAUSED")
	c.want(0, "connectd stop good", "good: STOPPED")
	c.want(0, "connectd resume good", "good: RUNNING")
	c.want(0, "connectd restart bad --failed-only", "bad: restarting task 0")
	c.want(0, "connectd restart good --failed-only", "good: nothing has failed")

	c.want(2, "connectd describe god", "connector god does not exist (did you mean good?)")
	c.want(2, "connectd pause good god", "good: PAUSED", "did you mean good?")
	c.want(2, "connectd restart good 7", "Unknown task: good-7")
	c.want(2, "connectd get -o jsn", "did you mean json?")
	c.want(2, "connectd get ..", `invalid argument ".."`)
	c.want(2, "connectd pause", "takes NAME…, got 0 arguments")
	c.want(3, "connectd get --worker 127.0.0.1:1", "no worker is available at http://127.0.0.1:1", "connectd run", "CONNECTD_WORKER")
	c.want(0, "connectd __complete pause g", "good")
	c.want(0, "connectd delete good bad", "good: deleted bad: deleted")
}

// TestApplyShowsAPlanFirst creates and changes connectors from a directory.
func TestApplyShowsAPlanFirst(t *testing.T) {
	t.Parallel()
	d := ownCluster(t) // the topics have the names of the examples
	c := newCommandLine(t, d)
	if err := os.Mkdir(filepath.Join(c.dir, "jobs"), 0o700); err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(c.dir, "in.txt"), "1\n")
	writeFile(t, filepath.Join(c.dir, "jobs", "a.yaml"), "name: a\nconnector.class: FileStreamSource\nfile: "+c.dir+"/in.txt\ntopic: first\n")
	writeFile(t, filepath.Join(c.dir, "jobs", "b.json"), `{"name": "b", "config": {"connector.class": "KafkaSink", "topics": "first", "target.cluster.bootstrap.servers": "`+d.Kafka+`", "topic": "second", "target.cluster.sasl.password": "hunter2"}, "initial_state": "PAUSED"}`)
	c.want(4, "connectd apply -f jobs --dry-run", "a: create (jobs/a.yaml)", "+ file: ", "+ topic: first", "b: create", "+ target.cluster.sasl.password: [hidden]", "2 to create, 0 to change, 0 unchanged")
	c.want(2, "connectd apply -f jobs < /dev/null", "Apply? [y/N]", "nothing was changed", "--yes")
	c.want(1, "echo n | connectd apply -f jobs", "nothing was changed")
	c.want(0, "connectd get", "There are no connectors")
	c.want(0, "echo y | connectd apply -f jobs", "a: created", "b: created")
	waitState(d, "b", "PAUSED")
	d.WaitCount("first", 1)
	c.want(0, "connectd apply -f jobs --dry-run", "0 to create, 0 to change, 2 unchanged")
	c.want(0, "connectd get b -o yaml | connectd apply -f - --yes", "b: unchanged (standard input)")

	writeFile(t, filepath.Join(c.dir, "jobs", "a.yaml"), "name: a\nconnector.class: FileStreamSource\nfile: "+c.dir+"/in.txt\ntopic: third\ntasks.max: 1\n")
	c.want(0, "connectd apply -f jobs/a.yaml --yes -o json", `"action": "change"`, `"key": "tasks.max", "old": null, "new": "1"`)
	c.want(0, "connectd patch a topic=fourth --remove tasks.max", "a: changed", "- tasks.max: 1", "~ topic: third → fourth")
	c.want(0, "connectd patch b target.cluster.sasl.password=hunter3", "~ target.cluster.sasl.password: [hidden]")
	c.want(0, "connectd patch a topic=fourth", "a: unchanged")

	writeFile(t, filepath.Join(c.dir, "jobs", "c.properties"), "name=c\nconnector.class=FileStreamSource\ntopc=x\n")
	c.want(2, "connectd apply -f jobs --yes", `jobs/c.properties: `, `"topic"`)
	c.want(2, "connectd apply -f jobs/a.yaml -f jobs/a.yaml", "both have the connector a")
	c.want(2, "connectd apply -f missing", "missing: no such file")
	c.want(2, "connectd patch a topic", "must be of the form key=value")
	c.want(2, "connectd patch a topic=", "topic")
	c.want(2, "connectd patch aa topic=x", "did you mean a?")
	c.want(2, `echo '{"name": "x", "connector.class": "FileStreamSource", "topic": "[hidden]"}' | connectd apply -f - --yes`, "topic contains [hidden]")
}

// TestCommandsReadTopicsAndErrors reads records, failed records and offsets, and changes offsets and log levels.
func TestCommandsReadTopicsAndErrors(t *testing.T) {
	t.Parallel()
	d := ownCluster(t) // the topics have the names of the examples
	c := newCommandLine(t, d)
	writeFile(t, filepath.Join(c.dir, "in.json"), `{"user": "ada", "n": 1}`+"\n{oops\n"+`{"user": "bob", "n": 2}`+"\n")
	d.Create("sums", harness.Config{
		"connector.class": "FileStreamSource", "file": filepath.Join(c.dir, "in.json"), "format": "json", "topic": "sums",
		"transforms": "sum", "transforms.sum.type": "Window", "transforms.sum.window": "none", "transforms.sum.group.by": "user", "transforms.sum.aggregates": "n=sum(n)",
		"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "failed", "errors.deadletterqueue.context.headers.enable": "true",
	})
	d.Create("print", harness.Config{"connector.class": "StdoutSink", "topics": "sums"})
	d.WaitCount("sums", 2)

	c.want(0, "connectd topics", "TOPIC PARTITIONS", "failed 1", "sums 1")
	c.want(0, "connectd topics read sums", "TIME POSITION KEY VALUE", `0:0 "ada" {"n":1}`, `"bob" {"n":2}`)
	c.want(0, "connectd topics read sums --from beginning -n 1 -o json", `"offset": 0`)
	c.want(0, "connectd topics read sums --from 0:1", "bob")
	c.want(0, "connectd topics read sums --from 1h --key bob", "POSITION KEY VALUE", `"bob"`)
	c.want(0, "connectd topics read sums --from 2099-01-01T00:00:00Z", "There are no such records")
	c.follows("sums", filepath.Join(c.dir, "in.json"))
	c.want(2, "connectd topics read sum", "did you mean sums?")
	c.want(2, "connectd topics read sum --from beginning", "did you mean sums?")
	c.want(2, "connectd topics read sums --from yesterday", "must be beginning")
	c.want(2, "connectd topics raed sums", "did you mean read?")
	notes := d.Name("notes")
	c.want(0, `printf '{"key":"a","value":{"n":1}}\n\n{"key":"a","value":null,"headers":{"h":"x"}}\n' | connectd topics write `+notes+` --create`, "2 records written to "+notes)
	c.want(0, "connectd topics read "+notes, `0:0 a {"n":1}`, "0:1 a null")
	c.want(2, `printf '{"value":1}\n{"key":"a"}\n' | connectd topics write `+notes, "line 2: value is missing; null writes a tombstone; the 0 records before it")
	c.want(0, "connectd topics write empty --create </dev/null", "0 records written to empty")
	c.want(0, "connectd topics read empty", "no such records")
	c.want(2, `echo '{"value":1}{"value":2}' | connectd topics write `+notes, "line 1: there is more after the JSON object: write one record per line")
	c.want(2, `echo '{"valeu":1}' | connectd topics write `+notes, `unknown field "valeu"`)
	c.want(0, "connectd errors sums", "TIME SOURCE STAGE VALUE REASON", "TASK_POLL {oops", "invalid JSON")
	c.want(2, "connectd errors sums --replay 0:0", "it does not come from a topic, but from", "Name a topic for it with to")
	c.want(2, "connectd state list sum", "did you mean sums?")
	c.want(2, "connectd errors print", "has no dead letter queue", "connectd patch print errors.tolerance=all")

	c.want(0, "connectd offsets get sums", "PARTITION OFFSET", `{"position":`)
	c.want(2, "connectd offsets reset sums", "run connectd stop sums first")
	c.want(0, "connectd stop sums print", "print: STOPPED") // commits the offsets
	c.want(0, "connectd offsets get print", "TOPIC PARTITION OFFSET sums 0 ")
	c.want(2, "connectd offsets set print sums=1", "TOPIC:NUMBER=OFFSET")
	c.want(0, "connectd offsets set print sums:0=1 && connectd offsets get print", "sums 0 1")
	first := `'{"filename": "` + c.dir + `/in.json"}={"position": 0}'`
	c.want(2, "connectd offsets set sums "+first, "--state is required", "--state=keep")
	c.want(0, "connectd offsets set sums "+first+" --state reset", "altered successfully")
	c.want(0, "connectd offsets reset sums && connectd offsets get sums", "sums has no offsets yet")

	c.want(0, "connectd loggers set connector.sums debug && connectd loggers get", "connector.sums DEBUG", "root INFO")
	c.want(2, "connectd loggers set root LOUD", "must be one of TRACE")
	c.want(2, "connectd loggers set rot INFO", "did you mean root?")
}

// follows checks that topics read --follow prints records that are written later.
func (c *commandLine) follows(topic, file string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), harness.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, harness.Binary(c.t), "topics", "read", topic, "--follow", "--from", "beginning")
	cmd.Env = c.env
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		c.t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	for _, want := range []string{"ada", "bob", "eve"} {
		if want == "eve" {
			appendFile(c.t, file, `{"user": "eve", "n": 3}`+"\n")
		}
		if !lines.Scan() || !strings.Contains(lines.Text(), want) {
			c.t.Errorf("the next line is %q, want one with %s", lines.Text(), want)
		}
	}
	cancel()
	_ = cmd.Wait() // it was killed
}

// TestTapCommand watches records on their way through a connector that keeps running.
func TestTapCommand(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	c := newCommandLine(t, d)
	file, topic, n := filepath.Join(c.dir, "in.json"), d.Name("tapped"), 0
	writeFile(t, file, "")
	d.Create("orders", harness.Config{
		"connector.class": "FileStreamSource", "file": file, "format": "json", "topic": topic,
		"transforms": "paid,short", "transforms.paid.type": "Filter", "transforms.paid.condition": "value.paid", "transforms.short.type": "Map", "transforms.short.value": "{'n': value.n}",
	})
	c.want(2, "connectd tap orders --at pad", "did you mean paid?")
	c.want(2, "connectd tap order", "did you mean orders?")
	ended := make(chan struct{})
	go func() { // until both taps have seen enough
		defer close(ended)
		c.want(0, "connectd tap orders -n 2", `input {"paid":true`, "paid unchanged", `short {"n":`, "output "+topic+` {"n":`)
	}()
	d.Eventually("the tap ends", func() error {
		appendFile(t, file, fmt.Sprintf(`{"paid": %t, "n": %d}`+"\n", n%2 == 0, n))
		n++
		select {
		case <-ended:
			return nil
		default:
			return fmt.Errorf("it is still open after %d records", n)
		}
	})
	d.WaitCount(topic, (n+1)/2)
}

// TestExamplesOfCommands runs the examples in the help of all commands, in their order.
func TestExamplesOfCommands(t *testing.T) {
	t.Parallel()
	databases := map[string]*harness.Postgres{"shop": harness.SharedPostgres(t), "trial": harness.SharedPostgres(t), "moved": harness.SharedPostgres(t)}
	d := ownCluster(t) // the topics have the names of the examples
	for name, pg := range databases {
		pg.Do("CREATE TABLE a (id int PRIMARY KEY)")
		d.Create(name, pg.Source(name))
		if pg.WaitWalsender(0); name != "shop" { // these two leave their slots
			d.Must(204, "DELETE", "/connectors/"+name, nil)
		}
	}
	c := newCommandLine(t, d)
	writeFile(t, filepath.Join(c.dir, "orders.txt"), "1\n2\n")
	source := lineSource(filepath.Join(c.dir, "orders.txt"), "orders")
	source["name"], source["errors.tolerance"], source["errors.deadletterqueue.topic.name"] = "orders", "all", "failed"
	file, err := json.Marshal(source)
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(c.dir, "orders.json"), string(file))
	d.Create("orders", source)
	d.Create("archive", harness.Config{"connector.class": "FileStreamSink", "topics": "orders", "file": filepath.Join(c.dir, "archive.txt")})
	d.WaitCount("orders", 2)
	var walk func(prefix string, all []*cobra.Command)
	walk = func(prefix string, all []*cobra.Command) {
		for _, cmd := range all {
			if !cmd.HasSubCommands() && !strings.Contains(cmd.Example, "connectd "+prefix+cmd.Name()) {
				t.Errorf("connectd %s%s has no example", prefix, cmd.Name())
			}
			for _, line := range strings.Split(strings.TrimSpace(cmd.Example), "\n") {
				if out, code := c.run(line); code != 0 || line != "" && out == "" {
					t.Errorf("%s\nexits with code %d:\n%s", strings.TrimSpace(line), code, out)
				}
			}
			walk(prefix+cmd.Name()+" ", cmd.Commands())
		}
	}
	walk("", operate.Commands(nil))
	if t.Failed() {
		t.Log(fmt.Sprint(d.Status("orders")))
	}
}
