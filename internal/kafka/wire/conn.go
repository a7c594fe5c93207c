// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/connectd/connectd/connect"
)

// Conn is a connection for Produce and Fetch requests. Sarama opens it and authenticates;
// afterwards sarama neither reads nor writes unless asked to, so that Conn can write
// requests and read responses itself. Any number of goroutines may send requests. They are
// pipelined: a request does not wait for the responses to earlier ones, which arrive in the
// same order.
type Conn struct {
	*Broker
	conf  *sarama.Config
	slots chan struct{} // one for each request without a response

	writing     sync.Mutex
	opened      bool
	writeErr    error // after a write error nothing can be written any more
	correlation int32
	tail        <-chan struct{} // closed when the response to the last request has been processed
	lastReauth  time.Time       // when sarama last sent a request, which renews the session

	// The following fields belong to the goroutine whose turn it is to read.
	in      *bufio.Reader
	readErr error
	body    []byte

	throttledUntil atomic.Pointer[time.Time] // end of the broker's throttling; nil if it has not throttled yet
	closed         chan struct{}
	once           sync.Once
}

// reauthInterval is the interval at which sarama sends a request on an authenticated
// connection, which renews a session that is about to expire. If a session expires earlier, the
// broker closes the connection, and the request is retried on another.
const reauthInterval = 30 * time.Second

// Dial starts connecting; the first request waits for the connection and returns its error.
func Dial(conf *sarama.Config, addr string) (*Conn, error) {
	l, err := DialBroker(conf, addr)
	if err != nil {
		return nil, err
	}
	none := make(chan struct{})
	close(none)
	return &Conn{Broker: l, conf: conf, slots: make(chan struct{}, conf.Net.MaxOpenRequests), tail: none, closed: make(chan struct{})}, nil
}

// Shutdown closes the connection; see Broker.Shutdown.
func (l *Conn) Shutdown() {
	l.once.Do(func() { close(l.closed) })
	l.Broker.Shutdown()
}

// pendingResponse identifies the response to a request among those in flight.
type pendingResponse struct {
	correlation int32
	before      <-chan struct{} // closed when the previous response has been read
	done        chan struct{}
}

// write sends a request after setting its correlation id. If it returns no error, read must be
// called.
func (l *Conn) write(req []byte) (pendingResponse, error) {
	select {
	case l.slots <- struct{}{}:
	case <-l.closed:
		return pendingResponse{}, net.ErrClosed
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	err := l.prepare()
	if err == nil {
		err = l.writeRequest(req)
	}
	if err != nil {
		<-l.slots
		return pendingResponse{}, err
	}
	t := pendingResponse{correlation: l.correlation, before: l.tail, done: make(chan struct{})}
	l.tail = t.done
	l.correlation++
	return t, nil
}

// prepare waits until a request can be written.
func (l *Conn) prepare() error {
	if l.writeErr != nil {
		return l.writeErr
	}
	if !l.opened {
		if ok, err := l.Connected(); err != nil || !ok {
			return cmp.Or(err, sarama.ErrNotConnected)
		}
		l.opened, l.in, l.lastReauth = true, bufio.NewReaderSize(l.conn, 1024), time.Now()
	}
	if l.conf.Net.SASL.Enable && time.Since(l.lastReauth) > reauthInterval {
		<-l.tail // no response is pending, and writing is locked
		if _, err := l.ApiVersions(&sarama.ApiVersionsRequest{}); err != nil {
			l.writeErr = err
			return err
		}
		l.lastReauth = time.Now()
	}
	return l.awaitThrottle()
}

// awaitThrottle waits until the broker's throttle time is over, at most for the request
// timeout.
func (l *Conn) awaitThrottle() error {
	until := l.throttledUntil.Load()
	if until == nil || !time.Now().Before(*until) {
		return nil
	}
	t := time.NewTimer(min(time.Until(*until), l.conf.Net.WriteTimeout))
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-l.closed:
		return net.ErrClosed
	}
}

func (l *Conn) writeRequest(req []byte) error {
	binary.BigEndian.PutUint32(req[correlationAt:], uint32(l.correlation))
	err := l.conn.SetWriteDeadline(time.Now().Add(l.conf.Net.WriteTimeout))
	if err == nil {
		_, err = l.conn.Write(req)
	}
	l.writeErr = err // the request may have been written partially
	return err
}

// read waits for the response to a request and passes its body to take, which returns the
// throttle time requested by the broker. A body longer than limit is malformed.
func (l *Conn) read(t pendingResponse, limit int, take func(body []byte) (time.Duration, error)) error {
	defer func() { <-l.slots }()
	defer close(t.done)
	<-t.before
	if l.readErr != nil {
		return l.readErr
	}
	body, err := l.receive(t.correlation, limit)
	var throttle time.Duration
	if err == nil {
		err = connect.Guard(func() (err error) { // callers may be on goroutines of their own
			throttle, err = take(body)
			return err
		})
	}
	if throttle > 0 {
		until := time.Now().Add(throttle)
		l.throttledUntil.Store(&until)
	}
	l.readErr = err
	return err
}

func (l *Conn) receive(correlation int32, limit int) ([]byte, error) {
	if err := l.conn.SetReadDeadline(time.Now().Add(l.conf.Net.ReadTimeout)); err != nil {
		return nil, err
	}
	var head [8]byte
	if _, err := io.ReadFull(l.in, head[:]); err != nil {
		return nil, err
	}
	size := int64(int32(binary.BigEndian.Uint32(head[:]))) - 4
	if size < 0 || size > int64(limit) {
		return nil, fmt.Errorf("%w: %d bytes, expected at most %d", ErrMalformedResponse, size, limit)
	}
	if got := int32(binary.BigEndian.Uint32(head[4:])); got != correlation {
		return nil, fmt.Errorf("%w: correlation id %d, expected %d", ErrMalformedResponse, got, correlation)
	}
	if int64(cap(l.body)) < size {
		l.body = make([]byte, size)
	}
	_, err := io.ReadFull(l.in, l.body[:size])
	return l.body[:size], err
}
