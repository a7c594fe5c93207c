// SPDX-License-Identifier: Apache-2.0

//go:build referee && extensions

package referee

import (
	"testing"

	"github.com/connectd/connectd/internal/postgres/pgtest"
)

// TestExtensionTypes compares the types of PostGIS and pgvector.
func TestExtensionTypes(t *testing.T) {
	t.Parallel()
	extensions := map[string][]scenario{
		"postgis": {
			column("geometry", "geometry", "'POINT(1 2)'", "ST_GeomFromText('POINT(1 2)', 4326)", "'POINT ZM (1 2 3 4)'", "'GEOMETRYCOLLECTION EMPTY'", "'POLYGON((0 0,1 0,1 1,0 0))'"),
			column("geometry of a kind", "geometry(Point,4326)", "ST_GeomFromText('POINT(1 2)', 4326)"),
			column("geography", "geography", "'POINT(1 2)'", "'LINESTRING(0 0,1 1)'"),
			column("geometry array", "geometry[]", "ARRAY['POINT(1 2)'::geometry, NULL]", "'{}'"),
			column("geography array", "geography[]", "ARRAY['POINT(1 2)'::geography]"),
			column("box2d", "box2d", "'BOX(0 0,1 1)'"),
		},
		"vector": {
			column("vector", "vector(3)", "'[1,-2.5,3e-5]'", "'[0,0,0]'"),
			column("vector of any size", "vector", "'[1]'", "'[0.1,1e10,16777217]'"),
			column("halfvec", "halfvec(2)", "'[1.5,-2]'", "'[0.1,65504]'"),
			column("sparsevec", "sparsevec(5)", "'{1:1.5,3:2}/5'", "'{}/5'"),
			vectorArray("vector", "DoubleVector", "ARRAY['[1,2]'::vector, '[3,4]']", ""),
			vectorArray("vector", "DoubleVector", "ARRAY['[1,2]'::vector, NULL]", "[[1.0,2.0],null]"),
			vectorArray("halfvec", "FloatVector", "ARRAY['[1,2]'::halfvec]", ""),
			vectorArray("halfvec", "FloatVector", "ARRAY['[1,2]'::halfvec, NULL]", "[[1.0,2.0],null]"),
			vectorArray("sparsevec", "SparseDoubleVector", "ARRAY['{1:1.5}/5'::sparsevec]", `[{"dimensions":5,"vector":[[1,1.5]]}]`),
			{name: "not null vector", before: "CREATE TABLE t (id int PRIMARY KEY, v vector(2) NOT NULL); INSERT INTO t VALUES (1, '[3,4]');", during: "INSERT INTO t VALUES (2, '[1,2]')"},
		},
	}
	for name, scenarios := range extensions {
		pgtest.Shared(t).NeedExtension(t, name)
		for i := range scenarios {
			scenarios[i].before = "CREATE EXTENSION " + name + "; " + scenarios[i].before
		}
		runAll(t, scenarios)
	}
}

// vectorArray makes a table with an array. lost is the JSON of a value for which Debezium writes null.
func vectorArray(typ, schema, value, lost string) scenario {
	s := column(typ+" array", typ+"[]", value)
	s.differs = &difference{row: "Arrays of `vector`, `halfvec` and `sparsevec`", replace: []string{
		`"optional":false,("name":"io\.debezium\.data\.` + schema + `")`, `"optional":true,$1`,
	}}
	if lost != "" {
		s.name += " with lost values"
		s.differs.replace = append(s.differs.replace, `("id":[13],"v":)null`, "${1}"+lost)
	}
	return s
}
