// SPDX-License-Identifier: Apache-2.0

package jobs

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/connectd/connectd/test/harness"
)

// Sums checks the output against what the input topic really contains, because a record that
// was produced while the broker was killed may or may not have been written.
func Sums(t *testing.T, d *harness.Daemon, r *rand.Rand) Job {
	in, out := d.Name("amounts"), d.Name("sums")
	d.CreateTopic(in, 3)
	d.Create(d.Name("job"), harness.Config{
		"connector.class": "KafkaSource", "topics": in, "topic": out, "tasks.max": "2",
		"key.converter": "org.apache.kafka.connect.storage.StringConverter", "value.converter.schemas.enable": "false",
		"value.converter":          "org.apache.kafka.connect.json.JsonConverter",
		"transforms":               "positive,sum",
		"transforms.positive.type": "Filter", "transforms.positive.condition": "value.amount >= 0",
		"transforms.sum.type": "StatefulMap", "transforms.sum.key": "key",
		"transforms.sum.initial": "0", "transforms.sum.next": "state + value.amount", "transforms.sum.emit": "state",
	})
	return Job{
		Feed: func(n int) {
			if d.Running() {
				// The daemon may have been killed in the meantime; see above.
				_ = d.TryProduce(in, amounts(r, n)...)
			}
		},
		Check: func() {
			t.Helper()
			want, count := sums(t, d.Read(in))
			checkSums(t, want, d.WaitCount(out, count))
		},
	}
}

// amounts returns n records for the running sum. Negative amounts have to be filtered out.
func amounts(r *rand.Rand, n int) []harness.Record {
	var out []harness.Record
	for range n {
		out = append(out, harness.Record{Key: fmt.Sprintf("k%d", r.IntN(7)), Value: fmt.Sprintf(`{"amount":%d}`, r.IntN(12)-2)})
	}
	return out
}

// sums computes the running sum per key from the input topic, and returns the outputs and their
// number.
func sums(t *testing.T, input []harness.Record) (outputs map[string][]string, count int) {
	t.Helper()
	sum := map[string]int{}
	outputs = map[string][]string{}
	for _, r := range input {
		var v struct{ Amount int }
		if err := json.Unmarshal([]byte(r.Value), &v); err != nil {
			t.Fatal(err)
		}
		if v.Amount >= 0 {
			sum[r.Key] += v.Amount
			outputs[r.Key] = append(outputs[r.Key], fmt.Sprint(sum[r.Key]))
			count++
		}
	}
	return outputs, count
}

func checkSums(t *testing.T, want map[string][]string, outputs []harness.Record) {
	t.Helper()
	got := map[string][]string{}
	for _, r := range outputs {
		got[r.Key] = append(got[r.Key], r.Value)
	}
	for key := range want {
		harness.CompareLists(t, "sums of "+key, want[key], got[key])
	}
	for key := range got {
		if _, known := want[key]; !known {
			t.Errorf("sums of %q, which is not in the input", key)
		}
	}
}

// SumConfig reads numbers from a file, and writes their running sum.
func SumConfig(file, topic string) harness.Config {
	c := CartConfig(file, topic)
	delete(c, "transforms.join.type")
	c["transforms"], c["transforms.sum.type"], c["transforms.sum.key"] = "sum", "StatefulMap", "'all'"
	c["transforms.sum.initial"], c["transforms.sum.next"], c["transforms.sum.emit"] = "0", "state + value.n", "state"
	return c
}

// RunningSums returns the output of SumConfig for the numbers up to n.
func RunningSums(n int) (out []string) {
	for i, sum := 1, 0; i <= n; i++ {
		sum += i
		out = append(out, strconv.Itoa(sum))
	}
	return out
}

// AppendNumbers appends the numbers from … to to a file.
func AppendNumbers(t *testing.T, path string, from, to int) {
	t.Helper()
	for n := from; n <= to; n++ {
		harness.AppendFile(t, path, fmt.Sprintf(`{"n":%d}`, n)+"\n")
	}
}
