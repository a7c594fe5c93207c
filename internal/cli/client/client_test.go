// SPDX-License-Identifier: Apache-2.0

package client

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/testkit"
)

// respond returns a client of a server that returns these responses in turn: a status and a body each.
func respond(t *testing.T, statuses []int, bodies ...string) (*Client, *int) {
	t.Helper()
	n := new(int)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		i := min(*n, len(bodies)-1)
		*n++
		w.WriteHeader(statuses[i])
		_, _ = w.Write([]byte(bodies[i]))
	}))
	t.Cleanup(s.Close)
	return New(s.URL), n
}

const (
	rebalance = `{"error_code":409,"message":"Cannot complete request momentarily due to stale configuration (typically caused by a concurrent config change)"}`
	exists    = `{"error_code":409,"message":"Connector a already exists"}`
	invalid   = `{"error_code":400,"message":"Connector configuration is invalid and contains the following 1 error(s):\nMissing required configuration \"topics\"\nYou can also find the above list of errors at the endpoint ` + "`/connector-plugins/{connectorType}/config/validate`" + `"}`
)

func TestRequestsAreRepeatedDuringARebalance(t *testing.T) {
	c, n := respond(t, []int{409, 409, 200}, rebalance, rebalance, `["a"]`)
	var names []string
	if err := c.Get(testkit.Deadline(t), "/connectors", &names); err != nil || *n != 3 || len(names) != 1 {
		t.Errorf("returned %v, %v after %d requests", names, err, *n)
	}
	c, n = respond(t, []int{409}, exists)
	if err := c.Get(testkit.Deadline(t), "/connectors", nil); err == nil || *n != 1 {
		t.Errorf("an existing connector is tried %d times: %v", *n, err)
	}
}

func TestErrorsAreSentences(t *testing.T) {
	for _, c := range []struct {
		name   string
		status int
		body   string
		code   int
		want   string
	}{
		{"invalid configuration", 400, invalid, exit.BadInput, "Connector configuration is invalid and contains the following 1 error(s):\nMissing required configuration \"topics\""},
		{"error of the worker", 500, `{"error_code":500,"message":"Request timed out"}`, exit.Environment, "Request timed out"},
		{"another server", 502, `<html>`, exit.Environment, "ADDRESS returned status 502 and is not a worker"},
		{"another server that returns JSON", 404, `{"detail":"Not Found"}`, exit.Environment, "ADDRESS returned status 404 and is not a worker"},
		{"another server without errors", 200, `<html>`, exit.Environment, "ADDRESS/connectors returned an unexpected response: invalid character '<' looking for beginning of value"},
	} {
		worker, _ := respond(t, []int{c.status}, c.body)
		var names []string
		err := worker.Get(testkit.Deadline(t), "/connectors", &names)
		if want := strings.ReplaceAll(c.want, "ADDRESS", worker.String()); err == nil || err.Error() != want || exit.Code(err) != c.code {
			t.Errorf("%s: returned %v with code %d, want %s with %d", c.name, err, exit.Code(err), want, c.code)
		}
	}
}

func TestSecureWorkers(t *testing.T) {
	s := httptest.NewUnstartedServer(http.NotFoundHandler())
	s.Config.ErrorLog = log.New(io.Discard, "", 0) // it logs failed handshakes
	s.StartTLS()
	defer s.Close()
	if err := New(s.URL).Get(testkit.Deadline(t), "/", nil); err == nil || !strings.Contains(err.Error(), "set SSL_CERT_FILE") {
		t.Errorf("an unknown authority: %v", err)
	}
	c, _ := respond(t, []int{401}, "User cannot access the resource.")
	if err := c.Get(testkit.Deadline(t), "/", nil); err == nil || !strings.Contains(err.Error(), "requires a valid user and password") {
		t.Errorf("without a password: %v", err)
	}
	t.Setenv(CertificateVariable, "missing.pem")
	if err := c.Get(testkit.Deadline(t), "/", nil); err == nil || !strings.Contains(err.Error(), CertificateVariable+": open missing.pem") {
		t.Errorf("a missing certificate: %v", err)
	}
}

func TestAddresses(t *testing.T) {
	for address, want := range map[string]string{
		"host:8083": "http://host:8083", "https://host/connect/": "https://host/connect", "http://user:secret@host": "http://user:xxxxx@host",
	} {
		if got := New(address).String(); got != want {
			t.Errorf("%s is shown as %s, want %s", address, got, want)
		}
	}
	if err := New("http://").Get(testkit.Deadline(t), "/connectors", nil); exit.Code(err) != exit.BadInput {
		t.Errorf("an address without a host: %v", err)
	}
}
