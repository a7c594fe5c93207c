// SPDX-License-Identifier: Apache-2.0

package table

import (
	"fmt"
	"hash/fnv"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/pgoutput"
	"github.com/connectd/connectd/connectors/postgrescdc/types"
)

// Plan describes how the rows of one table become records. It is immutable except for textKeys and the
// labels of enums; when the table changes, it is replaced by a new plan.
type Plan struct {
	Relation Relation
	// Described has the columns of the relation message with their details from the catalog.
	Described []types.Column

	Captured bool
	// Unconfirmed is set while the relation message is from a transaction that committed before the task
	// started and no later transaction has confirmed it.
	Unconfirmed bool
	// SignalTable marks the signal table, whose rows are also handled as signals.
	SignalTable bool
	Name        string
	Topic       string
	// Schema and Table are the values of these fields in the source block.
	Schema, Table connect.Value
	Columns       []Column
	fields        int
	Row           *connect.Schema
	KeySchema     *connect.Schema
	Envelope      *connect.Schema
	// Key holds the indexes of the key columns, in the order of the key.
	Key []int
	// KeyInIdentity reports that old tuples have all key columns, so a change of the key can be detected.
	KeyInIdentity bool
	// generated reports that the table has generated columns that are not replicated.
	generated bool
	// deferrable and Partitions are those of CatalogTable.
	deferrable bool
	// deferredKey reports that the constraint of the key is deferrable.
	deferredKey bool
	Partitions  []string
	// CustomKey reports that the key comes from message.key.columns.
	CustomKey bool
	// textKeys are key schemas for values that KeySchema cannot represent; see KeySchemaWithTexts.
	textKeys map[uint64]*connect.Schema
	// ChunkKey holds the indexes of the primary key's columns, in the order of the key. It is nil if there
	// is no primary key, or if the relation message lacks one of its columns.
	ChunkKey []int
	// Fingerprint identifies the schema of the table. Primary has the columns of its primary key, or of the
	// unique index used instead, for the schema-change topic.
	Fingerprint uint64
	Primary     []string
	// ReselectKey holds the indexes of the columns by which rows are re-selected; nil if none are.
	ReselectKey []int
}

// Column is one column, in the order of the stream.
type Column struct {
	Plan *types.ColumnPlan
	// Field is the index in the row, Key the index in the key; -1 if the column is not part of it.
	Field, Key int
	// TextKey reports that the column's type has no schema; the key then has the server's text.
	TextKey bool
	// Null is the value that replaces null: null itself, or the default or zero value of a NOT NULL
	// column, since old tuples have nulls for columns that the server did not send.
	Null connect.Value
	Mask func(a *connect.Arena, v connect.Value) connect.Value
	// Reselect reports that values that the server did not send are re-selected.
	Reselect bool
	// Labels are those of an enum type. A new label causes no relation message.
	Labels []string
}

// ForbidsNull reports whether the schema does not allow null in the column.
func (c *Column) ForbidsNull() bool { return c.Plan.Schema != nil && !c.Plan.Schema.Optional() }

// Equal reports whether two plans turn every row into the same record.
func (t *Plan) Equal(o *Plan) bool {
	if t.Captured != o.Captured || !t.Relation.equal(&o.Relation) || !slices.Equal(t.Key, o.Key) || !slices.Equal(t.ChunkKey, o.ChunkKey) ||
		t.Topic != o.Topic || t.deferrable != o.deferrable || !slices.Equal(t.Partitions, o.Partitions) {
		return false
	}
	return !t.Captured || t.Envelope.Equal(o.Envelope) && (t.KeySchema == o.KeySchema || t.KeySchema.Equal(o.KeySchema)) &&
		slices.EqualFunc(t.Columns, o.Columns, func(a, b Column) bool { return slices.Equal(a.Labels, b.Labels) })
}

// fingerprintOf hashes the schema of a table: its name, columns, key and replica identity, and the
// nullability and defaults from the catalog. It is never 0.
func fingerprintOf(t *Plan, keys []string) uint64 {
	h := fnv.New64a()
	fmt.Fprintf(h, "%q %d %q\n", t.Relation.Name.String(), t.Relation.Identity, keys)
	for i, c := range t.Relation.Columns {
		d := &t.Described[i]
		fmt.Fprintf(h, "%q %d %d %t %t %q %t %t\n", c.Name, c.Type, c.TypMod, c.Identity, d.NotNull, d.Default, d.Generated, d.Identity)
	}
	return max(h.Sum64(), 1)
}

// Decode decodes one column.
func (c *Column) Decode(a *connect.Arena, col pgoutput.Column) (connect.Value, error) {
	switch col.Kind {
	case pgoutput.ColumnText:
		return c.Plan.Text(a, col.Data)
	case pgoutput.ColumnBinary:
		return c.Plan.Binary(a, col.Data)
	case pgoutput.ColumnUnchanged:
		return c.Plan.Unavailable(), nil
	}
	return c.Null, nil
}

// MissingKeyError is the error for a row that lacks a key column.
func (t *Plan) MissingKeyError(column int) error {
	return fmt.Errorf("the old row lacks key column %q, which is not part of the replica identity: run %s "+
		"Earlier changes still lack it; event.processing.failure.handling.mode=warn skips them",
		t.Relation.Columns[column].Name, t.identityFix())
}

// KeySchemaWithTexts returns the schema of a key with values that the schema of their field cannot
// represent, such as NaN in a decimal. Fields whose bit is set in texts are strings. Only Poll may call it.
func (t *Plan) KeySchemaWithTexts(texts uint64) *connect.Schema {
	if s := t.textKeys[texts]; s != nil {
		return s
	}
	b := connect.NewStruct(t.KeySchema.Name())
	for i, f := range t.KeySchema.Fields() {
		if texts&(1<<i) != 0 {
			f.Schema = textSchema(f.Schema.Optional())
		}
		b.Field(f.Name, f.Schema)
	}
	if t.textKeys == nil {
		t.textKeys = map[uint64]*connect.Schema{}
	}
	t.textKeys[texts] = b.MustBuild()
	return t.textKeys[texts]
}

func textSchema(optional bool) *connect.Schema {
	if optional {
		return connect.OptionalStringSchema
	}
	return connect.StringSchema
}

// AddLabel adds an enum label that the catalog no longer has because it was renamed after the change.
// Without it, each row with the label would cause a catalog query.
func (t *Plan) AddLabel(column int, label []byte) {
	if c := &t.Columns[column]; c.Labels != nil && !slices.Contains(c.Labels, string(label)) {
		c.Labels = append(slices.Clip(c.Labels), string(label))
	}
}

// hiddenKey replaces the values of key columns that are masked or excluded.
const hiddenKey = "<hidden>"

// ShownKey returns a key for notifications, without the values of masked and excluded columns.
func (t *Plan) ShownKey(key []string) string {
	out := slices.Clone(key)
	for i, k := range t.ChunkKey {
		if c := &t.Columns[k]; c.Mask != nil || c.Field < 0 && c.Key < 0 {
			out[i] = hiddenKey
		}
	}
	return strings.Join(out, ",")
}
