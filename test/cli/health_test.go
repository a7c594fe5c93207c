// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// TestHealthAndDoctor checks GET /health and `connectd doctor` for a worker with a failed
// connector, with a warning, and while its cluster is unavailable.
func TestHealthAndDoctor(t *testing.T) {
	t.Parallel()
	host := harness.New(t, harness.Settings{Properties: map[string]string{"embedded.broker.listener": "127.0.0.1:0"}})
	host.Unset("bootstrap.servers") // its own broker is suspended below
	host.Start()
	d := harness.Start(t, harness.Settings{Properties: map[string]string{"bootstrap.servers": host.Kafka, "session.timeout.ms": "120000", "grop.id": "x"}})
	doctor := func(code int, says ...string) {
		t.Helper()
		got, out := run(t, "doctor", "--worker", d.REST)
		if got != code {
			t.Errorf("doctor exited with code %d, want %d:\n%s", got, code, out)
		}
		for _, s := range says {
			if !strings.Contains(out, s) {
				t.Errorf("doctor does not report %q:\n%s", s, out)
			}
		}
	}
	doctor(0, "did you mean group.id?", "connectors: 0, errors: 0, warnings: 1")

	in := filepath.Join(d.Dir, "in.txt")
	harness.WriteFile(t, in, "no number\n")
	config := jobs.LineSource(in, d.Name("lines"))
	config["transforms"], config["transforms.n.type"], config["transforms.n.spec"] = "n", "org.apache.kafka.connect.transforms.Cast$Value", "int32"
	d.Create(d.Name("lines"), config)
	d.WaitTasks(d.Name("lines"), 1, "FAILED")
	d.Produce(d.Name("status"), harness.Record{Key: "status-connector-x", Value: `{"state":"RUNNING","trace":null,"worker_id":"other:1","generation":1}`})
	health := func(status int, says string) {
		t.Helper()
		d.Eventually(fmt.Sprintf("health is %d with %q", status, says), func() error {
			got, body, err := d.Call("GET", "/health", nil)
			if err == nil && (got != status || !strings.Contains(body, says)) {
				err = fmt.Errorf("it is %d %s", got, body)
			}
			return err
		})
	}
	health(200, "internal_topics_shared")
	doctor(3, d.Name("lines")+", task 0 is FAILED", "warning: worker: other:1", "connectors: 1, errors: 1, warnings: 2")

	host.Signal(syscall.SIGSTOP)
	health(500, "has not responded since")
	doctor(3, "error: worker", "kafka_unavailable", "connectors: 1, errors: 2, warnings: 3")
	host.Signal(syscall.SIGCONT)
	health(200, `"status":"healthy"`)
}
