// SPDX-License-Identifier: Apache-2.0

package table

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/settings"
	"github.com/connectd/connectd/connectors/postgrescdc/pgoutput"
	"github.com/connectd/connectd/connectors/postgrescdc/types"
	"github.com/connectd/connectd/internal/debezium"
	"github.com/connectd/connectd/internal/postgres"
)

// Planner builds the plans of tables.
type Planner struct {
	s       *settings.Settings
	schemas *EnvelopeSchemas
	Types   *types.Catalog
	modes   types.Modes
}

// TypeLength returns the declared length of a character type; -1 if it has none.
func TypeLength(typmod int32) int {
	if typmod < 4 {
		return -1
	}
	return int(typmod - 4)
}

// sameNames reports whether a and b have the same names in any order.
func sameNames(a, b []string) bool {
	a, b = slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b))
	return slices.Equal(a, b)
}

// markReselected marks the columns of a table that are re-selected, and the key by which their rows are
// found. As in Debezium 3.7, nothing is re-selected for tables without a key.
func (p *Planner) markReselected(t *Plan) {
	rules, name := p.s.Reselect, t.Relation.Name
	if rules == nil || len(t.Key) == 0 {
		return
	}
	names := make([]string, len(t.Described))
	for i := range t.Described {
		names[i] = t.Described[i].Name
	}
	switch {
	case rules.EventKey:
		t.ReselectKey = t.Key
	case t.ChunkKey != nil:
		t.ReselectKey = t.ChunkKey
	case len(p.s.Filter.KeyColumns(name.Schema, name.Table, names)) == 0:
		t.ReselectKey = t.Key // from a unique index
	}
	for i := range t.Columns {
		c := &t.Columns[i]
		c.Reselect = len(t.ReselectKey) > 0 && c.Field >= 0 && c.Key < 0 && !slices.Contains(t.ReselectKey, i) && rules.Column(name, names[i])
	}
}

// NewPlanner returns a planner for the given settings and types.
func NewPlanner(s *settings.Settings, sc *EnvelopeSchemas, catalog *types.Catalog) *Planner {
	f := &s.Format
	return &Planner{s: s, schemas: sc, Types: catalog, modes: types.Modes{
		Decimal: f.Decimal, Time: f.Time, Interval: f.Interval, Hstore: f.Hstore, Binary: f.Binary,
		MoneyDigits: f.MoneyDigits, UnknownTypes: f.UnknownTypes, Unavailable: f.Unavailable, NestedArrays: f.CompleteArrays,
	}}
}

// Plan builds the plan of a table. known is the table in the catalog now, which may be newer than the
// relation message: only details of columns with the same name and type are used.
func (p *Planner) Plan(r Relation, known *CatalogTable) (*Plan, error) {
	t := &Plan{
		Relation: r, Schema: connect.String(r.Name.Schema), Table: connect.String(r.Name.Table),
		Captured: p.s.Filter.Table(r.Name.Schema, r.Name.Table), SignalTable: p.s.Filter.Signals(r.Name.Schema, r.Name.Table),
	}
	if !t.Captured {
		return t, p.s.Filter.Err()
	}
	t.ChunkKey = known.ChunkKey(&r)
	keys, chosen := p.keyOf(&r, known)
	if err := known.checkKey(&r); err != nil && !chosen {
		return nil, fmt.Errorf("plan table %s: %w", r.Name, err)
	}
	t.generated, t.deferrable, t.Partitions = known.lacksGenerated(&r), known.deferrable, known.partitions
	t.deferredKey = known.deferredKey && slices.Equal(keys, known.key)
	if r.Parent != 0 {
		t.Partitions = nil
	}
	t.Described = make([]types.Column, len(r.Columns))
	for i, c := range r.Columns {
		t.Described[i] = known.describe(c)
		t.Described[i].Late = p.schemas.newest.isLate(r.ID, known, t.Described[i].Number)
		if t.Described[i].Generated && !slices.Contains(keys, c.Name) {
			t.Described[i].NotNull = false // the stream may lack it, now or after the publication is altered
		}
		if !chosen && slices.Contains(keys, c.Name) && (r.Identity == 'd' && c.Identity || known.Primary) {
			t.Described[i].NotNull = true
		}
	}
	t.CustomKey = chosen
	if t.Primary = keys; chosen {
		t.Primary = nil
	}
	if chosen && t.ChunkKey != nil {
		t.Primary = known.key
	}
	t.Fingerprint = fingerprintOf(t, t.Primary)
	err := p.build(t, keys)
	return t, cmp.Or(p.s.Filter.Err(), err)
}

// AllowNull returns a plan in which a column allows null. It is used when a row has a null in a column
// that is NOT NULL in the catalog.
func (p *Planner) AllowNull(t *Plan, column int) (*Plan, error) {
	next := &Plan{
		Relation: t.Relation, Schema: t.Schema, Table: t.Table, Captured: true, SignalTable: t.SignalTable, ChunkKey: t.ChunkKey, Described: slices.Clone(t.Described),
		Fingerprint: t.Fingerprint, Primary: t.Primary, CustomKey: t.CustomKey, generated: t.generated,
		deferrable: t.deferrable, deferredKey: t.deferredKey, Partitions: t.Partitions,
	}
	next.Described[column].NotNull = false
	return next, p.build(next, t.keyNames())
}

// AllowNulls returns a plan that allows the nulls of a tuple. With an error it returns t or a plan that
// allows some of them.
func (p *Planner) AllowNulls(t *Plan, tuple []pgoutput.Column) (*Plan, error) {
	for i := range min(len(tuple), len(t.Columns)) {
		if tuple[i].Kind != pgoutput.ColumnNull || t.Columns[i].Field < 0 && t.Columns[i].Key < 0 || !t.Columns[i].ForbidsNull() {
			continue
		}
		next, err := p.AllowNull(t, i)
		if err != nil {
			return t, err
		}
		t = next
	}
	return t, nil
}

// build fills in everything that follows from t.Described.
func (p *Planner) build(t *Plan, keys []string) error {
	name := t.Relation.Name
	t.Name, t.Topic = name.String(), p.s.TopicOf(name)
	base := p.s.Format.SchemaNames.SchemaName(t.Topic)
	row := connect.NewStruct(base + ".Value").Optional()
	taken := map[string]string{}
	t.Columns = make([]Column, len(t.Described))
	for i := range t.Described {
		if err := p.column(t, i, row, taken); err != nil {
			return fmt.Errorf("plan table %s: %w", name, err)
		}
	}
	var err error
	if t.Row, err = row.Build(); err != nil {
		return fmt.Errorf("plan table %s: %w", name, err)
	}
	if err := p.keySchema(t, base+".Key", keys); err != nil {
		return fmt.Errorf("plan table %s: %w", name, err)
	}
	t.Envelope = p.schemas.envelope(base+debezium.EnvelopeSuffix, t.Row)
	p.markReselected(t)
	return nil
}

// column plans one column and adds it to the schema of the row, unless it is excluded.
func (p *Planner) column(t *Plan, i int, row *connect.Builder, taken map[string]string) error {
	d := &t.Described[i]
	name, typeName := t.Relation.Name, p.TypeName(d.Type)
	length := TypeLength(d.TypMod)
	mask, propagate := p.s.Columns.ForColumn(name.Schema, name.Table, d.Name, typeName, length)
	d.SourceType = propagate
	plan, err := types.Plan(*d, p.Types, p.modes)
	if err != nil {
		return err
	}
	c := Column{Plan: plan, Field: -1, Key: -1, Mask: mask}
	if !plan.Dropped && p.s.Filter.Column(name.Schema, name.Table, d.Name) {
		field := p.s.Format.FieldNames.FieldName(d.Name)
		if other, twice := taken[field]; twice {
			return fmt.Errorf("columns %q and %q both become the field %q; set field.name.adjustment.mode=avro_unicode or exclude one of them", other, d.Name, field)
		}
		taken[field] = d.Name
		c.Field = t.fields
		t.fields++
		row.Field(field, p.fieldSchema(name, d.Name, typeName, length, plan.Schema))
	}
	if !plan.Dropped {
		c.Null = plan.Absent()
	}
	if et := p.Types.Type(d.Type); et != nil && et.Kind == 'e' {
		c.Labels = et.Labels
	}
	t.Columns[i] = c
	return nil
}

// fieldSchema adds the schema parameter of masked and truncated columns.
func (p *Planner) fieldSchema(t postgres.TableName, column, typeName string, length int, s *connect.Schema) *connect.Schema {
	name, value, ok := p.s.Columns.Parameter(t.Schema, t.Table, column, typeName, length)
	if !ok {
		return s
	}
	return connect.Like(s, false).Param(name, value).MustBuild()
}

// TypeName returns the name of a type, "" if the catalog does not have it.
func (p *Planner) TypeName(oid uint32) string {
	if t := p.Types.Type(oid); t != nil {
		return t.Name
	}
	return ""
}

// keySchema builds the key schema from the named columns; without columns there is none.
func (p *Planner) keySchema(t *Plan, name string, keys []string) error {
	if len(keys) == 0 {
		return nil
	}
	b := connect.NewStruct(name)
	t.KeyInIdentity = true
	for _, k := range keys {
		i := slices.IndexFunc(t.Described, func(c types.Column) bool { return c.Name == k })
		if i < 0 {
			continue
		}
		t.Columns[i].Key = len(t.Key)
		t.Key = append(t.Key, i)
		t.KeyInIdentity = t.KeyInIdentity && t.Relation.Columns[i].Identity
		schema, err := p.keyField(t, i)
		if err != nil {
			return err
		}
		b.Field(p.s.Format.FieldNames.FieldName(k), schema)
	}
	if len(t.Key) == 0 {
		return nil
	}
	var err error
	t.KeySchema, err = b.Build()
	return err
}

// keyField returns the schema of a column in the key, which never has the source type as a parameter.
func (p *Planner) keyField(t *Plan, i int) (*connect.Schema, error) {
	d := t.Described[i]
	if t.Columns[i].Plan.Dropped {
		t.Columns[i].TextKey = true
		return textSchema(!d.NotNull), nil
	}
	d.SourceType, d.InKey = false, true
	plan, err := types.Plan(d, p.Types, p.modes)
	if err != nil {
		return nil, err
	}
	return plan.Schema, nil
}

// keyOf chooses the key columns: message.key.columns, else the primary key in its own order, else the
// unique index that is the replica identity, else the first unique index. If the relation message
// contradicts the catalog, the table has been altered since: then the columns that the message marks
// are the key. chosen reports that the key comes from message.key.columns.
func (p *Planner) keyOf(r *Relation, known *CatalogTable) (keys []string, chosen bool) {
	names := make([]string, len(r.Columns))
	var marked []string
	for i, c := range r.Columns {
		names[i] = c.Name
		if c.Identity && r.Identity != 'f' {
			marked = append(marked, c.Name)
		}
	}
	if chosen := p.s.Filter.KeyColumns(r.Name.Schema, r.Name.Table, names); len(chosen) > 0 {
		return chosen, true
	}
	there := func(k string) bool { return slices.Contains(names, k) }
	usable := len(known.key) > 0 && !slices.ContainsFunc(known.key, func(k string) bool { return !there(k) })
	if r.Parent != 0 { // the replica identity is that of a member, and the key that of its table
		marked = nil
	}
	marksKey := r.Identity == 'd' || r.Identity == 'i' && !known.Primary
	if marksKey && len(marked) > 0 && !(usable && sameNames(known.key, marked)) {
		return marked, false
	}
	if usable {
		return known.key, false
	}
	return marked, false
}
