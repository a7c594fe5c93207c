// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Proxy is a TCP proxy in front of a single broker. It replaces the addresses in the broker's
// responses by its own, so that clients that bootstrap from it never connect to the broker
// directly. Tests use it to delay certain requests, and for faults of the network.
type Proxy struct {
	// Addr is the bootstrap address for clients.
	Addr string

	t        testing.TB
	upstream string
	before   func(key kmsg.Key)
	listener net.Listener
	wg       sync.WaitGroup

	mu     sync.Mutex
	closed bool
	conns  []net.Conn
	hidden []kmsg.Key
	edits  map[kmsg.Key]func(kmsg.Response)
	fault  Fault
	// healed is closed when the fault ends.
	healed chan struct{}
}

// Fault is what is wrong with the network between a client and the broker.
type Fault int

// The faults. Requests and responses that are held arrive when the fault ends, even if the client has given up long ago.
const (
	NoFault Fault = iota
	// Cut closes all connections and refuses new ones.
	Cut
	// HoldRequests delivers nothing to the broker, and HoldResponses nothing to the client.
	HoldRequests
	HoldResponses
	// HoldAll delivers nothing.
	HoldAll
	// Slow delays everything by a random time of up to 100 ms.
	Slow
	faults
)

// RandomFault returns any but NoFault.
func RandomFault(r *rand.Rand) Fault { return 1 + Fault(r.IntN(int(faults-1))) }

func (f Fault) String() string {
	return [...]string{"no fault", "cut", "hold requests", "hold responses", "hold all", "slow"}[f]
}

// SetFault replaces the fault.
func (p *Proxy) SetFault(f Fault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fault = f
	close(p.healed)
	p.healed = make(chan struct{})
	if f != Cut {
		return
	}
	for _, c := range p.conns {
		c.Close()
	}
	p.conns = nil
}

// Hide makes the broker one that lacks these requests: they are missing in ApiVersions responses, and a client that sends one
// fails the test. It must be called before the first connection.
func (p *Proxy) Hide(keys ...kmsg.Key) { p.hidden = keys }

// Rewrite lets edit change the responses to requests of one kind from now on, for example to set an error code. nil
// ends that.
func (p *Proxy) Rewrite(key kmsg.Key, edit func(kmsg.Response)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.edits[key] = edit
}

// suffer delays a frame as long as the fault wants it, which is a response or a request.
func (p *Proxy) suffer(response bool) {
	for {
		p.mu.Lock()
		f, healed, closed := p.fault, p.healed, p.closed
		p.mu.Unlock()
		switch {
		case closed:
			return
		case f == Slow:
			select {
			case <-healed:
			case <-time.After(rand.N(100 * time.Millisecond)):
			}
			return
		case f == HoldAll, f == HoldRequests && !response, f == HoldResponses && response:
			<-healed
		default:
			return
		}
	}
}

// StartProxy starts a proxy, which is stopped at the end of the test. before is called with the API
// key of each request before it is forwarded, from one goroutine per connection; it can be nil. It may block to
// delay the request, but must return when the test ends.
func StartProxy(t testing.TB, broker string, before func(key kmsg.Key)) *Proxy {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &Proxy{Addr: l.Addr().String(), t: t, upstream: broker, before: before, listener: l, edits: map[kmsg.Key]func(kmsg.Response){}, healed: make(chan struct{})}
	p.wg.Add(1)
	go p.accept()
	t.Cleanup(p.close)
	return p
}

func (p *Proxy) close() {
	p.mu.Lock()
	p.closed = true
	close(p.healed)
	for _, c := range p.conns {
		c.Close()
	}
	p.mu.Unlock()
	p.listener.Close()
	p.wg.Wait()
}

// keep registers a connection. It returns false if the proxy has been closed, and then closes the
// connection.
func (p *Proxy) keep(c net.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || p.fault == Cut {
		c.Close()
		return false
	}
	p.conns = append(p.conns, c)
	return true
}

func (p *Proxy) accept() {
	defer p.wg.Done()
	for {
		client, err := p.listener.Accept()
		if err != nil {
			return
		}
		server, err := net.Dial("tcp", p.upstream)
		if err != nil { // the broker is unavailable, which the client will notice
			client.Close()
			continue
		}
		if !p.keep(client) || !p.keep(server) {
			client.Close()
			server.Close()
			continue // at the end of the test, the listener is closed
		}
		p.wg.Add(2)
		asked := &requests{kinds: map[int32]kind{}}
		go p.pass(client, server, func(frame []byte) ([]byte, error) {
			p.suffer(false)
			return frame, p.request(frame, asked)
		})
		go p.pass(server, client, func(frame []byte) ([]byte, error) {
			p.suffer(true)
			return p.response(frame, asked)
		})
	}
}

// pass forwards frames until one side closes the connection, and then closes both.
func (p *Proxy) pass(from, to net.Conn, edit func([]byte) ([]byte, error)) {
	defer p.wg.Done()
	defer from.Close()
	defer to.Close()
	for {
		var size [4]byte
		if _, err := io.ReadFull(from, size[:]); err != nil {
			return
		}
		frame := make([]byte, binary.BigEndian.Uint32(size[:]))
		if _, err := io.ReadFull(from, frame); err != nil {
			return
		}
		frame, err := edit(frame)
		if err != nil {
			p.t.Errorf("proxy cannot forward frame: %v", err)
			return
		}
		out := append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...)
		if _, err := to.Write(out); err != nil {
			return
		}
	}
}

// kind determines the format of the response to a request.
type kind struct{ key, version int16 }

// requests are the pending requests of one connection.
type requests struct {
	mu    sync.Mutex
	kinds map[int32]kind // by correlation id
}

func (p *Proxy) request(frame []byte, asked *requests) error {
	if len(frame) < 8 {
		return errors.New("request without a header")
	}
	k := kind{int16(binary.BigEndian.Uint16(frame)), int16(binary.BigEndian.Uint16(frame[2:]))}
	asked.mu.Lock()
	asked.kinds[int32(binary.BigEndian.Uint32(frame[4:]))] = k
	asked.mu.Unlock()
	if slices.Contains(p.hidden, kmsg.Key(k.key)) {
		return fmt.Errorf("the broker has no %s requests", kmsg.NameForKey(k.key))
	}
	if p.before != nil {
		p.before(kmsg.Key(k.key))
	}
	return nil
}

func (p *Proxy) response(frame []byte, asked *requests) ([]byte, error) {
	if len(frame) < 6 {
		return nil, errors.New("response without a header or a body")
	}
	id := int32(binary.BigEndian.Uint32(frame))
	asked.mu.Lock()
	k := asked.kinds[id]
	delete(asked.kinds, id)
	asked.mu.Unlock()
	p.mu.Lock()
	rewrite := p.edits[kmsg.Key(k.key)]
	p.mu.Unlock()
	switch key := kmsg.Key(k.key); {
	case key == kmsg.ApiVersions && binary.BigEndian.Uint16(frame[4:]) != 0:
		return frame, nil // an error, which says only which version to use
	case rewrite != nil, key == kmsg.Metadata, key == kmsg.FindCoordinator, key == kmsg.DescribeCluster, key == kmsg.ApiVersions && len(p.hidden) > 0:
		return p.edit(frame, k, rewrite)
	default:
		return frame, nil
	}
}

// edit replaces the addresses of brokers in a response by that of the proxy, and removes hidden requests.
func (p *Proxy) edit(frame []byte, k kind, rewrite func(kmsg.Response)) ([]byte, error) {
	resp := kmsg.ResponseForKey(k.key)
	resp.SetVersion(k.version)
	header := 4
	if resp.IsFlexible() && resp.Key() != int16(kmsg.ApiVersions) {
		header++ // no tags
	}
	if err := resp.ReadFrom(frame[header:]); err != nil {
		return nil, fmt.Errorf("parse response to %s: %w", kmsg.NameForKey(k.key), err)
	}
	host, port, err := p.address()
	if err != nil {
		return nil, err
	}
	switch r := resp.(type) {
	case *kmsg.ApiVersionsResponse:
		r.ApiKeys = slices.DeleteFunc(r.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return slices.Contains(p.hidden, kmsg.Key(k.ApiKey)) })
	case *kmsg.MetadataResponse:
		for i := range r.Brokers {
			r.Brokers[i].Host, r.Brokers[i].Port = host, port
		}
	case *kmsg.FindCoordinatorResponse:
		r.Host, r.Port = host, port
		for i := range r.Coordinators {
			r.Coordinators[i].Host, r.Coordinators[i].Port = host, port
		}
	case *kmsg.DescribeClusterResponse:
		for i := range r.Brokers {
			r.Brokers[i].Host, r.Brokers[i].Port = host, port
		}
	}
	if rewrite != nil {
		rewrite(resp)
	}
	return resp.AppendTo(frame[:header:header]), nil
}

func (p *Proxy) address() (host string, port int32, err error) {
	host, text, err := net.SplitHostPort(p.Addr)
	if err != nil {
		return "", 0, err
	}
	n, err := strconv.ParseInt(text, 10, 32)
	return host, int32(n), err
}
