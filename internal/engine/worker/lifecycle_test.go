// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker/admin"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/testkit"
)

func create(t *testing.T, w *Herder, name string, config map[string]string) {
	t.Helper()
	_, err := w.Connectors.Create(testkit.Deadline(t), name, config, "")
	testkit.Must(t, err)
}

func TestCreate(t *testing.T) {
	s := newSetting(t)
	w := s.start(t)
	info, err := w.Connectors.Create(testkit.Deadline(t), " c ", source("tasks.max", "2"), "")
	testkit.Must(t, err)
	if info.Name != "c" || info.Config["name"] != "c" || len(info.Tasks) != 0 || info.Type != "source" {
		t.Errorf("response is %+v", info)
	}
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING 1:RUNNING")
	testkit.Eventually(t, "both tasks run", func() bool { return slices.Equal(s.world.live(), []string{"c-0", "c-1"}) })
	tasks, err := w.Connectors.TaskConfigs("c")
	testkit.Must(t, err)
	if len(tasks) != 2 || tasks[1].ID != (admin.TaskID{Connector: "c", Task: 1}) || tasks[1].Config["number"] != "1" || tasks[1].Config["task.class"] == "" {
		t.Errorf("the tasks are %+v", tasks)
	}
	st, err := w.Statuses.Status("c")
	testkit.Must(t, err)
	if st.Connector.WorkerID != "w:8083" || st.Connector.Version != "7" || st.Tasks[0].Version != "7" {
		t.Errorf("the status is %+v", st)
	}
	if _, err := w.Connectors.Create(testkit.Deadline(t), "c", source(), ""); code(err) != 409 {
		t.Errorf("second connector with the same name: %v", err)
	}
	if got := w.Catalog.Names(); !slices.Equal(got, []string{"c"}) {
		t.Errorf("connectors are %v", got)
	}
}

func TestInitialStates(t *testing.T) {
	s := newSetting(t)
	w := s.start(t)
	for target, want := range map[topics.Target]string{topics.Paused: "PAUSED", topics.Stopped: "STOPPED"} {
		name := string(target)
		_, err := w.Connectors.Create(testkit.Deadline(t), name, source(), target)
		testkit.Must(t, err)
		eventuallyStates(t, w, name, want)
	}
	if s.world.runsOf("STOPPED-0")+s.world.runsOf("PAUSED-0") != 0 {
		t.Error("a task has run although its connector was created as paused or stopped")
	}
}

func TestPauseStopResume(t *testing.T) {
	s := newSetting(t)
	s.o.Metrics = metrics.NewRegistry(nil)
	w := s.start(t)
	create(t, w, "c", source())
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	for range 2 {
		testkit.Must(t, w.Connectors.SetTarget(testkit.Deadline(t), "c", topics.Paused))
		eventuallyStates(t, w, "c", "PAUSED 0:PAUSED")
	}
	testkit.Eventually(t, "the task is paused", func() bool { return s.world.runs["c-0"][0].isPaused() })
	if got := s.world.runsOf("c-0"); got != 1 {
		t.Errorf("the task has run %d times after a pause, want 1", got)
	}
	testkit.Must(t, w.Connectors.SetTarget(testkit.Deadline(t), "c", topics.Started))
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	if s.world.runs["c-0"][0].isPaused() {
		t.Error("the task is still paused")
	}
	testkit.Must(t, w.Connectors.SetTarget(testkit.Deadline(t), "c", topics.Stopped))
	eventuallyStates(t, w, "c", "STOPPED")
	if got := s.world.live(); len(got) != 0 {
		t.Errorf("running after the stop: %v", got)
	}
	if s.o.Metrics.Find("c", 0) != nil {
		t.Error("the metrics still have the task after the stop")
	}
	if tasks, err := w.Connectors.TaskConfigs("c"); err != nil || len(tasks) != 0 {
		t.Errorf("tasks after the stop: %v, %v", tasks, err)
	}
	testkit.Must(t, w.Connectors.SetTarget(testkit.Deadline(t), "c", topics.Started))
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	if err := w.Connectors.SetTarget(testkit.Deadline(t), "nobody", topics.Paused); code(err) != 404 {
		t.Errorf("unknown connector: %v", err)
	}
}

func TestDelete(t *testing.T) {
	s := newSetting(t)
	w := s.start(t)
	create(t, w, "c", source())
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	testkit.Must(t, w.Connectors.Delete(testkit.Deadline(t), "c"))
	if got := s.world.live(); len(got) != 0 {
		t.Errorf("running after the deletion: %v", got)
	}
	if _, err := w.Connectors.Info("c"); code(err) != 404 {
		t.Errorf("the connector: %v", err)
	}
	if _, err := w.Statuses.Status("c"); code(err) != 404 {
		t.Errorf("the status: %v", err)
	}
	if err := w.Connectors.Delete(testkit.Deadline(t), "c"); code(err) != 404 {
		t.Errorf("again: %v", err)
	}
	create(t, w, "c", source())
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
}

// A task that does not stop must not block requests for other connectors.
func TestSlowTaskBlocksOnlyItsConnector(t *testing.T) {
	s := newSetting(t)
	s.o.GracefulStop = 10 * time.Millisecond
	release := make(chan struct{})
	var once sync.Once
	t.Cleanup(func() { once.Do(func() { close(release) }) })
	s.world.run = func(ctx context.Context, task string) error {
		<-ctx.Done()
		if task == "slow-0" {
			<-release
		}
		return nil
	}
	w := s.start(t)
	t.Cleanup(func() { once.Do(func() { close(release) }) }) // runs before the worker is stopped
	create(t, w, "slow", source())
	create(t, w, "other", source())
	eventuallyStates(t, w, "slow", "RUNNING 0:RUNNING")
	eventuallyStates(t, w, "other", "RUNNING 0:RUNNING")
	deleted := make(chan error, 1)
	go func() { deleted <- w.Connectors.Delete(testkit.Deadline(t), "slow") }()
	testkit.Eventually(t, "the connector is gone", func() bool { _, err := w.Connectors.Info("slow"); return err != nil })

	quick, cancel := context.WithTimeout(context.Background(), testkit.Patience/2)
	defer cancel()
	done := make(chan error, 1)
	go func() {
		_, err := w.Connectors.Create(quick, "third", source(), "")
		if err == nil {
			err = w.Connectors.SetTarget(quick, "other", topics.Paused)
		}
		done <- err
	}()
	select {
	case err := <-done:
		testkit.Must(t, err)
	case <-quick.Done():
		t.Error("requests for other connectors are blocked while one is stopping")
	}
	once.Do(func() { close(release) })
	testkit.Must(t, <-deleted)
	eventuallyStates(t, w, "other", "PAUSED 0:PAUSED")
	eventuallyStates(t, w, "third", "RUNNING 0:RUNNING")
}

func TestPutAndPatch(t *testing.T) {
	s := newSetting(t)
	w := s.start(t)
	ctx := testkit.Deadline(t)
	info, created, err := w.Connectors.Put(ctx, "c", source("a", "1", "b", "2", "more.x", "1", "more.y", "1"))
	testkit.Must(t, err)
	if !created || info.Config["name"] != "c" {
		t.Errorf("created %t, %+v", created, info)
	}
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	three := "3"
	if _, err = w.Connectors.Patch(ctx, "c", map[string]*string{"a": nil, "b": &three, "more.": nil, "more.y": &three}); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "the task runs with the new configuration", func() bool { return s.world.runsOf("c-0") == 2 })
	if c := s.world.runs["c-0"][1].o.Config; c["b"] != "3" || c["a"] != "" || c["more.x"] != "" || c["more.y"] != "3" {
		t.Errorf("the task's configuration is %v", c)
	}
	if _, created, err = w.Connectors.Put(ctx, "c", source("b", "4")); err != nil || created {
		t.Errorf("an update: created %t, %v", created, err)
	}
	testkit.Eventually(t, "the task runs again", func() bool { return s.world.runsOf("c-0") == 3 })
	if _, _, err := w.Connectors.Put(ctx, "c", source("name", "d")); code(err) != 400 {
		t.Errorf("another name: %v", err)
	}
	if _, err := w.Connectors.Patch(ctx, "c", map[string]*string{"file": nil}); code(err) != 400 || !strings.Contains(err.Error(), `"file"`) {
		t.Errorf("without a required key: %v", err)
	}
	if _, err := w.Connectors.Patch(ctx, "nobody", nil); code(err) != 404 {
		t.Errorf("unknown connector: %v", err)
	}
	if info, _ := w.Connectors.Info("c"); info.Config["b"] != "4" || info.Config["file"] != "f" {
		t.Errorf("a rejected request has changed the configuration: %v", info.Config)
	}
}

// TestConditionalChanges checks that a change under a condition applies only to the version that it names.
func TestConditionalChanges(t *testing.T) {
	w := newSetting(t).start(t)
	ctx := testkit.Deadline(t)
	is := func(want int64) admin.Condition {
		return func(version int64, exists bool) bool { return exists && version == want }
	}
	if _, _, err := w.Connectors.Put(ctx, "c", source("a", "1"), is(0)); code(err) != 412 || len(w.Catalog.Names()) != 0 {
		t.Errorf("a connector that does not exist: %v", err)
	}
	first, _, err := w.Connectors.Put(ctx, "c", source("a", "1"))
	testkit.Must(t, err)
	second, _, err := w.Connectors.Put(ctx, "c", source("a", "2"), is(first.Version))
	testkit.Must(t, err)
	if info, _ := w.Connectors.Info("c"); second.Version == first.Version || info.Version != second.Version {
		t.Errorf("the versions are %d, %d and %d", first.Version, second.Version, info.Version)
	}
	three := "3"
	_, _, put := w.Connectors.Put(ctx, "c", source("a", "3"), is(first.Version))
	_, patch := w.Connectors.Patch(ctx, "c", map[string]*string{"a": &three}, is(first.Version))
	for _, err := range []error{put, patch, w.Connectors.Delete(ctx, "c", is(first.Version))} {
		if code(err) != 412 {
			t.Errorf("a change of an old version: %v", err)
		}
	}
	testkit.Must(t, w.Connectors.SetTarget(ctx, "c", topics.Target("PAUSED")))
	if info, err := w.Connectors.Info("c"); err != nil || info.Config["a"] != "2" || info.Version != second.Version {
		t.Errorf("the connector is %+v, %v", info, err)
	}
	testkit.Must(t, w.Connectors.Delete(ctx, "c", is(second.Version)))
}

func TestMaskedSecretsAreKeptByUpdates(t *testing.T) {
	s := newSetting(t)
	w := s.start(t)
	ctx := testkit.Deadline(t)
	info, err := w.Connectors.Create(ctx, "c", source("pass", "s3cret", "producer.override.sasl.jaas.config", "jaas s3cret", "note", "plain"), "")
	testkit.Must(t, err)
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	got, _ := w.Connectors.Info("c")
	tasks, _ := w.Connectors.TaskConfigs("c")
	for where, c := range map[string]map[string]string{"the answer": info.Config, "info": got.Config, "tasks": tasks[0].Config} {
		for k, v := range c {
			if strings.Contains(v, "s3cret") {
				t.Errorf("%s shows %s=%s", where, k, v)
			}
		}
		if c["pass"] != connect.Hidden || c["note"] != "plain" {
			t.Errorf("%s is %v", where, c)
		}
	}
	masked := maps.Clone(got.Config)
	masked["note"] = "changed"
	_, _, err = w.Connectors.Put(ctx, "c", masked)
	testkit.Must(t, err)
	testkit.Eventually(t, "the task runs again", func() bool { return s.world.runsOf("c-0") == 2 })
	if c := s.world.runs["c-0"][1].o.Config; c["pass"] != "s3cret" || c["producer.override.sasl.jaas.config"] != "jaas s3cret" || c["note"] != "changed" {
		t.Errorf("the task gets %v", c)
	}
}

func TestPlaceholdersAreNeverStored(t *testing.T) {
	s := newSetting(t)
	s.o.Providers = secrets.Providers{"p": func(_, key string) (string, bool, error) { return "value of " + key, key != "unknown", nil }}
	w := s.start(t)
	create(t, w, "c", source("file", "${p:one}", "more", "${p:a:two} and ${p:unknown} and ${q:x}"))
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	const more = "value of two and ${p:unknown} and ${q:x}"
	for where, c := range map[string]map[string]string{"the connector": s.world.resolved["c"], "the task": s.world.runs["c-0"][0].o.TaskConfig} {
		if c["file"] != "value of one" || c["more"] != more {
			t.Errorf("%s gets %v", where, c)
		}
	}
	stored, _ := w.config.Connector("c")
	for where, c := range map[string]map[string]string{"connector": stored.Config, "task": stored.Tasks[0]} {
		if c["file"] != "${p:one}" || c["more"] != "${p:a:two} and ${p:unknown} and ${q:x}" {
			t.Errorf("the stored configuration of the %s is %v", where, c)
		}
	}
	if info, _ := w.Connectors.Info("c"); info.Config["file"] != "${p:one}" {
		t.Errorf("response is %v", info.Config)
	}
}

func TestReconfigure(t *testing.T) {
	s := newSetting(t)
	w := s.start(t)
	create(t, w, "c", source("tasks.max", "3"))
	create(t, w, "other", source())
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING 1:RUNNING 2:RUNNING")
	eventuallyStates(t, w, "other", "RUNNING 0:RUNNING")
	s.world.instance("c").c.Reconfigure()
	s.world.set(func() { s.world.tasks = 2 })
	s.world.instance("c").c.Reconfigure()
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING 1:RUNNING")
	testkit.Eventually(t, "two tasks run", func() bool { return slices.Equal(s.world.live(), []string{"c-0", "c-1", "other-0"}) })
	if got := s.world.runsOf("other-0"); got != 1 {
		t.Errorf("the task of another connector has run %d times", got)
	}
}

func TestTasksMaxIsEnforced(t *testing.T) {
	s := newSetting(t)
	s.world.tasks = 3
	w := s.start(t)
	create(t, w, "c", source("tasks.max", "2", "restart.max.attempts", "0"))
	eventuallyStates(t, w, "c", "FAILED")
	if st, _ := w.Statuses.Status("c"); !strings.Contains(st.Connector.Trace, "3 tasks") || !strings.Contains(st.Connector.Trace, "2") {
		t.Errorf("the trace is %s", st.Connector.Trace)
	}
	create(t, w, "d", source("tasks.max", "2", "tasks.max.enforce", "false"))
	eventuallyStates(t, w, "d", "RUNNING 0:RUNNING 1:RUNNING 2:RUNNING")
}

func TestTasksMaxIsLimited(t *testing.T) {
	w := newSetting(t).start(t)
	config := source("name", "c", "tasks.max", "2147483647", "restart.max.attempts", "0")
	if _, err := w.Connectors.Create(testkit.Deadline(t), "c", config, ""); err == nil || !strings.Contains(err.Error(), "no more than 1000") {
		t.Fatalf("Create returns %v", err)
	}
	testkit.Must(t, w.config.PutConnector(testkit.Deadline(t), "c", config, topics.Started)) // as an earlier version has
	eventuallyStates(t, w, "c", "FAILED")
	if st, _ := w.Statuses.Status("c"); !strings.Contains(st.Connector.Trace, "no more than 1000") {
		t.Errorf("the trace is %s", st.Connector.Trace)
	}
}

func TestConnectorsSurviveAWorkerRestart(t *testing.T) {
	s := newSetting(t)
	w, err := Start(testkit.Deadline(t), s.o)
	testkit.Must(t, err)
	create(t, w, "runs", source("tasks.max", "2"))
	create(t, w, "paused", source())
	create(t, w, "stopped", source())
	testkit.Must(t, w.Connectors.SetTarget(testkit.Deadline(t), "paused", topics.Paused))
	testkit.Must(t, w.Connectors.SetTarget(testkit.Deadline(t), "stopped", topics.Stopped))
	eventuallyStates(t, w, "runs", "RUNNING 0:RUNNING 1:RUNNING")
	eventuallyStates(t, w, "paused", "PAUSED 0:PAUSED")
	eventuallyStates(t, w, "stopped", "STOPPED")
	testkit.Must(t, w.Stop(testkit.Deadline(t)))
	if got := s.world.live(); len(got) != 0 {
		t.Errorf("running after the worker has stopped: %v", got)
	}
	st, err := topics.OpenStatus(testkit.Deadline(t), s.o.Status)
	testkit.Must(t, err)
	if got := st.Tasks("runs")[0].State; got != topics.StateUnassigned {
		t.Errorf("the task is %s after a graceful stop", got)
	}
	st.Close()

	w = s.start(t)
	eventuallyStates(t, w, "runs", "RUNNING 0:RUNNING 1:RUNNING")
	eventuallyStates(t, w, "paused", "PAUSED 0:PAUSED")
	eventuallyStates(t, w, "stopped", "STOPPED")
	testkit.Eventually(t, "the tasks run", func() bool { return slices.Equal(s.world.live(), []string{"paused-0", "runs-0", "runs-1"}) })
	if err := w.Stop(testkit.Deadline(t)); err != nil {
		t.Error(err)
	}
	if err := w.Stop(testkit.Deadline(t)); err != nil {
		t.Errorf("a second stop: %v", err)
	}
}

// Producers of previous tasks must not commit after the new tasks may have loaded the offsets.
func TestPreviousTasksAreFenced(t *testing.T) {
	for name, grown := range map[string]string{"as many tasks": "2", "fewer tasks": "1", "more tasks": "3"} {
		t.Run(name, func(t *testing.T) {
			s := newSetting(t)
			s.world.run = func(ctx context.Context, task string) error {
				<-ctx.Done()
				return nil
			}
			w := s.start(t)
			create(t, w, "c", source("tasks.max", "2"))
			eventuallyStates(t, w, "c", "RUNNING 0:RUNNING 1:RUNNING")
			ctx := testkit.Deadline(t)
			var old []*kafka.Producer
			topic := s.o.Offsets.Topic
			for _, id := range []string{"-c-0", "-c-1"} {
				p, err := s.cluster.NewProducer(ctx, kafka.ProducerOptions{TransactionalID: s.o.Group + id, TransactionTimeout: time.Minute})
				testkit.Must(t, err)
				p.Send(kafka.TopicPartition{Topic: topic}, []kafka.Record{{Key: []byte(`["z",{}]`), Value: []byte("{}")}})
				testkit.Must(t, p.Flush(ctx))
				old = append(old, p)
			}
			_, _, err := w.Connectors.Put(ctx, "c", source("tasks.max", grown, "changed", "yes"))
			testkit.Must(t, err)
			testkit.Eventually(t, "the new tasks are running", func() bool { return s.world.runsOf("c-0") == 2 })
			for i, p := range old {
				if err := p.Commit(ctx); !errors.Is(err, kafka.ErrFenced) {
					t.Errorf("commit of the previous task %d: %v", i, err)
				}
			}
		})
	}
}

func TestGroupsOfSinks(t *testing.T) {
	s := newSetting(t)
	name := s.o.Group
	s.o.Group = "connect-" + name
	w := s.start(t)
	for key, config := range map[string]map[string]string{
		"name":                       source("connector.class", "FakeSink", "topics", "t", "name", name),
		"consumer.override.group.id": source("connector.class", "FakeSink", "topics", "t", "name", "n", "consumer.override.group.id", s.o.Group),
	} {
		_, err := w.Connectors.Create(testkit.Deadline(t), config["name"], config, "")
		if code(err) != 400 || !strings.Contains(err.Error(), "onnect worker group") {
			t.Errorf("%s: %v", key, err)
		}
	}
}

// TestFirstTaskReportsIgnoredSettings checks that misspelt settings are visible in the status.
func TestFirstTaskReportsIgnoredSettings(t *testing.T) {
	s := newSetting(t)
	w := s.start(t)
	create(t, w, "c", source("tasks.max", "2", "task.max", "3"))
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING 1:RUNNING")
	for name, want := range map[string]int{"c-0": 1, "c-1": 0} {
		var got []connect.Warning
		s.world.set(func() { got = s.world.runs[name][0].o.Warnings })
		if len(got) != want || want > 0 && (got[0].Subject != "task.max" || !strings.Contains(got[0].Message, "did you mean tasks.max?")) {
			t.Errorf("%s has warnings %+v", name, got)
		}
	}
}
