// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"crypto/tls"
	"net"
	"sync"
	"time"

	"github.com/IBM/sarama"
)

// Broker is a connection that can be closed while a request is pending: sarama holds a lock
// from a request until its response, and its Close acquires the same lock.
type Broker struct {
	*sarama.Broker
	dial      func(network, addr string) (net.Conn, error)
	encrypt   *tls.Config // nil for an unencrypted connection
	handshake time.Duration

	mu    sync.Mutex
	raw   net.Conn
	ended bool

	conn net.Conn // raw or the TLS connection on it; set when sarama has opened the connection
}

// DialBroker starts connecting; the first request waits for the connection and returns its
// error.
func DialBroker(shared *sarama.Config, addr string) (*Broker, error) {
	conf := *shared
	l := &Broker{Broker: sarama.NewBroker(addr), handshake: conf.Net.WriteTimeout}
	if conf.Net.TLS.Enable {
		l.encrypt = conf.Net.TLS.Config
		conf.Net.TLS.Enable, conf.Net.TLS.Config = false, nil // Dial does it
	}
	if conf.Net.Proxy.Enable {
		l.dial = conf.Net.Proxy.Dialer.Dial
	} else {
		l.dial = (&net.Dialer{Timeout: conf.Net.DialTimeout, KeepAlive: conf.Net.KeepAlive}).Dial
	}
	conf.Net.Proxy.Enable, conf.Net.Proxy.Dialer = true, l
	if err := l.Open(&conf); err != nil {
		return nil, err
	}
	return l, nil
}

// Dial opens the connection for sarama and keeps a reference to it.
func (l *Broker) Dial(network, addr string) (net.Conn, error) {
	raw, err := l.dial(network, addr)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	if l.ended {
		l.mu.Unlock()
		_ = raw.Close()
		return nil, net.ErrClosed
	}
	l.raw = raw
	l.mu.Unlock()
	if l.conn, err = l.tlsClient(raw, addr); err != nil {
		_ = raw.Close()
		return nil, err
	}
	return l.conn, nil
}

// tlsClient performs the TLS handshake if TLS is enabled.
func (l *Broker) tlsClient(raw net.Conn, addr string) (net.Conn, error) {
	if l.encrypt == nil {
		return raw, nil
	}
	conf := l.encrypt.Clone()
	if conf.ServerName == "" {
		host, _, err := net.SplitHostPort(addr)
		if err != nil {
			return nil, err
		}
		conf.ServerName = host
	}
	if err := raw.SetDeadline(time.Now().Add(l.handshake)); err != nil {
		return nil, err
	}
	secure := tls.Client(raw, conf)
	if err := secure.Handshake(); err != nil {
		return nil, err
	}
	return secure, raw.SetDeadline(time.Time{})
}

// Shutdown closes the connection, which fails pending requests, and returns when nothing reads
// from it any more. It is idempotent.
func (l *Broker) Shutdown() {
	l.mu.Lock()
	l.ended = true
	if l.raw != nil {
		_ = l.raw.Close()
	}
	l.mu.Unlock()
	_ = l.Close() // the only error is that the connection is closed already
}
