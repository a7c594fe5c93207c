// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/testkit"
)

// disks is the system of the fake resources. The setting file is SYSTEM/NAME, and systems that differ in case are the same.
type disks struct {
	gone  sync.Map // by the setting
	ahead atomic.Int64
}

func withResources(t *testing.T) (*setting, *disks) {
	s, d := newSetting(t), &disks{}
	resources := &connect.Resources{
		List: func(c connect.Config) []connect.Resource {
			system, name, _ := strings.Cut(c.String("file"), "/")
			return []connect.Resource{{Kind: "disk", Name: name, System: system, Key: "file", Exclusive: true, Conflict: "It breaks", Cost: "It costs", Command: "rm " + name, BacksOffsets: true}}
		},
		Identify: func(_ context.Context, _ connect.Config, r connect.Resource) (string, error) {
			if strings.HasPrefix(r.System, "down") {
				return "", errors.New("no answer")
			}
			return strings.ToLower(r.System), nil
		},
		Inspect: func(_ context.Context, c connect.Config, r connect.Resource, _ []connect.Resource) (connect.ResourceState, error) {
			if strings.HasPrefix(r.System, "down") {
				return connect.ResourceState{}, errors.New("no answer for " + c.String("pass"))
			}
			_, gone := d.gone.Load(c.String("file"))
			return connect.ResourceState{Exists: !gone}, nil
		},
		Drop: func(_ context.Context, c connect.Config, _ connect.Resource, _ []connect.Resource) error {
			d.gone.Store(c.String("file"), true)
			return nil
		},
	}
	s.o.Plugins.Sources[0].Resources, s.o.Plugins.Sinks[0].Resources = resources, resources
	s.o.Warnings = connect.NewWarnings(slog.New(slog.DiscardHandler))
	s.o.Now = func() time.Time { return time.Now().Add(time.Duration(d.ahead.Load())) }
	return s, d
}

func TestEveryChangeRefusesAResourceOfAnotherConnector(t *testing.T) {
	s, _ := withResources(t)
	w, ctx := s.start(t), testkit.Deadline(t)
	stoppedConnector(t, w, "first", source("file", "a/x"))
	create(t, w, "down", source("file", "down1/x"))
	create(t, w, "second", source("file", "b/x"))
	for file, user := range map[string]string{"a/x": "first", "A/x": "first", "down1/x": "down"} {
		infos, err := w.Connectors.Validate(ctx, "FakeSource", source("name", "new", "file", file))
		testkit.Must(t, err)
		_, created := w.Connectors.Create(ctx, "new", source("file", file), topics.Stopped)
		_, sink := w.Connectors.Create(ctx, "new", source("connector.class", "FakeSink", "topics", "t", "file", file), "")
		_, _, put := w.Connectors.Put(ctx, "second", source("file", file))
		_, patched := w.Connectors.Patch(ctx, "second", map[string]*string{"file": &file})
		for what, err := range map[string]error{"validate": infos.Refusal(), "create": created, "sink": sink, "put": put, "patch": patched} {
			if code(err) != 400 || !strings.Contains(err.Error(), "Connector "+user+" uses the disk x") || !strings.Contains(err.Error(), `"file"`) {
				t.Errorf("%s with %s: %v", what, file, err)
			}
		}
	}
	create(t, w, "elsewhere", source("file", "down2/x"))
}

func TestOnlyOneOfConcurrentConnectorsGetsAResource(t *testing.T) {
	s, _ := withResources(t)
	w := s.start(t)
	var wg sync.WaitGroup
	for i := range 8 {
		wg.Go(func() { _, _ = w.Connectors.Create(testkit.Deadline(t), fmt.Sprint("c", i), source("file", "a/x"), "") })
	}
	wg.Wait()
	if names := w.Catalog.Names(); len(names) != 1 {
		t.Errorf("the connectors are %v", names)
	}
}

func TestStoredConnectorsThatShareAResourceGetAWarning(t *testing.T) {
	s, _ := withResources(t)
	w, ctx := s.start(t), testkit.Deadline(t)
	create(t, w, "first", source("file", "a/x"))
	testkit.Must(t, w.config.PutConnector(ctx, "second", source("name", "second", "file", "A/x"), ""))
	warned := func() bool {
		return strings.Contains(fmt.Sprint(w.connectorWarnings("first")), "Connector second uses")
	}
	testkit.Eventually(t, "there is a warning", warned)
	_, _, err := w.Connectors.Put(ctx, "second", source("file", "A/x", "tasks.max", "2"))
	testkit.Must(t, err)
	_, _, err = w.Connectors.Put(ctx, "second", source("file", "A/y"))
	testkit.Must(t, err)
	testkit.Eventually(t, "the warning is gone", func() bool { return !warned() })
}

func TestLeftoversAreRememberedUntilTheyAreGone(t *testing.T) {
	s, d := withResources(t)
	w, ctx := s.start(t), testkit.Deadline(t)
	for _, name := range []string{"adopted", "dismissed", "dropped", "removed"} {
		create(t, w, name, source("file", "a/"+name))
		testkit.Must(t, w.Connectors.Delete(ctx, name))
	}
	create(t, w, "unreachable", source("file", "down/x", "pass", "open sesame"))
	testkit.Must(t, w.Connectors.Delete(ctx, "unreachable"))
	warned := func(want string) {
		t.Helper()
		testkit.Succeeds(t, "the warnings are about "+want, func() error {
			var got []string
			for _, x := range s.o.Warnings.List() {
				if got = append(got, x.Subject); strings.Contains(x.Message, "sesame") {
					return errors.New(x.Message)
				}
			}
			if strings.Join(got, " ") != want {
				return fmt.Errorf("they are about %v", got)
			}
			return nil
		})
	}
	warned("adopted dismissed dropped removed unreachable")

	d.gone.Store("a/removed", true)
	d.ahead.Store(int64(2 * time.Minute)) // no task can still use them
	create(t, w, "heir", source("file", "A/adopted"))
	testkit.Must(t, w.Resources.DismissLeftovers(ctx, "dismissed"))
	for name, dropped := range map[string]int{"dropped": 1, "unreachable": 0} {
		if done, err := w.Resources.DropLeftovers(ctx, name); err != nil || len(done.Dropped) != dropped || len(done.Left) != 1-dropped {
			t.Errorf("%s: %+v, %v", name, done, err)
		}
	}
	warned("unreachable")
	testkit.Eventually(t, "the others are forgotten", func() bool { return len(w.config.Leftovers()) == 1 })
}

func TestDroppingResetsOnlyOffsetsThatNeedTheResource(t *testing.T) {
	s, d := withResources(t)
	w, ctx := s.start(t), testkit.Deadline(t)
	_, err := w.Connectors.Create(ctx, "c", source("file", "a/1"), "", at(t, `{"p":1}`, `{"position":5}`))
	testkit.Must(t, err)
	drop := func(file string, offsets int) {
		t.Helper()
		_, err := w.Resources.DropLeftovers(ctx, "c")
		testkit.Must(t, err)
		stored, err := w.offsets.Load(ctx, "c")
		if _, gone := d.gone.Load(file); !gone || err != nil || len(stored) != offsets {
			t.Fatalf("%s is gone: %t; the offsets are %v, %v", file, gone, stored, err)
		}
	}
	_, _, err = w.Connectors.Put(ctx, "c", source("file", "a/2"))
	testkit.Must(t, err)
	drop("a/1", 1) // left by a change
	testkit.Must(t, w.Connectors.Delete(ctx, "c"))
	create(t, w, "c", source("file", "a/3"))
	drop("a/2", 1) // the offsets belong to the new connector
	testkit.Must(t, w.Connectors.Delete(ctx, "c"))
	drop("a/3", 0)
}

func TestResourceThatAnUnreachableConnectorMayUseIsNotDropped(t *testing.T) {
	s, _ := withResources(t)
	w, ctx := s.start(t), testkit.Deadline(t)
	create(t, w, "old", source("file", "a/x"))
	create(t, w, "new", source("file", "down/x"))
	testkit.Must(t, w.Connectors.Delete(ctx, "old"))
	if done, err := w.Resources.DropLeftovers(ctx, "old"); err != nil || len(done.Left) != 1 || !strings.Contains(done.Left[0].Obstacle, "connector new") {
		t.Errorf("got %+v, %v", done, err)
	}
}
