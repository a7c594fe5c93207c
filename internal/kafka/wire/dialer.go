// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"
)

// Dialer dials for a cluster, and closes the connections to brokers that have left it. If a broker hangs, or the
// network drops its packets, its connections stay open. The others replace it within seconds, but requests to it would
// only fail after request.timeout.ms.
type Dialer struct {
	dialer net.Dialer

	mu     sync.Mutex
	open   map[*connection]struct{}
	known  map[string]bool  // all brokers that metadata responses have listed so far
	listed []string         // those of the last response
	failed map[string]error // why the last attempt to connect has failed, by address
}

// redialTimeout limits how long a failed broker can delay the probes of a cluster.
const redialTimeout = time.Second

type connection struct {
	net.Conn
	addr string
	all  *Dialer
}

// Close closes the connection.
func (c *connection) Close() error {
	c.all.mu.Lock()
	delete(c.all.open, c)
	c.all.mu.Unlock()
	return c.Conn.Close()
}

// Dial connects to a broker. It is a proxy.Dialer.
func (cs *Dialer) Dial(network, addr string) (net.Conn, error) {
	raw, err := cs.dialer.Dial(network, addr)
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if err != nil {
		cs.failed[addr] = err
		return nil, err
	}
	delete(cs.failed, addr)
	c := &connection{Conn: raw, addr: addr, all: cs}
	cs.open[c] = struct{}{}
	return c, nil
}

// Redial tries again to connect to the brokers that have refused connections. It returns those that still do although the
// cluster lists them, so that it has not replaced them yet.
func (cs *Dialer) Redial(ctx context.Context) map[string]error {
	if cs == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, redialTimeout)
	defer cancel()
	cs.mu.Lock()
	defer cs.mu.Unlock()
	refusing := map[string]error{}
	var wg sync.WaitGroup
	for addr, err := range cs.failed {
		if !slices.Contains(cs.listed, addr) {
			delete(cs.failed, addr) // it is only known from bootstrap.servers, or has been replaced
			continue
		}
		refusing[addr] = err
		wg.Go(func() {
			conn, err := cs.dialer.DialContext(ctx, "tcp", addr)
			if err != nil {
				return
			}
			_ = conn.Close()
			cs.mu.Lock()
			defer cs.mu.Unlock()
			delete(cs.failed, addr)
		})
	}
	cs.mu.Unlock()
	wg.Wait()
	cs.mu.Lock()
	for addr := range refusing {
		if cs.failed[addr] == nil {
			delete(refusing, addr)
		}
	}
	return refusing
}

func newConnections(d net.Dialer) *Dialer {
	return &Dialer{dialer: d, open: map[*connection]struct{}{}, known: map[string]bool{}, failed: map[string]error{}}
}

// Track makes all clients with this configuration connect through the result.
func Track(conf *sarama.Config) *Dialer {
	cs := newConnections(net.Dialer{Timeout: conf.Net.DialTimeout, KeepAlive: conf.Net.KeepAlive})
	conf.Net.Proxy.Enable, conf.Net.Proxy.Dialer = true, cs
	return cs
}

// Update closes the connections to brokers that were part of the cluster and no longer are. Their pending requests fail and
// are sent to other brokers. Addresses that only bootstrap.servers has, such as that of a load balancer, are left alone.
func (cs *Dialer) Update(brokers []*sarama.Broker) {
	if cs == nil || len(brokers) == 0 { // a broker that is starting lists none
		return
	}
	var listed []string
	for _, b := range brokers {
		listed = append(listed, b.Addr())
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.listed = listed
	for c := range cs.open {
		if cs.known[c.addr] && !slices.Contains(listed, c.addr) {
			_ = c.Conn.Close() // its user closes it again
		}
	}
	for _, addr := range listed {
		cs.known[addr] = true
	}
}
