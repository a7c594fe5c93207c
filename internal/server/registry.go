// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/internal/engine/rest"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/registry"
	"github.com/connectd/connectd/internal/registry/server"
)

// defaultRegistry is the schema registry of commands that run without a worker.
const defaultRegistry = "http://127.0.0.1:8081"

// Registry is the schema registry of converters that do not set one: that of the worker's
// settings, or the embedded one.
type Registry struct {
	// url is empty if there is none.
	url string
	// topic is where the embedded registry stores its schemas.
	topic string
	// settings are the worker's client settings for the registry, such as credentials.
	settings map[string]string

	// listener is that of the embedded registry. If its clients need a password or TLS, own is another one for connectd's own
	// clients, which use ownURL and ownLogin.
	listener, own    net.Listener
	ownURL, ownLogin string
	// passwords are those of the clients; nil lets everybody in.
	passwords map[string]string
	// open says that everybody who reaches the listener can use it.
	open    bool
	schemas *server.Server
	http    []*http.Server
	served  chan error
}

// listenRegistry opens the listener of the embedded registry, unless the settings have a URL. This comes
// first, since plugins are created with the URL.
func listenRegistry(s config.Settings) (*Registry, error) {
	r := configuredRegistry(s)
	if r.url != "" {
		return r, nil
	}
	address := s.String(config.RegistryListener)
	if len(s.List("bootstrap.servers")) > 0 && !s.Has(config.RegistryListener) {
		address = "" // an existing cluster often has a registry on this port
	}
	if address == "" {
		return r, nil
	}
	if err := r.listen(s, address); err != nil {
		return nil, errors.Join(err, r.stop(context.Background()))
	}
	return r, nil
}

// listen opens the listeners of the embedded registry.
func (r *Registry) listen(s config.Settings, listener string) error {
	scheme, address, err := config.Listener(listener, "http", "http", "https")
	if err != nil {
		return exit.Invalidf("%s: %w", config.RegistryListener, err)
	}
	if r.listener, err = net.Listen("tcp", address); err != nil {
		return exit.Environmentf("cannot listen on the schema registry address %s: %w: change %s, or stop the process that uses it", address, err, config.RegistryListener)
	}
	r.url = scheme + "://" + r.listener.Addr().String()
	if path := s.String(config.PasswordFile); path != "" {
		if r.passwords, err = readPasswords(path); err != nil {
			return exit.Invalidf("%s: %w", config.PasswordFile, err)
		}
	}
	r.open = r.passwords == nil
	if scheme == "https" {
		conf, err := tlsOf(s.WithPrefix(config.Embedded), config.Embedded)
		if err != nil {
			return exit.Invalidf("%s=%s: %w", config.RegistryListener, listener, err)
		}
		r.listener, r.open = tls.NewListener(r.listener, conf), r.open && conf.ClientAuth != tls.RequireAndVerifyClientCert
	}
	if r.passwords == nil && scheme == "http" {
		return nil
	}
	r.own, err = net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return exit.Environmentf("listen for connectd's own clients of the schema registry: %w", err)
	}
	r.ownURL, r.ownLogin = "http://"+r.own.Addr().String(), "connectd:"+rand.Text()
	return nil
}

// configuredRegistry returns the registry of the settings; its URL is empty if they have none.
func configuredRegistry(s config.Settings) *Registry {
	r := &Registry{settings: map[string]string{}, topic: s.String(config.RegistryTopic), url: strings.Join(s.List(config.RegistryURL), ",")}
	for key, value := range s.Raw() {
		if strings.HasPrefix(key, "schema.registry.") || strings.HasPrefix(key, "basic.auth.") || strings.HasPrefix(key, "bearer.auth.") {
			r.settings[key] = value
		}
	}
	return r
}

// public is the URL without its password.
func (r *Registry) public() string {
	parts := strings.Split(r.url, ",")
	for i, part := range parts {
		if u, err := url.Parse(part); err == nil {
			parts[i] = u.Redacted()
		}
	}
	return strings.Join(parts, ",")
}

// topics returns those that the embedded registry writes; none for another registry.
func (r *Registry) topics() []string {
	if r == nil || r.listener == nil {
		return nil
	}
	return []string{r.topic}
}

// describe returns the address for the startup summary.
func (r *Registry) describe() string {
	if r.listener != nil {
		return r.url + " (embedded, stored in topic " + r.topic + ")"
	}
	return r.public()
}

// start serves the embedded registry, which stores its schemas in the cluster.
func (r *Registry) start(ctx context.Context, clusterID string, o server.KafkaOptions) error {
	if r.listener == nil {
		return nil
	}
	o.Topic = r.topic
	log := o.Log
	var err error
	if r.schemas, err = server.New(ctx, server.Options{Store: server.NewKafkaStore(o), Log: log, Warnings: o.Warnings, ClusterID: clusterID}); err != nil {
		return exit.Environmentf("start the embedded schema registry: %w", err)
	}
	r.served = make(chan error, 2)
	r.serve(r.listener, r.passwords, log)
	if r.own != nil {
		user, password, _ := strings.Cut(r.ownLogin, ":")
		r.serve(r.own, map[string]string{user: password}, log)
	}
	return nil
}

// serve serves the embedded registry on a listener. If passwords are nil, everybody can use it.
func (r *Registry) serve(l net.Listener, passwords map[string]string, log *slog.Logger) {
	s := &http.Server{
		Handler: r.schemas, ReadHeaderTimeout: 10 * time.Second, ReadTimeout: time.Minute, IdleTimeout: 5 * time.Minute,
		ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug), // failed TLS handshakes
	}
	if passwords != nil {
		s.Handler = withPassword(r.schemas, check(passwords))
	}
	s.Handler = rest.GuardLoopback(l, s.Handler)
	r.http = append(r.http, s)
	go func() { r.served <- s.Serve(l) }()
}

// failed returns a channel that receives the error of the embedded registry's HTTP server.
func (r *Registry) failed() <-chan error {
	if r == nil {
		return nil
	}
	return r.served
}

// stop shuts the embedded registry down, if it is running.
func (r *Registry) stop(ctx context.Context) error {
	if r == nil || r.listener == nil {
		return nil
	}
	var errs []error
	for _, s := range r.http {
		errs = append(errs, s.Shutdown(ctx))
	}
	// Already closed by the servers, unless they were never served.
	_ = r.listener.Close()
	if r.own != nil {
		_ = r.own.Close()
	}
	if r.schemas != nil {
		errs = append(errs, r.schemas.Close())
	}
	return errors.Join(errs...)
}

// URL returns the address of the registry; it is empty if there is none.
func (r *Registry) URL() string { return r.url }

// Client creates a client from a connector's properties. If they refer to the worker's registry,
// the worker's settings are the defaults.
func (r *Registry) Client(kind registry.Type, props map[string]string) (*registry.Client, error) {
	if url := props["schema.registry.url"]; url != "" && url != r.url {
		return registry.Open(kind, props)
	}
	all := map[string]string{}
	for _, from := range []map[string]string{r.settings, props} {
		for key, value := range from {
			if value != "" {
				all[key] = value
			}
		}
	}
	all["schema.registry.url"] = r.url
	if r.own != nil {
		all["schema.registry.url"], all["basic.auth.credentials.source"], all["basic.auth.user.info"] = r.ownURL, "USER_INFO", r.ownLogin
	}
	return registry.Open(kind, all)
}
