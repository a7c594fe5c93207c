// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"cmp"
	"context"
	"errors"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
)

// warnGap is the kind of the warning that a snapshot stands in for changes that could not be streamed.
const warnGap = "changes_missing"

// confirm returns an error if another worker may have the task by now.
func (t *task) confirm(ctx context.Context) error {
	if t.owner == nil {
		return nil
	}
	return postgres.Wrap("confirm that the task still runs here", t.owner(ctx))
}

// confirmGap returns err, unless that is a gap and the task has been moved. Its successor advances the slot, which looks like
// a gap to a task that was suspended or cut off, although nothing is lost.
func (t *task) confirmGap(ctx context.Context, err error) error {
	if !server.IsGap(err) {
		return err
	}
	ctx, done := server.WithGrace(ctx)
	defer done()
	return cmp.Or(t.confirm(ctx), err)
}

// errEarlierOffset means that the new start position, on another server, is before the last position read.
var errEarlierOffset = errors.New("the WAL of the server ends before the last position read")

// resumeAfterGap is called with the error that ended the stream. If that is a gap, and the
// settings allow a new snapshot after one, the snapshot starts immediately. Otherwise, or if the
// first try fails, it returns the error: the task fails, and its next start takes the
// snapshot.
func (t *task) resumeAfterGap(ctx context.Context, ended error) error {
	e := t.emitter
	ended = t.confirmGap(ctx, ended)
	if !server.IsGap(ended) || !t.wantsData(true) || t.retriedGap || t.window != nil || e.Offset.Blocking != nil || e.Offset.Incremental.Active() {
		return ended
	}
	t.retriedGap = true
	t.cancel()
	t.wg.Wait()
	t.queue.ClearError()
	t.gap = ended
	err := t.resumeSnapshot(ctx)
	t.gap = nil
	if err != nil {
		t.log.Info("cannot take a new snapshot immediately; the next start takes it", "error", err)
		t.queue.Fail(ended)
		return t.confirmGap(ctx, ended)
	}
	// An unfinished transaction is either visible in the tables now, or was never committed.
	e.Restart(e.Offset.Timeline, e.Offset.Inserts)
	t.retriedGap = false
	return nil
}
