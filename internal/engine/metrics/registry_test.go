// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"flag"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// scrape returns the metrics without those of Go and of the process.
func scrape(t *testing.T, r *Registry) string {
	t.Helper()
	w := httptest.NewRecorder()
	r.Handler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	if w.Code != 200 {
		t.Fatalf("status %d: %s", w.Code, w.Body)
	}
	var out strings.Builder
	for line := range strings.Lines(w.Body.String()) {
		if strings.Contains(line, "kafka_connect_") || strings.Contains(line, "connectd_") {
			out.WriteString(line)
		}
	}
	return out.String()
}

func filled() *Registry {
	r := NewRegistry(nil)
	source := r.Task("carts", 0)
	source.SetKind(Source)
	source.SetState(Running)
	source.Polled.Add(10)
	source.Written.Add(8)
	source.Active.Add(2)
	source.AddCalls("join", Calls{Records: 10, Failures: 1, Timed: 2, Nanos: 3000})
	Observe(&source.Commits, &source.CommitNanos, &source.CommitMaxNanos, int64(2*time.Millisecond))
	Observe(&source.Commits, &source.CommitNanos, &source.CommitMaxNanos, int64(4*time.Millisecond))
	sink := r.Task("print", 1)
	sink.SetKind(Sink)
	sink.SetState(Failed)
	sink.Lag.Store(7)
	sink.Errors.Add(3)
	return r
}

func TestScrape(t *testing.T) {
	got := scrape(t, filled())
	golden := filepath.Join("testdata", "scrape.txt")
	connecttest.Golden(t, golden, got, *update)
}

func TestRemove(t *testing.T) {
	r := filled()
	r.Remove("carts")
	if got := scrape(t, r); strings.Contains(got, "carts") || !strings.Contains(got, `connector="print"`) {
		t.Errorf("after the removal:\n%s", got)
	}
}

func TestKeep(t *testing.T) {
	r := filled()
	r.Task("carts", 1)
	r.Keep("carts", func(task int) bool { return task == 1 })
	if got := scrape(t, r); strings.Contains(got, `connector="carts",task="0"`) || !strings.Contains(got, `connector="carts",task="1"`) || !strings.Contains(got, `connector="print"`) {
		t.Errorf("without task 0:\n%s", got)
	}
}

func TestCountersSurviveRestarts(t *testing.T) {
	r := NewRegistry(nil)
	r.Task("a", 0).Polled.Add(1)
	r.Task("a", 0).Polled.Add(1)
	if n := r.Task("a", 0).Polled.Load(); n != 2 {
		t.Errorf("polled is %d, want 2", n)
	}
	if s := r.Task("a", 0).State(); s != Unassigned {
		t.Errorf("the state is %q", s)
	}
}

func TestConnectorMetricsAreExportedWhileTheTaskRuns(t *testing.T) {
	r := NewRegistry(nil)
	task := r.Task("orders", 0)
	task.SetPlugin(reporter(func() []connect.Metric {
		return []connect.Metric{{Name: "slot_lag_bytes", Help: "Lag.", Value: 42}, {Name: "rows_total", Help: "Rows.", Value: 7}, {Name: "not a name", Value: 1}}
	}))
	w := httptest.NewRecorder()
	r.Handler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	for _, want := range []string{
		"# TYPE connectd_connector_slot_lag_bytes gauge", `connectd_connector_slot_lag_bytes{connector="orders",task="0"} 42`,
		"# TYPE connectd_connector_rows_total counter",
	} {
		if w.Code != 200 || !strings.Contains(w.Body.String(), want+"\n") {
			t.Errorf("status %d, no line %q", w.Code, want)
		}
	}
	// Prometheus collects on goroutines of its own, where a panic would end the process.
	r.Task("broken", 0).SetPlugin(reporter(func() []connect.Metric { panic("the plugin has a bug") }))
	w = httptest.NewRecorder()
	r.Handler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	if !strings.Contains(w.Body.String(), `slot_lag_bytes{connector="orders",task="0"} 42`) {
		t.Error("a connector that panics hides the metrics of others")
	}
	task.SetPlugin(nil)
	w = httptest.NewRecorder()
	r.Handler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	if strings.Contains(w.Body.String(), "slot_lag_bytes") || task.Reported() != nil {
		t.Error("the metrics are still exported after the task has ended")
	}
}

// reporter is a task with metrics of its own.
type reporter func() []connect.Metric

func (r reporter) Metrics() []connect.Metric { return r() }
