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
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/server/datadir"
)

// Connection is the cluster of a worker's settings, without the worker. For the embedded broker, it is an image of the
// log. The image keeps open transactions and running daemons out, and leaves the log as it is.
type Connection struct {
	d     Daemon
	image string
}

// Connect connects to the cluster of the settings. With lock, it keeps a daemon from running on the data directory of an
// embedded broker meanwhile.
func Connect(ctx context.Context, settings config.Settings, log *slog.Logger, lock bool) (*Connection, error) {
	s := &Connection{d: Daemon{settings: settings, log: log}}
	err := s.d.readLogin()
	if err == nil && s.d.embedded() {
		err = s.serveImage(ctx, lock)
	}
	if err == nil {
		within, cancel := context.WithTimeout(ctx, connectTimeout)
		defer cancel()
		err = s.d.openCluster(within)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// Cluster returns the cluster.
func (s *Connection) Cluster() *kafka.Cluster { return s.d.cluster }

// serveImage starts a broker on an image of the log.
func (s *Connection) serveImage(ctx context.Context, lock bool) error {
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
	return nil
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
