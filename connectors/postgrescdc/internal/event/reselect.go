// SPDX-License-Identifier: Apache-2.0

package event

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/table"
	"github.com/connectd/connectd/connectors/postgrescdc/pgoutput"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/postgres"
)

// reselector completes rows with values that the server did not send: unchanged TOAST values and, if
// configured, nulls. It corresponds to Debezium 3.7's ReselectColumnsPostProcessor, but uses one query
// per table of a batch. It reads the latest committed values of a row, not those at the time of the
// change. Only Poll may use it.
type reselector struct {
	rules   *settings.ReselectRules
	session server.Session
	pauses  backoff.Retries

	rows []incompleteRow
	// columns and keys are those of all rows, concatenated.
	columns []int
	keys    [][]byte
	// queries counts the queries.
	queries int
}

// incompleteRow is a record of the batch that lacks values.
type incompleteRow struct {
	record int
	plan   *table.Plan
	row    *connect.Struct
	// columns and columnsEnd delimit its columns in reselector.columns; its key starts at keys in
	// reselector.keys.
	columns, columnsEnd, keys int
	found                     bool
}

const (
	// maxIncompleteRows limits the incomplete rows of a batch, because their values do not count
	// towards the size limit of the batch.
	maxIncompleteRows = 512
	// warnReselect is the kind of the warning that records were written without the values.
	warnReselect = "reselect_failed"
	// reselectGrace is how long a query may continue when Poll should return.
	reselectGrace = 4 * time.Second
)

func newReselector(s *settings.Settings) *reselector {
	if s.Reselect == nil {
		return nil
	}
	return &reselector{
		rules: s.Reselect, session: server.Session{Settings: s, Role: server.RoleReselect},
		pauses: backoff.Retries{Policy: backoff.Policy{Initial: 50 * time.Millisecond, Max: time.Second}},
	}
}

// full reports whether the batch should end. A nil reselector never is.
func (q *reselector) full() bool { return q != nil && len(q.rows) >= maxIncompleteRows }

// Reselects returns how many queries have re-selected columns.
func (e *Emitter) Reselects() int { return e.reselect.queries }

// ReselectFull reports whether the batch should end because too many of its rows are incomplete.
func (e *Emitter) ReselectFull() bool { return e.reselect.full() }

// reset removes the rows of the previous batch.
func (q *reselector) reset() {
	if q != nil {
		q.rows, q.columns, q.keys = q.rows[:0], q.columns[:0], q.keys[:0]
	}
}

func (q *reselector) close() {
	if q != nil {
		q.session.Close()
	}
}

// noteIncomplete adds a record to the reselector if columns of its row must be re-selected.
func (e *Emitter) noteIncomplete(r *connect.Record, t *table.Plan, after []pgoutput.Column, row connect.Value) {
	q := e.reselect
	if q == nil || len(t.ReselectKey) == 0 || r == &e.scratch || r.Err != nil {
		return
	}
	from := len(q.columns)
	for i := range t.Columns {
		if t.Columns[i].Reselect && q.wants(&t.Columns[i], at(after, i)) {
			q.columns = append(q.columns, i)
		}
	}
	if len(q.columns) == from {
		return
	}
	in := incompleteRow{record: len(e.b.Records) - 1, plan: t, row: row.Struct(), columns: from, columnsEnd: len(q.columns), keys: len(q.keys)}
	for _, k := range t.ReselectKey {
		col := at(after, k)
		var key []byte // nil if the row cannot be found by it
		if col.Kind == pgoutput.ColumnText {
			key = e.b.Arena.Copy(col.Data)
		}
		q.keys = append(q.keys, key)
	}
	q.rows = append(q.rows, in)
}

// at returns a column of a tuple; if the tuple lacks it, it counts as unchanged.
func at(tuple []pgoutput.Column, i int) pgoutput.Column {
	if i >= len(tuple) {
		return pgoutput.Column{Kind: pgoutput.ColumnUnchanged}
	}
	return tuple[i]
}

func (q *reselector) wants(c *table.Column, now pgoutput.Column) bool {
	switch now.Kind {
	case pgoutput.ColumnUnchanged:
		return q.rules.Unavailable
	case pgoutput.ColumnNull:
		_, hasDefault := c.Plan.Schema.Default()
		return q.rules.Nulls && c.Null.IsNull() && !hasDefault
	}
	return false
}

// ReselectColumns re-selects the missing values of all incomplete rows of the batch. If that fails, the
// rows stay as they are and there is a warning, or with reselect.error.handling.mode=fail an error is
// returned. The error is final, because the records are already in the batch.
func (e *Emitter) ReselectColumns(ctx context.Context) error {
	q := e.reselect
	if q == nil || len(q.rows) == 0 {
		return nil
	}
	ctx, done := server.WithGraceOf(ctx, reselectGrace)
	defer done()
	for from := range q.rows {
		t := q.rows[from].plan
		if slices.ContainsFunc(q.rows[:from], func(in incompleteRow) bool { return in.plan == t }) {
			continue
		}
		if err := e.completeTable(ctx, t); err != nil {
			return err
		}
	}
	q.reset()
	return nil
}

func (e *Emitter) completeTable(ctx context.Context, t *table.Plan) error {
	q := e.reselect
	err := q.run(ctx, e, t)
	lost, first := 0, ""
	for i := range q.rows {
		in := &q.rows[i]
		if in.plan != t || in.found {
			continue
		}
		if lost++; lost == 1 {
			first = q.keyText(in)
		}
	}
	switch {
	case err != nil && q.rules.Fail: // not wrapped, because a context error would count as an interruption
		return fmt.Errorf("re-select columns of %s: %v", t.Name, postgres.RedactValues(err))
	case err != nil:
		e.Relations.Warnings.Add(warnReselect, t.Name, fmt.Sprintf("cannot re-select columns of %s; its records keep placeholders or nulls: %v", t.Name, postgres.RedactValues(err)), int64(lost))
	case lost > 0 && q.rules.Fail:
		return fmt.Errorf("re-select columns of %s: the row with key %s no longer exists; "+
			"set reselect.error.handling.mode=warn to keep the values that the server sent", t.Name, first)
	case lost > 0:
		e.Relations.Warnings.Note("reselect_row_gone", t.Name, "rows of "+t.Name+" were deleted before their columns could be re-selected; "+
			"their records keep placeholders or nulls. With REPLICA IDENTITY FULL the stream has all values")
	}
	return nil
}

// removeUnavailable removes resolved columns from the header that lists unavailable ones.
func removeUnavailable(a *connect.Arena, r *connect.Record, resolved func(name string) bool) {
	last := len(r.Headers) - 1
	if last < 0 || r.Headers[last].Key != headerUnavailable {
		return
	}
	names := r.Headers[last].Value.Array()
	left := a.Values(len(names))[:0]
	for _, n := range names {
		if !resolved(n.Str()) {
			left = append(left, n)
		}
	}
	h := a.Headers(last + 1)[:last]
	copy(h, r.Headers)
	if len(left) > 0 {
		h = append(h, connect.Header{Key: headerUnavailable, Schema: namesSchema, Value: connect.Array(left)})
	}
	r.Headers = h
}
