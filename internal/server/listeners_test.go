// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/rest"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/java/javakeystore"
	"github.com/connectd/connectd/internal/logging"
	"github.com/connectd/connectd/internal/testkit"
)

const stores = "../java/javakeystore/testdata/"

func load(t *testing.T, settings map[string]string) config.Settings {
	t.Helper()
	s, _, err := config.Load(config.Sources{Flags: settings})
	testkit.Must(t, err)
	return s
}

// write creates a file and returns its path.
func write(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	testkit.Must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// TestSecureListener serves the API as a worker file of Kafka Connect with TLS, client certificates and passwords
// demands.
func TestSecureListener(t *testing.T) {
	passwords := write(t, "passwords", "me=secret\n")
	jaas := write(t, "jaas.conf", "KafkaClient { a.B required; };\n// KafkaConnect { x.Y required; };\nKafkaConnect {\n  "+fileLoginModule+" required\n  file=\""+passwords+"\";\n};\n")
	d := &Daemon{settings: load(t, map[string]string{
		"listeners": "https://127.0.0.1:0", "rest.extension.classes": config.BasicAuthExtension, "ssl.keystore.location": "of the clients",
		"listeners.https.ssl.keystore.location": stores + "key.p12", "listeners.https.ssl.keystore.password": "store-pw",
		"listeners.https.ssl.truststore.location": stores + "trust.jks", "listeners.https.ssl.client.auth": "required",
	})}
	testkit.Must(t, d.openListeners("listeners", rest.Whole))
	access, err := basicAuth(d.settings, "-Xmx1g -Djava.security.auth.login.config="+jaas)
	testkit.Must(t, err)
	server := rest.New(rest.Options{Version: "4.3.1", Plugins: &connect.Plugins{}, Levels: &logging.Levels{}, Access: access})
	go func() { _ = server.Serve(d.listeners[0]) }()
	defer func() { testkit.Must(t, server.Close(t.Context())) }()

	client := clientTLS(t)
	transport := &http.Transport{TLSClientConfig: client}
	defer transport.CloseIdleConnections()
	for user, want := range map[string]string{"me:secret": `200 {"version":"4.3.1"`, "me:other": "401 User cannot access", "you:": "401 User cannot access", "": "401 User cannot access"} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, d.listeners[0].scheme+d.listeners[0].Addr().String(), nil)
		testkit.Must(t, err)
		if name, password, ok := strings.Cut(user, ":"); ok {
			r.SetBasicAuth(name, password)
		}
		resp, err := (&http.Client{Transport: transport}).Do(r)
		testkit.Must(t, err)
		body, err := io.ReadAll(resp.Body)
		testkit.Must(t, err)
		testkit.Must(t, resp.Body.Close())
		if got := resp.Status[:4] + string(body); !strings.HasPrefix(got, want) {
			t.Errorf("%q gets %s, want %s", user, got, want)
		}
	}
	client.Certificates = nil
	without := &http.Transport{TLSClientConfig: client.Clone()}
	if resp, err := (&http.Client{Transport: without}).Get("https://" + d.listeners[0].Addr().String()); err == nil {
		_ = resp.Body.Close()
		t.Error("a client without a certificate gets a response")
	}
}

// clientTLS returns the settings of a client that has a certificate.
func clientTLS(t *testing.T) *tls.Config {
	t.Helper()
	client := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: "localhost"}
	c, errs := connect.Define(javakeystore.Keys("ssl.")...).Parse(map[string]string{
		"ssl.truststore.location": stores + "trust.jks", "ssl.keystore.location": stores + "key.jks", "ssl.keystore.password": "store-pw", "ssl.key.password": "key-pw"})
	testkit.Must(t, errs.OrNil())
	testkit.Must(t, javakeystore.Load(client, c, "ssl.").OrNil())
	return client
}

// TestRolesOfClientCertificates serves a client by the subject of its certificate.
func TestRolesOfClientCertificates(t *testing.T) {
	settings := map[string]string{
		"listeners": "https://127.0.0.1:0", config.RolesFile: write(t, "roles", "CN=server read *\n* change shared\n"),
		"listeners.https.ssl.keystore.location": stores + "key.p12", "listeners.https.ssl.keystore.password": "store-pw",
		"listeners.https.ssl.truststore.location": stores + "trust.jks", "listeners.https.ssl.client.auth": "required",
	}
	d := &Daemon{settings: load(t, settings)}
	testkit.Must(t, d.openListeners("listeners", rest.Whole))
	roles, err := d.roles(false)
	testkit.Must(t, err)
	server := rest.New(rest.Options{Plugins: &connect.Plugins{}, Levels: &logging.Levels{}, Roles: roles})
	go func() { _ = server.Serve(d.listeners[0]) }()
	defer func() { testkit.Must(t, server.Close(t.Context())) }()
	transport := &http.Transport{TLSClientConfig: clientTLS(t)}
	defer transport.CloseIdleConnections()
	for request, want := range map[string]string{
		"GET /admin/loggers":            "200 {",
		"PUT /connectors/billing/pause": `403 {"error_code":403,"message":"User CN=server does not have the right \"operate\" for connector billing.`,
	} {
		method, path, _ := strings.Cut(request, " ")
		r, err := http.NewRequestWithContext(t.Context(), method, d.listeners[0].scheme+d.listeners[0].Addr().String()+path, nil)
		testkit.Must(t, err)
		resp, err := (&http.Client{Transport: transport}).Do(r)
		testkit.Must(t, err)
		body, err := io.ReadAll(resp.Body)
		testkit.Must(t, err)
		testkit.Must(t, resp.Body.Close())
		if got := resp.Status[:4] + string(body); !strings.HasPrefix(got, want) {
			t.Errorf("%s gets %s, want %s", request, got, want)
		}
	}
}

// TestRolesNeedUsers refuses roles that could not apply to anybody.
func TestRolesNeedUsers(t *testing.T) {
	for want, file := range map[string]string{
		"all users would be anonymous": write(t, "roles", "me read *"), "read the roles": "none", "line 1: unknown right": write(t, "roles", "me reads *"),
	} {
		d := &Daemon{settings: load(t, map[string]string{config.RolesFile: file})}
		if _, err := d.roles(want != "all users would be anonymous"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %s", err, want)
		}
	}
}

// TestAdminListeners serves the /admin endpoints at their own address with their own keystore, at all others, or nowhere.
func TestAdminListeners(t *testing.T) {
	for admin, want := range map[string]string{"-": "http 0", "": "http 1", "http://127.0.0.1:0": "http 1, http 2", "https://127.0.0.1:0": "http 1, https 2"} {
		settings := map[string]string{
			"listeners": "http://127.0.0.1:0", "embedded.registry.listener": "", "admin.listeners": admin,
			"admin.listeners.https.ssl.keystore.location": stores + "key.p12", "admin.listeners.https.ssl.keystore.password": "store-pw",
		}
		if admin == "-" {
			delete(settings, "admin.listeners")
		}
		d := &Daemon{settings: load(t, settings)}
		testkit.Must(t, d.listen())
		var got []string
		for _, l := range d.listeners {
			got = append(got, fmt.Sprintf("%s %d", strings.TrimSuffix(l.scheme, "://"), l.part))
			testkit.Must(t, l.Close())
		}
		if text := strings.Join(got, ", "); text != want {
			t.Errorf("admin.listeners=%s listens at %s, want %s", admin, text, want)
		}
	}
}

func TestListenersWithoutKeystore(t *testing.T) {
	for want, settings := range map[string]map[string]string{
		"ssl.keystore.location: TLS needs a keystore":                                  {},
		"listeners.https.ssl.keystore.location: cannot be read: the password is wrong": {"listeners.https.ssl.keystore.location": stores + "key.p12", "listeners.https.ssl.keystore.password": "x"},
	} {
		settings["listeners"] = "https://127.0.0.1:0"
		d := &Daemon{settings: load(t, settings)}
		err := d.openListeners("listeners", rest.Whole)
		for _, l := range d.listeners {
			_ = l.Close()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %s", err, want)
		}
	}
}

func TestInvalidBasicAuth(t *testing.T) {
	s := load(t, map[string]string{"rest.extension.classes": config.BasicAuthExtension})
	empty, open := write(t, "empty", "# nobody\n"), write(t, "open", "alice=secret\nbob\n")
	for want, jaas := range map[string]string{
		"has no entry KafkaConnect":              "KafkaClient { a.B required; };",
		"login module a.B is not supported":      "KafkaConnect { a.B required; };",
		"has no option file":                     "KafkaConnect { " + fileLoginModule + " required; };",
		"read the passwords":                     "KafkaConnect { " + fileLoginModule + " required file=none; };",
		"has no lines of the form user=password": "KafkaConnect { " + fileLoginModule + " required file=\"" + empty + "\"; };",
		`user "bob" has no password`:             "KafkaConnect { " + fileLoginModule + " required file=\"" + open + "\"; };",
	} {
		if _, err := basicAuth(s, `-Djava.security.auth.login.config="`+write(t, "jaas", jaas)+`"`); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %s", jaas, err, want)
		}
	}
	if _, err := basicAuth(s, "-Xmx1g"); err == nil || !strings.Contains(err.Error(), "KAFKA_OPTS") {
		t.Errorf("without a JAAS file: %v", err)
	}
	if access, err := basicAuth(load(t, nil), ""); access != nil || err != nil {
		t.Errorf("without the extension: %v", err)
	}
}

// parts are those of a herder that a request to pause needs.
type parts interface {
	rest.Worker
	rest.Catalog
	rest.Connectors
}

// follower is the herder of a worker that is not the leader.
type follower struct {
	parts
	leader string
}

func (f follower) Leader(context.Context) (string, error) { return f.leader, nil }

func (f follower) Sync(context.Context) error { return nil }

func (f follower) SigningKey() []byte { return []byte("k") }

// first is the herder of the leader.
type first struct {
	parts
	url *string
}

func (f first) URL() string { return *f.url }

func (first) VerificationKeys() [][]byte { return [][]byte{[]byte("k")} }

func (first) Leader(context.Context) (string, error) { return "", nil }

func (first) SetTarget(_ context.Context, name string, target topics.Target) error {
	return errors.New(name + " " + string(target))
}

// TestWorkersWithTLS forwards a request to the leader, with the keystore and truststore of the listeners. Their
// certificate is for localhost.
func TestWorkersWithTLS(t *testing.T) {
	settings := map[string]string{
		"listeners": "https://127.0.0.1:0", "listeners.https.ssl.keystore.location": stores + "key.p12", "listeners.https.ssl.keystore.password": "store-pw",
		"listeners.https.ssl.truststore.location": stores + "trust.jks", "listeners.https.ssl.client.auth": "required",
	}
	var urls []string
	serve := func(settings map[string]string, h parts) {
		d := &Daemon{settings: load(t, settings)}
		testkit.Must(t, d.openListeners("listeners", rest.Whole))
		server := rest.New(rest.Options{Plugins: &connect.Plugins{}, Levels: &logging.Levels{}, Peers: d.peers})
		server.SetHerder(&rest.Herder{Worker: h, Catalog: h, Connectors: h})
		go func() { _ = server.Serve(d.listeners[0]) }()
		t.Cleanup(func() { testkit.Must(t, server.Close(context.Background())) })
		urls = append(urls, d.listeners[0].scheme+d.listeners[0].Addr().String())
	}
	var named, numbered string
	serve(settings, first{url: &named})
	named = strings.Replace(urls[0], "127.0.0.1", "localhost", 1)
	serve(settings, first{url: &numbered})
	numbered = urls[1]
	serve(settings, follower{leader: named})
	serve(settings, follower{leader: numbered})
	settings["listeners.https.ssl.endpoint.identification.algorithm"] = ""
	serve(settings, follower{leader: numbered})
	transport := &http.Transport{TLSClientConfig: clientTLS(t)}
	defer transport.CloseIdleConnections()
	for i, want := range []string{"a PAUSED", "a PAUSED", "a PAUSED", "cannot validate certificate for 127.0.0.1", "a PAUSED"} {
		r, err := http.NewRequestWithContext(t.Context(), "PUT", urls[i]+"/connectors/a/pause", nil)
		testkit.Must(t, err)
		resp, err := (&http.Client{Transport: transport}).Do(r)
		testkit.Must(t, err)
		body, err := io.ReadAll(resp.Body)
		testkit.Must(t, err)
		testkit.Must(t, resp.Body.Close())
		if resp.StatusCode != 500 || !strings.Contains(string(body), want) {
			t.Errorf("worker %d returns %d %s, want %s", i, resp.StatusCode, body, want)
		}
	}
}

// TestSignatureAlgorithms checks the settings against what can sign requests.
func TestSignatureAlgorithms(t *testing.T) {
	if known := topics.SignatureAlgorithms(); !slices.Equal(known, config.SignatureAlgorithms) {
		t.Errorf("the settings permit %v, and there are %v", config.SignatureAlgorithms, known)
	}
	testkit.Must(t, checkAlgorithms(load(t, map[string]string{signatureAlgorithm: "HmacSHA512", verificationAlgorithms: "HmacSHA256,HmacSHA512"})))
	err := checkAlgorithms(load(t, map[string]string{signatureAlgorithm: "HmacSHA512"}))
	if err == nil || !strings.Contains(err.Error(), "not in inter.worker.verification.algorithms (HmacSHA256): add it there") {
		t.Errorf("the error is %v", err)
	}
}
