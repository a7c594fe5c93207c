// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/connectd/connectd/test/harness"
)

// TestCDCTransactionExceedsTimeout captures a transaction that takes longer than Kafka's
// transaction timeout because the broker is slow. It must be written in several Kafka transactions
// without losing or repeating rows, even if the daemon is killed in between.
func TestCDCTransactionExceedsTimeout(t *testing.T) {
	t.Parallel()
	for _, boundary := range []string{"poll", "connector"} {
		t.Run(boundary, func(t *testing.T) {
			t.Parallel()
			const rows = 5000 // 25 requests, of which ten take half of the timeout
			_, broker := harness.StartHost(t)
			var slow atomic.Bool
			proxy := harness.StartProxy(t, broker, func(key kmsg.Key) {
				if key == kmsg.Produce && slow.Load() {
					<-time.After(500 * time.Millisecond)
				}
			})
			pg := harness.SharedPostgres(t)
			w := captureItemsWith(t, pg, harness.Settings{Properties: map[string]string{"bootstrap.servers": proxy.Addr, "task.transaction.max.bytes": "65536"}}, harness.Config{
				"transaction.boundary": boundary, "producer.override.transaction.timeout.ms": "10000", "max.queue.size.in.bytes": "65536",
			})
			slow.Store(true)
			pg.Do(fmt.Sprintf("INSERT INTO items SELECT generate_series(4, %d)", rows))
			w.d.Eventually("a part of the transaction is committed", func() error {
				if n := len(w.d.Read(w.topic)); n <= 3 || n == rows {
					return fmt.Errorf("%d records", n)
				}
				return nil
			})
			w.d.Kill()
			out := w.d.Output()
			slow.Store(false)
			w.d.Start()
			w.d.WaitCaptured(pg, w.connector)
			w.wantUpTo(rows)
			out += w.d.Output()
			if strings.Contains(out, "timed out") {
				t.Errorf("a transaction timed out:\n%s", out)
			}
			if boundary == "connector" && !strings.Contains(out, "connector transaction approaches transaction.timeout.ms") {
				t.Error("all rows were written in one transaction")
			}
		})
	}
}
