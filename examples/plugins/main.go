// SPDX-License-Identifier: Apache-2.0

// Command weather is a build of connectd with a custom source and transform. Its directory is a separate
// module that imports connectd like any other module would.
package main

import (
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/stdout"
	"github.com/connectd/connectd/daemon"
	"github.com/connectd/connectd/transforms"
)

func main() { daemon.Main(plugins) }

// plugins lists what this binary can run. The list of connectd itself is in cmd/connectd/main.go.
func plugins(s *daemon.Services) *connect.Plugins {
	return &connect.Plugins{
		Sources:    []connect.SourcePlugin{stationPlugin()},
		Sinks:      []connect.SinkPlugin{stdout.Plugin()},
		Transforms: append(transforms.Plugins(), changesPlugin()),
		Converters: s.Converters(),
	}
}
