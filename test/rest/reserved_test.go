// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"cmp"
	"strings"
	"testing"

	"github.com/connectd/connectd/test/harness"
)

// No connector can destroy the worker or another connector by writing to their topics.
func TestConnectorsCannotWriteToInternalTopics(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	in := d.Name("in")
	d.CreateTopic(in, 1)
	d.Produce(in, harness.Record{Key: "k", Value: "{}"})
	d.Create("job", harness.Config{"connector.class": "KafkaSource", "topics": in, "topic": d.Name("out"), "transforms": "once", "transforms.once.type": "Distinct", "transforms.once.id": "key", "transforms.once.within.ms": "1000"})
	d.WaitCount(d.Name("out"), 1)
	own := d.Group() + "-job-once-"
	for i, topic := range []string{
		own + "changelog", own + "repartition", cmp.Or(d.Property("config.storage.topic"), "connect-configs"), cmp.Or(d.Property("offset.storage.topic"), "connect-offsets"),
		cmp.Or(d.Property("status.storage.topic"), "connect-status"), cmp.Or(d.Property("embedded.registry.topic"), "_schemas"),
	} {
		for _, c := range []harness.Config{
			{"connector.class": "KafkaSource", "topics": in, "topic": topic},
			{"connector.class": "KafkaSource", "topics": in, "topic": d.Name("other"), "errors.deadletterqueue.topic.name": topic},
		} {
			if answer := d.Must(400, "PUT", "/connectors/bad/config", c); !strings.Contains(answer, "which writes it itself") {
				t.Errorf("%v: %s", c, answer)
			}
		}
		routed := "routed" + string(rune('a'+i))
		d.Create(routed, harness.Config{
			"connector.class": "KafkaSource", "topics": in, "topic": d.Name("other"),
			"transforms": "r", "transforms.r.type": "RegexRouter", "transforms.r.regex": ".*", "transforms.r.replacement": topic,
		})
		if trace := d.WaitTasks(routed, 1, "FAILED").Tasks[0].Trace; !strings.Contains(trace, "records must not be written to topic") {
			t.Errorf("%s: %s", topic, trace)
		}
	}
}
