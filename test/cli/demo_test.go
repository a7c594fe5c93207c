// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	child "github.com/connectd/connectd/internal/process"
	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
)

// demoProgram builds a program of examples/demo, and returns it with an empty directory for TMPDIR.
func demoProgram(t *testing.T, path string) (program, tmp string) {
	t.Helper()
	program = filepath.Join(t.TempDir(), filepath.Base(path))
	if out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", program, path).CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", path, err, out)
	}
	// Not t.TempDir: under root, PostgreSQL runs as another user, who has to enter it.
	tmp, err := os.MkdirTemp("", "connectd-"+strings.Repeat("long-", 20))
	testkit.Must(t, err)
	t.Cleanup(func() { testkit.Must(t, os.RemoveAll(tmp)) })
	testkit.Must(t, os.Chmod(tmp, 0o711))
	return program, tmp
}

func wantEmptyDir(t *testing.T, dir string) {
	t.Helper()
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("%v is left in the temporary directory, %v", left, err)
	}
}

// TestDemo runs `make demo KEEP=1`, with a path of connectd that is longer than a line.
func TestDemo(t *testing.T) {
	t.Parallel()
	binary := filepath.Join(t.TempDir(), strings.Repeat("long name ", 10)+"connectd")
	testkit.Must(t, os.Symlink(harness.Binary(t), binary))
	program, tmp := demoProgram(t, "../../examples/demo")
	var stdout, stderr child.Output
	cmd := exec.Command(program, "-keep", "-port", "0", binary)
	cmd.Env = append(os.Environ(), "TMPDIR="+tmp, "CONNECT_BOOTSTRAP_SERVERS=127.0.0.1:1")
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = &stdout, &stderr, &syscall.SysProcAttr{Setpgid: true}
	demo, err := child.Start(cmd)
	testkit.Must(t, err)
	t.Cleanup(func() {
		_ = demo.Signal(syscall.SIGTERM) // it has exited unless the test has failed
		<-demo.Exited()
		if t.Failed() {
			t.Logf("the demo has printed:\n%s%s", stdout.String(), stderr.String())
		}
	})
	testkit.Eventually(t, "the story has ended", func() bool {
		select {
		case <-demo.Exited():
			t.Fatal("the demo has exited")
		default:
		}
		return strings.Contains(stdout.String(), "Ctrl-C")
	})
	wantStory(t, stdout.String())
	rest := wantRunningDemo(t, stdout.String())

	testkit.Must(t, syscall.Kill(-demo.PID(), syscall.SIGINT)) // as a terminal does
	<-demo.Exited()
	if code := demo.ExitCode(); code != 0 {
		t.Errorf("the exit code is %d", code)
	}
	if err := syscall.Kill(-demo.PID(), 0); !errors.Is(err, syscall.ESRCH) {
		t.Errorf("a process of the demo at %s is left: %v", rest, err)
	}
	wantEmptyDir(t, tmp)
}

func wantStory(t *testing.T, out string) {
	t.Helper()
	lines := strings.Split(strings.TrimSpace(out), "\n")
	for _, line := range lines {
		if len(line) > 100 {
			t.Errorf("a line has %d columns: %s", len(line), line)
		}
	}
	if last := lines[len(lines)-1]; !strings.HasPrefix(last, "Next:") || !strings.Contains(last, "docs/guides/") {
		t.Errorf("the last line is not the next step: %s", last)
	}
	for _, want := range []string{
		`POST /connectors {"name": "shop"`, "AvroConverter",
		`v1  insert    {"id":3,"customer":"cid","quantity":3}`,
		`v1  update    {"id":1,"customer":"ann","quantity":7}`,
		`v1  delete    {"id":2}`,
		"version 2 adds discount with the default 0",
		`orders-errors  {"id":4,"customer":"dan","quantity":-1,"discount":0}`, "rule quantity violated",
		"kill -9 the worker", `{"user_id":"ann","paid_order_ids":[1],"unpaid_order_ids":[2]}`, "none lost, none twice",
	} {
		var found bool
		if _, out, found = strings.Cut(out, want); !found {
			t.Fatalf("%s is missing, or out of order", want)
		}
	}
}

// wantRunningDemo tries the page and the first command that the demo has printed, and returns the
// address of the worker.
func wantRunningDemo(t *testing.T, out string) string {
	t.Helper()
	printed := regexp.MustCompile(`(?s)Open the page: ((http://[0-9.:]+)/ui/)\n(.*?[^\\])\n`).FindStringSubmatch(out)
	if printed == nil {
		t.Fatal("the address of the page is missing")
	}
	page, rest, command := printed[1], printed[2], printed[3]
	ctx := testkit.Deadline(t)
	if status, body, err := child.Do(ctx, "GET", page, nil); status != http.StatusOK || !strings.Contains(string(body), "<html") {
		t.Errorf("GET %s: %d, %v", page, status, err)
	}
	if text, err := exec.CommandContext(ctx, "sh", "-c", command).CombinedOutput(); err != nil || !strings.Contains(string(text), "valid-orders") {
		t.Errorf("%s: %v\n%s", command, err, text)
	}
	end := func() int64 {
		var topic struct{ Partitions []struct{ End int64 } }
		testkit.Must(t, child.Call(ctx, "GET", rest+"/connectd/v1/topics/shop.public.orders/records?limit=1", nil, &topic))
		return topic.Partitions[0].End
	}
	before := end()
	testkit.Eventually(t, "the topic of orders grows", func() bool { return end() > before+10 })
	return rest
}

func TestShopdb(t *testing.T) {
	t.Parallel()
	harness.Binary(t) // like other tests that start a server, it is not part of -short
	program, tmp := demoProgram(t, "../../examples/demo/shopdb")
	other, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	defer other.Close()
	port := strconv.Itoa(other.Addr().(*net.TCPAddr).Port)
	want := func(code int, says string, args ...string) {
		t.Helper()
		cmd := exec.Command(program, args...)
		cmd.Env = append(os.Environ(), "TMPDIR="+tmp, "SHOPDB_PORT="+port)
		out, err := cmd.CombinedOutput() // returns only if the server has not kept the pipe
		if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), says) {
			t.Errorf("shopdb %q: %v, want exit code %d and %q in:\n%s", args, err, code, says, out)
		}
	}
	want(2, "usage: shopdb start", "sql")
	want(1, "set SHOPDB_PORT to a free port", "start")
	want(1, "run `shopdb start` first", "sql", "DROP TABLE orders")
	want(0, "No scratch PostgreSQL is running", "stop")
	testkit.Must(t, other.Close())

	want(0, fmt.Sprintf("PostgreSQL listens on 127.0.0.1:%s: user postgres, database shop, table orders\n", port), "start")
	want(0, "already listens", "start")
	want(0, "INSERT 0 1\nid  customer\n1   ann\n2   bob\n3   cid\n",
		"sql", "INSERT INTO orders (customer, quantity) VALUES ('cid', 3); SELECT id, customer FROM orders ORDER BY id")
	want(1, `relation "nothing" does not exist`, "sql", "SELECT * FROM nothing")
	want(0, "its data is removed", "stop")
	wantEmptyDir(t, tmp)

	port = "many"
	want(1, "SHOPDB_PORT must be a port", "start")
}
