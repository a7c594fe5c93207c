// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/connectd/connectd/internal/recordbatch"
	"github.com/connectd/connectd/internal/testkit"
)

// BenchmarkAppendRecords appends batches of about 500 kB of records of one size.
func BenchmarkAppendRecords(b *testing.B) {
	for _, policy := range []string{"delete", "compact"} {
		for _, size := range []int{100, 700} {
			b.Run(fmt.Sprintf("%s/value=%d", policy, size), func(b *testing.B) {
				s := open(b, benchOptions(b))
				l := topicOf(b, s, "t", 1, map[string]string{"cleanup.policy": policy, "retention.bytes": "200000000"})[0]
				recs := make([]rec, 500_000/size)
				for i := range recs {
					recs[i] = kv("key", string(make([]byte, size)))
				}
				batch := plain(recs...)
				b.SetBytes(int64(len(batch)))
				var spent time.Duration
				before := cpuTime(b)
				for i := 0; b.Loop(); i++ {
					if _, err := l.Append(batch); err != nil {
						b.Fatal(err)
					}
					if i%400 == 399 {
						b.StopTimer()
						spent += cpuTime(b) - before
						testkit.Must(b, s.maintain(context.Background(), false))
						before = cpuTime(b)
						b.StartTimer()
					}
				}
				spent += cpuTime(b) - before
				b.ReportMetric(float64(spent)/float64(b.N*len(recs)), "cpu-ns/record")
			})
		}
	}
}

// BenchmarkCheckRecords validates batches of 5000 records, and for comparison computes their
// checksum, which is always necessary. One op is a record.
func BenchmarkCheckRecords(b *testing.B) {
	for _, size := range []int{100, 700} {
		rs := make([]rec, 5000)
		for i := range rs {
			rs[i] = kv("key", string(make([]byte, size)))
		}
		p := plain(rs...)
		head := recordbatch.Parse(p)
		for name, pass := range map[string]func() error{
			"walk": func() error {
				_, err := new(recordbatch.Checker).Check(head, p)
				return err
			},
			"checksum": func() error { recordbatch.Valid(p); return nil },
		} {
			b.Run(fmt.Sprintf("%s/value=%d", name, size), func(b *testing.B) {
				before := cpuTime(b)
				done := 0
				for ; done < b.N; done += len(rs) {
					if err := pass(); err != nil {
						b.Fatal(err)
					}
				}
				b.ReportMetric(float64(cpuTime(b)-before)/float64(done), "cpu-ns/record")
			})
		}
	}
}

// cpuTime returns the CPU time of the process in user and kernel mode, which depends less on
// the load of the machine than wall-clock time.
func cpuTime(b *testing.B) time.Duration {
	b.Helper()
	var u syscall.Rusage
	testkit.Must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
