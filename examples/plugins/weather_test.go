// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connect/connecttest"
	"github.com/connectd/connectd/daemon"
)

// fakeStation is a weather station. Measurement i is i degrees.
type fakeStation struct {
	mu    sync.Mutex
	next  int
	lines []string
}

func (s *fakeStation) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	skip, err := strconv.Atoi(r.URL.Query().Get("skip"))
	if err != nil || skip > len(s.lines) {
		http.Error(w, "invalid skip", http.StatusBadRequest)
		return
	}
	fmt.Fprint(w, strings.Join(s.lines[skip:], ""))
}

func (s *fakeStation) measure(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for range n {
		s.lines = append(s.lines, fmt.Sprintf("{\"sensor\":\"roof\",\"celsius\":%d}\n", s.next))
		s.next++
	}
}

func (s *fakeStation) fail() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lines = append(s.lines, "{\"sensor\":7}\n")
}

// TestStation runs the acceptance suite for sources, which tests resuming after each record,
// cancelled calls and leaked goroutines, among other things.
func TestStation(t *testing.T) {
	var station atomic.Pointer[fakeStation] // replaced for each case
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { station.Load().ServeHTTP(w, r) }))
	defer server.Close()
	connecttest.Source(t, func(*testing.T) connecttest.SourceDriver {
		s := &fakeStation{}
		station.Store(s)
		return connecttest.SourceDriver{
			Plugin: stationPlugin(),
			Config: map[string]string{"url": server.URL, "topic": "weather"},
			Write:  s.measure,
			Poison: s.fail,
			Check: func(t testing.TB, i int, r *connect.Record) {
				celsius, _ := r.Value.Get("celsius")
				if r.Err != nil || r.Topic != "weather" || r.Key.Str() != "roof" || celsius.Float() != float64(i) {
					t.Fatalf("record %d in topic %s is %s, error %v", i, r.Topic, connecttest.Text(r.Value), r.Err)
				}
			},
		}
	})
}

// TestChanges runs the acceptance suite for transforms: the output must not depend on batches,
// restarts and retries.
func TestChanges(t *testing.T) {
	fresh := connecttest.Configure(t, changesPlugin(), map[string]string{"step": "2"})
	var input []connect.Record
	for _, celsius := range []float64{10, 11, 12, 13.5, 14, 11} {
		for _, sensor := range []string{"roof", "cellar"} {
			input = append(input, connect.Record{Key: connect.String(sensor), Value: object("celsius", connect.Float64(celsius))})
		}
	}
	input = append(input, connect.Record{Key: connect.String("roof"), Value: connect.String("rain")})
	connecttest.Transform(t, connecttest.TransformCase{New: fresh, Input: input})

	var kept []string
	for step, i := connecttest.NewStep(fresh()), 0; i < len(input)-1; i += 2 {
		out, err := step.Apply(connecttest.CloneRecord(&input[i]))
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range out {
			kept = append(kept, connecttest.Text(r.Value))
		}
	}
	if got := strings.Join(kept, " "); got != `{"celsius":10} {"celsius":12} {"celsius":14} {"celsius":11}` {
		t.Errorf("the measurements of the roof are reduced to %s", got)
	}
}

// TestConnector validates a connector that uses both plugins.
func TestConnector(t *testing.T) {
	worker, err := daemon.Validator(plugins)
	if err != nil {
		t.Fatal(err)
	}
	infos, err := worker.Validate(map[string]string{
		"name": "weather", "connector.class": "WeatherStation", "url": "http://127.0.0.1:1", "topic": "weather", "transforms": "changes", "transforms.changes.type": "Changes",
	})
	if err != nil || infos.ErrorCount > 0 || len(infos.Warnings) > 0 {
		t.Errorf("the configuration is invalid: %v, errors %q, warnings %q", err, infos.Errors(), infos.Warnings)
	}
}
