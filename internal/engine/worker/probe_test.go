// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/testkit"
)

func TestNewConfigurationsAreProbed(t *testing.T) {
	s := newSetting(t)
	asked := 0
	s.o.Plugins.Sources[0].Probe = func(_ context.Context, c connect.Config) connect.ConfigErrors {
		asked++
		if c.String("file") != "away" {
			return nil
		}
		text := "no file, and the secret " + c.String("pass") + " was wrong"
		return connect.ConfigErrors{{Key: "file", Value: "away", Text: text}}
	}
	w := s.start(t)
	bad := map[string]string{"connector.class": "test.FakeSourceConnector", "file": "away", "pass": "hunter2"}
	_, err := w.Create(testkit.Deadline(t), "c", bad, topics.Stopped)
	if status(err) != 400 || !strings.Contains(err.Error(), "no file, and the secret "+connect.Hidden) || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("create: %v", err)
	}
	infos, err := w.Validate(testkit.Deadline(t), "FakeSourceConnector", bad)
	testkit.Must(t, err)
	if infos.ErrorCount != 1 || len(infos.Errors()) != 1 || strings.Contains(infos.Errors()[0], "hunter2") {
		t.Errorf("validate: %+v", infos.Errors())
	}
	create(t, w, "c", source())
	good := asked
	if _, _, err := w.Put(testkit.Deadline(t), "c", source()); err != nil || asked != good {
		t.Errorf("an unchanged configuration was probed %d times, %v", asked-good, err)
	}
	away := "away"
	if _, err := w.Patch(testkit.Deadline(t), "c", map[string]*string{"file": &away}); status(err) != 400 || asked != good+1 {
		t.Errorf("patch: %v after %d probes", err, asked-good)
	}
	if _, _, err := w.Put(testkit.Deadline(t), "c", source("tasks.max", "2")); err != nil {
		t.Errorf("put: %v", err)
	}
}

func TestKeysWithADeclaredPrefixAreKnown(t *testing.T) {
	s := newSetting(t)
	s.o.Plugins.Sources[0].Prefixes = []string{"column.mask."}
	w := s.start(t)
	infos, err := w.Validate(testkit.Deadline(t), "FakeSourceConnector", source("column.mask.with.4.chars", "a", "colunm.mask", "b"))
	testkit.Must(t, err)
	if len(infos.Warnings) != 1 || !strings.Contains(infos.Warnings[0], "colunm.mask") {
		t.Errorf("warnings %q", infos.Warnings)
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
		_, err := w.Create(testkit.Deadline(t), config["name"], config, "")
		if status(err) != 400 || !strings.Contains(err.Error(), "onnect worker group") {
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
