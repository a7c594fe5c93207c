// SPDX-License-Identifier: Apache-2.0

package stream

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/postgres"
)

const (
	// chunkTarget is the size at which a chunk is put into the queue even if more data is
	// available.
	chunkTarget = 256 << 10
	// reportInterval is the longest delay before a new position is reported to the server.
	reportInterval = time.Second
	// socketBuffer is about the most that the operating system holds of a connection that the server has closed.
	socketBuffer = 8 << 20
)

// Reader reads the replication connection. The goroutine of Run owns the connection: it reads,
// answers keepalives and reports positions, even while the queue is full. Acknowledge may be called
// from any goroutine.
type Reader struct {
	Settings *settings.Settings
	Log      *slog.Logger
	Warnings *connect.Warnings
	Queue    *Queue
	// Progress receives the progress of the server and of the stream.
	Progress *Progress
	// Check is called on each new connection before streaming starts. It verifies that the server
	// and the slot match the stored offset.
	Check func(ctx context.Context, conn *pgconn.PgConn) error
	// CheckStarted, if set, is called after START_REPLICATION, when no other connection can advance
	// the slot any more. It verifies that the slot has not moved past from in the meantime.
	CheckStarted func(ctx context.Context, conn *pgconn.PgConn, from lsn) error

	// Identity is that of the task. Before it has used the slot, it ends the session of a previous run that still does.
	Identity string
	used     bool
	// Confirm returns an error if the task has a successor, whose session it must not end.
	Confirm func(context.Context) error

	// Acknowledged is the latest position in a committed offset.
	Acknowledged atomic.Uint64
	// Next is the start position of the next connection.
	Next lsn
	// Inserts is the OID of the insert-only publication that the next connection reads, 0 for none.
	Inserts uint32
	offered atomic.Pointer[offer]
	// from is the start position of the session, and renewAt the argument of RenewAt.
	from    lsn
	renewAt atomic.Uint64

	// Live is the connection while it streams. reply requests a keepalive with the next report.
	Live  atomic.Pointer[net.Conn]
	reply atomic.Bool

	conn     *pgconn.PgConn
	wire     *wire
	pace     pace
	ReportAt time.Time
	// unsent is the error of the first report that this connection did not take.
	unsent error
	// pings counts the replies that the server has requested since pingStart.
	pings         int
	pingStart     time.Time
	inTransaction bool // between BEGIN and COMMIT

	wait slotWait
	// silence tracks how long nothing has been received; began is when streaming started.
	silence silence
	began   time.Time
	// Timeline is the timeline of the server, 0 if it is a standby.
	Timeline int64
	// Standby is set if the session began on a standby, promoted if that server has been promoted.
	Standby, promoted atomic.Bool
}

// Acknowledge advances the position that is reported as flushed.
func (st *Reader) Acknowledge(to lsn) {
	for {
		old := st.Acknowledged.Load()
		if uint64(to) <= old || st.Acknowledged.CompareAndSwap(old, uint64(to)) {
			return
		}
	}
}

// RequestKeepalive makes the server send a keepalive after everything that it has sent so far. It
// may be called from any goroutine.
func (st *Reader) RequestKeepalive() {
	st.reply.Store(true)
	if c := st.Live.Load(); c != nil {
		_ = (*c).SetReadDeadline(time.Unix(1, 0))
	}
}

// Promoted is called when the server is a primary, and ends a session that began while it was a
// standby. It may be called from any goroutine.
func (st *Reader) Promoted() {
	if st.Standby.CompareAndSwap(true, false) {
		st.promoted.Store(true)
		st.RequestKeepalive()
	}
}

// Run reads until ctx ends and reconnects after retriable errors. Any other error ends it and is
// passed to the queue.
func (st *Reader) Run(ctx context.Context) {
	defer st.warn(nil)
	p := backoff.Retries{Policy: server.Reconnecting(st.Settings)}
	for ctx.Err() == nil {
		started, from := time.Now(), st.Next
		st.began = time.Time{}
		err := st.session(ctx)
		if ctx.Err() != nil {
			return
		}
		if errors.Is(err, errOtherPublications) {
			st.Log.Info("reconnecting to read other publications", "publications", st.publicationNames())
			continue
		}
		if errors.Is(err, errLifetime) {
			st.Log.Info("replication connection reached slot.connection.lifetime.ms; reconnecting", "age", time.Since(started).Round(time.Second))
			continue
		}
		if st.Next > from || !st.began.IsZero() && time.Since(st.began) > p.Policy.Max { // it has made progress, so this is a new failure
			p.Reset()
		}
		if !postgres.IsRetriable(err) || p.Exhausted(st.Settings.Runtime.MaxRetries) {
			st.Queue.Fail(fmt.Errorf("read replication slot %q: %w", st.Settings.Slot.Name, server.ExplainStaleCatalog(err, st.Settings.Slot.Name)))
			return
		}
		pause := p.Next()
		if st.warn(err); st.wait.since.IsZero() {
			st.Log.Info("reconnecting for replication", "pause", pause)
		}
		if !backoff.Wait(ctx, pause) {
			return
		}
	}
}

// session runs one connection from start to end.
func (st *Reader) session(ctx context.Context) error {
	st.ReportAt, st.unsent = time.Time{}, nil // no reports before streaming starts
	if err := st.dial(ctx); err != nil {
		return err
	}
	defer st.close()
	if err := st.Check(ctx, st.conn); err != nil {
		return err
	}
	if err := st.begin(ctx); err != nil {
		return err
	}
	st.inTransaction, st.from = false, st.Next
	c := st.Queue.NewChunk()
	c.Add(ItemRestart, st.Next, Restart{st.Timeline, st.Inserts}.Bytes())
	st.Queue.Put(c)

	conn := st.conn.Conn()
	wake := context.AfterFunc(ctx, func() { _ = conn.SetReadDeadline(time.Unix(1, 0)) })
	defer wake()
	st.began = time.Now()
	st.silence.begin(st.Settings.Server.Silence, st.Next, st.began)
	st.Live.Store(&conn)
	defer st.Live.Store(nil)
	return st.read(ctx)
}

// dial opens the connection with a custom read buffer.
func (st *Reader) dial(ctx context.Context) error {
	config, err := server.ReplicationConfig(st.Settings)
	if err != nil {
		return err
	}
	config.BuildFrontend = func(r io.Reader, w io.Writer) *pgproto3.Frontend {
		st.wire = newWire(r)
		return pgproto3.NewFrontend(st.wire, w)
	}
	st.conn, err = postgres.ConnectReplication(ctx, &config.Config)
	return err
}

// begin starts streaming.
func (st *Reader) begin(ctx context.Context) error {
	if err := server.MarkSession(ctx, st.conn, st.Identity); err != nil {
		return err
	}
	o := pglogrepl.StartReplicationOptions{Mode: pglogrepl.LogicalReplication, PluginArgs: st.options()}
	err := pglogrepl.StartReplication(ctx, st.conn, st.Settings.Slot.Name, st.Next, o)
	if err != nil {
		err = server.ExplainBusy(ctx, st.Settings, st.conn, err)
		if !st.used && postgres.Code(err) == postgres.ObjectInUse {
			if err := st.Confirm(ctx); err != nil {
				return err
			}
			server.EndPreviousSession(ctx, st.Settings, st.conn, st.Identity, err, st.Log)
		}
		return fmt.Errorf("start replication at %s: %w", st.Next, server.WithHint(st.explainRefused(ctx, err)))
	}
	st.used = true
	if st.CheckStarted != nil {
		if err := st.CheckStarted(ctx, st.conn, st.Next); err != nil {
			return err
		}
	}
	st.warn(nil)
	if waited := st.wait.over(st.Progress); waited > 0 {
		st.Log.Info("replication slot is free; streaming", "waited", waited.Round(time.Millisecond))
	}
	return st.report()
}

// options returns the options of the output plugin. With protocol version 1 the server sends a
// transaction after it has committed.
func (st *Reader) options() []string {
	o := []string{"proto_version '1'", "publication_names " + postgres.QuoteLiteral(st.publicationNames())}
	if postgres.Major(st.conn) >= 14 {
		o = append(o, "messages 'true'")
	}
	for _, p := range st.Settings.Slot.Params {
		o = append(o, postgres.QuoteIdent(p.Name)+" "+postgres.QuoteLiteral(p.Value))
	}
	return o
}

// read fills chunks, and puts each into the queue when no more data is available.
func (st *Reader) read(ctx context.Context) error {
	c := st.Queue.NewChunk()
	defer func() { st.Queue.Put(c) }()
	for {
		if err := st.takeOffer(); err != nil {
			return err
		}
		if c.size() >= chunkTarget || len(c.Items) > 0 && st.wire.drained() {
			st.Queue.Put(c)
			c = st.Queue.NewChunk()
			if err := st.awaitRoom(ctx); err != nil {
				return err
			}
			if st.wire.drained() {
				st.pace.linger()
			}
		}
		err := st.receive(ctx, c)
		if isTimeout(err) {
			if err = st.checkSilence(time.Now()); err == nil {
				err = st.tick(ctx)
			}
		}
		if err != nil {
			return err
		}
	}
}

// receive handles the next message. CopyData messages are taken from the read buffer, all others
// are read by the library.
func (st *Reader) receive(ctx context.Context, c *Chunk) error {
	b, err := st.wire.copyData()
	switch {
	case b != nil:
		st.pace.saw(len(b))
		return st.copyData(ctx, c, b)
	case isTimeout(err):
		return err
	}
	msg, err := st.conn.ReceiveMessage(context.Background()) // returns the same error again
	if err != nil {
		return err
	}
	return st.message(ctx, c, msg)
}

// awaitRoom waits until the queue has room. It continues to report positions, so that the server
// does not close the connection. If it has, there is always room for the rest of the data.
func (st *Reader) awaitRoom(ctx context.Context) error {
	for st.Queue.Full() && (st.unsent == nil || st.Queue.Size() >= st.Queue.limit+socketBuffer) {
		timer := time.NewTimer(time.Until(st.ReportAt))
		select {
		case <-st.Queue.room:
		case <-timer.C:
		case <-ctx.Done():
		}
		timer.Stop()
		if ctx.Err() != nil || !time.Now().Before(st.ReportAt) {
			if err := st.tick(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// tick reports the position when a report is due.
func (st *Reader) tick(ctx context.Context) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if st.promoted.Swap(false) {
		return server.ErrPromoted
	}
	return st.report()
}

// message handles a message that the library has read.
func (st *Reader) message(ctx context.Context, c *Chunk, msg pgproto3.BackendMessage) error {
	switch m := msg.(type) {
	case *pgproto3.CopyData:
		return st.copyData(ctx, c, m.Data)
	case *pgproto3.ErrorResponse:
		return st.explainMissing(m, pgconn.ErrorResponseToPgError(m))
	case *pgproto3.NoticeResponse:
		return st.explainMissing((*pgproto3.ErrorResponse)(m), nil)
	case *pgproto3.ParameterStatus:
		return nil
	case *pgproto3.CopyDone, *pgproto3.CommandComplete, *pgproto3.ReadyForQuery:
		return ErrStreamEnded
	}
	return fmt.Errorf("read replication stream: unexpected message %T", msg)
}

// endedError reports that the server has ended the stream. It is retriable.
type endedError struct{}

func (endedError) Error() string { return "the server ended the replication stream" }

// Retriable makes the reader reconnect.
func (endedError) Retriable() bool { return true }

var ErrStreamEnded error = endedError{}

const (
	FrameData      = 'w'
	FrameKeepalive = 'k'
	dataHeader     = 1 + 8 + 8 + 8
	keepaliveSize  = 1 + 8 + 8 + 1
)

// copyData handles XLogData and keepalive messages.
func (st *Reader) copyData(ctx context.Context, c *Chunk, b []byte) error {
	if len(b) == 0 {
		return errors.New("read replication stream: empty frame")
	}
	switch {
	case b[0] == FrameData && len(b) > dataHeader:
		st.Progress.sawFrame(b)
		st.track(b[dataHeader:])
		return st.add(ctx, c, lsn(binary.BigEndian.Uint64(b[1:])), b[dataHeader:])
	case b[0] == FrameKeepalive && len(b) >= keepaliveSize:
		st.Progress.sawFrame(b)
		if end := lsn(binary.BigEndian.Uint64(b[1:])); !st.inTransaction {
			st.Next = max(st.Next, end)
			c.Keepalive(end)
		}
		if b[keepaliveSize-1] != 0 {
			return st.keepaliveRequested()
		}
		return nil
	}
	return fmt.Errorf("read replication stream: unknown or truncated frame %q of %d bytes", b[0], len(b))
}

// maxPings limits how many replies the server may request per second.
const maxPings = 200

// keepaliveRequested replies to the server. A server that is shutting down requests replies
// continuously until everything it has sent is confirmed. The reader then gives up the connection;
// the next one continues from the stored offset.
func (st *Reader) keepaliveRequested() error {
	if now := time.Now(); now.Sub(st.pingStart) > time.Second {
		st.pings, st.pingStart = 0, now
	}
	if st.pings++; st.pings > maxPings {
		return ErrStreamEnded
	}
	return st.report()
}

// Keepalive appends a keepalive, or updates the last item if that is one.
func (c *Chunk) Keepalive(end lsn) {
	if n := len(c.Items); n > 0 && c.Items[n-1].Kind == ItemKeepalive {
		c.Items[n-1].At = end
		return
	}
	c.Add(ItemKeepalive, end, nil)
}

// Offsets in a COMMIT message: type, flags, commit LSN, end LSN.
const (
	commitEndAt   = 1 + 1 + 8
	commitMinimum = commitEndAt + 8
)

// track updates the start position of the next session, which is the end of the last complete
// transaction.
func (st *Reader) track(message []byte) {
	switch message[0] {
	case 'B':
		st.inTransaction = true
	case 'C':
		st.inTransaction = false
		st.Progress.sawCommit(message)
		if len(message) >= commitMinimum {
			st.Next = lsn(binary.BigEndian.Uint64(message[commitEndAt:]))
		}
	}
}

// report sends the position to the server. If that fails, the server has probably closed the connection, but what it
// has sent before can still be read, such as the reason. So reading continues, and the failure is returned only if the
// connection has not ended after reportInterval.
func (st *Reader) report() error {
	pause := reportInterval
	switch {
	case st.unsent == nil:
		if st.unsent = st.sendPosition(); st.unsent == nil {
			pause = min(pause, st.Settings.Slot.StatusInterval)
		}
	case time.Now().Before(st.ReportAt):
		return st.conn.Conn().SetReadDeadline(st.ReportAt)
	default:
		return st.unsent
	}
	st.ReportAt = time.Now().Add(pause)
	return st.conn.Conn().SetReadDeadline(st.ReportAt)
}

// sendPosition sends a standby status update: the written position covers all complete transactions, the flushed and
// applied positions only committed offsets. Only the flushed one advances the slot.
func (st *Reader) sendPosition() error {
	to := lsn(st.Acknowledged.Load())
	err := pglogrepl.SendStandbyStatusUpdate(context.Background(), st.conn, pglogrepl.StandbyStatusUpdate{
		WALWritePosition: max(to, st.Next), WALFlushPosition: to, WALApplyPosition: to, ReplyRequested: st.reply.Swap(false),
	})
	if err != nil {
		return fmt.Errorf("report position %s: %w", to, err)
	}
	return nil
}

// close reports the latest position and ends the stream, so that the server frees the slot
// immediately.
func (st *Reader) close() {
	defer func() {
		ctx, cancel := context.WithTimeout(context.Background(), postgres.CloseTimeout)
		_ = st.conn.Close(ctx)
		cancel()
	}()
	if st.conn.IsClosed() || st.ReportAt.IsZero() {
		return
	}
	_ = st.conn.Conn().SetDeadline(time.Now().Add(postgres.CloseTimeout))
	if st.sendPosition() != nil {
		return
	}
	_ = st.conn.Conn().SetDeadline(time.Now().Add(postgres.CloseTimeout))
	st.conn.Frontend().Send(&pgproto3.CopyDone{})
	_ = st.conn.Frontend().Flush()
	for {
		msg, err := st.conn.ReceiveMessage(context.Background())
		if err != nil {
			return
		}
		if _, ok := msg.(*pgproto3.CommandComplete); ok {
			return // the server has released the slot
		}
	}
}

func isTimeout(err error) bool {
	var n net.Error
	return errors.As(err, &n) && n.Timeout()
}

// Kinds of the warnings while nothing is streamed.
const (
	warnSlotInUse    = "slot_in_use"
	warnDisconnected = "database_unavailable"
)

// slotWait tracks how long a task has been waiting for its slot.
type slotWait struct {
	since time.Time // zero if it does not wait
}

// waits records that another connection uses the slot.
func (w *slotWait) waits(p *Progress, now time.Time) {
	if w.since.IsZero() {
		w.since = now
		p.WaitingSince.Store(now.UnixMicro())
	}
}

// over ends the wait and returns how long it took.
func (w *slotWait) over(p *Progress) (waited time.Duration) {
	if !w.since.IsZero() {
		waited = time.Since(w.since)
	}
	*w = slotWait{}
	p.WaitingSince.Store(0)
	return waited
}

// warn says why nothing is streamed, or with nil that this is over.
func (st *Reader) warn(err error) {
	inUse, lost, slot := map[string]string{}, map[string]string{}, st.Settings.Slot.Name
	var busy *server.BusyError
	if errors.As(err, &busy) {
		st.wait.waits(st.Progress, time.Now())
		inUse[slot] = "another connection uses the replication slot; waiting for it: " + busy.Error()
	} else if err != nil {
		lost[slot] = "replication connection lost; reconnecting, while the slot keeps the changes: " + err.Error()
	}
	st.Warnings.Replace(warnSlotInUse, inUse)
	st.Warnings.Replace(warnDisconnected, lost)
}

// explainRefused checks the slot again if the server has rejected START_REPLICATION, since the slot
// may have been lost after Check.
func (st *Reader) explainRefused(ctx context.Context, refused error) error {
	if c := postgres.Code(refused); c != undefinedObject && c != notInState {
		return refused
	}
	if server.AwaitReady(ctx, st.conn) != nil {
		return refused
	}
	if err := st.Check(ctx, st.conn); server.IsGap(err) {
		return err
	}
	return refused
}

// SQLSTATEs for a missing slot and for one that cannot be read.
const (
	undefinedObject = "42704"
	notInState      = "55000"
)
