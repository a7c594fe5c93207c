// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/engine/rest/access"
	"github.com/connectd/connectd/internal/testkit"
)

func TestCrossOrigin(t *testing.T) {
	const origin, methods, credentials = "Access-Control-Allow-Origin", "Access-Control-Allow-Methods", "Access-Control-Allow-Credentials"
	for _, c := range []struct{ origins, methods, from, allowed, preflight string }{
		{"", "", "http://a.example", "", ""},
		{"http://a.example", "", "http://a.example", "http://a.example", "GET,POST,HEAD"},
		{"http://a.example", "PUT, GET", "http://a.example", "http://a.example", "PUT,GET"},
		{"http://a.example", "PUT", "http://b.example", "", ""},
		{"http://a.example", "PUT", "http://a.example.evil", "", ""},
		{"http://b.example , https://.*\\.a\\.example", "PUT", "https://x.A.example", "https://x.A.example", "PUT"},
		{"*", "", "null", "null", "GET,POST,HEAD"},
		{"*", "", "", "", ""},
	} {
		s := server(&herder{})
		s.o.Access = func(_, password string) bool { return password == "x" }
		var err error
		s.o.CrossOrigin, err = access.ParseCrossOrigin(c.origins, c.methods)
		testkit.Must(t, err)
		for _, local := range []bool{false, true} {
			ep := endpoint{s: s, local: local}
			w := ep.ask("GET", "/connectors", "", "Origin", c.from, "Authorization", "Basic bWU6eA==")
			if wantCode := map[bool]int{true: 200, false: 403}[!local || c.allowed != "" || c.from == ""]; w.Code != wantCode {
				t.Errorf("%+v, on loopback %t: the status is %d, want %d", c, local, w.Code, wantCode)
			}
			if h := w.Header(); h.Get(origin) != c.allowed || h.Get(methods) != "" || (h.Get(credentials) == "true") != (c.allowed != "") {
				t.Errorf("%+v: the headers are %v", c, h)
			}
			w = ep.ask("OPTIONS", "/connectors", "", "Origin", c.from, "Access-Control-Request-Method", "PUT")
			if h := w.Header(); c.allowed != "" && w.Code != 200 || h.Get(origin) != c.allowed || h.Get(methods) != c.preflight {
				t.Errorf("%+v: the preflight returned %d with %v", c, w.Code, h)
			}
		}
	}
	if _, err := access.ParseCrossOrigin("https://*[", ""); err == nil || !strings.Contains(err.Error(), "https://*[ is neither") {
		t.Errorf("an invalid origin: %v", err)
	}
}

// A preflight request passes without a password, but another request cannot pretend to be one.
func TestOnlyPreflightNeedsNoPassword(t *testing.T) {
	s := server(&herder{})
	s.o.Access = func(string, string) bool { return false }
	for method, want := range map[string]int{"OPTIONS": 200, "GET": 401, "DELETE": 401} {
		if w := ask(s, method, "/connectors/a", "", "Access-Control-Request-Method", "PUT"); w.Code != want {
			t.Errorf("%s returned %d, want %d", method, w.Code, want)
		}
	}
	if w := ask(s, "OPTIONS", "/connectors/a", ""); w.Code != 401 {
		t.Errorf("OPTIONS that is no preflight returned %d", w.Code)
	}
}
