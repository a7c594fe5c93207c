// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/connectd/connectd/test/harness"
)

// withoutTransactions returns the address of a cluster whose brokers cannot end transactions, as those of Tansu 0.6. A
// client that tries to fails the test.
func withoutTransactions(t *testing.T, broker string) string {
	proxy := harness.StartProxy(t, broker, nil)
	proxy.Hide(kmsg.EndTxn)
	return proxy.Addr
}

// TestWorkerWithoutTransactions runs a worker on a cluster without transactions. It refuses that unless the settings allow
// it, and loses nothing when it is killed.
func TestWorkerWithoutTransactions(t *testing.T) {
	t.Parallel()
	_, broker := harness.StartHost(t)
	cluster := withoutTransactions(t, broker)
	d := harness.New(t, harness.Settings{Properties: map[string]string{"bootstrap.servers": cluster}})
	d.Launch()
	code := d.WaitExit()
	want := "the brokers at " + cluster + " do not support transactions: they have no EndTxn requests (API key 26). Set exactly.once.source.support=disabled"
	if out := d.Output(); code != 2 || !strings.Contains(out, want) {
		t.Errorf("exit code %d, want 2 and %q:\n%s", code, want, out)
	}

	d.Set("exactly.once.source.support", "disabled")
	d.Unset("embedded.registry.listener")
	d.Start()
	in, out, topic := filepath.Join(d.Dir, "in"), filepath.Join(d.Dir, "out"), d.Name("lines")
	harness.WriteFile(t, in, "")
	d.Create(d.Name("source"), harness.Config{"connector.class": "FileStreamSource", "file": in, "topic": topic, "value.converter": harness.StringConverter})
	d.Create(d.Name("sink"), harness.Config{"connector.class": "FileStreamSink", "file": out, "topics": topic, "value.converter": harness.StringConverter, "key.converter": harness.StringConverter})
	for _, refused := range []harness.Config{
		{"transforms": "d", "transforms.d.type": "Distinct", "transforms.d.id": "value", "transforms.d.within": "1h"},
		{"delivery": "exactly-once"},
		{"exactly.once.support": "required"},
	} {
		refused["connector.class"], refused["file"], refused["topic"] = "FileStreamSource", in, topic
		body := d.Must(400, "PUT", d.Connector("refused")+"/config", refused)
		if !strings.Contains(body, "needs transactions, which the Kafka cluster of the worker does not support") {
			t.Errorf("%v: %s", refused, body)
		}
	}
	var lines []string
	complete := func() error {
		text, err := os.ReadFile(out)
		written := strings.Fields(string(text))
		for _, line := range lines {
			if !slices.Contains(written, line) {
				return fmt.Errorf("%s is missing (%v)", line, err)
			}
		}
		return nil
	}
	for round := range 2 {
		for i := range 100 {
			lines = append(lines, fmt.Sprintf("%d-%d", round, i))
		}
		harness.AppendFile(t, in, strings.Join(lines[100*round:], "\n")+"\n")
		if round == 0 {
			d.Eventually("some lines have been read", func() error {
				if n := len(d.Read(topic)); n == 0 {
					return fmt.Errorf("the topic has %d", n)
				}
				return nil
			})
			d.Kill()
			d.Start()
		}
	}
	d.Eventually("the sink has written all lines", complete)
}

// TestOtherClusterWithoutTransactions reads from such a cluster, and writes to it.
func TestOtherClusterWithoutTransactions(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	other := withoutTransactions(t, d.Kafka)
	in, read, written := d.Name("in"), d.Name("read"), d.Name("written")
	for _, topic := range []string{in, read, written} {
		d.CreateTopic(topic, 1)
	}
	d.Create(d.Name("source"), harness.Config{"connector.class": "KafkaSource", "topics": in, "topic": read, "source.cluster.bootstrap.servers": other})
	d.Create(d.Name("sink"), harness.Config{"connector.class": "KafkaSink", "topics": in, "topic": written, "target.cluster.bootstrap.servers": other})
	records := oddRecords()
	d.Produce(in, records...)
	for _, topic := range []string{read, written} {
		if diff := cmp.Diff(contents(records), contents(d.WaitCount(topic, len(records)))); diff != "" {
			t.Errorf("%s (-want +got):\n%s", topic, diff)
		}
	}
	if status := d.Must(200, "GET", "/connectors/"+d.Name("sink")+"/status", nil); !strings.Contains(status, "transactions_unavailable") {
		t.Errorf("there is no warning that the sink is at least once: %s", status)
	}
}
