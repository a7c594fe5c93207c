// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strings"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/internal/broker"
	"github.com/connectd/connectd/internal/broker/store"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/logging"
	"github.com/connectd/connectd/internal/server/datadir"
)

// brokerProtocols are the values of security.protocol in Kafka.
var brokerProtocols = []string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}

// startBroker starts the embedded broker.
func (d *Daemon) startBroker(ctx context.Context) error {
	o, err := brokerOptions(d.settings)
	if err != nil {
		return exit.Invalidf("%w", err)
	}
	o.Dir, o.Log, o.Warnings, o.Store = filepath.Join(d.dir.Path(), datadir.Broker), d.log.With(logging.ComponentKey, "broker"), d.warnings, store.Options{Crash: crashPoint()}
	b, err := broker.Start(ctx, o)
	var damage *store.DamageError
	if errors.As(err, &damage) {
		return exit.Environmentf("%w: run `connectd repair --data-dir %s` to recover all readable records", err, d.dir.Path())
	}
	if err != nil {
		return exit.Environmentf("start the embedded broker on %s: %w", o.Listen, err)
	}
	d.broker = b
	if o.Passwords == nil && (o.TLS == nil || o.TLS.ClientAuth != tls.RequireAndVerifyClientCert) {
		d.warnOpen(config.BrokerListener, b.Addr(), "read and write all topics", "use SASL_SSL with "+config.PasswordFile)
	}
	return nil
}

// brokerOptions returns how clients connect to the embedded broker.
func brokerOptions(s config.Settings) (broker.Options, error) {
	var o broker.Options
	protocol, address, err := config.Listener(s.String(config.BrokerListener), brokerProtocols[0], brokerProtocols...)
	if err != nil {
		return o, fmt.Errorf("%s: %w", config.BrokerListener, err)
	}
	o.Listen = address
	if advertised := s.String(config.BrokerAdvertised); advertised != "" {
		if _, o.Advertise, err = config.Listener(advertised, protocol, protocol); err != nil {
			return o, fmt.Errorf("%s: %w", config.BrokerAdvertised, err)
		}
	}
	if strings.HasSuffix(protocol, "SSL") {
		if o.TLS, err = tlsOf(s.WithPrefix(config.Embedded), config.Embedded); err != nil {
			return o, fmt.Errorf("%s=%s: %w", config.BrokerListener, s.String(config.BrokerListener), err)
		}
	}
	if !strings.HasPrefix(protocol, "SASL") {
		return o, nil
	}
	path := s.String(config.PasswordFile)
	if path == "" {
		return o, fmt.Errorf("%s=%s needs users: set %s", config.BrokerListener, s.String(config.BrokerListener), config.PasswordFile)
	}
	if o.Passwords, err = readPasswords(path); err != nil {
		err = fmt.Errorf("%s: %w", config.PasswordFile, err)
	}
	return o, err
}

// warnOpen adds a warning if everybody who reaches a listener can do what it says.
func (d *Daemon) warnOpen(key, address, power, remedy string) {
	host, _, err := net.SplitHostPort(address)
	if ip := net.ParseIP(host); err == nil && ip != nil && !ip.IsLoopback() {
		d.warnings.Add("listener_without_authentication", key, fmt.Sprintf("Everybody who can reach %s can %s: %s, or listen on 127.0.0.1.", address, power, remedy), 1)
	}
}

// withPassword returns a handler that asks for user and password, as Confluent Schema Registry does.
func withPassword(next http.Handler, allowed func(user, password string) bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, ok := r.BasicAuth(); !ok || !allowed(user, password) {
			w.Header().Set("WWW-Authenticate", `Basic realm="connectd"`)
			w.Header().Set("Content-Type", "application/vnd.schemaregistry.v1+json")
			w.WriteHeader(http.StatusUnauthorized)
			_, _ = w.Write([]byte(`{"error_code":401,"message":"Unauthorized"}`))
			return
		}
		next.ServeHTTP(w, r)
	})
}
