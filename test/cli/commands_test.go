// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/internal/cli/operate"
	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// TestCommandsOperateAWorker reads and changes the connectors of a worker.
func TestCommandsOperateAWorker(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	c := harness.NewShell(t, d)
	c.Want(0, "connectd get", "There are no connectors")
	good, bad := filepath.Join(d.Dir, "good.txt"), filepath.Join(d.Dir, "bad.json")
	harness.WriteFile(t, good, "1\n")
	harness.WriteFile(t, bad, "{\n{}\n")
	d.Create("good", jobs.LineSource(good, d.Name("good")))
	config := jobs.LineSource(bad, d.Name("bad"))
	config["format"] = "json"
	d.Create("bad", config)
	d.WaitTasks("bad", 1, "FAILED")
	d.WaitCount(d.Name("good"), 1)

	c.Want(0, "connectd get", "NAME TYPE CLASS STATE TASKS", "bad source FileStreamSource FAILED 1 FAILED", "good source FileStreamSource RUNNING 1 RUNNING", "connectd describe bad")
	c.Want(0, "connectd get bad", "bad source FileStreamSource FAILED 1 FAILED")
	c.Want(0, "connectd get good -o json", `"name": "good", "config": {`)
	c.Want(0, "connectd tap bad --for 1s", "bad has FAILED: `connectd describe bad` says why")
	c.Want(0, "connectd describe bad", "State: FAILED on", "Task 0 has failed", "invalid JSON", "connectd patch bad errors.tolerance=all", "0 FAILED")
	c.Want(0, "connectd describe good", "State: RUNNING on", "Topics: "+d.Name("good"), `{"position":2`)
	c.Want(0, "connectd top", "1 FAILED, 1 RUNNING", "NAME STATE RECORDS/S LAG CPU MEMORY ERRORS PROBLEM", "bad FAILED", "invalid JSON", "good RUNNING")
	c.Want(0, "connectd pause good", "good: PAUSED")
	c.Want(0, "connectd stop good", "good: STOPPED")
	c.Want(0, "connectd resume good", "good: RUNNING")
	c.Want(0, "connectd restart bad --failed-only", "bad: restarting task 0")
	c.Want(0, "connectd restart good --failed-only", "good: nothing has failed")

	c.Want(2, "connectd describe god", "connector god does not exist (did you mean good?)")
	c.Want(2, "connectd pause good god", "good: PAUSED", "did you mean good?")
	c.Want(2, "connectd restart good 7", "Unknown task: good-7")
	c.Want(2, "connectd get -o jsn", "did you mean json?")
	c.Want(2, "connectd get ..", `invalid argument ".."`)
	c.Want(2, "connectd pause", "takes NAME…, got 0 arguments")
	c.Want(3, "connectd get --worker 127.0.0.1:1", "no worker is available at http://127.0.0.1:1", "connectd run", "CONNECTD_WORKER")
	c.Want(0, "connectd __complete pause g", "good")
	c.Want(0, "connectd delete good bad", "good: deleted bad: deleted")
}

// TestApplyShowsAPlanFirst creates and changes connectors from a directory.
func TestApplyShowsAPlanFirst(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.OwnBroker()) // the topics have the names of the examples
	c := harness.NewShell(t, d)
	if err := os.Mkdir(filepath.Join(c.Dir, "jobs"), 0o700); err != nil {
		t.Fatal(err)
	}
	harness.WriteFile(t, filepath.Join(c.Dir, "in.txt"), "1\n")
	harness.WriteFile(t, filepath.Join(c.Dir, "jobs", "a.yaml"), "name: a\nconnector.class: FileStreamSource\nfile: "+c.Dir+"/in.txt\ntopic: first\n")
	harness.WriteFile(t, filepath.Join(c.Dir, "jobs", "b.json"), `{"name": "b", "config": {"connector.class": "KafkaSink", "topics": "first", "target.cluster.bootstrap.servers": "`+d.Kafka+`", "topic": "second", "target.cluster.sasl.password": "hunter2"}, "initial_state": "PAUSED"}`)
	c.Want(4, "connectd apply -f jobs --dry-run", "a: create (jobs/a.yaml)", "+ file: ", "+ topic: first", "b: create", "+ target.cluster.sasl.password: [hidden]", "2 to create, 0 to change, 0 unchanged")
	c.Want(2, "connectd apply -f jobs < /dev/null", "Apply? [y/N]", "nothing was changed", "--yes")
	c.Want(1, "echo n | connectd apply -f jobs", "nothing was changed")
	c.Want(0, "connectd get", "There are no connectors")
	c.Want(0, "echo y | connectd apply -f jobs", "a: created", "b: created")
	d.WaitState("b", "PAUSED")
	d.WaitCount("first", 1)
	c.Want(0, "connectd apply -f jobs --dry-run", "0 to create, 0 to change, 2 unchanged")
	c.Want(0, "connectd get b -o yaml | connectd apply -f - --yes", "b: unchanged (standard input)")

	harness.WriteFile(t, filepath.Join(c.Dir, "jobs", "a.yaml"), "name: a\nconnector.class: FileStreamSource\nfile: "+c.Dir+"/in.txt\ntopic: third\ntasks.max: 1\n")
	c.Want(0, "connectd apply -f jobs/a.yaml --yes -o json", `"action": "change"`, `"key": "tasks.max", "old": null, "new": "1"`)
	c.Want(0, "connectd patch a topic=fourth --remove tasks.max", "a: changed", "- tasks.max: 1", "~ topic: third → fourth")
	c.Want(0, "connectd patch b target.cluster.sasl.password=hunter3", "~ target.cluster.sasl.password: [hidden]")
	c.Want(0, "connectd patch a topic=fourth", "a: unchanged")

	harness.WriteFile(t, filepath.Join(c.Dir, "jobs", "c.properties"), "name=c\nconnector.class=FileStreamSource\ntopc=x\n")
	c.Want(2, "connectd apply -f jobs --yes", `jobs/c.properties: `, `"topic"`)
	c.Want(2, "connectd apply -f jobs/a.yaml -f jobs/a.yaml", "both have the connector a")
	c.Want(2, "connectd apply -f missing", "missing: no such file")
	c.Want(2, "connectd patch a topic", "must be of the form key=value")
	c.Want(2, "connectd patch a topic=", "topic")
	c.Want(2, "connectd patch aa topic=x", "did you mean a?")
	c.Want(2, `echo '{"name": "x", "connector.class": "FileStreamSource", "topic": "[hidden]"}' | connectd apply -f - --yes`, "topic contains [hidden]")
}

// TestCommandsReadTopicsAndErrors reads records, failed records and offsets, and changes offsets and log levels.
func TestCommandsReadTopicsAndErrors(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.OwnBroker()) // the topics have the names of the examples
	c := harness.NewShell(t, d)
	harness.WriteFile(t, filepath.Join(c.Dir, "in.json"), `{"user": "ada", "n": 1}`+"\n{oops\n"+`{"user": "bob", "n": 2}`+"\n")
	d.Create("sums", harness.Config{
		"connector.class": "FileStreamSource", "file": filepath.Join(c.Dir, "in.json"), "format": "json", "topic": "sums",
		"transforms": "sum", "transforms.sum.type": "Window", "transforms.sum.window": "none", "transforms.sum.group.by": "user", "transforms.sum.aggregates": "n=sum(n)",
		"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "failed", "errors.deadletterqueue.context.headers.enable": "true",
	})
	d.Create("print", harness.Config{"connector.class": "StdoutSink", "topics": "sums"})
	d.WaitCount("sums", 2)

	c.Want(0, "connectd topics", "TOPIC PARTITIONS", "failed 1", "sums 1")
	c.Want(0, "connectd topics read sums", "TIME POSITION KEY VALUE", `0:0 "ada" {"n":1}`, `"bob" {"n":2}`)
	c.Want(0, "connectd topics read sums --from beginning -n 1 -o json", `"offset": 0`)
	c.Want(0, "connectd topics read sums --from 0:1", "bob")
	c.Want(0, "connectd topics read sums --from 1h --key bob", "POSITION KEY VALUE", `"bob"`)
	c.Want(0, "connectd topics read sums --from 2099-01-01T00:00:00Z", "There are no such records")
	follows(t, c, "sums", filepath.Join(c.Dir, "in.json"))
	c.Want(2, "connectd topics read sum", "did you mean sums?")
	c.Want(2, "connectd topics read sum --from beginning", "did you mean sums?")
	c.Want(2, "connectd topics read sums --from yesterday", "must be beginning")
	c.Want(2, "connectd topics raed sums", "did you mean read?")
	notes := d.Name("notes")
	c.Want(0, `printf '{"key":"a","value":{"n":1}}\n\n{"key":"a","value":null,"headers":{"h":"x"}}\n' | connectd topics write `+notes+` --create`, "2 records written to "+notes)
	c.Want(0, "connectd topics read "+notes, `0:0 a {"n":1}`, "0:1 a null")
	c.Want(2, `printf '{"value":1}\n{"key":"a"}\n' | connectd topics write `+notes, "line 2: value is missing; null writes a tombstone; the 0 records before it")
	c.Want(0, "connectd topics write empty --create </dev/null", "0 records written to empty")
	c.Want(0, "connectd topics read empty", "no such records")
	c.Want(2, `echo '{"value":1}{"value":2}' | connectd topics write `+notes, "line 1: there is more after the JSON object: write one record per line")
	c.Want(2, `echo '{"valeu":1}' | connectd topics write `+notes, `unknown field "valeu"`)
	c.Want(0, "connectd errors sums", "TIME SOURCE STAGE VALUE REASON", "TASK_POLL {oops", "invalid JSON")
	c.Want(2, "connectd errors sums --replay 0:0", "it does not come from a topic, but from", "Name a topic for it with to")
	c.Want(2, "connectd state list sum", "did you mean sums?")
	c.Want(2, "connectd errors print", "has no dead letter queue", "connectd patch print errors.tolerance=all")

	c.Want(0, "connectd offsets get sums", "PARTITION OFFSET", `{"position":`)
	c.Want(2, "connectd offsets reset sums", "run connectd stop sums first")
	c.Want(0, "connectd stop sums print", "print: STOPPED") // commits the offsets
	c.Want(0, "connectd offsets get print", "TOPIC PARTITION OFFSET sums 0 ")
	c.Want(2, "connectd offsets set print sums=1", "TOPIC:NUMBER=OFFSET")
	c.Want(0, "connectd offsets set print sums:0=1 && connectd offsets get print", "sums 0 1")
	first := `'{"filename": "` + c.Dir + `/in.json"}={"position": 0}'`
	c.Want(2, "connectd offsets set sums "+first, "--state is required", "--state=keep")
	c.Want(0, "connectd offsets set sums "+first+" --state reset", "altered successfully")
	c.Want(0, "connectd offsets reset sums && connectd offsets get sums", "sums has no offsets yet")

	c.Want(0, "connectd loggers set connector.sums debug && connectd loggers get", "connector.sums DEBUG", "root INFO")
	c.Want(2, "connectd loggers set root LOUD", "must be one of TRACE")
	c.Want(2, "connectd loggers set rot INFO", "did you mean root?")
}

// TestTapCommand watches records on their way through a connector that keeps running.
func TestTapCommand(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	c := harness.NewShell(t, d)
	file, topic, n := filepath.Join(c.Dir, "in.json"), d.Name("tapped"), 0
	harness.WriteFile(t, file, "")
	d.Create("orders", harness.Config{
		"connector.class": "FileStreamSource", "file": file, "format": "json", "topic": topic,
		"transforms": "paid,short", "transforms.paid.type": "Filter", "transforms.paid.condition": "value.paid", "transforms.short.type": "Map", "transforms.short.value": "{'n': value.n}",
	})
	c.Want(2, "connectd tap orders --at pad", "did you mean paid?")
	c.Want(2, "connectd tap order", "did you mean orders?")
	ended := make(chan struct{})
	go func() { // until both taps have seen enough
		defer close(ended)
		c.Want(0, "connectd tap orders -n 2", `input {"paid":true`, "paid unchanged", `short {"n":`, "output "+topic+` {"n":`)
	}()
	d.Eventually("the tap ends", func() error {
		harness.AppendFile(t, file, fmt.Sprintf(`{"paid": %t, "n": %d}`+"\n", n%2 == 0, n))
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
	d := harness.Start(t, harness.OwnBroker()) // the topics have the names of the examples
	for name, pg := range databases {
		pg.Do("CREATE TABLE a (id int PRIMARY KEY)")
		d.Create(name, pg.Source(name))
		if pg.WaitWalsender(0); name != "shop" { // these two leave their slots
			d.Must(204, "DELETE", "/connectors/"+name, nil)
		}
	}
	c := harness.NewShell(t, d)
	harness.WriteFile(t, filepath.Join(c.Dir, "orders.txt"), "1\n2\n")
	source := jobs.LineSource(filepath.Join(c.Dir, "orders.txt"), "orders")
	source["name"], source["errors.tolerance"], source["errors.deadletterqueue.topic.name"] = "orders", "all", "failed"
	file, err := json.Marshal(source)
	if err != nil {
		t.Fatal(err)
	}
	harness.WriteFile(t, filepath.Join(c.Dir, "orders.json"), string(file))
	d.Create("orders", source)
	d.Create("archive", harness.Config{"connector.class": "FileStreamSink", "topics": "orders", "file": filepath.Join(c.Dir, "archive.txt")})
	sums := jobs.LineSource(filepath.Join(c.Dir, "orders.txt"), "sums")
	maps.Copy(sums, harness.Config{
		"transforms": "sum", "transforms.sum.type": "StatefulMap", "transforms.sum.key": `"ann"`, "transforms.sum.initial": "0", "transforms.sum.next": "state + 1",
		"transforms.sum.emit": "state",
	})
	d.Create("sums", sums)
	d.WaitCount("orders", 2)
	d.WaitCount("sums", 2)
	var walk func(prefix string, all []*cobra.Command)
	walk = func(prefix string, all []*cobra.Command) {
		for _, cmd := range all {
			if !cmd.HasSubCommands() && !strings.Contains(cmd.Example, "connectd "+prefix+cmd.Name()) {
				t.Errorf("connectd %s%s has no example", prefix, cmd.Name())
			}
			for _, line := range strings.Split(strings.TrimSpace(cmd.Example), "\n") {
				if out, code := c.Run(line); code != 0 || line != "" && out == "" {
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

// follows checks that topics read --follow prints records that are written later.
func follows(t *testing.T, c *harness.Shell, topic, file string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), harness.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, harness.Binary(t), "topics", "read", topic, "--follow", "--from", "beginning")
	cmd.Env = c.Env
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	for _, want := range []string{"ada", "bob", "eve"} {
		if want == "eve" {
			harness.AppendFile(t, file, `{"user": "eve", "n": 3}`+"\n")
		}
		if !lines.Scan() || !strings.Contains(lines.Text(), want) {
			t.Errorf("the next line is %q, want one with %s", lines.Text(), want)
		}
	}
	cancel()
	_ = cmd.Wait() // it was killed
}
