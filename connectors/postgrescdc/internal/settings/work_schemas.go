// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"slices"

	"github.com/connectd/connectd/connectors/postgrescdc/pattern"
)

// workSchemas are those in which extensions keep tables of their own, which they expect not to be published: pg_repack
// 1.5, pg_squeeze 1.9 and TimescaleDB 2. The chunks in _timescaledb_internal are captured as members of their hypertables.
var workSchemas = []string{"repack", "squeeze", "_timescaledb_cache", "_timescaledb_catalog", "_timescaledb_config", ChunkSchema}

// ChunkSchema is the schema of TimescaleDB's chunks.
const ChunkSchema = "_timescaledb_internal"

// leavesAlone reports whether a table is in the work schema of an extension, and no filter names that schema. An
// expression that would match in any schema does not.
func (f *Filter) leavesAlone(schema, table string) bool {
	names := func(list pattern.List, rest string) bool {
		return slices.ContainsFunc(list, func(re *pattern.Pattern) bool {
			return re.MatchString(schema+rest) && !re.MatchString("some_schema"+rest)
		})
	}
	return slices.Contains(workSchemas, schema) && !names(f.SchemaIn, "") && !names(f.TableIn, "."+table)
}
