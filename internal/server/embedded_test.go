// SPDX-License-Identifier: Apache-2.0

package server

import (
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/file"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/format/avro"
	"github.com/connectd/connectd/internal/format/registered"
	"github.com/connectd/connectd/internal/logging"
	"github.com/connectd/connectd/internal/registry"
	"github.com/connectd/connectd/internal/server/datadir"
	"github.com/connectd/connectd/internal/testkit"
)

// TestSecureBrokerAndRegistry runs a worker whose embedded broker and registry need TLS and passwords. Its own clients write
// records with a schema; others read them with a password, at the advertised address.
func TestSecureBrokerAndRegistry(t *testing.T) {
	dir := t.TempDir()
	input := filepath.Join(dir, "in.txt")
	testkit.Must(t, os.WriteFile(input, []byte("hello\n"), 0o600))
	d := &Daemon{
		settings: load(t, map[string]string{
			config.DataDir: dir, "listeners": "http://127.0.0.1:0", config.BrokerListener: "SASL_SSL://127.0.0.1:0", config.RegistryListener: "https://127.0.0.1:0",
			config.PasswordFile: write(t, "users", "alice=secret"), "embedded.ssl.keystore.location": stores + "key.p12", "embedded.ssl.keystore.password": "store-pw",
			"value.converter": "io.confluent.connect.avro.AvroConverter", "security.protocol": "SSL", // for clients of another cluster
		}),
		plugins: func(s Shared) *connect.Plugins {
			open := func(props map[string]string) (registered.Registry, error) {
				return s.Registry.Client(registry.Avro, props)
			}
			return &connect.Plugins{Sources: []connect.SourcePlugin{file.SourcePlugin()}, Converters: format.Plugins(avro.Plugin(registered.Options{Open: open, DefaultURL: s.Registry.URL()}))}
		},
		log: slog.New(slog.DiscardHandler), levels: &logging.Levels{}, out: io.Discard, warnings: connect.NewWarnings(slog.New(slog.DiscardHandler)),
	}
	t.Cleanup(func() { testkit.Must(t, d.stop()) })
	testkit.Must(t, d.start(testkit.Deadline(t)))
	testkit.Must(t, d.Apply(t.Context(), []config.ConnectorFile{{Name: "a", Config: map[string]string{
		"name": "a", "connector.class": "FileStreamSource", "file": input, "topic": "lines",
	}}}))

	trusted := clientTLS(t)
	cl, err := kgo.NewClient(kgo.SeedBrokers(d.broker.Addr()), kgo.DialTLSConfig(trusted), kgo.ConsumeTopics("lines"),
		kgo.SASL(scram.Auth{User: "alice", Pass: "secret"}.AsSha256Mechanism()), kgo.UnknownTopicRetries(-1))
	testkit.Must(t, err)
	defer cl.Close()
	var value []byte
	for value == nil {
		fetches := cl.PollFetches(testkit.Deadline(t))
		testkit.Must(t, fetches.Err0())
		fetches.EachRecord(func(r *kgo.Record) { value = r.Value })
	}
	if !strings.HasSuffix(string(value), "hello") || value[0] != 0 {
		t.Errorf("the record is %q, want Avro", value)
	}
	transport := &http.Transport{TLSClientConfig: trusted}
	defer transport.CloseIdleConnections()
	for login, want := range map[string]string{"alice:secret": `200 ["lines-value"]`, "alice:x": `401 {"error_code":401`, ":": "401"} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, d.schemas.url+"/subjects", nil)
		testkit.Must(t, err)
		user, password, _ := strings.Cut(login, ":")
		r.SetBasicAuth(user, password)
		resp, err := (&http.Client{Transport: transport}).Do(r)
		testkit.Must(t, err)
		body, err := io.ReadAll(resp.Body)
		testkit.Must(t, err)
		testkit.Must(t, resp.Body.Close())
		if got := resp.Status[:4] + string(body); !strings.HasPrefix(got, want) {
			t.Errorf("%s gets %s from the registry, want %s", login, got, want)
		}
	}
	if warnings := d.warnings.List(); len(warnings) > 0 {
		t.Errorf("the warnings are %v", warnings)
	}
}

func TestInvalidBrokerListeners(t *testing.T) {
	users := write(t, "users", "a=b")
	for want, settings := range map[string]map[string]string{
		"embedded.broker.listener: must be of the form PLAINTEXT://": {config.BrokerListener: "TLS://:9092"},
		"embedded.broker.listener: must have a port":                 {config.BrokerListener: "localhost"},
		"configuration embedded.ssl.keystore.location: TLS needs":    {config.BrokerListener: "SSL://:9092"},
		"needs users: set embedded.password.file":                    {config.BrokerListener: "SASL_PLAINTEXT://:9092"},
		"embedded.password.file: read the passwords":                 {config.BrokerListener: "SASL_PLAINTEXT://:9092", config.PasswordFile: "none"},
		"embedded.broker.advertised.listener: must have a port":      {config.BrokerAdvertised: "localhost"},
	} {
		if _, err := brokerOptions(load(t, settings)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: error %v, want %s", settings, err, want)
		}
	}
	o, err := brokerOptions(load(t, map[string]string{config.BrokerListener: "sasl_plaintext://:9092", config.PasswordFile: users, config.BrokerAdvertised: "Host:19092"}))
	if err != nil || o.Listen != "127.0.0.1:9092" || o.Advertise != "host:19092" || o.Passwords["a"] != "b" || o.TLS != nil {
		t.Errorf("the options are %+v, %v", o, err)
	}
}

func TestOpenBrokerIsReported(t *testing.T) {
	for listener, want := range map[string]int{"0.0.0.0:0": 1, "127.0.0.1:0": 0} {
		log := slog.New(slog.DiscardHandler)
		dir, err := datadir.Open(t.TempDir())
		testkit.Must(t, err)
		defer dir.Close()
		d := &Daemon{settings: load(t, map[string]string{config.BrokerListener: listener}), dir: dir, log: log, warnings: connect.NewWarnings(log)}
		testkit.Must(t, d.startBroker(t.Context()))
		if got := d.warnings.List(); len(got) != want || want > 0 && !strings.Contains(got[0].Message, "can read and write all topics: use SASL_SSL") {
			t.Errorf("%s: the warnings are %v, want %d", listener, got, want)
		}
		testkit.Must(t, d.broker.Close())
	}
}

// TestOpenListenersAreReported warns of listeners that every host can use without authentication.
func TestOpenListenersAreReported(t *testing.T) {
	passwords := write(t, "users", "a=b")
	tlsKeys := map[string]string{"ssl.keystore.location": stores + "key.p12", "ssl.keystore.password": "store-pw", "ssl.truststore.location": stores + "trust.jks"}
	for _, c := range []struct {
		settings map[string]string
		limited  bool
		want     string
	}{
		{map[string]string{}, false, ""},
		{map[string]string{"listeners": "http://0.0.0.0:0", "admin.listeners": "http://0.0.0.0:0"}, false, "admin.listeners listeners"},
		{map[string]string{"listeners": "http://0.0.0.0:0"}, true, ""},
		{map[string]string{"listeners": "https://0.0.0.0:0"}, false, "listeners"},
		{map[string]string{"listeners": "https://0.0.0.0:0", "ssl.client.auth": "required"}, false, ""},
		{map[string]string{config.RegistryListener: "0.0.0.0:0"}, true, config.RegistryListener},
		{map[string]string{config.RegistryListener: "0.0.0.0:0", config.PasswordFile: passwords}, true, ""},
		{map[string]string{config.RegistryListener: ":0"}, true, ""},
	} {
		settings := map[string]string{"listeners": "http://127.0.0.1:0", config.RegistryListener: ""}
		for _, from := range []map[string]string{tlsKeys, c.settings} {
			for key, value := range from {
				settings[key] = value
			}
		}
		d := &Daemon{settings: load(t, settings), warnings: connect.NewWarnings(slog.New(slog.DiscardHandler))}
		testkit.Must(t, d.listen())
		d.warnOpenListeners(c.limited)
		testkit.Must(t, d.stop())
		var got []string
		for _, w := range d.warnings.List() {
			got = append(got, w.Subject)
		}
		if text := strings.Join(got, " "); text != c.want {
			t.Errorf("%v: warnings about %q, want %q", c.settings, text, c.want)
		}
	}
}
