// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"errors"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker/status"
	"github.com/connectd/connectd/internal/testkit"
)

// eventuallyWarns waits until status, overview, report and metric have a warning about the connector c, or none has it.
func eventuallyWarns(t *testing.T, w *Herder, kind, text string, want bool) {
	t.Helper()
	testkit.Succeeds(t, "all views agree on "+kind, func() error {
		st, _ := w.Statuses.Status("c")
		scraped := httptest.NewRecorder()
		w.o.Metrics.(*metrics.Registry).Handler().ServeHTTP(scraped, httptest.NewRequest("GET", "/", nil))
		views := map[string]bool{"status": false, "report": false, "overview": false,
			"metric": strings.Contains(scraped.Body.String(), `connectd_connector_warnings{connector="c",kind="`+kind+`"}`)}
		for _, x := range st.Connector.Warnings {
			views["status"] = views["status"] || x.Kind == kind && strings.Contains(x.Message, text)
		}
		for _, x := range w.Statuses.Reports("c")["c"][status.OfConnector].Warnings {
			views["report"] = views["report"] || x.Kind == kind
		}
		for _, c := range w.Statuses.Overview(0).Connectors {
			views["overview"] = strings.Contains(strings.Join(c.Warnings, " "), text)
		}
		for view, got := range views {
			if got != want {
				return errors.New("the " + view + " differs")
			}
		}
		return nil
	})
}

func TestWarningsOfThePluginEndWithItsInstance(t *testing.T) {
	s := newSetting(t)
	s.o.Metrics = metrics.NewRegistry(nil)
	w := s.start(t)
	create(t, w, "c", source("pass", "open sesame"))
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	s.world.instance("c").c.Warnings.Set("no_tables", "db", "none for open sesame")
	eventuallyWarns(t, w, "no_tables", "none for [hidden]", true)
	testkit.Must(t, w.Connectors.SetTarget(testkit.Deadline(t), "c", topics.Stopped))
	eventuallyWarns(t, w, "no_tables", "none for", false)
}

func TestTaskThatIsSlowToStop(t *testing.T) {
	s := newSetting(t)
	s.o.Metrics, s.o.GracefulStop = metrics.NewRegistry(nil), 10*time.Millisecond
	hung, release := context.WithCancel(context.Background())
	defer release()
	s.world.run = func(ctx context.Context, _ string) error {
		<-ctx.Done()
		<-hung.Done()
		return nil
	}
	w, err := Start(testkit.Deadline(t), s.o)
	testkit.Must(t, err)
	t.Cleanup(func() { testkit.Must(t, w.Stop(testkit.Deadline(t))) })
	create(t, w, "c", source())
	eventuallyStates(t, w, "c", "RUNNING 0:RUNNING")
	w.wakeTask("c", 0)
	eventuallyWarns(t, w, warnSlowStop, "Task 0 is still running", true)
	release()
	eventuallyWarns(t, w, warnSlowStop, "Task 0 is still running", false)
}

// While a task starts again its status has no trace.
func TestRestartingTaskShowsWhyItFailed(t *testing.T) {
	s := newSetting(t)
	s.o.Metrics, s.world.silent = metrics.NewRegistry(nil), true
	s.world.run = func(ctx context.Context, task string) error {
		if s.world.runsOf(task) == 1 {
			return errors.New("connection refused")
		}
		<-ctx.Done()
		return nil
	}
	w := s.start(t)
	create(t, w, "c", source())
	eventuallyStates(t, w, "c", "RUNNING 0:RESTARTING")
	eventuallyWarns(t, w, warnRestarting, "It had failed: connection refused", true)
	s.world.set(func() {
		first, second := s.world.runs["c-0"][0].o, s.world.runs["c-0"][1].o
		if first.Retried || !second.Retried {
			t.Errorf("Retried is %v, then %v", first.Retried, second.Retried)
		}
		second.OnRunning()
	})
	eventuallyWarns(t, w, warnRestarting, "It had failed", false)
}
