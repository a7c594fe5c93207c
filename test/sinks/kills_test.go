// SPDX-License-Identifier: Apache-2.0

package sinks

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

// Crash points of every sink, and of sinks with state.
var (
	sinkPoints      = []string{"after-read", "after-transform", "after-produce", "before-source-commit", "after-commit", "first-record"}
	sinkStatePoints = []string{"after-produce", "before-endtxn", "after-commit", "in-apply", "during-restore"}
)

func fileSinkJob(t *testing.T, d *harness.Daemon, _ *rand.Rand) jobs.Job {
	in, path := d.Name("in"), filepath.Join(d.Dir, "out.txt")
	d.CreateTopic(in, 1)
	d.Create(d.Name("job"), jobs.Quickly(harness.Config{
		"connector.class": "FileStreamSink", "topics": in, "file": path, "exactly.once": "true",
		"key.converter": harness.StringConverter, "value.converter": harness.StringConverter,
	}))
	feed, held := jobs.Numbers(d, in)
	return jobs.Job{Feed: feed, Check: func() {
		t.Helper()
		d.WaitDone(d.Name("job"), in)
		harness.WaitLines(t, path, held())
	}}
}

// windowSinkJob writes the sum of every ten numbers, once stream time has passed them. So the output depends on timers.
func windowSinkJob(t *testing.T, d *harness.Daemon, _ *rand.Rand) jobs.Job {
	in, path := d.Name("in"), filepath.Join(d.Dir, "out.txt")
	d.CreateTopic(in, 1)
	d.Create(d.Name("job"), jobs.Quickly(harness.Config{
		"connector.class": "FileStreamSink", "topics": in, "file": path, "exactly.once": "true", "key.converter": harness.StringConverter,
		"value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false",
		"transforms": "at,tens,sum", "transforms.at.type": "Map", "transforms.at.value": `{"n": value, "at": value}`,
		"transforms.tens.type": "Window", "transforms.tens.size.ms": "10", "transforms.tens.timestamp.field": "at",
		"transforms.tens.emit": "final", "transforms.tens.grace.ms": "0", "transforms.tens.aggregates": "sum=sum(n)",
		"transforms.sum.type": "Map", "transforms.sum.value": "value.sum",
	}))
	feed, held := jobs.Numbers(d, in)
	return jobs.Job{Feed: feed, Check: func() {
		t.Helper()
		var want []string
		sum, window := 0, 0
		for i, v := range held() {
			n, err := strconv.Atoi(v)
			if err != nil {
				t.Fatal(err)
			}
			if i > 0 && n/10 != window {
				want = append(want, strconv.Itoa(sum))
				sum = 0
			}
			sum, window = sum+n, n/10
		}
		d.WaitDone(d.Name("job"), in)
		harness.WaitLines(t, path, want)
	}}
}

// kafkaSinkJob must not lose records. Records that were flushed but not committed may be written
// again, as a whole and in order.
func kafkaSinkJob(t *testing.T, d *harness.Daemon, _ *rand.Rand) jobs.Job {
	in, out := d.Name("in"), d.Name("out")
	d.CreateTopic(in, 1)
	d.CreateTopic(out, 1)
	d.Create(d.Name("job"), jobs.Quickly(harness.Config{"connector.class": "KafkaSink", "topics": in, "topic": out}))
	feed, held := jobs.Numbers(d, in)
	return jobs.Job{Feed: feed, Check: func() {
		t.Helper()
		d.WaitDone(d.Name("job"), in)
		want := held()
		// The end of a transaction becomes visible in its partitions shortly after the response.
		d.Eventually("all records are there", func() error { return repeats(want, harness.ValuesOf(d.Read(out))) })
	}}
}

// repeats checks that got equals want, except that it may go back any number of times and repeat
// records. The elements of want must be unique.
func repeats(want, got []string) error {
	next, furthest := 0, 0
	for i, v := range got {
		if next >= len(want) || v != want[next] {
			next = slices.Index(want[:furthest], v)
		}
		if next < 0 {
			return fmt.Errorf("record %d is %s, which is neither the next nor an earlier one", i, v)
		}
		next++
		furthest = max(furthest, next)
	}
	if next != len(want) {
		return fmt.Errorf("the last record is number %d of %d", next, len(want))
	}
	return nil
}

func TestSinksKilledAtNamedPoints(t *testing.T) {
	cases := []struct {
		name   string
		points []string
		start  func(*testing.T, *harness.Daemon, *rand.Rand) jobs.Job
	}{
		{"topic to file", sinkPoints, fileSinkJob},
		{"topic to file with state", sinkStatePoints, jobs.SumSink},
		{"topic to file with windows", []string{"after-produce", "in-apply"}, windowSinkJob},
		{"topic to topic", sinkPoints, kafkaSinkJob},
	}
	for _, c := range cases {
		for _, point := range c.points {
			t.Run(c.name+"/"+point, func(t *testing.T) {
				t.Parallel()
				r := jobs.Seeded(t)
				d := harness.Start(t, harness.Settings{})
				jobs.KillAndCheck(t, d, c.start(t, d, r), r, point, jobs.Kills(t))
			})
		}
	}
}
