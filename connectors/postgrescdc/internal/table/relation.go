// SPDX-License-Identifier: Apache-2.0

package table

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/server"
	"github.com/connectd/connectd/internal/postgres"
)

// Relation is a table as a relation message describes it. Snapshots build it from the catalog.
type Relation struct {
	ID   uint32
	Name postgres.TableName
	// Identity is the replica identity: d, n, f or i.
	Identity byte
	Columns  []RelationColumn
	// Parent is the OID of the captured table that this one is a member of, 0 for none. Name and Columns are then those
	// of the parent, and Projection has the index in the member's tuples for each column; nil if that is the same.
	Parent     uint32
	Projection []int
}

// Table returns the OID of the table whose topic gets the rows.
func (r *Relation) Table() uint32 { return cmp.Or(r.Parent, r.ID) }

// text lists the columns for error messages.
func (r *Relation) text() string {
	parts := make([]string, len(r.Columns))
	for i, c := range r.Columns {
		parts[i] = fmt.Sprintf("%q of type %d", c.Name, c.Type)
	}
	return "(" + strings.Join(parts, ", ") + ")"
}

// RelationColumn is a column of a relation message.
type RelationColumn struct {
	Name   string
	Type   uint32
	TypMod int32
	// Identity reports that the column is part of the replica identity; with f (FULL) all are.
	Identity bool
}

func (r *Relation) equal(o *Relation) bool {
	return r.ID == o.ID && r.Name == o.Name && r.Identity == o.Identity && slices.Equal(r.Columns, o.Columns) &&
		r.Parent == o.Parent && slices.Equal(r.Projection, o.Projection)
}

func (r *Relation) has(name string) bool {
	return slices.ContainsFunc(r.Columns, func(c RelationColumn) bool { return c.Name == name })
}

// RelationOf returns the relation message that the stream would have for a table of the catalog.
func RelationOf(t server.CapturedTable, known *CatalogTable, x Restriction) Relation {
	r := Relation{ID: t.ID, Name: t.Name, Identity: t.Identity}
	for _, c := range known.Columns {
		if x.Columns != nil && !slices.Contains(x.Columns, c.Name) {
			continue
		}
		r.Columns = append(r.Columns, RelationColumn{
			Name: c.Name, Type: c.Type, TypMod: c.TypMod,
			Identity: t.Identity == 'f' || t.Identity == 'd' && known.Primary && !known.deferrable && slices.Contains(known.key, c.Name),
		})
	}
	return r
}

// identified reports whether a table has a replica identity that consists of some of its columns. Without any, only its
// inserts are published.
func (r *Relation) identified() bool {
	return r.Identity == 'i' || r.Identity == 'd' && slices.ContainsFunc(r.Columns, func(c RelationColumn) bool { return c.Identity })
}
