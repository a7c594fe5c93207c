// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/engine/browse"
	"github.com/connectd/connectd/internal/engine/worker/status"
)

func (h *herder) Overview(since int64) status.Overview {
	h.ask("overview since %d", since)
	return status.Overview{Next: 7}
}

func TestOverview(t *testing.T) {
	for path, want := range map[string]string{
		"/connectd/v1/connectors": "overview since 0", "/connectd/v1/connectors?since=12": "overview since 12", "/connectd/v1/connectors?since=x": "",
	} {
		h := &herder{}
		w := ask(server(h), "GET", path, "")
		if got := strings.Join(h.asked, "; "); got != want || (w.Code == 200) != (want != "") {
			t.Errorf("%s asks for %q and returns %d %s", path, got, w.Code, w.Body)
		}
	}
}

func TestPageFollowsTheRulesOfTheListener(t *testing.T) {
	s := server(nil) // the page is there before the worker is ready
	for part, status := range map[Part]int{Whole: 200, WithoutAdmin: 200, Admin: 404} {
		if w := (endpoint{s: s, part: part}).ask("GET", "/ui/", ""); w.Code != status {
			t.Errorf("part %d returns %d, want %d", part, w.Code, status)
		}
	}
	local := endpoint{s: s, local: true}
	if w := local.ask("GET", "/ui/", "", "Host", "evil.example"); w.Code != 403 {
		t.Errorf("a foreign host gets %d %s", w.Code, w.Body)
	}
}

func (h *herder) Pipeline(name string) (status.Pipeline, error) {
	h.ask("pipeline %s", name)
	return status.Pipeline{}, h.err
}

func TestPipeline(t *testing.T) {
	h := &herder{}
	if w := ask(server(h), "GET", "/connectd/v1/connectors/a%2Fb/pipeline", ""); w.Code != 200 || h.asked[0] != "pipeline a/b" {
		t.Errorf("returned %d, asked %v", w.Code, h.asked)
	}
}

func (h *herder) Records(_ context.Context, topic string, q browse.Query) (browse.Result, error) {
	h.ask("%s %+v", topic, q)
	return browse.Result{}, h.err
}

func (h *herder) Write(_ context.Context, topic string, n browse.NewRecords) error {
	h.ask("write %d to %s, create %t", len(n.Records), topic, n.Create)
	return h.err
}

func TestWrite(t *testing.T) {
	const path = "/connectd/v1/topics/a/records"
	h := &herder{}
	if w := ask(server(h), "POST", path, `{"create":true,"records":[{"value":1}]}`); w.Code != 204 || h.asked[0] != "write 1 to a, create true" {
		t.Errorf("returned %d %s, asked %v", w.Code, w.Body, h.asked)
	}
	if w := ask(server(h), "POST", path, `{"record":[]}`); w.Code != 400 || !strings.Contains(w.Body.String(), `unknown field \"record\"`) {
		t.Errorf("a wrong member: %d %s", w.Code, w.Body)
	}
	if w := ask(server(h), "POST", path, `{"records":[{"value":1}]}{"records":[{"value":2}]}`); w.Code != 400 || len(h.asked) != 1 {
		t.Errorf("two objects: %d %s, asked %v", w.Code, w.Body, h.asked)
	}
}

func TestRecords(t *testing.T) {
	const path = "/connectd/v1/topics/a%2Fb/records"
	for query, want := range map[string]string{
		"": "a/b {From:map[] Time:0 Key: Contains: DeadLettersOf:[] Limit:100}", "?limit=7&time=5&key=k&contains=x": "a/b {From:map[] Time:5 Key:k Contains:x DeadLettersOf:[] Limit:7}",
		"?from=1:2,0:9": "a/b {From:map[0:9 1:2] Time:0 Key: Contains: DeadLettersOf:[] Limit:100}",
		"?limit=0":      "", "?limit=1001": "", "?from=x": "", "?time=-1": "", "?time=1&from=0:1": "", "?limit=x": "",
	} {
		h := &herder{}
		w := ask(server(h), "GET", path+query, "")
		if got := strings.Join(h.asked, "; "); got != want || (w.Code == 200) != (want != "") || want == "" && w.Code != 400 {
			t.Errorf("%s asks for %q and returns %d %s", query, got, w.Code, w.Body)
		}
	}
}
