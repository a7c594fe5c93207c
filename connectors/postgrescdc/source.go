// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"context"
	"maps"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/preflight"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/resources"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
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
		Probe:     preflight.Probe,
		Doctor:    preflight.Doctor,
		Resources: resources.Declare(),
	}
}

// source plans the one task.
type source struct{ props map[string]string }

// Start keeps the configuration.
func (s *source) Start(_ context.Context, c connect.ConnectorContext) error {
	s.props = c.Config.Raw()
	return nil
}

// Tasks returns the configuration of the connector for its one task.
func (s *source) Tasks(context.Context, int) ([]map[string]string, error) {
	return []map[string]string{maps.Clone(s.props)}, nil
}

// Stop has nothing to end.
func (s *source) Stop(context.Context) error { return nil }
