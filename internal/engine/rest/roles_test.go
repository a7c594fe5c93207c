// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/browse"
	"github.com/connectd/connectd/internal/engine/rest/access"
	"github.com/connectd/connectd/internal/engine/validate"
	"github.com/connectd/connectd/internal/engine/worker/live"
	"github.com/connectd/connectd/internal/engine/worker/status"
	"github.com/connectd/connectd/internal/engine/worker/topicadmin"
	"github.com/connectd/connectd/internal/logging"
	"github.com/connectd/connectd/internal/testkit"
)

const someRoles = `
# user    right    connectors
admin     change   *
ops       operate  orders-*
ops       read     billing
viewer    read     *
support   records  orders-in   # reads topic orders
dev       change   dev-*
"CN=ops,O=A B"  operate "my connector"
`

// tenants is a herder with connectors of several teams.
type tenants struct{ herder }

func (*tenants) Names() []string { return []string{"billing", "dev-a", "orders-in"} }

func (*tenants) ActiveTopics(name string) ([]string, error) {
	return map[string][]string{"orders-in": {"orders"}, "billing": {"invoices"}}[name], nil
}

func (t *tenants) Overview(int64) status.Overview {
	out := status.Overview{Connectors: []status.Summary{}}
	for _, name := range t.Names() {
		out.Connectors = append(out.Connectors, status.Summary{Name: name})
	}
	return out
}

func (*tenants) AllTopics(context.Context) ([]topicadmin.TopicInfo, error) {
	return []topicadmin.TopicInfo{{Name: "invoices"}, {Name: "orders"}, {Name: "other"}}, nil
}

func (*tenants) Records(context.Context, string, browse.Query) (browse.Result, error) {
	return browse.Result{}, nil
}

func (*tenants) Write(context.Context, string, browse.NewRecords) error { return nil }

func (*tenants) ReadState(_ context.Context, _ string, _ live.StateQuery, fn func(live.StateEntry) bool) error {
	fn(live.StateEntry{JSON: []byte(`{}`), Only: true})
	return nil
}

func (*tenants) Validate(context.Context, string, map[string]string) (*validate.ConfigInfos, error) {
	return &validate.ConfigInfos{}, nil
}

// protected returns a server with someRoles that accepts every user with the password "pw-marker", and its log.
func protected(t *testing.T) (*Server, *bytes.Buffer) {
	t.Helper()
	roles, err := access.ParseRoles(someRoles)
	testkit.Must(t, err)
	var log bytes.Buffer
	s := New(Options{Plugins: &connect.Plugins{}, Levels: &logging.Levels{}, Roles: roles, Log: slog.New(slog.NewTextHandler(&log, nil)),
		Access: func(_, password string) bool { return password == "pw-marker" }})
	s.SetHerder(partsOf(&tenants{}))
	return s, &log
}

func askAs(s *Server, user, method, path, body string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, path, nil)
	r.SetBasicAuth(user, "pw-marker")
	return ask(s, method, path, body, "Authorization", r.Header.Get("Authorization"))
}

// TestRolesLimitUsers lists for each request who may send it.
func TestRolesLimitUsers(t *testing.T) {
	s, _ := protected(t)
	const config = `{"connector.class":"x"}`
	for _, c := range []struct{ method, path, body, allowed string }{
		{"GET", "/", "", "admin dev ops support viewer stranger"},
		{"GET", "/connectors", "", "admin dev ops support viewer"},
		{"GET", "/connectors/orders-in/config", "", "admin ops support viewer"},
		{"GET", "/connectors/billing/status", "", "admin ops viewer"},
		{"GET", "/connectors/orders-in/state/step/key", "", "admin support"},
		{"GET", "/connectd/v1/topics/orders/records", "", "admin support"},
		{"GET", "/connectd/v1/topics/other/records", "", "admin"},
		{"POST", "/connectd/v1/topics/orders/records", `{"records":[]}`, "admin"},
		{"PUT", "/connectors/orders-in/pause", "", "admin ops"},
		{"PUT", "/connectors/billing/pause", "", "admin"},
		{"POST", "/connectors/orders-in/tasks/0/restart", "", "admin ops"},
		{"POST", "/connectors/orders-in/signals", `{"type":"execute-snapshot","data":{"additional-conditions":[]}}`, "admin ops"},
		{"POST", "/connectors/orders-in/signals", `{"type":"execute-snapshot","data":{"additional-conditions":[{"filter":"a"}]}}`, "admin"},
		{"POST", "/connectors/orders-in/signals", `{"type":"execute-snapshot","data":"{\"Additional-Condition\":\"a\"}"}`, "admin"},
		{"POST", "/connectors/orders-in/signals", `{"type":"execute-snapshot","data":{"additional-condition":"a","additional-condition":null}}`, "admin"},
		{"PUT", "/connectors/orders-in/config", config, "admin"},
		{"DELETE", "/connectors/dev-a", "", "admin dev"},
		{"POST", "/connectors", `{"name":"dev-b","config":` + config + `}`, "admin dev"},
		{"POST", "/connectors", `{"name":"orders-b","config":` + config + `}`, "admin"},
		{"POST", "/connectors", `{"config":{"name":"orders-b"}}`, "admin"},
		{"PUT", "/connector-plugins/x/config/validate", config, "admin dev"},
		{"PUT", "/connector-plugins/x/config/validate", `{"name":"billing"}`, "admin"},
		{"PUT", "/admin/loggers/root", `{"level":"INFO"}`, "admin"},
		{"GET", "/admin/loggers", "", "admin viewer"},
	} {
		var allowed []string
		for _, user := range []string{"admin", "dev", "ops", "support", "viewer", "stranger"} {
			w := askAs(s, user, c.method, c.path, c.body)
			switch {
			case w.Code < 300:
				allowed = append(allowed, user)
			case w.Code != 403 || !strings.Contains(w.Body.String(), "User "+user+" does not have the right"):
				t.Errorf("%s %s as %s returned %d %s", c.method, c.path, user, w.Code, w.Body)
			}
		}
		if got := strings.Join(allowed, " "); got != c.allowed {
			t.Errorf("%s %s %s is allowed for %q, want %q", c.method, c.path, c.body, got, c.allowed)
		}
	}
}

// TestListsOmitOtherConnectors checks responses about several connectors or topics.
func TestListsOmitOtherConnectors(t *testing.T) {
	s, _ := protected(t)
	for _, c := range []struct{ user, path, want, not string }{
		{"ops", "/connectors", `["billing","orders-in"]`, "dev"},
		{"ops", "/connectors?expand=status&expand=info", `"orders-in":`, "dev-a"},
		{"viewer", "/connectors?expand=status", `"dev-a":`, "-"},
		{"support", "/connectd/v1/connectors", `"name":"orders-in"`, "billing"},
		{"support", "/connectd/v1/topics", `"name":"orders"`, "invoices"},
		{"viewer", "/connectd/v1/topics", `"name":"other"`, "-"},
	} {
		body := askAs(s, c.user, "GET", c.path, "").Body.String()
		if !strings.Contains(body, c.want) || c.not != "-" && strings.Contains(body, c.not) {
			t.Errorf("%s gets %s for %s, want %s and no %s", c.user, body, c.path, c.want, c.not)
		}
	}
}

func TestAuditLog(t *testing.T) {
	s, log := protected(t)
	next := func() string {
		defer log.Reset()
		return log.String()
	}
	for _, c := range []struct{ user, method, path, body, want string }{
		{"ops", "PUT", "/connectors/orders-in/pause", "", `user=ops client=192.0.2.1:1234 request="PUT /connectors/{name}/pause" connector=orders-in status=202`},
		{"dev", "POST", "/connectors", `{"name":"dev-b","config":{"password":"body-marker"}}`, `request="POST /connectors" connector=dev-b status=201`},
		{"dev", "PUT", "/connectors/billing/config?x=query-marker", `{"password":"body-marker"}`, `user=dev client=192.0.2.1:1234 request="PUT /connectors/{name}/config" connector=billing status=403`},
		{"support", "GET", "/connectors/orders-in/state/last/key-marker", "", `request="GET /connectors/{name}/state/{step}/{key...}" connector=orders-in step=last status=200`},
		{"support", "GET", "/connectors/orders-in/state/last/key-marker", "", ""}, // once a minute
		{"support", "GET", "/connectd/v1/topics/orders/records?key=key-marker", "", `topic=orders status=200`},
		{"admin", "PUT", "/admin/loggers/root", `{"level":"INFO"}`, `logger=root status=200`},
		{"ops", "GET", "/connectors/orders-in/status", "", ""},
	} {
		askAs(s, c.user, c.method, c.path, c.body)
		got := next()
		if !strings.Contains(got, c.want) || c.want == "" && got != "" || strings.Contains(got, "marker") {
			t.Errorf("%s %s by %s logs %q, want %q", c.method, c.path, c.user, got, c.want)
		}
	}
	ask(s, "DELETE", "/connectors/billing", "", "Authorization", "Basic bWU6eA==") // me:x
	if got := next(); !strings.Contains(got, `user=me client=192.0.2.1:1234 request="DELETE /connectors/{name}" connector=billing status=401`) {
		t.Errorf("a wrong password logs %q", got)
	}
}

// TestForwardedUsers checks that the leader sees the user of the client certificate, not of the worker that forwards.
func TestForwardedUsers(t *testing.T) {
	g, m := startGroup(t, 2)
	g.elect(m[1].url, "")
	roles, err := access.ParseRoles("CN=alice change *\nCN=bob change dev-*\n")
	testkit.Must(t, err)
	for _, member := range m {
		member.keys = [][]byte{[]byte("k")}
		member.server.o.Roles = roles
	}
	for user, want := range map[string]int{"alice": 201, "bob": 403, "ANONYMOUS": 403} {
		r := httptest.NewRequest("POST", "/connectors", strings.NewReader(`{"name":"a","config":{}}`))
		r.Host = "localhost"
		subject, err := asn1.Marshal(pkix.Name{CommonName: user}.ToRDNSequence())
		testkit.Must(t, err)
		certificate := &x509.Certificate{RawSubject: subject}
		r.TLS = &tls.ConnectionState{PeerCertificates: []*x509.Certificate{certificate}, VerifiedChains: [][]*x509.Certificate{{certificate}}}
		w := httptest.NewRecorder()
		if (endpoint{s: m[0].server}).ServeHTTP(w, r); w.Code != want {
			t.Errorf("%s gets %d %s, want %d", user, w.Code, w.Body, want)
		}
	}
	resp, body := request(t, "DELETE", m[1].url+"/connectors/a", "", access.UserHeader, "CN=alice")
	if resp.StatusCode != 400 || len(m[1].asked) != 1 {
		t.Errorf("a user without a signature gets %d %s; asked for %q", resp.StatusCode, body, m[1].asked)
	}
}
