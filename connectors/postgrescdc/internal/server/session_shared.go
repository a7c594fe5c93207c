// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"sync"

	"github.com/jackc/pgx/v5"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
)

// WatchSession is the one session in which the periodic checks of a task take turns. It is safe for concurrent use.
type WatchSession struct {
	Settings *settings.Settings
	// Brief closes the session after each use, for users with a low connection limit.
	Brief bool

	mu   sync.Mutex
	conn *pgx.Conn
}

// Do calls check with the connection, which it opens if necessary and closes after an error.
func (w *WatchSession) Do(ctx context.Context, check func(conn *pgx.Conn) error) (err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.conn == nil {
		if w.conn, err = OpenSQL(ctx, w.Settings, RoleWatch); err != nil {
			return err
		}
	}
	if err = check(w.conn); err != nil || w.Brief {
		w.close()
	}
	return err
}

// Close closes the connection; the next Do opens another.
func (w *WatchSession) Close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.close()
}

func (w *WatchSession) close() {
	if w.conn != nil {
		CloseConn(w.conn.PgConn())
		w.conn = nil
	}
}
