// SPDX-License-Identifier: Apache-2.0

package stream

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/internal/postgres"
)

// meter counts received bytes.
type meter struct {
	r    io.Reader
	read int64
}

func (m *meter) Read(p []byte) (int, error) {
	n, err := m.r.Read(p)
	m.read += int64(n)
	return n, err
}

// silence decides when to request a keepalive from a silent server, and when to give up the
// connection. The server replies immediately, even if it has nothing to send, unless it is busy
// decoding WAL that is not published. That can take longer than the timeout on every attempt, so
// the timeout doubles each time a connection times out at the same position.
type silence struct {
	// configured is the setting, 0 for no limit; timeout applies to this connection.
	configured, timeout time.Duration
	// timeouts counts the connections that timed out at the position at.
	timeouts int
	at       lsn

	checkedAt time.Time
	read      int64
	silentFor time.Duration
	// requestedAt is the value of silentFor when a keepalive was requested; 0 if none was.
	requestedAt time.Duration
}

// maxDoublings limits how often the timeout doubles.
const maxDoublings = 6

// begin starts a new connection at a position.
func (q *silence) begin(allowed time.Duration, at lsn, now time.Time) {
	if at > q.at {
		q.at, q.timeouts = at, 0
	}
	*q = silence{configured: allowed, timeout: allowed << min(q.timeouts, maxDoublings), timeouts: q.timeouts, at: q.at, checkedAt: now}
}

// check is called periodically with the number of bytes received so far. At most twice the usual
// interval between calls counts as silence: in the rest of the time the reader was not listening
// but waiting for room in the queue.
func (q *silence) check(now time.Time, read int64) (ask, gone bool) {
	passed := min(now.Sub(q.checkedAt), 2*reportInterval)
	q.checkedAt = now
	if read != q.read {
		q.read, q.silentFor, q.requestedAt = read, 0, 0
		return false, false
	}
	q.silentFor += passed
	switch {
	case q.timeout <= 0:
		return false, false
	case q.requestedAt == 0:
		ask = q.silentFor > 0 && q.silentFor >= q.timeout/2
		if ask {
			q.requestedAt = q.silentFor
		}
		return ask, false
	}
	return false, q.silentFor-q.requestedAt >= q.timeout/2
}

// silenceError reports an unresponsive server. It is no net.Error, because a timeout of that type
// only means that nothing has been received yet.
type silenceError struct{ lasted time.Duration }

func (e *silenceError) Error() string {
	return fmt.Sprintf("no data from the server for %s, and no reply to a status request; see %s", e.lasted.Round(time.Millisecond), postgres.KeySilenceTimeout)
}

// Retriable makes the reader reconnect.
func (e *silenceError) Retriable() bool { return true }

// errLifetime ends a connection that has reached its maximum age.
var errLifetime = errors.New("the connection has reached " + settings.KeyLifetime)

// checkSilence is called when nothing has been received for a while.
func (st *Reader) checkSilence(now time.Time) error {
	ask, gone := st.silence.check(now, st.wire.meter.read)
	if ask {
		st.reply.Store(true)
	}
	if !gone {
		return st.renew(now)
	}
	st.silence.timeouts++
	st.silence.at = st.Next
	return &silenceError{st.silence.silentFor}
}

// renew ends a connection between two transactions if it has reached its maximum age.
func (st *Reader) renew(now time.Time) error {
	most := st.Settings.Slot.Lifetime
	if st.inTransaction || most <= 0 || now.Sub(st.began) < most {
		return nil
	}
	return errLifetime
}
