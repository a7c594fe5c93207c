// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/broker"
	"github.com/connectd/connectd/internal/engine/metrics"
	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/rest"
	"github.com/connectd/connectd/internal/engine/rest/access"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/worker"
	"github.com/connectd/connectd/internal/engine/worker/catalog"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/logging"
	"github.com/connectd/connectd/internal/process"
	"github.com/connectd/connectd/internal/registry/server"
	"github.com/connectd/connectd/internal/server/datadir"
	"github.com/connectd/connectd/internal/ui"
	"github.com/connectd/connectd/internal/version"
)

const (
	// connectTimeout limits the first connection to the cluster.
	connectTimeout = 15 * time.Second
	// startTimeout limits reading the internal topics.
	startTimeout = 5 * time.Minute
	// StopTimeout limits the graceful shutdown of all connectors together.
	StopTimeout = 60 * time.Second
)

// Daemon is everything that runs in the process. start creates its parts in the order of the
// fields, stop shuts them down in reverse order.
type Daemon struct {
	plugins  Plugins
	settings config.Settings
	log      *slog.Logger
	levels   *logging.Levels
	out      io.Writer
	// warnings are about the worker itself; tasks have their own.
	warnings *connect.Warnings

	dir *datadir.Dir
	// listeners are those of the REST API. The first one is advertised.
	listeners []restListener
	// peers is the TLS configuration for requests to other workers; nil if the listeners do not use TLS.
	peers   *tls.Config
	broker  *broker.Broker
	pool    kafka.Clusters
	cluster *kafka.Cluster
	// clusterID is the id that the brokers report.
	clusterID string
	// plain says that the cluster has no transactions, and the settings allow that.
	plain   bool
	release func()
	// login is the sasl.jaas.config from a JAAS file; "" for none.
	login   string
	schemas *Registry
	server  *rest.Server
	served  chan error
	worker  *worker.Herder
}

// Options are what a daemon is started with.
type Options struct {
	Plugins  Plugins
	Settings config.Settings
	// Unknown are the settings that are ignored, which the worker warns about.
	Unknown connect.ConfigErrors
	// Out gets the addresses of the daemon.
	Out io.Writer
	// NoAudit keeps the changes to connectors out of the log.
	NoAudit bool
}

// Run runs the daemon until ctx ends, a signal arrives or it fails. It calls started when the worker is ready for
// connectors.
func Run(ctx context.Context, o Options, started func(context.Context, *Daemon) error) error {
	tuneGC()
	settings, levels := o.Settings, &logging.Levels{}
	if o.NoAudit {
		levels.WithoutAudit()
	}
	levels.Set(settings.String(config.LogLevel))
	log := slog.New(levels.Handler(NewLogger(os.Stderr, settings.String(config.LogFormat), logging.Everything).Handler()))
	ctx, stop := SignalContext(ctx, log)
	defer stop()
	d := &Daemon{plugins: o.Plugins, settings: settings, log: log, levels: levels, out: o.Out, warnings: connect.NewWarnings(log)}
	for _, e := range o.Unknown {
		d.warnings.Add("setting_ignored", e.Key, e.Error(), 1)
	}
	if err := d.start(ctx); err != nil {
		if ctx.Err() != nil {
			log.Info("stopped during startup", "error", err)
			return d.stop()
		}
		return errors.Join(err, d.stop())
	}
	if err := started(ctx, d); err != nil {
		return errors.Join(err, d.stop())
	}
	if err := notifyReady(); err != nil {
		d.warnings.Note("service_manager_not_notified", "NOTIFY_SOCKET", "The service manager does not know that the worker is ready, and may stop it: "+err.Error())
	}
	failed := d.wait(ctx)
	return errors.Join(failed, d.stop())
}

// URL returns the address of the REST API.
func (d *Daemon) URL() string { return d.listeners[0].scheme + d.listeners[0].Addr().String() }

// Worker returns the worker.
func (d *Daemon) Worker() *worker.Herder { return d.worker }

func (d *Daemon) start(ctx context.Context) error {
	var err error
	if d.dir, err = datadir.Open(d.settings.String(config.DataDir)); err != nil {
		return err
	}
	if err := d.listen(); err != nil {
		return err
	}
	headers, err := rest.ParseHeaders(d.settings.String("response.http.headers.config"))
	if err != nil {
		return exit.Invalidf("response.http.headers.config: %w", err)
	}
	crossOrigin, err := access.ParseCrossOrigin(d.settings.String("access.control.allow.origin"), d.settings.String("access.control.allow.methods"))
	if err != nil {
		return exit.Invalidf("access.control.allow.origin: %w", err)
	}
	if err := useKerberosConfig(os.Getenv("KAFKA_OPTS")); err != nil {
		return exit.Invalidf("KAFKA_OPTS: %w", err)
	}
	if err := d.readLogin(); err != nil {
		return err
	}
	access, err := basicAuth(d.settings, os.Getenv("KAFKA_OPTS"))
	if err != nil {
		return exit.Invalidf("rest.extension.classes: %w", err)
	}
	roles, err := d.roles(access != nil)
	if err != nil {
		return exit.Invalidf("%s: %w", config.RolesFile, err)
	}
	if err := checkAlgorithms(d.settings); err != nil {
		return err
	}
	plugins := d.plugins(Shared{Clusters: &d.pool, Registry: d.schemas})
	counters := metrics.NewRegistry(d.warnings)
	d.warnOpenListeners(access != nil || roles != nil)
	d.server = rest.New(rest.Options{
		Version: version.Compatible, Commit: version.Commit(), Plugins: plugins, Metrics: counters.Handler(), Warnings: d.warnings, Levels: d.levels, Log: d.log,
		Headers: headers, Access: access, Roles: roles, Peers: d.peers, CrossOrigin: crossOrigin,
		SignatureAlgorithm: d.settings.String(signatureAlgorithm), SignatureAlgorithms: d.settings.List(verificationAlgorithms),
	})
	d.served = make(chan error, len(d.listeners))
	for _, l := range d.listeners {
		go func() { d.served <- d.server.ServePart(l.Listener, l.part) }()
	}
	if err := d.connect(ctx); err != nil {
		return err
	}
	if err := d.startRegistry(ctx); err != nil {
		return err
	}
	if err := d.startWorker(ctx, plugins, counters); err != nil {
		return err
	}
	if err := d.announce(); err != nil {
		return err
	}
	d.server.SetHerder(rest.HerderOf(d.worker))
	return nil
}

func (d *Daemon) startRegistry(ctx context.Context) error {
	within, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	replication := d.settings.Int("config.storage.replication.factor")
	if d.embedded() {
		replication = 1
	}
	return d.schemas.start(within, d.clusterID, server.KafkaOptions{Cluster: d.cluster, Replication: int16(replication), Log: d.log, Warnings: d.warnings})
}

func (d *Daemon) startWorker(ctx context.Context, plugins *connect.Plugins, counters *metrics.Registry) error {
	within, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	o, err := d.workerOptions(plugins)
	if err != nil {
		return err
	}
	o.Metrics = counters
	history := metrics.NewHistory(counters)
	go history.Run(ctx) // until the daemon is stopped
	o.History = history
	if d.worker, err = worker.Start(within, o); err != nil {
		return exit.Environmentf("start the worker: %w", withoutTransactionalID(err))
	}
	return nil
}

// announce prints the addresses of the daemon, and writes them to connectd.json.
func (d *Daemon) announce() error {
	url := d.URL()
	s := process.Announcement{PID: os.Getpid(), REST: url, Kafka: d.clientProps("")["bootstrap.servers"]}
	lines := []string{fmt.Sprintf("connectd %s, pid %d, data in %s", version.Release(), s.PID, d.dir.Path()), "  REST    " + url, "  page    " + url + ui.Prefix}
	if d.broker != nil {
		s.Broker = d.broker.Addr()
		s.Kafka = s.Broker
		advertised := d.settings.String(config.BrokerAdvertised)
		if advertised != "" {
			advertised = ", advertised as " + advertised
		}
		lines = append(lines, "  Kafka   "+s.Broker+" (embedded: a single node, not replicated"+advertised+")")
	} else {
		lines = append(lines, "  Kafka   "+s.Kafka)
	}
	if d.schemas.url != "" {
		s.Registry = d.schemas.public()
		lines = append(lines, "  schemas "+d.schemas.describe())
	}
	lines = append(lines, fmt.Sprintf("  topics  %s, %s, %s", d.settings.String("config.storage.topic"), d.settings.String("offset.storage.topic"), d.settings.String("status.storage.topic")))
	fmt.Fprintln(d.out, strings.Join(lines, "\n"))
	return d.dir.Announce(s)
}

// Apply creates or updates connectors from files.
func (d *Daemon) Apply(ctx context.Context, files []config.ConnectorFile) error {
	for _, f := range files {
		var err error
		if f.InitialState != "" {
			_, err = d.worker.Connectors.Create(ctx, f.Name, f.Config, targetOf(f.InitialState))
			var p *problem.Error
			if errors.As(err, &p) && p.Status == 409 {
				_, _, err = d.worker.Connectors.Put(ctx, f.Name, f.Config)
			}
		} else {
			_, _, err = d.worker.Connectors.Put(ctx, f.Name, f.Config)
		}
		if errors.Is(err, catalog.ErrNotLeader) {
			d.warnings.Add("connector_file_ignored", f.Path, "The connector was not changed, since another worker is the leader of the group. Give the file to that one, or send the configuration to the REST API of any worker.", 1)
			continue
		}
		if err != nil {
			return exit.Invalidf("%s: %w", f.Path, err)
		}
	}
	return nil
}

func targetOf(state string) topics.Target {
	if state == "RUNNING" {
		return topics.Started
	}
	return topics.Target(state)
}

// wait blocks until ctx is canceled, and returns nil, or until a part of the daemon fails.
func (d *Daemon) wait(ctx context.Context) error {
	var failed <-chan struct{}
	if d.broker != nil {
		failed = d.broker.Failed()
	}
	select {
	case <-ctx.Done():
		return nil
	case <-failed:
		return exit.Environmentf("embedded broker failed: %w", d.broker.Err())
	case err := <-d.worker.Failed():
		return exit.Environmentf("worker failed: %w", err)
	case err := <-d.schemas.failed():
		return exit.Environmentf("embedded schema registry failed: %w", err)
	case err := <-d.served:
		d.served = nil
		return exit.Environmentf("REST server failed: %w", err)
	}
}

// stop shuts the parts down gracefully. It can be called after a partial start.
func (d *Daemon) stop() error {
	ctx, cancel := context.WithTimeout(context.Background(), StopTimeout)
	defer cancel()
	var errs []error
	if d.server != nil {
		errs = append(errs, d.server.Close(ctx))
	}
	for _, l := range d.listeners {
		// Already closed by the server, unless it was never served.
		_ = l.Close()
	}
	if d.worker != nil {
		errs = append(errs, d.worker.Stop(ctx))
	}
	errs = append(errs, d.schemas.stop(ctx))
	if d.release != nil {
		d.release()
	}
	if d.broker != nil {
		errs = append(errs, d.broker.Close())
	}
	if d.dir != nil {
		errs = append(errs, d.dir.Close())
	}
	return errors.Join(errs...)
}

// SignalContext returns a context that is canceled by the first SIGTERM or SIGINT. The second
// signal terminates the process immediately.
func SignalContext(ctx context.Context, log *slog.Logger) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT)
	go func() {
		select {
		case s := <-signals:
			log.Info("shutting down gracefully; send the signal again to exit immediately", "signal", s.String())
			cancel()
		case <-ctx.Done():
			return
		}
		<-signals
		fmt.Fprintln(os.Stderr, "connectd: terminated by a second signal")
		os.Exit(exit.Failure)
	}()
	return ctx, cancel
}
