// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/internal/broker"
	"github.com/connectd/connectd/internal/broker/store"
	"github.com/connectd/connectd/internal/cli/exit"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/server/datadir"
)

// Connection is the cluster of a worker's settings, without the worker. For the embedded broker, it is an image of the
// log. The image keeps open transactions and running daemons out, and leaves the log as it is.
type Connection struct {
	d     Server
	image string
}

// Connect connects to the cluster of the settings. With lock, it keeps a daemon from running on the data directory of an
// embedded broker meanwhile.
func Connect(ctx context.Context, settings config.Settings, log *slog.Logger, lock bool) (*Connection, error) {
	s := &Connection{d: Server{settings: settings, log: log}}
	if err := s.open(ctx, lock); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// Cluster returns the cluster.
func (s *Connection) Cluster() *kafka.Cluster { return s.d.cluster }

func (s *Connection) open(ctx context.Context, lock bool) error {
	if !s.d.embedded() {
		return s.d.openCluster(ctx)
	}
	dir := s.d.settings.String(config.DataDir)
	log := filepath.Join(dir, datadir.Broker)
	if _, err := os.Stat(log); errors.Is(err, fs.ErrNotExist) {
		return exit.Invalidf("data.dir %s has no embedded broker: choose another one with --data-dir, or a worker file with bootstrap.servers with -c", dir)
	}
	if lock {
		var err error
		if s.d.dir, err = datadir.Open(dir); err != nil {
			return err
		}
	}
	s.image = filepath.Join(dir, datadir.Migration)
	if err := errors.Join(os.RemoveAll(s.image), os.Mkdir(s.image, 0o700)); err != nil {
		return exit.Environmentf("%w", err)
	}
	image, err := store.OpenImage(ctx, log)
	if err == nil {
		err = errors.Join(image.LinkTo(s.image), image.Close())
	}
	if err != nil {
		return datadir.LogError(dir, err)
	}
	// Without background work, nothing is deleted or compacted meanwhile.
	s.d.broker, err = broker.Start(ctx, broker.Options{Dir: s.image, Listen: "127.0.0.1:0", Log: s.d.log, NoAutoCreate: true, Store: store.Options{TickEvery: -1}})
	if err != nil {
		return exit.Environmentf("%w", err)
	}
	return s.d.openCluster(ctx)
}

// Close disconnects, and removes the image.
func (s *Connection) Close() {
	if s.d.release != nil {
		s.d.release()
	}
	if s.d.broker != nil {
		_ = s.d.broker.Close() // it was only read
	}
	if s.image != "" {
		_ = os.RemoveAll(s.image) // the next migration does it otherwise
	}
	if s.d.dir != nil {
		_ = s.d.dir.Close()
	}
}

// openCluster connects to the cluster of the settings, without starting anything.
func (d *Server) openCluster(ctx context.Context) error {
	var err error
	if d.login, err = jaasLogin(d.settings.ClientProps(""), os.Getenv("KAFKA_OPTS")); err != nil {
		return exit.Invalidf("sasl.jaas.config: %w", err)
	}
	props := d.clientProps("")
	settings, errs := kafka.ParseSettings(props)
	if len(errs) > 0 {
		return exit.Invalidf("Kafka client configuration is invalid and contains the following %d error(s):\n%w", len(errs), errs)
	}
	within, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	if d.cluster, d.release, err = d.pool.Get(within, settings); err != nil {
		return exit.Environmentf("cannot connect to a Kafka broker at bootstrap.servers=%s: %w", props["bootstrap.servers"], err)
	}
	return nil
}
