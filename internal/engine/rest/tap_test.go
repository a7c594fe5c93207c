// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"bufio"
	"context"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/trace"
	"github.com/connectd/connectd/internal/engine/worker/live"
	"github.com/connectd/connectd/internal/testkit"
)

// Tap returns one trace, and for the connector "silent" none until ctx ends.
func (h *herder) Tap(ctx context.Context, name string, q live.TapQuery, opened func(), fn func(trace.Trace) bool) error {
	h.ask("tap %s %+v", name, q)
	if h.err != nil {
		return h.err
	}
	opened()
	if fn(trace.Trace{Steps: []trace.Step{}}); name == "silent" {
		<-ctx.Done()
	}
	return nil
}

func TestTap(t *testing.T) {
	for query, want := range map[string]string{
		"": "tap a {Step: Limit:100 Rate:10 Time:1m0s}", "?step=x&limit=5&rate=1&seconds=2": "tap a {Step:x Limit:5 Rate:1 Time:2s}",
		"?limit=0": "must be a number from 1 to 1000", "?rate=51": "from 1 to 50", "?stp=x": "did you mean step?", "?seconds=1h": "from 1 to 600",
	} {
		h := &herder{}
		w := ask(server(h), "GET", "/connectd/v1/connectors/a/tap"+query, "", "Accept", linesType)
		if good := strings.HasPrefix(want, "tap"); good && (w.Code != 200 || h.asked[0] != want || w.Body.String() != `{"task":0,"time":0,"steps":[]}`+"\n") ||
			!good && (w.Code != 400 || !strings.Contains(w.Body.String(), want)) {
			t.Errorf("%s returns %d %s, asked %q", query, w.Code, w.Body, h.asked)
		}
	}
	h := &herder{err: &problem.Error{Status: 404, Message: "no step"}}
	if w := ask(server(h), "GET", "/connectd/v1/connectors/a/tap", ""); w.Code != 404 {
		t.Errorf("an unknown step returns %d %s", w.Code, w.Body)
	}
}

// Each line is sent at once, and a tap does not hold up the shutdown of the server.
func TestServerClosesTaps(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	s, served := server(&herder{}), make(chan error)
	go func() { served <- s.Serve(l) }()
	resp, err := http.Get("http://" + l.Addr().String() + "/connectd/v1/connectors/silent/tap")
	testkit.Must(t, err)
	defer resp.Body.Close()
	lines := bufio.NewScanner(resp.Body)
	if !lines.Scan() {
		t.Fatalf("there is no line: %v", lines.Err())
	}
	testkit.Must(t, s.Close(testkit.Deadline(t)))
	if testkit.Must(t, <-served); lines.Scan() {
		t.Errorf("there is another line: %s", lines.Text())
	}
}
