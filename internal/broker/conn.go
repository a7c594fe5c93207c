// SPDX-License-Identifier: Apache-2.0

package broker

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime/debug"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/connectd/connectd/internal/broker/sasl"
)

const (
	// maxPlainRequest limits requests other than Produce, whose decoded form can be many times
	// larger than the request.
	maxPlainRequest = 8 << 20
	// smallRequest is the size up to which a request does not count towards the memory budget.
	smallRequest = 64 << 10
	// readChunk is how much of a request is read before more memory is allocated: a batch of
	// the usual maximum size, with the rest of its request.
	readChunk = 1<<20 + 16<<10
	// maxPooled is the size of the largest buffer that is reused.
	maxPooled = 8 << 20
	// transferTimeout limits how long it takes to read the rest of a request, and to write a
	// response.
	transferTimeout = time.Minute
)

// errMalformed says that the client does not speak the protocol; its connection is closed.
var errMalformed = errors.New("malformed request")

// errDisconnected says that the client closed its connection, or was idle for too long, between
// two requests.
var errDisconnected = errors.New("client disconnected")

// Buffers of small requests and responses have a pool of their own: a connection that waits for
// records keeps its buffers meanwhile, and must not keep those of large batches.
var (
	smallBuffers = sync.Pool{New: func() any { b := make([]byte, 0, 16<<10); return &b }}
	largeBuffers = sync.Pool{New: func() any { return new([]byte) }}
)

// takeBuffer returns an empty buffer for about size bytes; 0 if little is needed.
func takeBuffer(size int) *[]byte {
	if size > smallRequest {
		return largeBuffers.Get().(*[]byte)
	}
	return smallBuffers.Get().(*[]byte)
}

func putBuffer(b *[]byte) {
	*b = (*b)[:0]
	switch n := cap(*b); {
	case n <= smallRequest:
		smallBuffers.Put(b)
	case n <= maxPooled:
		largeBuffers.Put(b)
	}
}

// conn is a client connection. It is used by one goroutine.
type conn struct {
	*client
	b    *Broker
	r    *bufio.Reader
	host string
	// clientID is the client.id of the current request.
	clientID string
	// produced is reused by the next request.
	produced produceState
	// unauthenticated says that the client has to authenticate; exchange is how it does.
	unauthenticated bool
	exchange        sasl.Exchange
}

func newConn(b *Broker, cl *client) *conn {
	host, _, err := net.SplitHostPort(cl.nc.RemoteAddr().String())
	if err != nil {
		host = cl.nc.RemoteAddr().String()
	}
	return &conn{client: cl, b: b, r: bufio.NewReaderSize(cl.nc, 4<<10), host: host, unauthenticated: b.usersOf(cl) != nil}
}

// call is a request in progress: its header and body, and the response being written.
type call struct {
	api      *api
	version  int16
	corr     int32
	flexible bool
	body     []byte
	// out begins with space for the size, and the response header.
	out []byte
}

// serve handles requests until the client disconnects, sends a malformed request, or ctx ends.
func (c *conn) serve(ctx context.Context) (err error) {
	defer func() { // closing the connection is the only answer that all requests of the protocol have
		if x := recover(); x != nil {
			c.b.o.Log.Error("request failed with a panic", "panic", x, "stack", string(debug.Stack()))
			err = fmt.Errorf("%w: %v", errPanic, x)
		}
	}()
	for {
		err := c.next(ctx)
		if errors.Is(err, errDisconnected) || ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// next reads and handles one request.
func (c *conn) next(ctx context.Context) error {
	size, key, err := c.readSize()
	if err != nil {
		return err
	}
	release, err := c.reserve(ctx, size)
	if err != nil {
		return err
	}
	defer release()
	in := takeBuffer(size)
	defer putBuffer(in)
	if err := c.readBody(in, size); err != nil {
		return fmt.Errorf("read request %d of %d bytes: %w", key, size, err)
	}
	c.lastActive.Store(busy)
	defer func() { c.lastActive.Store(c.b.o.Now().UnixNano()) }()
	q, err := c.parse(*in)
	if err != nil {
		return err
	}
	out := takeBuffer(0)
	defer putBuffer(out)
	q.out = beginResponse(*out, q)
	if q.api.raw != nil {
		err = q.api.raw(c, ctx, &q)
	} else {
		err = c.dispatch(ctx, &q)
	}
	*out = q.out
	if err != nil {
		return fmt.Errorf("%s version %d: %w", q.api.name, q.version, err)
	}
	return nil
}

// readSize waits for a request and returns its size and API key, neither of which has been
// validated beyond the size limit.
func (c *conn) readSize() (size int, key int16, err error) {
	idle := c.b.o.IdleTimeout
	if c.lastActive.Load() == 0 || c.unauthenticated {
		idle = min(idle, firstRequestTimeout)
	}
	if err := c.nc.SetReadDeadline(time.Now().Add(idle)); err != nil {
		return 0, 0, err
	}
	head, err := c.r.Peek(6)
	if err != nil {
		if len(head) == 0 {
			return 0, 0, errDisconnected
		}
		return 0, 0, fmt.Errorf("read request size: %w", err)
	}
	c.lastActive.Store(c.b.o.Now().UnixNano())
	n := int32(binary.BigEndian.Uint32(head))
	key = int16(binary.BigEndian.Uint16(head[4:]))
	limit := c.b.o.MaxRequestBytes
	if key != 0 {
		limit = min(limit, maxPlainRequest)
	}
	if c.unauthenticated {
		limit = maxUnauthenticated
	}
	if n < 8 || int(n) > limit {
		return 0, 0, fmt.Errorf("request %d of %d bytes exceeds the limit of %d: %w", key, n, limit, errMalformed)
	}
	_, err = c.r.Discard(4)
	return int(n), key, err
}

// reserve acquires a large request's share of the memory budget.
func (c *conn) reserve(ctx context.Context, size int) (release func(), err error) {
	if size <= smallRequest {
		return func() {}, nil
	}
	if err := c.b.memory.Acquire(ctx, int64(size)); err != nil {
		return nil, err
	}
	return func() { c.b.memory.Release(int64(size)) }, nil
}

// readBody reads size bytes into buf. Memory is allocated as data arrives, not based on the
// declared size.
func (c *conn) readBody(buf *[]byte, size int) error {
	if err := c.nc.SetReadDeadline(time.Now().Add(transferTimeout)); err != nil {
		return err
	}
	p := (*buf)[:0]
	for len(p) < size {
		have := len(p)
		want := size
		if cap(p) < size {
			want = min(size, max(2*have, readChunk))
		}
		if cap(p) < want {
			p = append(make([]byte, 0, want), p...)
		}
		p = p[:want]
		if _, err := io.ReadFull(c.r, p[have:]); err != nil {
			return err
		}
	}
	*buf = p
	return nil
}

// parse reads the request header in p.
func (c *conn) parse(p []byte) (call, error) {
	d := decoder{p: p}
	key := d.int16()
	q := call{version: d.int16(), corr: d.int32()}
	if id := d.nullableString(false); string(id) != c.clientID {
		c.clientID = string(id)
	}
	if d.bad {
		return q, fmt.Errorf("request header: %w", errMalformed)
	}
	if c.unauthenticated && !mayCall(key) {
		return q, errUnauthenticated
	}
	q.api = c.b.find(key, q.version)
	if q.api == nil && key == apiVersionsKey {
		// A client with a newer version gets the supported versions in the format of version 0.
		q.api, q.version = c.b.find(key, 0), unknownVersion
		return q, nil
	}
	if q.api == nil {
		return q, fmt.Errorf("request key %d version %d is not supported: %w", key, q.version, errMalformed)
	}
	q.flexible = q.version >= q.api.flexible
	if q.flexible {
		d.tags()
	}
	if d.bad {
		return q, fmt.Errorf("request header tags: %w", errMalformed)
	}
	q.body = d.p
	return q, nil
}

// beginResponse starts a response with space for its size, and the response header.
func beginResponse(out []byte, q call) []byte {
	out = append(out[:0], 0, 0, 0, 0)
	out = binary.BigEndian.AppendUint32(out, uint32(q.corr))
	if q.flexible && q.api.key != apiVersionsKey {
		out = append(out, 0)
	}
	return out
}

// dispatch decodes the request and runs its handler.
func (c *conn) dispatch(ctx context.Context, q *call) error {
	if q.version == unknownVersion {
		q.out = c.unsupportedVersion().AppendTo(q.out)
		return c.send(q)
	}
	r := kmsg.RequestForKey(q.api.key)
	r.SetVersion(q.version)
	if err := q.decode(r); err != nil {
		return err
	}
	res, err := q.api.handle(ctx, c, r)
	if err != nil {
		return err
	}
	q.out = res.AppendTo(q.out)
	return c.send(q)
}

// decode decodes the body into r, in time and memory proportional to its size.
func (q *call) decode(r kmsg.Request) error {
	if q.flexible {
		d := decoder{p: q.body}
		if q.api.layout.walk(&d, q.version); d.bad {
			return fmt.Errorf("decode: truncated request: %w", errMalformed)
		}
	}
	if err := r.ReadFrom(q.body); err != nil {
		return fmt.Errorf("decode: %w: %w", errMalformed, err)
	}
	return nil
}

// send writes a complete response.
func (c *conn) send(q *call) error {
	binary.BigEndian.PutUint32(q.out, uint32(len(q.out)-4))
	if err := c.nc.SetWriteDeadline(time.Now().Add(transferTimeout)); err != nil {
		return err
	}
	_, err := c.nc.Write(q.out)
	return err
}

// sendParts writes a complete response that consists of several buffers, of which q.out is the
// first.
func (c *conn) sendParts(q *call, parts net.Buffers, size int) error {
	binary.BigEndian.PutUint32(q.out, uint32(size-4))
	if err := c.nc.SetWriteDeadline(time.Now().Add(transferTimeout)); err != nil {
		return err
	}
	_, err := parts.WriteTo(c.nc)
	return err
}

// errPanic ends a connection whose request has caused a panic.
var errPanic = errors.New("panic")
