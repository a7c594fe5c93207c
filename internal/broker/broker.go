// SPDX-License-Identifier: Apache-2.0

package broker

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/broker/group"
	"github.com/connectd/connectd/internal/broker/sasl"
	"github.com/connectd/connectd/internal/broker/store"
)

// nodeID is the id of the only broker of the cluster.
const nodeID = 1

// Options configure a Broker. Only Dir is required.
type Options struct {
	// Listen is the address to accept connections on; default 127.0.0.1:9092. Port 0 selects a
	// free port.
	Listen string
	// Advertise is the host:port returned in metadata (Kafka's advertised.listeners). When
	// empty, it is the address that the client has connected to.
	Advertise string
	// TLS is the configuration of the public listener; nil for none.
	TLS *tls.Config
	// Passwords are those of the users that can connect, by name; nil lets everybody in.
	Passwords map[string]string
	// Dir is the data directory; see store.Options.
	Dir string
	// Store holds further settings of the store. Its Dir, Now, Log and Unread are set by the
	// broker.
	Store store.Options
	// Log receives messages for operators; nil discards them.
	Log *slog.Logger
	// Warnings receives conditions that users should know about while the broker keeps running.
	// It may be nil.
	Warnings *connect.Warnings
	// Now is the clock for all timeouts, retention and expiry; time.Now when nil.
	Now func() time.Time
	// DiskSpace returns the free bytes and the size of the disk that contains dir; when nil,
	// the operating system is asked.
	DiskSpace func(dir string) (free, size int64, err error)
	// NoAutoCreate disables the automatic creation of topics that clients request metadata for.
	NoAutoCreate bool
	// Partitions is the partition count of topics created without one; default 1.
	Partitions int32
	// OffsetsRetention is how long the offsets of a group without members are kept; default 7
	// days.
	OffsetsRetention time.Duration
	// MaxConnections limits the client connections, without those to InternalAddr; default
	// 1,000. Beyond the limit, an idle connection is closed for a new one.
	MaxConnections int
	// IdleTimeout closes connections without requests; default 10 minutes.
	IdleTimeout time.Duration
	// MaxRequestBytes limits the size of a request; default 100 MiB.
	MaxRequestBytes int
	// Groups holds settings of the group coordinator. Its Now and Save are set by the broker.
	Groups group.Options
}

func (o Options) withDefaults() Options {
	if o.Listen == "" {
		o.Listen = "127.0.0.1:9092"
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.DiskSpace == nil {
		o.DiskSpace = diskSpace
	}
	if o.Partitions <= 0 {
		o.Partitions = 1
	}
	if o.OffsetsRetention == 0 {
		o.OffsetsRetention = 7 * 24 * time.Hour
	}
	if o.MaxConnections == 0 {
		o.MaxConnections = 1_000
	}
	if o.IdleTimeout == 0 {
		o.IdleTimeout = 10 * time.Minute
	}
	if o.MaxRequestBytes == 0 {
		o.MaxRequestBytes = 100 << 20
	}
	o.Store.Dir, o.Store.Now, o.Store.Log, o.Store.Warnings = o.Dir, o.Now, o.Log, o.Warnings
	o.Groups.Now = o.Now
	return o
}

// Broker is a running broker. Its methods may be called concurrently.
type Broker struct {
	o      Options
	store  *store.Store
	groups *group.Coordinator
	apis   []api
	memory *semaphore.Weighted // bytes of large requests being read or handled
	// ln is the public listener, internalLn that for the process's internal clients.
	ln, internalLn net.Listener
	clients        *clients
	started        time.Time
	// users can connect to ln, and internalUsers to internalLn; nil lets everybody in.
	users, internalUsers *sasl.Users
	internalPassword     string
	// lastRejected is when a client was last rejected, in nanoseconds since the epoch.
	lastRejected atomic.Int64
	nearlyFull   bool // used by runTimers only

	stop   context.CancelFunc
	tasks  sync.WaitGroup
	closed sync.Once
	err    error // result of Close

	// configMu makes read-modify-write changes of topic configurations atomic.
	configMu sync.Mutex
}

// Start opens the data directory and returns when connections are accepted. ctx only applies to
// starting. Errors are those of store.Open and of listening.
func Start(ctx context.Context, o Options) (*Broker, error) {
	o = o.withDefaults()
	b := &Broker{o: o, apis: apis(), started: o.Now(), memory: semaphore.NewWeighted(int64(4 * o.MaxRequestBytes)), clients: newClients(o.MaxConnections)}
	b.o.Store.Unread = b.reportUnread
	b.protect()
	st, err := store.Open(ctx, b.o.Store)
	if err != nil {
		return nil, fmt.Errorf("open broker data in %s: %w", o.Dir, err)
	}
	var lc net.ListenConfig
	ln, err := lc.Listen(ctx, "tcp", o.Listen)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("listen for broker clients on %s: %w", o.Listen, err), st.Close())
	}
	if o.TLS != nil {
		ln = tls.NewListener(ln, o.TLS)
	}
	internal, err := lc.Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, errors.Join(fmt.Errorf("listen for connectd's internal clients: %w", err), ln.Close(), st.Close())
	}
	b.store, b.ln, b.internalLn = st, ln, internal
	b.o.Groups.Save = b.saveMembers
	b.groups = group.New(b.o.Groups)
	b.restoreState()
	life, stop := context.WithCancel(context.WithoutCancel(ctx))
	b.stop = stop
	b.tasks.Go(func() { b.accept(life, ln, false) })
	b.tasks.Go(func() { b.accept(life, internal, true) })
	b.tasks.Go(func() { b.runTimers(life) })
	return b, nil
}

// Addr returns the address of the public listener as host:port.
func (b *Broker) Addr() string { return b.ln.Addr().String() }

// InternalAddr returns a loopback address for clients in the same process. Their connections
// are accepted even if the limit on connections is reached.
func (b *Broker) InternalAddr() string { return b.internalLn.Addr().String() }

// Failed is closed when the broker can no longer store anything; see Err.
func (b *Broker) Failed() <-chan struct{} { return b.store.Failed() }

// Err returns why the broker has failed, or nil.
func (b *Broker) Err() error { return b.store.Err() }

// Close closes all connections and releases the directory. Clients can continue with the next
// broker that is started on it. Close is idempotent and returns the first error.
func (b *Broker) Close() error {
	b.closed.Do(func() {
		b.stop()
		err := errors.Join(b.ln.Close(), b.internalLn.Close())
		b.clients.close()
		b.tasks.Wait()
		b.err = errors.Join(err, b.store.Close())
	})
	return b.err
}

// accept serves each client of a listener in a goroutine of its own until the listener is
// closed. internal says that it is the listener for internal clients.
func (b *Broker) accept(ctx context.Context, ln net.Listener, internal bool) {
	for {
		nc, err := ln.Accept()
		if ctx.Err() != nil {
			if err == nil {
				_ = nc.Close() // accepted while closing
			}
			return
		}
		if err != nil {
			b.warnRejected(warnAccept, ln, "The embedded broker cannot accept connections: "+err.Error()+". If the process has run out of file descriptors, raise its open-file limit.")
			backoff.Wait(ctx, 50*time.Millisecond)
			continue
		}
		c := &client{nc: nc, internal: internal, since: b.o.Now()}
		if !b.clients.add(c) {
			b.warnRejected(warnRefused, ln, "The embedded broker rejects connections: all "+strconv.Itoa(b.o.MaxConnections)+
				" client connections are in use. Check for clients that open connections without closing them.")
			_ = nc.Close() // the client sees a closed connection
			continue
		}
		b.tasks.Go(func() {
			defer b.clients.remove(c)
			defer nc.Close()
			if b.handshake(ctx, c) != nil {
				return
			}
			if err := newConn(b, c).serve(ctx); err != nil {
				b.o.Log.Debug("broker connection closed", "client", nc.RemoteAddr().String(), "err", err)
			}
		})
	}
}

// endpoint returns the address that a client is given for this broker.
func (b *Broker) endpoint(c *conn) (host string, port int32) {
	addr := b.o.Advertise
	if addr == "" || c.internal {
		addr = c.nc.LocalAddr().String()
	}
	host, p, err := net.SplitHostPort(addr)
	if err != nil {
		return addr, 0
	}
	n, err := strconv.ParseInt(p, 10, 32)
	if err != nil {
		return host, 0
	}
	return host, int32(n)
}
