// SPDX-License-Identifier: Apache-2.0

package event

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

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

// reselectQuery is one query for the incomplete rows of a table.
type reselectQuery struct {
	q *reselector
	t *table.Plan
	// columns are those that at least one of the rows lacks.
	columns []int
	// rows has the indexes of the incomplete rows of each key; params has the keys as one array per key
	// column.
	rows   [][]int
	params [][]byte
}

// run completes the rows of one table. Retriable errors are retried until ctx ends.
func (q *reselector) run(ctx context.Context, e *Emitter, t *table.Plan) error {
	o := q.newQuery(t)
	if len(o.rows) == 0 {
		return nil
	}
	sql := o.sql(e)
	for q.pauses.Reset(); ; {
		err := q.session.Do(ctx, func(ctx context.Context, conn *pgconn.PgConn) error {
			q.queries++
			result := conn.ExecParams(ctx, sql, o.params, nil, nil, nil)
			for result.NextRow() {
				o.apply(e, result.Values())
			}
			_, err := result.Close()
			return err
		})
		if err == nil || !postgres.IsRetriable(err) || ctx.Err() != nil || !backoff.Wait(ctx, q.pauses.Next()) {
			return err
		}
	}
}

func (q *reselector) newQuery(t *table.Plan) *reselectQuery {
	o := &reselectQuery{q: q, t: t}
	arrays := make([]strings.Builder, len(t.ReselectKey))
	numbers := map[string]int{}
	for i := range q.rows {
		in := &q.rows[i]
		if in.plan != t {
			continue
		}
		key := q.keys[in.keys : in.keys+len(t.ReselectKey)]
		if slices.ContainsFunc(key, func(k []byte) bool { return k == nil }) {
			continue
		}
		for _, c := range q.columns[in.columns:in.columnsEnd] {
			if !slices.Contains(o.columns, c) {
				o.columns = append(o.columns, c)
			}
		}
		name := fmt.Sprintf("%q", key)
		n, known := numbers[name]
		if !known {
			n = len(o.rows)
			numbers[name] = n
			o.rows = append(o.rows, nil)
			for k := range arrays {
				appendElement(&arrays[k], string(key[k]))
			}
		}
		o.rows[n] = append(o.rows[n], i)
	}
	for k := range arrays {
		o.params = append(o.params, []byte("{"+arrays[k].String()+"}"))
	}
	return o
}

// appendElement appends a string to the text format of an array.
func appendElement(b *strings.Builder, s string) {
	if b.Len() > 0 {
		b.WriteByte(',')
	}
	b.WriteByte('"')
	b.WriteString(strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(s))
	b.WriteByte('"')
}

// sql returns the query, which finds rows by their keys. It returns no rows of inheriting tables, and
// none if another table has taken the name.
func (o *reselectQuery) sql(e *Emitter) string {
	var list, names, on, arrays []string
	for _, c := range o.columns {
		list = append(list, "t."+postgres.QuoteIdent(o.t.Described[c].Name))
	}
	for n, k := range o.t.ReselectKey {
		key, column := "k.k"+strconv.Itoa(n), "t."+postgres.QuoteIdent(o.t.Described[k].Name)
		if typ := e.Relations.Planner.Types.Type(o.t.Described[k].Type); typ != nil {
			key += "::" + postgres.QuoteIdent(typ.Namespace) + "." + postgres.QuoteIdent(typ.Name)
		} else {
			column += "::text"
		}
		names, on = append(names, "k"+strconv.Itoa(n)), append(on, column+" = "+key)
		arrays = append(arrays, fmt.Sprintf("$%d::text[]", n+1))
	}
	return fmt.Sprintf(`SELECT k.n, %s FROM unnest(%s) WITH ORDINALITY AS k(%s, n) JOIN %s AS t ON %s
 WHERE pg_catalog.to_regclass(%s)::pg_catalog.oid = %d AND (t.tableoid = %[7]d OR EXISTS (SELECT FROM pg_catalog.pg_class WHERE oid = %[7]d AND relkind = 'p'))`,
		strings.Join(list, ", "), strings.Join(arrays, ", "), strings.Join(names, ", "), o.t.Relation.Name.SQL(), strings.Join(on, " AND "),
		postgres.QuoteLiteral(o.t.Relation.Name.SQL()), o.t.Relation.ID)
}

// apply handles one row of the result: the number of its key and the values. If several rows have the
// same key, the first one is used.
func (o *reselectQuery) apply(e *Emitter, values [][]byte) {
	n, err := strconv.Atoi(string(values[0]))
	if err != nil || n < 1 || n > len(o.rows) || o.q.rows[o.rows[n-1][0]].found {
		return
	}
	failed := map[int]bool{}
	for i, c := range o.columns {
		failed[c] = !o.setColumn(e, o.rows[n-1], c, values[i+1])
	}
	for _, i := range o.rows[n-1] {
		in := &o.q.rows[i]
		in.found = true
		mine := o.q.columns[in.columns:in.columnsEnd]
		removeUnavailable(&e.b.Arena, &e.b.Records[in.record], func(name string) bool {
			return slices.ContainsFunc(mine, func(c int) bool { return !failed[c] && o.t.Columns[c].Plan.Name == name })
		})
	}
}

// setColumn sets a column in all rows of a key that lack it, and reports whether its value could be
// decoded.
func (o *reselectQuery) setColumn(e *Emitter, rows []int, c int, data []byte) bool {
	col := pgoutput.Column{Kind: pgoutput.ColumnNull}
	if data != nil {
		col = pgoutput.Column{Kind: pgoutput.ColumnText, Data: data}
	}
	plan := &o.t.Columns[c]
	v, err := plan.Decode(&e.b.Arena, col)
	if err != nil {
		v, err = e.unfit(o.t, c, err)
	}
	if err != nil {
		e.Relations.Warnings.Add(warnReselect, o.t.Name, "cannot decode a re-selected value of "+o.t.Name+"; the record keeps its placeholder or null: "+reason(err), int64(len(rows)))
		return false
	}
	if plan.Mask != nil {
		v = plan.Mask(&e.b.Arena, v)
	}
	for _, i := range rows {
		in := &o.q.rows[i]
		if slices.Contains(o.q.columns[in.columns:in.columnsEnd], c) {
			in.row.Values[plan.Field] = v
		}
	}
	return true
}

// keyText returns the key of an incomplete row, for messages.
func (q *reselector) keyText(in *incompleteRow) string {
	var parts []string
	for n, k := range in.plan.ReselectKey {
		value := "null"
		if key := q.keys[in.keys+n]; key != nil {
			value = string(key)
		}
		parts = append(parts, in.plan.Described[k].Name+"="+value)
	}
	return strings.Join(parts, ", ")
}
