// SPDX-License-Identifier: Apache-2.0

package smt

import (
	"fmt"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/java/javatime"
	"github.com/connectd/connectd/transforms/internal/setting"
)

// timestampRouterPlugin returns TimestampRouter.
func timestampRouterPlugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class: smtPackage + "TimestampRouter",
			Doc:   "Derives the topic from the original topic and the timestamp of the record.",
			Config: connect.Define(
				connect.StringKey("topic.format", "${topic}-${timestamp}", "The new topic. ${topic} is replaced by the original topic and ${timestamp} by the formatted timestamp.").
					High(),
				connect.StringKey("timestamp.format", "yyyyMMdd", "Format of the timestamp, as a pattern of Java's SimpleDateFormat, in UTC.").
					Validate(setting.Parses(javatime.Compile)).High(),
			),
		},
		Routes: true,
		New:    newTimestampRouter,
	}
}

// timestampRouter is Kafka Connect's TimestampRouter. It caches the last result, since consecutive
// records usually have the same topic and formatted time.
type timestampRouter struct {
	format  string
	pattern *javatime.Format

	text        []byte // formatted timestamp of the record
	topic, time string
	routed      string
}

func newTimestampRouter(t connect.TransformContext) (connect.Transform, error) {
	pattern, err := javatime.Compile(t.Config.String("timestamp.format"))
	if err != nil {
		return nil, fmt.Errorf("configure timestamp.format: %w", err)
	}
	return &timestampRouter{format: t.Config.String("topic.format"), pattern: pattern}, nil
}

// Apply renames the topic. A record without a timestamp is an error.
func (t *timestampRouter) Apply(_ *connect.Context, r *connect.Record, emit connect.Emit) error {
	if r.Timestamp == connect.NoTimestamp {
		return connect.DataErrorf("route by timestamp: record from %s has no timestamp", r.Topic)
	}
	t.text = t.pattern.Append(t.text[:0], r.Timestamp)
	if t.routed == "" || r.Topic != t.topic || string(t.text) != t.time {
		t.topic, t.time = strings.Clone(r.Topic), string(t.text)
		t.routed = strings.NewReplacer("${topic}", t.topic, "${timestamp}", t.time).Replace(t.format)
	}
	if t.routed == "" {
		return connect.DataErrorf("route by timestamp: topic.format is an empty topic for %q", r.Topic)
	}
	r.Topic = t.routed
	emit(r)
	return nil
}
