// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// TestMigratedConnectorsContinue moves a source with state, a source that reads its output and keeps state after a
// Repartition, and a sink from the embedded broker to another cluster, in the middle of their input. Everything is
// there once.
func TestMigratedConnectorsContinue(t *testing.T) {
	t.Parallel()
	cluster := harness.Start(t, harness.Settings{})
	d := harness.Start(t, harness.OwnBroker())
	input, output, topic, counts := filepath.Join(d.Dir, "in"), filepath.Join(d.Dir, "out"), d.Name("sums"), d.Name("counts")
	jobs.AppendNumbers(t, input, 1, 50)
	d.Create(d.Name("source"), jobs.SumConfig(input, topic))
	counting := jobs.SumConfig("", counts)
	delete(counting, "file")
	delete(counting, "format")
	counting["connector.class"], counting["topics"], counting["source.value.converter"] = "KafkaSource", topic, "org.apache.kafka.connect.json.JsonConverter"
	counting["source.value.converter.schemas.enable"] = "false"
	counting["transforms"], counting["transforms.part.type"], counting["transforms.part.group.by"], counting["transforms.part.partitions"] = "part,sum", "Repartition", "'all'", "2"
	counting["transforms.sum.next"] = "state + 1"
	d.Create(d.Name("counts"), counting)
	d.Create(d.Name("sink"), harness.Config{
		"connector.class": "FileStreamSink", "topics": topic, "file": output, "exactly.once": "true",
		"key.converter": "org.apache.kafka.connect.storage.StringConverter", "value.converter": "org.apache.kafka.connect.storage.StringConverter",
	})
	check := func(on *harness.Daemon, n int) {
		t.Helper()
		wantOnce(t, on, topic, jobs.RunningSums(n)...)
		var numbers []string
		for i := range n {
			numbers = append(numbers, fmt.Sprint(i+1))
		}
		wantOnce(t, on, counts, numbers...)
		d.Eventually("the sink has written all sums", func() error {
			text, err := os.ReadFile(output)
			if got := strings.Fields(string(text)); err == nil && !slices.Equal(got, jobs.RunningSums(n)) {
				err = fmt.Errorf("the file has %q", got)
			}
			return err
		})
	}
	check(d, 50)
	c := harness.NewShell(t, d)
	g := newGuide(t, "To another Kafka cluster", "kafka.example.com:9092", cluster.Kafka)
	settings, err := os.ReadFile(filepath.Join(d.Dir, "worker.properties"))
	if err != nil {
		t.Fatal(err)
	}
	g.write("connectd.properties", string(settings))
	if err := os.Symlink(filepath.Join(d.Dir, "data"), filepath.Join(g.dir, "data")); err != nil { // with the local state stores
		t.Fatal(err)
	}
	if out := g.next(); !strings.Contains(out, topic) || !strings.Contains(out, "Nothing was changed") {
		t.Errorf("the plan is\n%s", out)
	}
	migrate := "connectd migrate -c " + filepath.Join(d.Dir, "worker.properties") + " --to " + cluster.Kafka
	c.Want(3, migrate, "in use by another daemon")
	d.Stop()
	jobs.AppendNumbers(t, input, 51, 70)
	g.next()
	c.Want(3, migrate+" --dry-run", "the migration is not possible yet", "runs on the target cluster", "already has the connectors")
	jobs.AppendNumbers(t, input, 71, 100)
	check(cluster, 100)
}

// TestMigrationBetweenClusters moves a connector from a cluster to a protected one, where other names are taken.
func TestMigrationBetweenClusters(t *testing.T) {
	t.Parallel()
	cluster := harness.Start(t, harness.Settings{})
	target := harness.New(t, harness.OwnBroker())
	users := filepath.Join(target.Dir, "users")
	harness.WriteFile(t, users, "bob=secret\n")
	target.Set("embedded.broker.listener", "SASL_PLAINTEXT://127.0.0.1:0")
	target.Set("embedded.password.file", users)
	target.Start()
	d := follower(t, cluster)
	d.Start()
	input, topic := filepath.Join(d.Dir, "in"), d.Name("sums")
	jobs.AppendNumbers(t, input, 1, 20)
	d.Create(d.Name("source"), jobs.SumConfig(input, topic))
	wantOnce(t, d, topic, jobs.RunningSums(20)...)
	d.Unset("embedded.broker.listener")
	c := harness.NewShell(t, d)
	old := filepath.Join(d.Dir, "worker.properties")
	text, err := os.ReadFile(old)
	if err != nil {
		t.Fatal(err)
	}
	moved := strings.NewReplacer("bootstrap.servers="+cluster.Kafka, "bootstrap.servers="+target.Kafka, d.Name("configs"), "new-configs", d.Name("offsets"), "new-offsets", d.Name("status"), "new-status").Replace(string(text)) +
		"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=\"bob\" password=\"secret\";\n"
	harness.WriteFile(t, filepath.Join(c.Dir, "new.properties"), moved)
	c.Want(3, "connectd migrate -c "+old+" --to-config new.properties", "a worker of group", "runs on the source cluster")
	c.Want(2, "connectd backup file -c "+old, "the worker uses the Kafka cluster")
	d.Stop()
	jobs.AppendNumbers(t, input, 21, 30)
	d.Eventually("the worker has left its group, and is migrated", func() error {
		if out, code := c.Run("connectd migrate -c " + old + " --to-config new.properties"); code != 0 {
			return fmt.Errorf("exit code %d: %s", code, out)
		}
		return nil
	})
	for key, value := range map[string]string{
		"bootstrap.servers": target.Kafka, "config.storage.topic": "new-configs", "offset.storage.topic": "new-offsets", "status.storage.topic": "new-status", "security.protocol": "SASL_PLAINTEXT",
		"sasl.mechanism": "PLAIN", "sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required username="bob" password="secret";`,
	} {
		d.Set(key, value)
	}
	d.Start()
	c.Env = append(c.Env, "CONNECTD_WORKER="+d.REST)
	d.Eventually("all sums are on the new cluster", func() error {
		out, _ := c.Run("connectd topics read " + topic + " --from beginning -n 100 -o json")
		if n := strings.Count(out, `"offset"`); n != 30 || !strings.Contains(out, jobs.RunningSums(30)[29]) {
			return fmt.Errorf("%d records: %s", n, out)
		}
		return nil
	})
}
