// SPDX-License-Identifier: Apache-2.0

package server

import (
	"fmt"
	"strings"
)

// Listed joins names for a message; after the first few it only gives their number.
func Listed(names []string) string {
	const most = 10
	text := ""
	for i, n := range names {
		if i == most {
			return text + fmt.Sprintf(" and %d more", len(names)-most)
		}
		if i > 0 {
			text += ", "
		}
		text += n
	}
	return text
}

// MaxSQLLength limits the length of statements in errors and logs, in bytes.
const MaxSQLLength = 4000

// ShortSQL truncates a statement to MaxSQLLength.
func ShortSQL(sql string) string {
	if len(sql) <= MaxSQLLength {
		return sql
	}
	end := strings.LastIndexByte(sql[:MaxSQLLength], ' ')
	if end < 0 {
		end = MaxSQLLength
	}
	return fmt.Sprintf("%s … (%d bytes in all)", strings.ToValidUTF8(sql[:end], ""), len(sql))
}

// ShortAdvice is ShortSQL for statements that users are to run.
func ShortAdvice(sql string) string {
	if len(sql) <= MaxSQLLength {
		return sql
	}
	return ShortSQL(sql) + "; connectd doctor prints the full statement"
}
