// SPDX-License-Identifier: Apache-2.0

package event

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/table"
	"github.com/connectd/connectd/connectors/postgrescdc/pgoutput"
	"github.com/connectd/connectd/internal/backoff"
	"github.com/connectd/connectd/internal/postgres"
)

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
