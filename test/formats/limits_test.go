// SPDX-License-Identifier: Apache-2.0

package formats

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
)

// TestSmallInputsCannotEndOrBlockTheWorker sends requests, schemas and records that would take any
// amount of memory or time without their limits. The daemon has a limit on its memory, so that it
// ends instead of the machine.
func TestSmallInputsCannotEndOrBlockTheWorker(t *testing.T) {
	t.Parallel()
	settings := harness.Settings{Properties: map[string]string{"worker.memory.max.bytes": "20000000"}}
	if !harness.Race() { // the race detector reserves terabytes
		settings.Within = []string{"sh", "-c", `ulimit -d 1500000 && exec "$@"`, "sh"}
	}
	d := harness.Start(t, settings)
	for _, c := range []struct {
		name string
		send func(t *testing.T, d *harness.Daemon) (answer string)
		want string
	}{
		{"two billion tasks", manyTasks, "tasks.max"},
		{"schemas whose differences double at each level", doublingDifferences, "TYPE_MISMATCH"},
		{"five bytes with a trillion empty records", emptyRecords, "when it is written out"},
		{"a pattern in three million brackets", deepPattern, "too complex"},
		{"a batch that is a thousand times its compressed size", compressedBatch, "when it is decompressed"},
		{"connectors whose limits add up to more than the worker's", growingStates, "worker_memory_limit_reached"},
	} {
		if answer := c.send(t, d); !strings.Contains(answer, c.want) || len(answer) > 8<<20 { // an error quotes a setting once
			t.Errorf("%s: got %d bytes, want a short answer with %q: %.500s", c.name, len(answer), c.want, answer)
		}
		d.Must(200, "GET", "/connectors", nil)
	}
}

func fileSink(t *testing.T, topic, converter string) harness.Config {
	return harness.Config{
		"connector.class": "FileStreamSink", "file": filepath.Join(t.TempDir(), "out"), "topics": topic,
		"key.converter": harness.StringConverter, "value.converter": converter,
	}
}

// waitFor waits until the response to a GET contains a text, and returns it.
func waitFor(d *harness.Daemon, path, text string) (answer string) {
	d.Eventually(path+" says "+text, func() (err error) {
		if _, answer, err = d.Call("GET", path, nil); err == nil && !strings.Contains(answer, text) {
			err = fmt.Errorf("got %.500s", answer)
		}
		return err
	})
	return answer
}

func manyTasks(t *testing.T, d *harness.Daemon) string {
	c := fileSink(t, d.Name("tasks"), harness.StringConverter)
	c["tasks.max"] = "2147483647"
	return d.Must(400, "PUT", d.Connector("tasks")+"/config", c)
}

// registerDoubling registers 40 records that each have two fields of the next one, which ends with leaf.
func registerDoubling(d *harness.Daemon, subject, leaf string) (int, string) {
	text := `{"type":"record","name":"R40","fields":[` + leaf + "]}"
	for i := 39; i >= 0; i-- {
		text = fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"a","type":%s},{"name":"b","type":"R%d"}]}`, i, text, i+1)
	}
	return d.CallRegistry("POST", "/subjects/"+subject+"/versions", map[string]string{"schema": text})
}

func doublingDifferences(t *testing.T, d *harness.Daemon) string {
	first, _ := registerDoubling(d, "doubling", `{"name":"n","type":"int"}`)
	second, answer := registerDoubling(d, "doubling", `{"name":"n","type":"string"}`)
	if first != 200 || second != 409 {
		t.Errorf("the registry answers with %d, then %d", first, second)
	}
	return answer
}

func emptyRecords(t *testing.T, d *harness.Daemon) string {
	topic := d.Name("empty")
	d.CreateTopic(topic, 1)
	for _, leaf := range []string{`{"name":"n","type":"null"}`, ""} {
		_, answer := registerDoubling(d, fmt.Sprint("empty", len(leaf)), leaf)
		var schema struct{ ID uint32 }
		if err := json.Unmarshal([]byte(answer), &schema); err != nil || schema.ID == 0 {
			t.Fatal(answer)
		}
		d.Produce(topic, harness.Record{Value: string(binary.BigEndian.AppendUint32([]byte{0}, schema.ID))})
	}
	d.Must(200, "GET", "/connectd/v1/topics/"+topic+"/records", nil)
	c := fileSink(t, topic, harness.AvroConverter)
	c["errors.tolerance"], c["errors.deadletterqueue.topic.name"] = "all", topic+"-dead"
	c["errors.deadletterqueue.topic.replication.factor"], c["errors.deadletterqueue.context.headers.enable"] = "1", "true"
	d.Create(topic, c)
	why, _ := d.WaitCount(topic+"-dead", 2)[1].Header("__connect.errors.exception.message")
	d.Must(204, "DELETE", d.Connector("empty"), nil)
	return why
}

func deepPattern(_ *testing.T, d *harness.Daemon) string {
	const depth = 3_000_000
	return d.Must(400, "PUT", d.Connector("pattern")+"/config", harness.Config{
		"connector.class": "KafkaSource", "topics": d.Name("pattern"), "topic": d.Name("matches"),
		"transforms": "m", "transforms.m.type": "Match", "transforms.m.define": "a=true", "transforms.m.within.ms": "1000",
		"transforms.m.pattern": strings.Repeat("(", depth) + "a" + strings.Repeat(")", depth),
	})
}

func compressedBatch(t *testing.T, d *harness.Daemon) string {
	topic := d.Name("zeros")
	d.CreateTopic(topic, 1)
	client, err := kgo.NewClient(kgo.SeedBrokers(d.Kafka), kgo.ProducerBatchCompression(kgo.ZstdCompression()),
		kgo.ProducerBatchMaxBytes(1<<28), kgo.BrokerMaxWriteBytes(1<<29))
	testkit.Must(t, err)
	defer client.Close()
	testkit.Must(t, client.ProduceSync(testkit.Deadline(t), &kgo.Record{Topic: topic, Value: make([]byte, 250_000_000)}).FirstErr())
	for range 3 {
		waitFor(d, "/connectd/v1/topics/"+topic+"/records", "is not shown")
	}
	d.Create(topic, fileSink(t, topic, harness.StringConverter))
	answer := waitFor(d, d.Connector("zeros")+"/status", "raise memory.max.bytes")
	d.Must(204, "DELETE", d.Connector("zeros"), nil)
	return answer
}

// growingStates starts connectors that each stay below their own limit.
func growingStates(_ *testing.T, d *harness.Daemon) string {
	topic := d.Name("held")
	d.CreateTopic(topic, 1)
	records := make([]harness.Record, 1000)
	for i := range records {
		records[i] = harness.Record{Key: fmt.Sprint(i), Value: strings.Repeat("x", 10_000)}
	}
	d.ProduceAtOnce(topic, records...)
	for i := range 4 {
		d.Create(fmt.Sprint(topic, i), harness.Config{
			"connector.class": "KafkaSource", "topics": topic, "topic": topic + "-out", "memory.max.bytes": "1000000000", "state.store": "memory",
			"key.converter": harness.StringConverter, "value.converter": harness.StringConverter,
			"transforms": "h", "transforms.h.type": "Hold", "transforms.h.for.ms": "3600000",
		})
	}
	return waitFor(d, "/health", "worker_memory_limit_reached")
}
