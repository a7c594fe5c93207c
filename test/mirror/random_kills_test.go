// SPDX-License-Identifier: Apache-2.0

//go:build long

package mirror

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/connectd/connectd/test/harness"
	"github.com/connectd/connectd/test/jobs"
)

func TestSourceFromOtherClusterExactlyOnceAcrossKills(t *testing.T) {
	t.Parallel()
	r := jobs.Seeded(t)
	other, d := harness.Start(t, harness.OwnBroker()), harness.Start(t, harness.Settings{})
	in, out := other.Name("in"), d.Name("out")
	other.CreateTopic(in, 3)
	d.CreateTopic(out, 3)
	d.Create(d.Name("job"), harness.Config{"connector.class": "KafkaSource", "topics": in, "topic": out, "tasks.max": "2",
		"source.cluster.bootstrap.servers": other.Kafka, "source.cluster.alias": "other"})
	var fed []harness.Record
	feedAcrossKills(t, r, d, func(n int) {
		var records []harness.Record
		for range n {
			records = append(records, harness.Record{Key: fmt.Sprint("k", r.IntN(9)), Value: fmt.Sprint(len(fed) + len(records))})
		}
		other.Produce(in, records...)
		fed = append(fed, records...)
	})
	d.WaitCount(out, len(fed))
	d.Kill()
	d.Start() // duplicates would be written before the next record
	last := harness.Record{Key: "k0", Value: "last"}
	for k := range 9 {
		last.Key = fmt.Sprint("k", k)
		fed = append(fed, last)
		other.Produce(in, last)
	}
	harness.CompareByKey(t, "records", fed, d.WaitCount(out, len(fed)))
}

func TestSinkToOtherClusterLosesNothingAcrossKills(t *testing.T) {
	t.Parallel()
	r := jobs.Seeded(t)
	other, d := harness.Start(t, harness.OwnBroker()), harness.Start(t, harness.Settings{})
	in, out := d.Name("in"), other.Name("out")
	d.CreateTopic(in, 1)
	other.CreateTopic(out, 1)
	d.Create(d.Name("job"), harness.Config{"connector.class": "KafkaSink", "topics": in, "topic": out, "target.cluster.bootstrap.servers": other.Kafka})
	fed := 0
	feedAcrossKills(t, r, d, func(n int) {
		if !d.Running() {
			return // the topic is unavailable while the daemon is not running
		}
		var records []harness.Record
		for range n {
			records = append(records, harness.Record{Key: "k", Value: fmt.Sprint(fed)})
			fed++
		}
		d.Produce(in, records...)
	})
	d.WaitDone(d.Name("job"), in)
	next := 0
	for _, value := range harness.ValuesOf(other.Read(out)) {
		// A flush that was not acknowledged may be repeated as a whole.
		if value == fmt.Sprint(next) {
			next++
		}
	}
	if next != fed {
		t.Errorf("got %d of %d records", next, fed)
	}
}

// feedAcrossKills produces to a topic while the victim is killed repeatedly.
func feedAcrossKills(t *testing.T, r *rand.Rand, victim *harness.Daemon, feed func(n int)) {
	t.Helper()
	for range jobs.Kills(t) {
		kill := time.After(time.Duration(r.IntN(300)) * time.Millisecond)
		for killed := false; !killed; {
			select {
			case <-kill:
				victim.Kill()
				killed = true
			default:
				feed(1 + r.IntN(50))
			}
		}
		feed(1 + r.IntN(50)) // while the daemon is not running
		victim.Start()
	}
	feed(20)
}
