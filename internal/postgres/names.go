// SPDX-License-Identifier: Apache-2.0

package postgres

import "strings"

// QuoteIdent quotes an SQL identifier.
func QuoteIdent(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// QuoteLiteral quotes an SQL string. It requires standard_conforming_strings, which all our
// sessions set.
func QuoteLiteral(s string) string { return `'` + strings.ReplaceAll(s, `'`, `''`) + `'` }

// TableName is a qualified table name.
type TableName struct{ Schema, Table string }

// String returns schema.table without quotes.
func (n TableName) String() string { return n.Schema + "." + n.Table }

// SQL returns the quoted name.
func (n TableName) SQL() string { return QuoteIdent(n.Schema) + "." + QuoteIdent(n.Table) }
