// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

func TestPauseResumeStopDeleteSurviveRestarts(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	in, topic := filepath.Join(d.Dir, "in.txt"), d.Name("lines")
	harness.WriteFile(t, in, "1\n")
	d.Create(d.Name("lines"), jobs.LineSource(in, topic))
	d.WaitCount(topic, 1)

	d.Must(202, "PUT", d.Connector("lines")+"/pause", nil)
	d.WaitState(d.Name("lines"), "PAUSED")
	d.WaitTasks(d.Name("lines"), 1, "PAUSED")
	harness.AppendFile(t, in, "2\n")
	d.Kill()
	d.Start()
	d.WaitTasks(d.Name("lines"), 1, "PAUSED")
	if n := len(d.Read(topic)); n != 1 {
		t.Errorf("paused connector has written: %d records", n)
	}
	d.Must(202, "PUT", d.Connector("lines")+"/resume", nil)
	d.WaitCount(topic, 2)

	d.Must(204, "PUT", d.Connector("lines")+"/stop", nil)
	d.WaitState(d.Name("lines"), "STOPPED")
	d.WaitTasks(d.Name("lines"), 0, "")
	harness.AppendFile(t, in, "3\n")
	d.Stop()
	d.Start()
	d.WaitState(d.Name("lines"), "STOPPED")
	d.Must(202, "PUT", d.Connector("lines")+"/resume", nil)
	d.WaitCount(topic, 3)

	d.Must(204, "DELETE", d.Connector("lines"), nil)
	d.Must(404, "GET", d.Connector("lines"), nil)
	harness.AppendFile(t, in, "4\n")
	d.Kill()
	d.Start()
	d.Must(404, "GET", d.Connector("lines")+"/status", nil)
	d.Create(d.Name("lines"), jobs.LineSource(in, topic)) // offsets are kept when a connector is deleted
	d.WaitCount(topic, 4)
	if got := strings.Join(d.Values(topic), ""); got != "1234" {
		t.Errorf("topic contains %s", got)
	}
}

func TestReadAlterAndResetOffsets(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	in, topic := filepath.Join(d.Dir, "in.txt"), d.Name("lines")
	harness.WriteFile(t, in, "one\ntwo\n")
	d.Create(d.Name("lines"), jobs.LineSource(in, topic))
	d.WaitCount(topic, 2)
	if got := d.Must(200, "GET", d.Connector("lines")+"/offsets", nil); !strings.Contains(got, `"position":8`) {
		t.Errorf("offsets are %s", got)
	}
	d.Must(400, "DELETE", d.Connector("lines")+"/offsets", nil)
	d.Must(204, "PUT", d.Connector("lines")+"/stop", nil)
	d.WaitState(d.Name("lines"), "STOPPED")
	patch := fmt.Sprintf(`{"offsets":[{"partition":{"filename":%q},"offset":{"position":4}}]}`, in)
	d.Must(200, "PATCH", d.Connector("lines")+"/offsets", patch)
	d.Must(202, "PUT", d.Connector("lines")+"/resume", nil)
	if got := d.WaitCount(topic, 3)[2].Value; got != "two" {
		t.Errorf("task reads %q after the change", got)
	}
	d.Must(204, "PUT", d.Connector("lines")+"/stop", nil)
	d.WaitState(d.Name("lines"), "STOPPED")
	d.Must(200, "DELETE", d.Connector("lines")+"/offsets", nil)
	d.Must(202, "PUT", d.Connector("lines")+"/resume", nil)
	d.WaitCount(topic, 5)
}

func TestConfigurationChangeRestartsTheTask(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	in, first, second := filepath.Join(d.Dir, "in.txt"), d.Name("first"), d.Name("second")
	harness.WriteFile(t, in, "1\n")
	d.Create(d.Name("lines"), jobs.LineSource(in, first))
	d.WaitCount(first, 1)
	d.Must(200, "PATCH", d.Connector("lines")+"/config", map[string]string{"topic": second})
	harness.AppendFile(t, in, "2\n")
	if got := d.WaitCount(second, 1)[0].Value; got != "2" {
		t.Errorf("second topic contains %q", got)
	}
	if n := len(d.Read(first)); n != 1 {
		t.Errorf("first topic has %d records", n)
	}
}

func TestFailureDoesNotAffectOtherConnectors(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	good, bad := filepath.Join(d.Dir, "good.txt"), filepath.Join(d.Dir, "bad.json")
	harness.WriteFile(t, good, "1\n")
	harness.WriteFile(t, bad, "{\n")
	d.Create(d.Name("good"), jobs.LineSource(good, d.Name("good")))
	config := jobs.LineSource(bad, d.Name("bad"))
	config["format"] = "json"
	d.Create(d.Name("bad"), config)
	d.WaitTasks(d.Name("bad"), 1, "FAILED")
	d.WaitCount(d.Name("good"), 1)
	harness.AppendFile(t, good, "2\n")
	d.WaitCount(d.Name("good"), 2)
	d.WaitTasks(d.Name("good"), 1, "RUNNING")
}

func TestMetrics(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	in := filepath.Join(d.Dir, "in.txt")
	harness.WriteFile(t, in, "1\n2\n3\n")
	d.Create(d.Name("lines"), jobs.LineSource(in, d.Name("lines")))
	d.WaitCount(d.Name("lines"), 3)
	d.Eventually("metrics count the records", func() error {
		text := d.Must(200, "GET", "/metrics", nil)
		for _, line := range strings.Split(text, "\n") {
			if strings.HasPrefix(line, "kafka_connect_source_task_metrics_source_record_write_total{") &&
				strings.Contains(line, fmt.Sprintf("connector=%q", d.Name("lines"))) && strings.HasSuffix(line, " 3") {
				return nil
			}
		}
		return fmt.Errorf("no such line in:\n%s", text)
	})
}
