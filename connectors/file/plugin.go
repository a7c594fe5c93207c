// SPDX-License-Identifier: Apache-2.0

package file

import (
	"context"
	"os"
	"time"

	"github.com/connectd/connectd/connect"
)

// version is the release of Kafka Connect whose FileStream connectors are replaced, with their
// options and offsets.
const version = "4.3.1"

// SourcePlugin describes the source, which replaces Kafka Connect's FileStreamSourceConnector.
func SourcePlugin() connect.SourcePlugin {
	files := newFileLimit()
	return connect.SourcePlugin{
		PluginInfo: connect.PluginInfo{
			Class:   "org.apache.kafka.connect.file.FileStreamSourceConnector",
			Aliases: []string{"FileSource"},
			Version: version,
			Doc:     "Reads lines from a file, all files that match a pattern, or standard input.",
			Config:  sourceKeys,
		},
		New: func() connect.Connector { return &connector{single: func(connect.Config) bool { return true }} },
		NewTask: func() connect.SourceTask {
			t := newSourceTask(time.Now)
			t.limit = files
			return t
		},
		CheckOffset: checkOffset,
		Probe:       probeSource,
	}
}

// SinkPlugin describes the sink, which replaces Kafka Connect's FileStreamSinkConnector.
func SinkPlugin() connect.SinkPlugin {
	return connect.SinkPlugin{
		PluginInfo: connect.PluginInfo{
			Class:    "org.apache.kafka.connect.file.FileStreamSinkConnector",
			Aliases:  []string{"FileSink"},
			Version:  version,
			Doc:      "Writes each record as a line to a file or standard output.",
			Config:   sinkKeys,
			Validate: checkSink,
		},
		New: func() connect.Connector {
			return &connector{single: func(c connect.Config) bool { return c.Bool(exactlyOnceKey) }}
		},
		NewTask:   func() connect.SinkTask { return &sinkTask{stdout: os.Stdout} },
		Probe:     probeSink,
		Resources: &connect.Resources{List: sinkResources},
	}
}

// connector gives each task the connector's own configuration.
type connector struct {
	single func(connect.Config) bool // whether to ignore tasks.max and run one task
	config connect.Config
}

// Start implements connect.Connector.
func (p *connector) Start(_ context.Context, c connect.ConnectorContext) error {
	p.config = c.Config
	return nil
}

// Tasks implements connect.Connector.
func (p *connector) Tasks(_ context.Context, most int) ([]map[string]string, error) {
	if p.single(p.config) {
		most = 1
	}
	tasks := make([]map[string]string, most)
	for i := range tasks {
		tasks[i] = p.config.Raw()
	}
	return tasks, nil
}

// Stop implements connect.Connector.
func (p *connector) Stop(context.Context) error { return nil }
