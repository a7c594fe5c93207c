// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/exit"
)

// TestApplyKeepsChangesOfOthers changes a connector after the plan was made.
func TestApplyKeepsChangesOfOthers(t *testing.T) {
	tag := `"1"`
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodGet:
			w.Header().Set("ETag", tag)
			_, _ = w.Write([]byte(`{"name":"a","connector.class":"x","topics":"t"}`))
		case strings.HasSuffix(r.URL.Path, "/validate"):
			tag = `"2"` // somebody else is faster
			_, _ = w.Write([]byte(`{"configs":[]}`))
		case r.Header.Get("If-Match") != tag:
			w.WriteHeader(http.StatusPreconditionFailed)
			_, _ = w.Write([]byte(`{"error_code":412,"message":"Connector a has been changed"}`))
		}
	}))
	defer s.Close()
	out, code := run(t, s.URL, "name: a\nconnector.class: x\ntopics: u\n", "apply", "-y", "-f", "-")
	if code != exit.Environment || !strings.Contains(out, "Connector a has been changed") || strings.Contains(out, "a: changed") {
		t.Errorf("apply exits with code %d: %s", code, out)
	}
}
