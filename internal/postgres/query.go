// SPDX-License-Identifier: Apache-2.0

package postgres

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// Row is a result row in text format; NULL is nil.
type Row [][]byte

// Text returns a value as text, "" for NULL.
func (r Row) Text(i int) string { return string(r[i]) }

// Flag returns a boolean value, false for NULL.
func (r Row) Flag(i int) bool { return len(r[i]) == 1 && r[i][0] == 't' }

// Number returns an integer value, 0 for NULL.
func (r Row) Number(i int) int64 {
	n, _ := strconv.ParseInt(string(r[i]), 10, 64) // the server sends valid numbers
	return n
}

// RowsOf runs a statement with the simple query protocol, which replication connections support,
// too.
func RowsOf(ctx context.Context, conn *pgconn.PgConn, sql string) ([]Row, error) {
	results, err := conn.Exec(ctx, sql).ReadAll()
	if err != nil {
		return nil, err
	}
	var out []Row
	for _, r := range results {
		if r.Err != nil {
			return nil, r.Err
		}
		for _, values := range r.Rows {
			out = append(out, values)
		}
	}
	return out, nil
}

// Run runs statements and discards their results.
func Run(ctx context.Context, conn *pgconn.PgConn, sql string) error {
	_, err := RowsOf(ctx, conn, sql)
	return err
}

// Major returns the major version of the server, or 0 if it is unknown.
func Major(conn *pgconn.PgConn) int {
	v := conn.ParameterStatus("server_version")
	end := strings.IndexFunc(v, func(r rune) bool { return r < '0' || r > '9' })
	if end < 0 {
		end = len(v)
	}
	n, err := strconv.Atoi(v[:end])
	if err != nil {
		return 0
	}
	return n
}

// Scalar returns the single value of a query.
func Scalar(ctx context.Context, conn *pgconn.PgConn, sql string) (string, error) {
	rows, err := RowsOf(ctx, conn, sql)
	if err != nil {
		return "", err
	}
	if len(rows) != 1 || len(rows[0]) != 1 {
		return "", fmt.Errorf("expected one value from %q", sql)
	}
	return rows[0].Text(0), nil
}

// Many runs a query whose column names are the field names of T in snake case.
func Many[T any](ctx context.Context, conn *pgx.Conn, sql string, args ...any) ([]T, error) {
	rows, err := conn.Query(ctx, sql, args...)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, pgx.RowToStructByNameLax[T])
}

// One is Many for a query that returns exactly one row.
func One[T any](ctx context.Context, conn *pgx.Conn, sql string) (T, error) {
	rows, err := conn.Query(ctx, sql)
	if err != nil {
		var none T
		return none, err
	}
	return pgx.CollectExactlyOneRow(rows, pgx.RowToStructByNameLax[T])
}
