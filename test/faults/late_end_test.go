// SPDX-License-Identifier: Apache-2.0

package faults

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/connectd/connectd/test/harness"
)

// oneKeyJob starts a connector with state whose input has a single key, so that each transaction
// depends on the state of the previous one, which is still being committed.
func oneKeyJob(t *testing.T, d *harness.Daemon) (feed func(), check func()) {
	in, sums := d.Dir+"/in.txt", d.Name("sums")
	harness.WriteFile(t, in, "")
	d.Create(d.Name("job"), harness.Config{
		"connector.class": "FileStreamSource", "file": in, "format": "json", "topic": sums,
		"key.converter": harness.StringConverter, "value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false",
		"transforms": "sum", "transforms.sum.type": "StatefulMap", "transforms.sum.key": `"ALL"`,
		"transforms.sum.initial": "0", "transforms.sum.next": "state + value", "transforms.sum.emit": "state",
	})
	sum, want := 0, []string(nil)
	feed = func() {
		n := len(want) + 1
		sum += n
		want = append(want, fmt.Sprint(sum))
		harness.AppendFile(t, in, fmt.Sprintln(n))
	}
	return feed, func() {
		t.Helper()
		harness.CompareLists(t, "sums", want, harness.ValuesOf(d.WaitCount(sums, len(want))))
	}
}

// TestSlowEndOfTransactions delays the end of a transaction while the next one is filled with
// records of the same key.
func TestSlowEndOfTransactions(t *testing.T) {
	t.Parallel()
	_, broker := harness.StartHost(t)
	ends := make(chan struct{}, 1)
	proxy := harness.StartProxy(t, broker, func(key kmsg.Key) {
		if key != kmsg.EndTxn {
			return
		}
		select {
		case ends <- struct{}{}:
		default:
		}
		<-time.After(100 * time.Millisecond)
	})
	d := harness.Start(t, harness.Settings{Properties: map[string]string{"bootstrap.servers": proxy.Addr}})
	feed, check := oneKeyJob(t, d)
	for range 5 {
		for range 3 { // input before, during and after the end of a transaction
			feed()
			<-ends
			feed()
		}
		check()
		feed()
		<-ends // kill the process while the end of a transaction is delayed
		d.Kill()
		d.Start()
		feed()
	}
	check()
}

// TestDelayedEndOfTransaction kills the process after it has sent the request to commit. The
// request reaches the broker before the next task starts, or afterwards.
func TestDelayedEndOfTransaction(t *testing.T) {
	for _, c := range []struct {
		name  string
		after bool
	}{{"before the next life", false}, {"after the next life has begun", true}} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			host, broker := harness.StartHost(t)
			g := newGate(t, kmsg.EndTxn, 0)
			proxy := harness.StartProxy(t, broker, g.pass)
			d := harness.Start(t, harness.Settings{Properties: map[string]string{"bootstrap.servers": proxy.Addr}})
			feed, check := oneKeyJob(t, d)
			feed()
			check()
			g.close()
			feed()
			g.waitHeld(t)
			feed() // fills the next transaction
			d.Kill()
			d.Set("bootstrap.servers", host.Kafka) // bypass the closed gate
			if !c.after {
				g.release()
				harness.Eventually(t, "the transaction is committed", func() error {
					state, err := harness.TransactionState(broker, d.Name("group")+"-"+d.Name("job")+"-0")
					if err == nil && state != "CompleteCommit" {
						err = fmt.Errorf("it is %s", state)
					}
					return err
				})
			}
			d.Start()
			feed()
			check()
			g.release()
			feed()
			check()
		})
	}
}
