// SPDX-License-Identifier: Apache-2.0

package daemon

import (
	"context"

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
)

// Services are what the process shares with its plugins: connections to Kafka and the schema
// registry. Most plugins need neither.
type Services struct {
	clusters *kafka.Clusters
	schemas  *registryService
}

// offlineServices are for commands that create plugins without a worker.
func offlineServices() *Services {
	return &Services{clusters: &kafka.Clusters{}, schemas: &registryService{url: defaultRegistry}}
}

// Clusters returns the Kafka connections that the worker shares with its connectors.
func (s *Services) Clusters() *kafka.Clusters { return s.clusters }

// Converters returns the converters of Kafka Connect and those of Confluent, which use the worker's
// schema registry. A worker needs at least the JSON converter, which is the default.
func (s *Services) Converters() []connect.ConverterPlugin {
	all := format.Plugins(
		avro.Plugin(avro.PluginOptions{Open: s.schemas.converter(registry.Avro), DefaultURL: s.schemas.url}),
		jsonschema.Plugin(registered.Options{Open: s.schemas.converter(registry.JSON), DefaultURL: s.schemas.url}),
		protobuf.Plugin(registered.Options{Open: s.schemas.converter(registry.Protobuf), DefaultURL: s.schemas.url}),
	)
	return append(all, cloudevents.Plugin(all, s.schemas.url))
}

// FindSchema fetches a schema from the registry set in props, by default that of the worker.
func (s *Services) FindSchema(ctx context.Context, props map[string]string, subject string, version int) (*schema.Schema, error) {
	return s.schemas.find(ctx, props, subject, version)
}
