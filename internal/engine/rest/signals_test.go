// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/engine/problem"
)

func TestSignals(t *testing.T) {
	for _, c := range []struct{ body, asked, answer string }{
		{`{"id":"1","type":"execute-snapshot","data":{"data-collections":["a.b"]}}`, `signal a "1" "execute-snapshot" {"data-collections":["a.b"]}`, `{"id":"1","type":"execute-snapshot","data":{"data-collections":["a.b"]}}`},
		{`{"type":"log","data":"{\"message\":\"x\"}"}`, `signal a "" "log" {"message":"x"}`, `{"id":"","type":"log","data":"{\"message\":\"x\"}"}`},
		{`{"type":"stop-snapshot","data":null}`, `signal a "" "stop-snapshot" `, `{"id":"","type":"stop-snapshot","data":null}`},
		{`{"type":"stop-snapshot"}`, `signal a "" "stop-snapshot" `, `{"id":"","type":"stop-snapshot"}`},
	} {
		h := &herder{}
		if w := ask(server(h), "POST", "/connectors/a/signals", c.body); w.Code != 202 || strings.TrimSpace(w.Body.String()) != c.answer {
			t.Errorf("%s returned %d %s", c.body, w.Code, w.Body)
		}
		if len(h.asked) != 1 || h.asked[0] != c.asked {
			t.Errorf("%s asks %q, want %s", c.body, h.asked, c.asked)
		}
	}
}

func TestInvalidSignals(t *testing.T) {
	for body, says := range map[string]string{
		``: "body is missing", `{`: "parse request", `[]`: "expected a JSON object", `{"type":"log"} x`: "unexpected data after",
		`{"id":"1"}`: "no type", `{"type":"log","kind":"x"}`: "valid members are id, type and data", `{"type":7}`: "type must not be a number",
	} {
		h := &herder{}
		if w := ask(server(h), "POST", "/connectors/a/signals", body); w.Code != 400 || !strings.Contains(w.Body.String(), says) || len(h.asked) > 0 {
			t.Errorf("%s returned %d %s, want 400 and %s", body, w.Code, w.Body, says)
		}
	}
	h := &herder{err: &problem.Error{Status: 409, Message: "not now"}}
	if w := ask(server(h), "POST", "/connectors/a/signals", `{"type":"log"}`); w.Code != 409 || !strings.Contains(w.Body.String(), "not now") {
		t.Errorf("it returned %d %s", w.Code, w.Body)
	}
}
