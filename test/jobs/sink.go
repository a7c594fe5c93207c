// SPDX-License-Identifier: Apache-2.0

package jobs

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/connectd/connectd/test/harness"
)

// Numbers returns functions that produce and return unique numbers in a topic with one partition,
// all with the same key. The expected output is what the topic really contains, because a record
// that was produced while the broker was killed may or may not have been written.
func Numbers(d *harness.Daemon, in string) (feed func(n int), held func() []string) {
	next := 0
	return func(n int) {
			if !d.Running() {
				return
			}
			var rs []harness.Record
			for range n {
				rs = append(rs, harness.Record{Key: "k", Value: strconv.Itoa(next)})
				next++
			}
			// The daemon may have been killed in the meantime; see above.
			_ = d.TryProduce(in, rs...)
		}, func() []string {
			return harness.ValuesOf(d.Read(in))
		}
}

// Quickly shortens the session timeout of the consumer group if the daemon uses its own cluster.
// Others may not allow that.
func Quickly(c harness.Config) harness.Config {
	if os.Getenv("CONNECTD_TEST_KAFKA") == "" {
		c["consumer.override.session.timeout.ms"], c["consumer.override.heartbeat.interval.ms"] = "500", "100"
	}
	return c
}

// SumSink writes the running sum of its input, which depends on state, offsets and the length of
// the file.
func SumSink(t *testing.T, d *harness.Daemon, _ *rand.Rand) Job {
	in, path := d.Name("in"), filepath.Join(d.Dir, "out.txt")
	d.CreateTopic(in, 1)
	d.Create(d.Name("job"), Quickly(harness.Config{
		"connector.class": "FileStreamSink", "topics": in, "file": path, "exactly.once": "true", "key.converter": harness.StringConverter,
		"value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false",
		"transforms": "sum", "transforms.sum.type": "StatefulMap", "transforms.sum.key": "key",
		"transforms.sum.initial": "0", "transforms.sum.next": "state + value", "transforms.sum.emit": "state",
	}))
	feed, held := Numbers(d, in)
	return Job{Feed: feed, Check: func() {
		t.Helper()
		var want []string
		sum := 0
		for _, v := range held() {
			n, err := strconv.Atoi(v)
			if err != nil {
				t.Fatal(err)
			}
			sum += n
			want = append(want, strconv.Itoa(sum))
		}
		d.WaitDone(d.Name("job"), in)
		harness.WaitLines(t, path, want)
	}}
}
