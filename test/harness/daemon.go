// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/connectd/connectd/internal/process"
	"github.com/connectd/connectd/internal/testkit"
)

// Patience is the time limit for conditions. It is long because tests run on loaded machines; a
// test that passes does not wait for it.
const Patience = 3 * time.Minute

// Settings configure a daemon. The zero value is sufficient for most tests.
type Settings struct {
	// Properties are worker properties in addition to those that the harness sets.
	Properties map[string]string
	// Env is added to the environment, for example CONNECTD_CRASH_AT.
	Env []string
	// Args are additional arguments of "run", such as connector files.
	Args []string
	// Within is a command that runs the daemon as its own process. The path and arguments of the
	// daemon are appended.
	Within []string
}

// Daemon is a data directory and, while it runs, the daemon that uses it. Its methods must be
// called from the goroutine of the test.
type Daemon struct {
	t        testing.TB
	Dir      string
	prefix   string
	settings Settings
	unset    []string

	process *process.Process // nil before the first start
	stderr  *process.Output

	REST  string // http://host:port
	Kafka string // host:port of the broker
	// Registry is the URL of the schema registry.
	Registry string
}

// Start starts a daemon with a new data directory and waits until it is healthy. It is killed at
// the end of the test.
func Start(t testing.TB, s Settings) *Daemon {
	t.Helper()
	d := New(t, s)
	d.Start()
	return d
}

// New prepares a daemon without starting it.
func New(t testing.TB, s Settings) *Daemon {
	t.Helper()
	skipShort(t)
	d := &Daemon{t: t, Dir: t.TempDir(), settings: s, prefix: uniqueName(t)}
	t.Cleanup(func() {
		d.Kill()
		if t.Failed() && d.stderr != nil {
			t.Logf("log of the daemon:\n%s", tail(d.stderr.String(), 60))
		}
	})
	return d
}

// Name returns a topic name that is unique to this daemon, so that tests can share a cluster.
func (d *Daemon) Name(topic string) string { return d.prefix + "-" + topic }

// Set changes a worker property for the next start.
func (d *Daemon) Set(key, value string) {
	if d.settings.Properties == nil {
		d.settings.Properties = map[string]string{}
	}
	d.settings.Properties[key] = value
}

// Property returns the value of a worker property for the next start.
func (d *Daemon) Property(key string) string { return d.properties()[key] }

// Unset removes a worker property that the harness would set.
func (d *Daemon) Unset(key string) { d.unset = append(d.unset, key) }

// SetWithin changes Settings.Within for the next start.
func (d *Daemon) SetWithin(command ...string) { d.settings.Within = command }

// SetArgs changes Settings.Args for the next start.
func (d *Daemon) SetArgs(args ...string) { d.settings.Args = args }

// SetEnv changes Settings.Env for the next start.
func (d *Daemon) SetEnv(env ...string) { d.settings.Env = env }

// SetCrash makes the process kill itself when it reaches the crash point for the nth time, for all
// following starts. It replaces Settings.Env; SetEnv() without arguments undoes it.
func (d *Daemon) SetCrash(point string, nth int) {
	d.SetEnv(fmt.Sprintf("CONNECTD_CRASH_AT=%s:%d", point, nth))
}

func (d *Daemon) properties() map[string]string {
	p := map[string]string{
		"data.dir":                          filepath.Join(d.Dir, "data"),
		"listeners":                         "http://127.0.0.1:0",
		"group.id":                          d.Name("group"),
		"config.storage.topic":              d.Name("configs"),
		"offset.storage.topic":              d.Name("offsets"),
		"status.storage.topic":              d.Name("status"),
		"config.storage.replication.factor": "1",
		"offset.storage.replication.factor": "1",
		"status.storage.replication.factor": "1",
		"offset.storage.partitions":         "3",
		"status.storage.partitions":         "1",
		"offset.flush.interval.ms":          "200",
		"embedded.registry.listener":        "127.0.0.1:0",
		"embedded.registry.topic":           d.Name("schemas"),
	}
	if kafka := os.Getenv("CONNECTD_TEST_KAFKA"); kafka != "" {
		p["bootstrap.servers"] = kafka
	} else {
		p["embedded.broker.listener"] = "127.0.0.1:0"
	}
	maps.Copy(p, d.settings.Properties)
	for _, key := range d.unset {
		delete(p, key)
	}
	return p
}

// Start starts the process and waits until it is healthy.
func (d *Daemon) Start() {
	d.t.Helper()
	d.Launch()
	d.WaitReady()
}

// Launch starts the process and returns immediately.
func (d *Daemon) Launch() {
	d.t.Helper()
	if d.Running() {
		d.t.Fatal("the daemon is already running")
	}
	var text strings.Builder
	for k, v := range d.properties() {
		fmt.Fprintf(&text, "%s=%s\n", k, v)
	}
	file := filepath.Join(d.Dir, "worker.properties")
	if err := os.WriteFile(file, []byte(text.String()), 0o600); err != nil {
		d.t.Fatal(err)
	}
	d.stderr = &process.Output{}
	command := append(slices.Clone(d.settings.Within), Binary(d.t), "run", "-c", file)
	command = append(command, d.settings.Args...)
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stderr, cmd.Stdout = d.stderr, d.stderr
	cmd.Env = append(os.Environ(), d.settings.Env...)
	var err error
	if d.process, err = process.Start(cmd); err != nil {
		d.t.Fatal(err)
	}
}

// WaitReady waits until the process has written connectd.json and GET /health succeeds.
func (d *Daemon) WaitReady() {
	d.t.Helper()
	d.Eventually("the daemon is healthy", func() error {
		if !d.Running() {
			d.t.Fatalf("the daemon exited with code %d:\n%s", d.process.ExitCode(), tail(d.Output(), 40))
		}
		if err := d.readAnnouncement(); err != nil {
			return err
		}
		status, body, err := d.Call("GET", "/health", nil)
		if err == nil && status != 200 {
			err = fmt.Errorf("GET /health: %d %s", status, body)
		}
		return err
	})
}

func (d *Daemon) readAnnouncement() error {
	at, err := d.process.Announced(filepath.Join(d.Dir, "data"))
	if err != nil {
		return err
	}
	d.REST, d.Kafka, d.Registry = at.REST, at.Kafka, at.Registry
	return nil
}

// Ready reports whether the process has written its addresses to connectd.json.
func (d *Daemon) Ready() bool { return d.Running() && d.readAnnouncement() == nil }

// Running reports whether the process is running.
func (d *Daemon) Running() bool {
	if d.process == nil {
		return false
	}
	select {
	case <-d.process.Exited():
		return false
	default:
		return true
	}
}

// Kill sends SIGKILL and waits until the process has exited.
func (d *Daemon) Kill() {
	if !d.Running() {
		return
	}
	if err := d.process.Kill(); err != nil {
		d.t.Error(err)
	}
}

// Stop sends SIGTERM and waits until the process has exited. The exit code must be 0.
func (d *Daemon) Stop() {
	d.t.Helper()
	ctx, cancel := testkit.WithTimeout(context.Background(), Patience)
	defer cancel()
	if err := d.process.Stop(ctx); err != nil {
		d.t.Fatalf("%v:\n%s", err, tail(d.Output(), 40))
	}
}

// Signal sends a signal to the process.
func (d *Daemon) Signal(s syscall.Signal) {
	d.t.Helper()
	if err := d.process.Signal(s); err != nil {
		d.t.Fatal(err)
	}
}

// WaitExit waits until the process has exited and returns its exit code, or -1 if it was killed by
// a signal.
func (d *Daemon) WaitExit() int {
	d.t.Helper()
	d.Eventually("the daemon exits", func() error {
		if d.Running() {
			return errors.New("still running")
		}
		return nil
	})
	return d.process.ExitCode()
}

// embedded reports whether the daemon uses its embedded broker.
func (d *Daemon) embedded() bool { return d.properties()["bootstrap.servers"] == "" }

// cancelAtExit calls cancel when the process exits, unless the returned function has been called
// before.
func (d *Daemon) cancelAtExit(cancel func()) (end func()) {
	over, done := make(chan struct{}), make(chan struct{})
	go func(exited <-chan struct{}) {
		defer close(done)
		select {
		case <-exited:
			cancel()
		case <-over:
		}
	}(d.process.Exited())
	return func() {
		close(over)
		<-done
	}
}

// PID returns the process id.
func (d *Daemon) PID() int { return d.process.PID() }

// Output returns the log of the process.
func (d *Daemon) Output() string { return d.stderr.String() }

// Eventually waits until check returns nil. If it does not, the test fails with the last error.
func (d *Daemon) Eventually(what string, check func() error) {
	d.t.Helper()
	Eventually(d.t, what, check)
}

// Eventually waits until check returns nil. If it does not, the test fails with the last error.
func Eventually(t testing.TB, what string, check func() error) {
	t.Helper()
	testkit.Succeeds(t, what, check)
}

func tail(s string, lines int) string {
	all := strings.Split(strings.TrimRight(s, "\n"), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}

// Tenant returns a daemon that is never started: its connectors have names of their own and run on the workers of a group,
// which can be restarted. host is a running daemon with the cluster that they use. Its REST calls go to worker; change REST
// before that is stopped.
func Tenant(t testing.TB, host, worker *Daemon) *Daemon {
	d := *worker
	d.t, d.Dir, d.prefix = t, t.TempDir(), uniqueName(t)
	d.process, d.Kafka = host.process, host.Kafka
	return &d
}

// Group returns group.id.
func (d *Daemon) Group() string { return d.properties()["group.id"] }

// StartHost starts a daemon without connectors. The other daemons of the test use its cluster.
func StartHost(t *testing.T) (host *Daemon, broker string) {
	t.Helper()
	host = Start(t, Settings{})
	return host, host.Kafka
}

// OwnBroker are the settings of a worker with the embedded broker, also if other tests use a Kafka cluster.
func OwnBroker() Settings {
	return Settings{Properties: map[string]string{"bootstrap.servers": "", "embedded.broker.listener": "127.0.0.1:0"}}
}

// Workers prepares the workers of a group on a cluster.
func Workers(t *testing.T, broker string, n int) []*Daemon {
	t.Helper()
	var out []*Daemon
	for range n {
		d := New(t, Settings{Properties: map[string]string{"bootstrap.servers": broker, "session.timeout.ms": "4000", "heartbeat.interval.ms": "100"}})
		out = append(out, d)
		for key, topic := range map[string]string{
			"group.id": "group", "config.storage.topic": "configs", "offset.storage.topic": "offsets", "status.storage.topic": "status", "embedded.registry.topic": "schemas",
		} {
			d.Set(key, out[0].Name(topic))
		}
	}
	return out
}
