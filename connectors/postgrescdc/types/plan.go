// SPDX-License-Identifier: Apache-2.0

package types

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/connectd/connectd/connect"
)

// Column describes a column in the terms of the catalog.
type Column struct {
	Name string
	// Number is the attribute number; 0 if it is unknown.
	Number int
	// Type is the OID of the type, and TypMod its modifier, -1 for none.
	Type   uint32
	TypMod int32
	// NotNull makes the field required. As in Debezium, it has no effect on line, circle, box,
	// lseg, path, polygon and geometry. Nor has it on columns that Debezium omits: a schema
	// registry that knows Debezium's schema would reject a new required field.
	NotNull bool
	// Dimensions is the declared number of dimensions of an array. PostgreSQL does not enforce it;
	// only Modes.NestedArrays uses it.
	Dimensions int
	// Default is the default expression as pg_get_expr shows it, "" for none.
	Default string
	// Added is the value in rows older than the column, nil if unknown. It remains when a migration
	// drops the default that has filled the column.
	Added *string
	// Late is set if the table has rows older than the column.
	Late bool
	// Generated and Identity describe where the value comes from; they do not affect the plan.
	Generated, Identity bool
	// SourceType adds the parameters of column.propagate.source.type.
	SourceType bool
	// InKey is set if the schema is for record keys. These get no defaults that Debezium does not
	// have: another schema ID would move the key to another partition.
	InKey bool
}

// ColumnPlan defines the schema of a column and decodes its values. It is immutable and safe for
// concurrent use.
type ColumnPlan struct {
	Name string
	// Schema is the schema of the field, with optional, default, name, version and
	// parameters; nil if the column is dropped.
	Schema *connect.Schema
	// Dropped is set if the type has no mapping and the column is omitted.
	Dropped bool
	// Inexact is the setting that would keep different values of the column distinct; "" if they
	// already are.
	Inexact string
	// HasBinary is set if Binary supports the type.
	HasBinary bool

	typeName    string
	form        form
	notNull     bool
	unavailable connect.Value
	absent      connect.Value
}

// decoder decodes the values of one type. It copies what it needs of the input to the arena.
type decoder interface {
	text(a *connect.Arena, data []byte) (connect.Value, error)
	binary(a *connect.Arena, data []byte) (connect.Value, error)
}

// form is the representation of a type.
type form struct {
	// begin starts a schema: required, without a default.
	begin   func() *connect.Builder
	decoder decoder
	// bind returns the decoder for types whose values refer to their schema.
	bind func(*connect.Schema) decoder
	// hasBinary is set if the decoder supports the binary format.
	hasBinary bool
	// literals is set if the schema has defaults. zero is the text of the default for expressions
	// that call a function.
	literals bool
	zero     string
	// codes marks arrays whose placeholder is an array of character codes.
	codes bool
	// extra is set if Debezium omits such columns. They are always optional, so that consumers with
	// older schemas accept them.
	extra bool
	// nullable is set if the field is always optional in Debezium.
	nullable bool
	// flat marks arrays whose schema has one dimension, varying marks bit strings of variable
	// length.
	flat, varying bool
	// drop is set if the type has no mapping.
	drop bool
}

// bound returns the decoder for values of this schema.
func (f form) bound(s *connect.Schema) decoder {
	if f.bind == nil {
		return f.decoder
	}
	return f.bind(s)
}

// Plan returns the plan of a column. It fails with a connect.ConfigError for an unknown mode, and
// for types that are missing in the catalog.
func Plan(col Column, cat *Catalog, m Modes) (*ColumnPlan, error) {
	m, placeholder, err := m.check()
	if err != nil {
		return nil, fmt.Errorf("plan column %s: %w", col.Name, err)
	}
	t := cat.Type(col.Type)
	if t == nil {
		return nil, fmt.Errorf("plan column %s: unknown type OID %d; the type catalog is older than the column", col.Name, col.Type)
	}
	r := resolver{cat: cat, modes: m}
	f, err := r.resolve(col.Type, col.TypMod, col.Dimensions, 0)
	if err != nil {
		return nil, fmt.Errorf("plan column %s: %w", col.Name, err)
	}
	p := &ColumnPlan{Name: col.Name, typeName: t.Name, form: f, notNull: col.NotNull, HasBinary: f.hasBinary, Dropped: f.drop}
	if f.drop {
		return p, nil
	}
	return p, p.finish(col, r, placeholder)
}

// finish creates the schema and the placeholder.
func (p *ColumnPlan) finish(col Column, r resolver, placeholder []byte) error {
	b := p.form.begin()
	if !col.NotNull || p.form.extra || p.form.nullable {
		b.Optional()
	}
	if col.SourceType {
		r.sourceType(b, col)
	}
	if v, ok := p.Default(col.Default); ok {
		b.Default(v)
	}
	s, err := b.Build()
	if err != nil {
		return fmt.Errorf("plan column %s of type %s: %w", col.Name, p.typeName, err)
	}
	p.Schema, p.Inexact = s, r.inexact(col)
	p.form.decoder = p.form.bound(s)
	p.unavailable = unavailable(s, p.form, placeholder)
	p.absent = p.absentValue(col, r)
	if _, has := s.Default(); has {
		return nil
	}
	if v, ok := p.ownDefault(col, r); ok {
		if p.Schema, err = b.Default(v).Build(); err != nil {
			return fmt.Errorf("plan column %s of type %s: %w", col.Name, p.typeName, err)
		}
		p.form.decoder = p.form.bound(p.Schema)
		p.unavailable = unavailable(p.Schema, p.form, placeholder) // structs name their schema
		p.absent = p.zero(col, r)
	}
	return nil
}

// Flattens reports whether a value has more dimensions than its schema, so that its elements become
// null.
func (p *ColumnPlan) Flattens(text []byte) bool {
	return p.form.flat && len(text) > 1 && (text[1] == '{' || text[0] == '[' && bytes.Contains(text, []byte("={{")))
}

// Ambiguous reports whether other values of the column have the same Connect value, so that a key
// cannot identify the row: arrays with more dimensions or other bounds, and bit strings with
// leading zeros.
func (p *ColumnPlan) Ambiguous(text []byte) bool {
	switch {
	case p.form.flat:
		return len(text) > 1 && (text[0] == '[' || text[1] == '{')
	case p.form.varying:
		return len(text) == 0 || text[0] == '0'
	}
	return false
}

// KeyText returns the text used in a key for a value that Connect cannot represent or that is
// ambiguous. Bit strings are written as in SQL: plain zeros and ones could be mistaken for the
// Base64 that JSON has for other bit strings.
func (p *ColumnPlan) KeyText(a *connect.Arena, text []byte) connect.Value {
	if !p.form.varying {
		return connect.StringOf(a.Copy(text))
	}
	out := a.Bytes(len(text) + len("B''"))
	copy(out[copy(out, "B'"):], text)
	out[len(out)-1] = '\''
	return connect.StringOf(out)
}

// inexact returns the setting that would keep values distinct which the current modes make equal.
func (r resolver) inexact(col Column) string {
	oid, typmod := r.scalar(col.Type, col.TypMod)
	const exactDigits, millis = 15, 3 // of a double, and of the time types of Kafka Connect
	switch {
	case (oid == oidNumeric || oid == oidMoney) && r.modes.Decimal == "double" && sourceLength(oid, typmod) > exactDigits:
		return "decimal.handling.mode=precise"
	case oid == oidMoney && r.modes.Decimal != "string" && r.modes.MoneyDigits < moneyDigits:
		return "money.fraction.digits=" + strconv.Itoa(moneyDigits)
	case (oid == oidTime || oid == oidTimestamp) && r.modes.Time == "connect" && (typmod < 0 || typmod > millis):
		return "time.precision.mode=adaptive"
	case oid == oidTimetz && r.modes.Time != "structured":
		return "time.precision.mode=structured"
	case oid == oidInterval && r.modes.Interval == "numeric":
		return "interval.handling.mode=string"
	}
	return ""
}

// Text decodes the text form of a value. An error is a *ValueError.
func (p *ColumnPlan) Text(a *connect.Arena, data []byte) (connect.Value, error) {
	v, err := p.form.decoder.text(a, data)
	if err != nil {
		return connect.Null(), p.fail(data, false, err)
	}
	return v, nil
}

// Binary decodes the binary format of a value; it fails for types without HasBinary. An error is a
// *ValueError.
func (p *ColumnPlan) Binary(a *connect.Arena, data []byte) (connect.Value, error) {
	v, err := p.form.decoder.binary(a, data)
	if err != nil {
		return connect.Null(), p.fail(data, true, err)
	}
	return v, nil
}

// Unavailable returns the placeholder for an unchanged TOAST value that the server did not send, in
// the form of the type, as in Debezium. Types that cannot represent it have null, or the zero value
// if the column is NOT NULL. Consumers cannot distinguish it from an equal real value.
func (p *ColumnPlan) Unavailable() connect.Value { return p.unavailable }
