// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"maps"
	"sync"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/coverage"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/preflight"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/resources"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/postgres"
)

// Plugin describes the connector. It always has one task, whatever tasks.max says, because a
// replication slot has one consumer.
func Plugin() connect.SourcePlugin {
	return connect.SourcePlugin{
		PluginInfo:  settings.PluginInfo(),
		New:         func() connect.Connector { return &source{} },
		NewTask:     func() connect.SourceTask { return &task{} },
		CheckOffset: offset.Check,
		TranslateOffset: func(c connect.Config, p connect.Position, translate connect.OffsetTranslator) (connect.Position, error) {
			if c.Has("signal.kafka.bootstrap.servers") || c.Has("signal.consumer.bootstrap.servers") {
				return p, nil
			}
			var err error
			p.Offset, err = offset.TranslateSignals(p.Offset, translate)
			return p, err
		},
		OriginKey: "topic.prefix",
		Probe:     preflight.Probe,
		Doctor:    preflight.Doctor,
		Resources: resources.Declare(),
	}
}

// source plans the one task. It runs while that has failed too, and then protects the application in its place.
type source struct {
	props  map[string]string
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// Start keeps the configuration and starts the guard.
func (s *source) Start(ctx context.Context, c connect.ConnectorContext) error {
	s.props = c.Config.Raw()
	parsed, errs := settings.Parse(c.Config)
	if len(errs) == 0 && !c.DryRun && parsed.Streams() && parsed.Publication.Autocreate == "filtered" { // the task reports errors
		ctx, s.cancel = context.WithCancel(context.WithoutCancel(ctx))
		s.wg.Go(func() { guardIdentities(ctx, &coverage.Publisher{Settings: parsed, Log: c.Log}, c.Warnings) })
	}
	return nil
}

// Tasks returns the configuration of the connector for its one task.
func (s *source) Tasks(context.Context, int) ([]map[string]string, error) {
	return []map[string]string{maps.Clone(s.props)}, nil
}

// Stop ends the guard.
func (s *source) Stop(context.Context) error {
	if s.cancel != nil {
		s.cancel()
	}
	s.wg.Wait()
	return nil
}

// guardIdentities withdraws tables that lose their replica identity while no task checks them, until ctx is done. It has a session
// only for a moment, and tries less often while the server refuses it.
func guardIdentities(ctx context.Context, p *coverage.Publisher, warnings *connect.Warnings) {
	s := p.Settings
	refusals := backoff.Retries{Policy: backoff.Policy{Initial: s.Publication.Interval, Max: maxRetryChecks * s.Publication.Interval}}
	for pause := s.Publication.Interval; backoff.Wait(ctx, pause); {
		pause = s.Publication.Interval
		var found map[string]string
		conn, err := server.OpenSQL(ctx, s, server.RoleGuard)
		if err == nil {
			refusals.Reset()
			found, err = withdraw(ctx, p, conn)
			postgres.CloseConn(conn.PgConn())
		} else if !postgres.IsRetriable(err) {
			pause = refusals.Next()
		}
		if conn == nil || postgres.IsRetriable(err) || ctx.Err() != nil {
			continue // the task reports that it cannot connect
		}
		warnings.Check(warnCheckFailed, s.Publication.Name, "tables that lose their replica identity stay published until this check succeeds", err)
		warnings.Replace(coverage.KindNoIdentity, found)
	}
}

// withdraw returns the warnings about tables without a replica identity; none if a task is there to raise them.
func withdraw(ctx context.Context, p *coverage.Publisher, conn *pgx.Conn) (map[string]string, error) {
	if attended, err := server.IsAttended(ctx, p.Settings, conn.PgConn()); attended || err != nil {
		return nil, err
	}
	v, err := p.Withdraw(ctx, conn)
	if err != nil {
		return nil, err
	}
	found := map[string]string{}
	for _, c := range v.Conditions(v.Inserts()) {
		if c.Kind == coverage.KindNoIdentity {
			found[c.Subject] = c.Message()
		}
	}
	return found, nil
}
