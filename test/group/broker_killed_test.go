// SPDX-License-Identifier: Apache-2.0

//go:build cluster

package group

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// chain is a file source, a job with state and a file sink, connected by two topics. Each record has a number that
// counts the records of its key, and the job adds them up: a record that is lost, repeated or out of order changes all
// following sums of its key.
type chain struct {
	t       *testing.T
	in, out string
	sums    string // the topic that the sink reads
	counts  [chainKeys]int
	next    int
	pace    *time.Ticker
}

const chainKeys = 32

func startChain(t *testing.T, d *harness.Daemon) *chain {
	t.Helper()
	c := &chain{t: t, in: filepath.Join(d.Dir, "in.json"), out: filepath.Join(d.Dir, "out.txt"), sums: d.Name("sums"), pace: time.NewTicker(50 * time.Millisecond)}
	t.Cleanup(c.pace.Stop)
	numbers := d.Name("numbers")
	harness.WriteFile(t, c.in, "")
	d.CreateTopic(numbers, 6)
	d.CreateTopic(c.sums, 6)
	json := "org.apache.kafka.connect.json.JsonConverter"
	for _, connector := range []harness.Config{
		{
			"name": d.Name("source"), "connector.class": "FileStreamSource", "file": c.in, "format": "json", "topic": numbers,
			"key.converter": harness.StringConverter, "value.converter": json, "value.converter.schemas.enable": "false",
			"transforms": "key,k", "transforms.key.type": "org.apache.kafka.connect.transforms.ValueToKey", "transforms.key.fields": "k",
			"transforms.k.type": "org.apache.kafka.connect.transforms.ExtractField$Key", "transforms.k.field": "k",
		},
		{
			"name": d.Name("job"), "connector.class": "KafkaSource", "topics": numbers, "topic": c.sums, "tasks.max": "3",
			"key.converter": harness.StringConverter, "value.converter": json, "value.converter.schemas.enable": "false",
			"transforms": "sum", "transforms.sum.type": "StatefulMap", "transforms.sum.key": "key",
			"transforms.sum.initial": "0", "transforms.sum.next": "state + value.n", "transforms.sum.emit": `{"k": key, "n": value.n, "sum": state}`,
		},
		{
			"name": d.Name("sink"), "connector.class": "FileStreamSink", "topics": c.sums, "file": c.out, "exactly.once": "true",
			"key.converter": harness.StringConverter, "value.converter": harness.StringConverter,
		},
	} {
		d.Create(connector["name"], connector)
	}
	return c
}

// feed adds n input records. It limits the rate, so that the amount of input does not depend on the machine.
func (c *chain) feed(n int) {
	<-c.pace.C
	var lines strings.Builder
	for range n {
		k := c.next % chainKeys
		c.next++
		c.counts[k]++
		fmt.Fprintf(&lines, `{"k":"%d","n":%d}`+"\n", k, c.counts[k])
	}
	harness.AppendFile(c.t, c.in, lines.String())
}

// check waits until the sink has written all records, and checks both its file and the topic it reads.
func (c *chain) check(kafka string) {
	c.t.Helper()
	var lines []string
	harness.Eventually(c.t, fmt.Sprintf("the sink has written %d records", c.next), func() error {
		text, err := os.ReadFile(c.out)
		if err != nil {
			return err
		}
		lines = strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
		if len(lines) < c.next {
			return fmt.Errorf("it has %d", len(lines))
		}
		return nil
	})
	c.compare(c.out, lines)
	records, err := harness.ReadCommitted(kafka, c.sums)
	if err != nil {
		c.t.Fatal(err)
	}
	c.compare(c.sums, harness.ValuesOf(records))
}

func (c *chain) compare(where string, lines []string) {
	c.t.Helper()
	if len(lines) != c.next {
		c.t.Errorf("%s has %d records, want %d", where, len(lines), c.next)
	}
	counts := map[string]int{}
	for i, line := range lines {
		var r struct {
			K      string
			N, Sum int
		}
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			c.t.Fatalf("%s, record %d: %v: %s", where, i, err, line)
		}
		counts[r.K]++
		if n := counts[r.K]; r.N != n || r.Sum != n*(n+1)/2 {
			c.t.Fatalf("%s, record %d is %s, want number %d of key %s with the sum %d", where, i, line, n, r.K, n*(n+1)/2)
		}
	}
}

// coordinator returns the broker that coordinates a group.
func coordinator(kafka, group string) (int, error) {
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorKey = group
	resp, err := harness.Request(kafka, req)
	if err != nil {
		return 0, err
	}
	found := resp.(*kmsg.FindCoordinatorResponse)
	return int(found.NodeID), kerr.ErrorForCode(found.ErrorCode)
}

// inSync returns an error if a partition of a topic lacks a replica.
func inSync(kafka, topic string) error {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	resp, err := harness.Request(kafka, req)
	if err != nil {
		return err
	}
	for _, p := range resp.(*kmsg.MetadataResponse).Topics[0].Partitions {
		if len(p.ISR) < 3 {
			return fmt.Errorf("partition %d has the replicas %v in sync", p.Partition, p.ISR)
		}
	}
	return nil
}

// warned returns an error if a response has no warning of this kind and subject.
func warned(d *harness.Daemon, path, kind, subject string) error {
	status, body, err := d.Call("GET", path, nil)
	if err == nil && (!strings.Contains(body, `"kind":"`+kind+`"`) || !strings.Contains(body, subject)) {
		err = fmt.Errorf("GET %s: %d %s", path, status, body)
	}
	return err
}

// undisturbed returns an error if a worker is unhealthy or has warnings, or a connector has.
func (c *chain) undisturbed(all []*harness.Daemon) error {
	for _, d := range all {
		for _, path := range []string{"/health", "/connectors?expand=status"} {
			status, body, err := d.Call("GET", path, nil)
			if err != nil || status != 200 || strings.Contains(body, "connectd_warnings") || strings.Contains(body, "FAILED") {
				return fmt.Errorf("GET %s: %d %s %v", path, status, body, err)
			}
		}
	}
	return nil
}

// TestBrokerKilledUnderLoad kills the broker that coordinates the worker group, and leads a third of all partitions, while
// connectors of all kinds are busy. The others replace it, and later it comes back.
func TestBrokerKilledUnderLoad(t *testing.T) {
	brokers := harness.StartBrokers(t, 3, map[string]string{"broker.session.timeout.ms": "12000"})
	all := harness.Workers(t, brokers.Addresses(), 2)
	for _, d := range all {
		for _, topic := range []string{"config", "offset", "status"} {
			d.Set(topic+".storage.replication.factor", "3")
		}
		d.Unset("session.timeout.ms")
		d.Unset("heartbeat.interval.ms")
		d.Launch()
	}
	for _, d := range all {
		d.WaitReady()
	}
	c := startChain(t, all[0])
	f := &fleet{t: t, jobs: []jobs.Job{{Feed: func(n int) { c.feed(10 * n) }, Check: func() { c.check(brokers.Addresses()) }}}}
	f.feedUntil("the connectors are running", func() error { return c.undisturbed(all) })
	f.check()

	victim, err := coordinator(brokers.Addresses(), all[0].Group())
	if err != nil {
		t.Fatal(err)
	}
	brokers.Kill(victim)
	for _, d := range all {
		f.feedUntil("/health shows that a broker is missing", func() error {
			return warned(d, "/health", "broker_unavailable", brokers.Address(victim))
		})
	}
	f.feedUntil("a task shows that it is waiting", func() error {
		return warned(all[0], "/connectors?expand=status", "commit_delayed", "No commit has completed")
	})
	f.feedUntil("the other brokers have replaced it", func() error { return c.undisturbed(all) })
	f.check()
	brokers.Start(victim)
	brokers.Await(victim)
	f.feedUntil("it has caught up", func() error { return inSync(brokers.Addresses(), c.sums) })
	f.feedUntil("nothing is disturbed", func() error { return c.undisturbed(all) })
	f.check()
}
