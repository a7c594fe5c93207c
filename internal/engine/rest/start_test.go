// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
)

// answerOf sends a request in the background and returns a channel for its response.
func answerOf(ctx context.Context, s *Server, path string) <-chan *httptest.ResponseRecorder {
	answers := make(chan *httptest.ResponseRecorder, 1)
	r := httptest.NewRequestWithContext(ctx, "GET", path, nil)
	r.Host = "localhost"
	go func() {
		w := httptest.NewRecorder()
		endpoint{s: s}.ServeHTTP(w, r)
		answers <- w
	}()
	return answers
}

// A script can continue as soon as GET / succeeds: its next request waits for the worker.
func TestRequestsWaitForTheWorker(t *testing.T) {
	s := server(nil)
	answers := answerOf(testkit.Deadline(t), s, "/connectors")
	for path, want := range map[string]int{"/": 200, "/health": 503, "/connector-plugins": 200, "/admin/loggers": 200, "/openapi.json": 200, "/metrics": 200} {
		if w := ask(s, "GET", path, ""); w.Code != want {
			t.Errorf("%s returned %d %s while the worker starts, want %d", path, w.Code, w.Body, want)
		}
	}
	if w := ask(s, "GET", "/health", ""); !strings.Contains(w.Body.String(), `"status":"starting"`) {
		t.Errorf("health is %s", w.Body)
	}
	s.SetHerder(partsOf(&herder{}))
	if w := <-answers; w.Code != 200 {
		t.Errorf("the request that waited returned %d %s", w.Code, w.Body)
	}
	if w := ask(s, "GET", "/health", ""); w.Code != 200 {
		t.Errorf("health is %d %s once the worker runs", w.Code, w.Body)
	}
}

func TestRequestsDoNotWaitForever(t *testing.T) {
	s := server(nil)
	late, cancel := context.WithCancel(testkit.Deadline(t))
	cancel()
	if w := <-answerOf(late, s, "/connectors/a/status"); w.Code != 503 || !strings.Contains(w.Body.String(), "still starting") {
		t.Errorf("a request whose time is up returned %d %s", w.Code, w.Body)
	}
	answers := answerOf(testkit.Deadline(t), s, "/connectors")
	testkit.Must(t, s.Close(testkit.Deadline(t)))
	testkit.Must(t, s.Close(testkit.Deadline(t)))
	if w := <-answers; w.Code != 503 || !strings.Contains(w.Body.String(), "shutting down") {
		t.Errorf("a request that waits when the server ends returned %d %s", w.Code, w.Body)
	}
}

func TestHealthReportsErrors(t *testing.T) {
	w := ask(server(&herder{err: errors.New("no broker answers")}), "GET", "/health", "")
	if w.Code != 500 || !strings.Contains(w.Body.String(), `"status":"unhealthy"`) || !strings.Contains(w.Body.String(), "no broker answers") {
		t.Errorf("health is %d %s", w.Code, w.Body)
	}
}

// A running worker must never report that it is starting, also under concurrent requests.
func TestConcurrentRequests(t *testing.T) {
	s := server(&herder{})
	var wg sync.WaitGroup
	for range 32 {
		wg.Add(1)
		go func() {
			defer wg.Done()
			for range 500 {
				for _, path := range []string{"/health", "/connectors"} {
					if w := ask(s, "GET", path, ""); w.Code != http.StatusOK {
						t.Errorf("%s returned %d %s", path, w.Code, w.Body)
						return
					}
				}
			}
		}()
	}
	wg.Wait()
}
