// SPDX-License-Identifier: Apache-2.0

package server

import (
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/control"
	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/rest"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/engine/topics"
	"github.com/connectd/connectd/internal/engine/validate"
	"github.com/connectd/connectd/internal/engine/worker"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/server/datadir"
)

// workerOptions converts the settings to the options of the worker.
func (d *Daemon) workerOptions(plugins *connect.Plugins) (worker.Options, error) {
	s := d.settings
	providers, errs := secrets.NewProviders(s.List("config.providers"), s.Raw(), config.ParseProperties)
	if len(errs) > 0 {
		return worker.Options{}, exit.Invalidf("worker configuration is invalid and contains the following %d error(s):\n%w", len(errs), errs)
	}
	membership, err := d.membership(plugins)
	if err != nil {
		return worker.Options{}, err
	}
	_, memory := d.memoryLimits()
	return worker.Options{
		Group: s.String("group.id"), ID: d.workerID(), Plugins: plugins, Settings: d.runtimeSettings(), Memory: &control.WorkerMemory{Limit: memory, Warnings: d.warnings}, Cluster: d.cluster, Clusters: &d.pool,
		Config:        topics.ConfigOptions{Options: d.topicOptions("config.storage.", 1), TransactionalID: "connect-cluster-" + s.String("group.id")},
		Offsets:       d.topicOptions("offset.storage.", int32(s.Int("offset.storage.partitions"))),
		Status:        d.topicOptions("status.storage.", int32(s.Int("status.storage.partitions"))),
		ServiceTopics: []string{s.String(config.RegistryTopic)}, EmbeddedTopics: d.schemas.topics(),
		StateDir: filepath.Join(d.dir.Path(), datadir.State), OffsetsFile: s.String("offset.storage.file.filename"), Providers: providers,
		Tracking: s.Bool("topic.tracking.enable"), TrackingReset: s.Bool("topic.tracking.allow.reset"),
		ShowSecrets:  !s.Bool(config.MaskSecrets),
		GracefulStop: s.Millis("task.shutdown.graceful.timeout.ms"),
		Override:     validate.OverridePolicy{Name: s.String("connector.client.config.override.policy"), Allowed: s.List("connector.client.config.override.allowlist")},
		Membership:   membership,
		SessionKeys: topics.SessionKeyOptions{
			Algorithm: s.String("inter.worker.key.generation.algorithm"), Bits: s.Int("inter.worker.key.size"), TTL: s.Millis("inter.worker.key.ttl.ms"),
		},
		Warnings: d.warnings, Log: d.log, Crash: crashPoint(),
	}, nil
}

// topicOptions returns the options of an internal topic. The embedded broker is a single node, so its topics
// have one replica.
func (d *Daemon) topicOptions(prefix string, partitions int32) topics.Options {
	s := d.settings
	configs := s.WithPrefix(prefix)
	for _, own := range []string{"topic", "partitions", "replication.factor", "file.filename"} {
		delete(configs, own)
	}
	replication := int16(s.Int(prefix + "replication.factor"))
	if d.broker != nil {
		replication = 1
	}
	return topics.Options{Cluster: d.cluster, Topic: s.String(prefix + "topic"), Partitions: partitions, Replication: replication, Configs: configs, Log: d.log, Warnings: d.warnings}
}

func (d *Daemon) runtimeSettings() plan.Worker {
	s := d.settings
	converters := map[string]string{}
	for _, key := range []string{"key.converter", "value.converter", "header.converter"} {
		converters[key] = s.String(key)
		for name, v := range s.WithPrefix(key + ".") {
			converters[key+"."+name] = v
		}
	}
	common := d.clientProps("")
	role := func(name string) map[string]string { return s.WithPrefix(name + ".") }
	replication := 0 // the brokers' default
	if d.broker != nil {
		replication = 1
	}
	memory, _ := d.memoryLimits()
	return plan.Worker{
		ClusterID:      d.clusterID,
		NoTransactions: d.plain, RetentionByTimestamp: d.broker == nil,
		ConnectorMemory:  memory,
		TransactionBytes: s.Int(config.TransactionBytes), Replication: int16(replication), StopTimeout: s.Millis("task.shutdown.graceful.timeout.ms"),
		Common: maps.Clone(common), Producer: role("producer"), Consumer: role("consumer"), Admin: role("admin"), Converters: converters,
		FlushInterval: s.Millis("offset.flush.interval.ms"), NoTopicCreation: !s.Bool("topic.creation.enable"),
	}
}

// workerID returns the worker_id in status responses: the advertised address of the REST API.
func (d *Daemon) workerID() string {
	address := d.advertised().Addr().String()
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() {
		if name, err := os.Hostname(); err == nil {
			host = name
		}
	}
	if h := d.settings.String("rest.advertised.host.name"); h != "" {
		host = h
	}
	if !d.settings.IsNull("rest.advertised.port") {
		port = strings.TrimSpace(d.settings.Raw()["rest.advertised.port"])
	}
	return net.JoinHostPort(host, port)
}

// The settings of signatures in requests between workers.
const (
	signatureAlgorithm     = "inter.worker.signature.algorithm"
	verificationAlgorithms = "inter.worker.verification.algorithms"
)

// checkAlgorithms returns an error if the workers of a group with these settings would refuse each other's requests.
func checkAlgorithms(s config.Settings) error {
	if accepted := s.List(verificationAlgorithms); !slices.Contains(accepted, s.String(signatureAlgorithm)) {
		return exit.Invalidf("%s is %s, which is not in %s (%s): add it there", signatureAlgorithm, s.String(signatureAlgorithm), verificationAlgorithms, strings.Join(accepted, ", "))
	}
	return nil
}

// advertised returns the listener that other workers use: the first one of the protocol rest.advertised.listener.
func (d *Daemon) advertised() restListener {
	for _, l := range d.listeners {
		if protocol := d.settings.String("rest.advertised.listener"); l.part != rest.Admin && (protocol == "" || strings.EqualFold(l.scheme, protocol+"://")) {
			return l
		}
	}
	return d.listeners[0]
}

// memoryLimits returns the default limit of a connector, and that of all together, in bytes.
func (d *Daemon) memoryLimits() (connector, total int64) {
	s, usable := d.settings, usableMemory("/")
	if connector = usable / 2; !s.IsNull(config.ConnectorMemory) {
		connector = s.Int64(config.ConnectorMemory)
	}
	if !s.IsNull(config.WorkerMemory) {
		return connector, s.Int64(config.WorkerMemory)
	}
	return connector, max(usable/5*3, connector) // with GOGC=50 the heap then takes 90 %
}
