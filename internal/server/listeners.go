// SPDX-License-Identifier: Apache-2.0

package server

import (
	"crypto/tls"
	"net"
	"strings"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/rest"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/java/javakeystore"
	"github.com/connectd/connectd/internal/java/javatls"
)

// restListener is a listener of the REST API and the part of the API that it serves.
type restListener struct {
	net.Listener
	part   rest.Part
	scheme string // http:// or https://
	// certificates says whether clients have certificates.
	certificates tls.ClientAuthType
}

// listen opens all listeners before anything else starts, so that a second daemon with the
// same settings fails immediately.
func (d *Daemon) listen() error {
	part := rest.Whole
	if d.settings.Has("admin.listeners") {
		part = rest.WithoutAdmin
	}
	if err := d.openListeners("listeners", part); err != nil {
		return err
	}
	if err := d.openListeners("admin.listeners", rest.Admin); err != nil {
		return err
	}
	var err error
	d.schemas, err = listenRegistry(d.settings)
	return err
}

// openListeners listens on the addresses of a setting.
func (d *Daemon) openListeners(key string, part rest.Part) error {
	for _, listener := range d.settings.List(key) {
		address, secure, err := config.ListenAddress(listener)
		if err != nil {
			return exit.Invalidf("%s: %w", key, err)
		}
		l, err := net.Listen("tcp", address)
		if err != nil {
			return exit.Environmentf("cannot listen on the REST address %s: %w: change %s, or stop the process that uses it", address, err, key)
		}
		d.listeners = append(d.listeners, restListener{Listener: l, part: part, scheme: "http://"})
		if !secure {
			continue
		}
		conf, err := listenerTLS(d.settings, key)
		if err != nil {
			return exit.Invalidf("%s=%s: %w", key, listener, err)
		}
		last := &d.listeners[len(d.listeners)-1]
		last.Listener, last.scheme = tls.NewListener(l, conf), "https://"
		last.certificates = conf.ClientAuth
		if part != rest.Admin {
			d.peers = peerTLS(conf, d.settings)
		}
	}
	return nil
}

// warnOpenListeners adds a warning for each listener of the REST API and the embedded registry that everybody can use.
// limited says that users of the REST API have passwords or limited rights.
func (d *Daemon) warnOpenListeners(limited bool) {
	for _, l := range d.listeners {
		if !limited && l.certificates != tls.RequireAndVerifyClientCert {
			key, power := "listeners", "change every connector, and read and write all topics and files"
			if l.part == rest.Admin {
				key, power = "admin.listeners", "change log levels"
			}
			d.warnOpen(key, l.Addr().String(), power, "set rest.extension.classes, or "+key+".https.ssl.client.auth=required")
		}
	}
	if d.schemas != nil && d.schemas.open {
		d.warnOpen(config.RegistryListener, d.schemas.listener.Addr().String(), "change all schemas", "set "+config.PasswordFile)
	}
}

// listenerKeys are the TLS settings of listeners.
var listenerKeys = connect.Define(append(javakeystore.Keys("ssl."),
	connect.StringKey("ssl.client.auth", "none", "Whether clients need a certificate.").Validate(connect.OneOf("none", "requested", "required")),
)...)

// peerTLS returns the TLS configuration for requests to other workers of the group. As in Kafka Connect, these have the
// settings of the listeners.
func peerTLS(listener *tls.Config, s config.Settings) *tls.Config {
	conf := &tls.Config{MinVersion: listener.MinVersion, Certificates: listener.Certificates, RootCAs: listener.RootCAs}
	const identification = "ssl.endpoint.identification.algorithm"
	props := s.WithPrefix("listeners.https.")
	if len(props) == 0 {
		props = s.Raw()
	}
	if how, set := props[identification]; set && how == "" {
		javatls.TrustAnyName(conf)
	}
	return conf
}

var clientAuth = map[string]tls.ClientAuthType{"requested": tls.VerifyClientCertIfGiven, "required": tls.RequireAndVerifyClientCert}

// listenerTLS returns the TLS configuration of listeners or admin.listeners. As in Kafka Connect, the settings for
// Kafka clients apply unless there are some for the listeners.
func listenerTLS(s config.Settings, key string) (*tls.Config, error) {
	prefix := key + ".https."
	props := s.WithPrefix(prefix)
	if len(props) == 0 {
		prefix, props = "", s.Raw()
	}
	return tlsOf(props, prefix)
}

// tlsOf returns the TLS configuration of a server. prefix is what the keys of props lack.
func tlsOf(props map[string]string, prefix string) (*tls.Config, error) {
	c, errs := listenerKeys.Parse(props)
	conf := &tls.Config{MinVersion: tls.VersionTLS12}
	if len(errs) == 0 {
		errs = javakeystore.Load(conf, c, "ssl.")
	}
	if len(errs) == 0 && len(conf.Certificates) == 0 {
		errs = connect.ConfigErrors{{Key: "ssl.keystore.location", Rule: "TLS needs a keystore with the certificate of this host"}}
	}
	if len(errs) > 0 {
		return nil, errs.WithKeyPrefix(prefix)
	}
	conf.ClientCAs, conf.ClientAuth = conf.RootCAs, clientAuth[strings.ToLower(c.String("ssl.client.auth"))]
	return conf, nil
}
