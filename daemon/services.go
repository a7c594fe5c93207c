// SPDX-License-Identifier: Apache-2.0

package daemon

import (
	"context"
	"fmt"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format"
	"github.com/connectd/connectd/internal/format/avro"
	schema "github.com/connectd/connectd/internal/format/avro/avroschema"
	"github.com/connectd/connectd/internal/format/cloudevents"
	"github.com/connectd/connectd/internal/format/jsonschema"
	"github.com/connectd/connectd/internal/format/protobuf"
	"github.com/connectd/connectd/internal/format/registered"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/registry"
	"github.com/connectd/connectd/internal/server"
)

// Services are what the process shares with its plugins: connections to Kafka and the schema
// registry. Most plugins need neither.
type Services struct {
	clusters *kafka.Clusters
	schemas  *server.Registry
}

// Clusters returns the Kafka connections that the worker shares with its connectors.
func (s *Services) Clusters() *kafka.Clusters { return s.clusters }

// Converters returns the converters of Kafka Connect and those of Confluent, which use the worker's
// schema registry. A worker needs at least the JSON converter, which is the default.
func (s *Services) Converters() []connect.ConverterPlugin {
	all := format.Plugins(
		avro.Plugin(registered.Options{Open: s.open(registry.Avro), DefaultURL: s.schemas.URL()}),
		jsonschema.Plugin(registered.Options{Open: s.open(registry.JSON), DefaultURL: s.schemas.URL()}),
		protobuf.Plugin(registered.Options{Open: s.open(registry.Protobuf), DefaultURL: s.schemas.URL()}),
	)
	return append(all, cloudevents.Plugin(all, s.schemas.URL()))
}

// FindSchema fetches a schema from the registry set in props, by default that of the worker.
func (s *Services) FindSchema(ctx context.Context, props map[string]string, subject string, version int) (*schema.Schema, error) {
	client, err := s.schemas.Client(registry.Avro, props)
	if err != nil {
		return nil, err
	}
	found, _, _, err := avro.FetchSchema(ctx, client, subject, version)
	if err != nil {
		return nil, fmt.Errorf("look up subject %s: %w", subject, err)
	}
	return found, nil
}

// open returns how the converters of a schema type get their client of the registry.
func (s *Services) open(kind registry.Type) func(props map[string]string) (registered.Registry, error) {
	return func(props map[string]string) (registered.Registry, error) { return s.schemas.Client(kind, props) }
}
