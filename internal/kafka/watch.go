// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/kafka/wire"
)

// A watched cluster is probed every probeInterval. It is considered unreachable if it has not
// responded for unreachableAfter; slower responses count as failures.
const (
	probeInterval    = 2 * time.Second
	unreachableAfter = 5 * time.Second
)

// watch monitors whether a cluster responds. It probes on a separate connection, since requests
// on others may wait for a broker that hangs, and only while somebody is interested.
type watch struct {
	mu           sync.Mutex
	listeners    map[int]func(broker string, err error)
	next         int
	unreachable  error            // nil while the cluster responds
	refusing     map[string]error // brokers that refuse connections while others respond, by address
	lastResponse time.Time
	stop         context.CancelFunc // nil while nobody watches
	done         chan struct{}
}

// Watch calls notify with an error when no broker has responded for some seconds, and with nil
// when one responds again; broker is empty then. It also calls it with the address of each broker
// that refuses connections while others respond, and with nil when that broker accepts them again
// or has left the cluster. The first call has an error. Calls are sequential, usually from another
// goroutine, and must return immediately. stop ends them.
func (c *Cluster) Watch(notify func(broker string, err error)) (stop func()) {
	w := &c.watch
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.listeners == nil {
		w.listeners = map[int]func(string, error){}
	}
	id := w.next
	w.next++
	w.listeners[id] = notify
	if w.unreachable != nil {
		notify("", w.unreachable)
	}
	for addr, err := range w.refusing {
		notify(addr, err)
	}
	c.startProbing()
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.listeners, id)
	}
}

// startProbing starts probing. The caller holds the watch's lock.
func (c *Cluster) startProbing() {
	w := &c.watch
	if w.stop != nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	w.stop, w.done, w.lastResponse = cancel, make(chan struct{}), time.Now()
	go c.probe(ctx, w.done)
}

// WarnUnreachable is the kind of the warnings added by Warn.
const WarnUnreachable = "cluster_unreachable"

// Warn keeps a warning in w while the cluster does not respond, until stop is called.
func (c *Cluster) Warn(w *connect.Warnings) (stop func()) {
	brokers := strings.Join(c.settings.Brokers, ",")
	return c.Watch(func(broker string, err error) {
		if broker != "" {
			return // the task has warnings about what it cannot read or commit
		}
		if err == nil {
			w.Clear(WarnUnreachable, brokers)
			return
		}
		w.Set(WarnUnreachable, brokers, "Nothing is read or written until the cluster responds: "+err.Error())
	})
}

// Unreachable returns nil if the cluster responds, and otherwise since when and why it does
// not. It does not block; the first call starts probing unless Watch has been called before.
func (c *Cluster) Unreachable() error {
	c.watch.mu.Lock()
	defer c.watch.mu.Unlock()
	c.startProbing()
	return c.watch.unreachable
}

// end stops probing and returns when it has ended.
func (w *watch) end() {
	w.mu.Lock()
	stop, done := w.stop, w.done
	w.mu.Unlock()
	if stop != nil {
		stop()
		<-done
	}
}

// report processes the result of a probe.
func (w *watch) report(err error, brokers []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now, before := time.Now(), w.unreachable
	if err == nil {
		w.lastResponse, w.unreachable = now, nil
	} else if w.unreachable == nil && now.Sub(w.lastResponse) >= unreachableAfter {
		w.unreachable = fmt.Errorf("cluster %s has not responded since %s: %w", strings.Join(brokers, ","), w.lastResponse.UTC().Format(time.RFC3339), err)
	}
	if (before == nil) == (w.unreachable == nil) {
		return
	}
	w.notify("", w.unreachable)
}

// notify notifies all listeners. The caller holds the lock.
func (w *watch) notify(broker string, err error) {
	for _, notify := range w.listeners {
		notify(broker, err)
	}
}

// reportBrokers processes which brokers refuse connections while others respond.
func (w *watch) reportBrokers(refusing map[string]error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for addr := range w.refusing {
		if refusing[addr] == nil {
			w.notify(addr, nil)
		}
	}
	for addr, err := range refusing {
		if w.refusing[addr] == nil {
			w.notify(addr, err)
		}
	}
	w.refusing = refusing
}

// probe probes until ctx ends: first the broker that responded last, and after a failure each
// of the others.
func (c *Cluster) probe(ctx context.Context, done chan struct{}) {
	defer close(done)
	var conn *wire.Broker
	for ctx.Err() == nil {
		var err error
		for _, addr := range c.brokers() {
			if conn == nil {
				conn, err = wire.DialBroker(c.conf, addr)
			}
			if err == nil {
				err = c.ping(ctx, conn)
			}
			if err == nil || ctx.Err() != nil {
				break
			}
			if conn != nil {
				conn.Shutdown()
				conn = nil
			}
		}
		if ctx.Err() == nil {
			c.watch.report(err, c.settings.Brokers)
		}
		if err == nil {
			c.watch.reportBrokers(c.connections.Redial(ctx))
		}
		backoff.Wait(ctx, probeInterval)
	}
	if conn != nil {
		conn.Shutdown()
	}
}

// Brokers returns the addresses of bootstrap.servers.
func (c *Cluster) Brokers() []string { return c.settings.Brokers }

// Size returns the number of brokers of the cluster.
func (c *Cluster) Size() int { return len(c.client.Brokers()) }

// brokers returns the addresses of all known brokers.
func (c *Cluster) brokers() []string {
	known := slices.Clone(c.settings.Brokers)
	for _, b := range c.client.Brokers() {
		if !slices.Contains(known, b.Addr()) {
			known = append(known, b.Addr())
		}
	}
	return known
}

// ping asks a broker for the others, and closes the connections to those that have failed.
func (c *Cluster) ping(ctx context.Context, conn *wire.Broker) error {
	ctx, cancel := context.WithTimeout(ctx, unreachableAfter)
	defer cancel()
	defer context.AfterFunc(ctx, conn.Shutdown)()
	resp, err := conn.GetMetadata(&sarama.MetadataRequest{Version: 7, Topics: []string{}})
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("no response within %v", unreachableAfter)
	}
	if err == nil {
		c.connections.Update(resp.Brokers)
	}
	return err
}
