// SPDX-License-Identifier: Apache-2.0

package group

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
)

// TestWorkersThatDoNotFit starts workers with a copy of the data.dir of a running one.
func TestWorkersThatDoNotFit(t *testing.T) {
	t.Parallel()
	_, broker := harness.StartHost(t)
	all := harness.Workers(t, broker, 2)
	original, clone := all[0], all[1]
	identity := func(d *harness.Daemon) string {
		text, err := os.ReadFile(filepath.Join(d.Dir, "data", "instance"))
		testkit.Must(t, err)
		return string(text)
	}
	original.Set("session.timeout.ms", "600000") // a restart that waits for it fails the test
	original.Start()
	first := identity(original)
	original.Kill()
	original.Start()
	testkit.Must(t, os.CopyFS(filepath.Join(clone.Dir, "data"), os.DirFS(filepath.Join(original.Dir, "data"))))
	refused := func(text string) {
		t.Helper()
		clone.Launch()
		if code := clone.WaitExit(); code != 3 || !strings.Contains(clone.Output(), text) {
			t.Errorf("exit code %d, want 3 and %q in\n%s", code, text, clone.Output())
		}
	}

	clone.Set("offset.storage.topic", "typo")
	refused("offset.storage.topic is typo here, but " + original.Property("offset.storage.topic"))
	clone.Set("offset.storage.topic", original.Property("offset.storage.topic"))
	clone.Set("rest.advertised.port", original.REST[strings.LastIndex(original.REST, ":")+1:])
	refused("set rest.advertised.host.name and rest.advertised.port")

	clone.Unset("rest.advertised.port")
	clone.Set("value.converter", "org.apache.kafka.connect.storage.StringConverter")
	clone.Start()
	testkit.Eventually(t, "the worker is in a group with the copy", func() bool {
		return strings.Contains(original.Must(200, "GET", "/health", nil), "value.converter is JsonConverter here, but StringConverter")
	})
	if identity(original) != first || identity(clone) == first {
		t.Errorf("the identity was %q, and is %q for the worker and %q for the copy", first, identity(original), identity(clone))
	}
}

// TestSuspendedWorkerWithoutTransactions suspends a worker whose source has not read the newest lines. Its successor writes them,
// so that it must not.
func TestSuspendedWorkerWithoutTransactions(t *testing.T) {
	t.Parallel()
	_, broker := harness.StartHost(t)
	all := harness.Workers(t, broker, 2)
	all[0].Start()
	all[1].Start()
	name, topic, path := all[0].Name("lines"), all[0].Name("out"), filepath.Join(t.TempDir(), "lines.txt")
	file, err := os.Create(path)
	testkit.Must(t, err)
	defer file.Close()
	write := func(line string) {
		_, err := file.WriteString(line + "\n")
		testkit.Must(t, err)
	}
	all[0].Must(201, "PUT", "/connectors/"+name+"/config", map[string]string{
		"connector.class": "FileStreamSource", "file": path, "topic": topic, "delivery": "at-least-once", "value.converter": "org.apache.kafka.connect.storage.StringConverter",
	})
	runs, other := owner(t, all[0], name, all)
	runs.Signal(syscall.SIGSTOP)
	write("first")
	other.WaitCount(topic, 1)
	runs.Signal(syscall.SIGCONT)
	testkit.Eventually(t, "the worker is back", func() bool {
		_, after, lost := strings.Cut(runs.Output(), "worker_group_session_lost")
		return lost && strings.Contains(after, "worker group has assigned tasks")
	})
	runs.Stop()
	write("second")
	testkit.Eventually(t, "the second line is written", func() bool { return slices.Contains(other.Values(topic), "second") })
	if got := other.Values(topic); !slices.Equal(got, []string{"first", "second"}) {
		t.Errorf("the topic has %q", got)
	}
}

// TestSuspendedCaptureWithoutTransactions suspends a worker to which the server has sent a change. When it wakes up, its
// successor has written a newer one and advanced the slot: it must write neither the old row nor its old offset.
func TestSuspendedCaptureWithoutTransactions(t *testing.T) {
	t.Parallel()
	pg := harness.SharedPostgres(t)
	pg.Do("CREATE TABLE a (id int PRIMARY KEY, v text); INSERT INTO a VALUES (1, 'first')")
	_, broker := harness.StartHost(t)
	all := harness.Workers(t, broker, 2)
	all[0].Start()
	all[1].Start()
	name := all[0].Name("shop")
	config := pg.Source(name)
	config["delivery"] = "at-least-once"
	all[0].Create(name, config)
	all[0].WaitCaptured(pg, name)
	runs, other := owner(t, all[0], name, all)
	sender := pg.WaitWalsender(0)
	runs.Signal(syscall.SIGSTOP)
	pg.Do("UPDATE a SET v = 'old'")
	pg.WaitWalsender(sender)
	pg.Do("UPDATE a SET v = 'new'")
	pg.WaitConfirmed(pg.LSN())
	runs.Signal(syscall.SIGCONT)
	testkit.Eventually(t, "the worker is back", func() bool {
		_, after, lost := strings.Cut(runs.Output(), "worker_group_session_lost")
		return lost && strings.Contains(after, "worker group has assigned tasks")
	})
	other.Kill()
	pg.Do("INSERT INTO a VALUES (2, 'last')")
	runs.WaitCaptured(pg, name)
	latest := ""
	for _, r := range runs.Read(name + ".public.a") {
		if r.Key == `{"id":1}` {
			latest = r.Value
		}
	}
	if !strings.Contains(latest, `"v":"new"`) {
		t.Errorf("the latest record of the row is %s", latest)
	}
}
