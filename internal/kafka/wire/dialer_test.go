// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"errors"
	"net"
	"syscall"
	"testing"

	"github.com/IBM/sarama"

	"github.com/connectd/connectd/internal/testkit"
)

// TestConnectionsToFailedBrokersAreClosed uses a broker that accepts connections and never responds.
func TestConnectionsToFailedBrokersAreClosed(t *testing.T) {
	hung, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	defer func() { _ = hung.Close() }()
	cs := newConnections(net.Dialer{})
	dial := func() net.Conn {
		conn, err := cs.Dial("tcp", hung.Addr().String())
		testkit.Must(t, err)
		return conn
	}
	failed, other := sarama.NewBroker(hung.Addr().String()), sarama.NewBroker("127.0.0.1:1")
	bootstrap := dial()
	cs.Update([]*sarama.Broker{other}) // it has never been listed
	cs.Update([]*sarama.Broker{failed, other})
	cs.Update(nil)
	if _, err := bootstrap.Write([]byte("a")); err != nil {
		t.Fatalf("the connection to a listed broker was closed: %v", err)
	}
	cs.Update([]*sarama.Broker{other})
	for _, conn := range []net.Conn{bootstrap, dial()} { // the system still accepts connections for a process that hangs
		cs.Update([]*sarama.Broker{other})
		if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
			t.Errorf("reading from the failed broker: %v", err)
		}
		_ = conn.Close()
	}
	if len(cs.open) > 0 {
		t.Errorf("%d connections are still tracked", len(cs.open))
	}
}

// TestBrokersThatRefuseConnections has a broker that is down, until it starts again or leaves the cluster.
func TestBrokersThatRefuseConnections(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	defer func() { _ = l.Close() }()
	addr, down := l.Addr().String(), true
	cs := newConnections(net.Dialer{Control: func(string, string, syscall.RawConn) error {
		if down {
			return syscall.ECONNREFUSED
		}
		return nil
	}})
	broker, other := sarama.NewBroker(addr), sarama.NewBroker("127.0.0.1:1")
	dial := func() {
		t.Helper()
		if _, err := cs.Dial("tcp", addr); err == nil {
			t.Fatal("the broker accepts connections")
		}
	}
	want := func(when string, refuses bool) {
		t.Helper()
		got := cs.Redial(t.Context())
		if _, ok := got[addr]; ok != refuses || len(got) > 1 {
			t.Errorf("%s, these brokers refuse connections: %v", when, got)
		}
	}
	dial()
	want("before the cluster has listed it", false)
	cs.Update([]*sarama.Broker{broker, other})
	want("before anyone has needed it", false)
	dial()
	want("after a connection has failed", true)
	cs.Update([]*sarama.Broker{other})
	want("after the cluster has replaced it", false)
	cs.Update([]*sarama.Broker{broker, other})
	dial()
	want("after it is back and has failed again", true)
	down = false
	want("after it has started", false)
}
