// SPDX-License-Identifier: Apache-2.0

// Package types maps columns of PostgreSQL tables to the schemas and values of Connect,
// as Debezium's connector for PostgreSQL 3.7 does.
//
// Load reads the types of a database into a Catalog. Plan combines a column, the catalog and
// the modes into a ColumnPlan: the schema of the field, with name, version, parameters and
// default, and a decoder for the text format (and, for common types, for the binary format).
// Package pgvalue parses these formats. A plan is created once per relation; decoding then needs
// no map, no reflection, no lock, and no allocation outside of the batch's arena.
//
// The text format depends on settings of the session. Both the replication connection and
// snapshot sessions must use Settings.
//
// A valid value that its schema cannot represent is a *ValueError with Unfit set: NaN in a
// decimal, a timestamp out of range. Debezium writes a warning and null for these; here the
// caller decides. Invalid text is a *ValueError, too; nothing panics.
//
// Where Debezium does not support a type, or loses data that its schema could represent, this
// package does the following:
//
//   - Arrays of every element type are supported, including money, interval, name, bit, xml,
//     point, domains, ranges and multiranges.
//   - Multiranges and user-defined ranges are strings in PostgreSQL's canonical format.
//   - In arrays with more dimensions than the schema, elements are null, as in Debezium,
//     unless Modes.NestedArrays gives such columns a schema of arrays of arrays.
//   - Composite types are treated as unknown types, unless Modes.CompositeStructs turns them
//     into structs.
//   - numeric(p,s) with a negative scale has scale 0, and with s > p the precision s, since
//     Avro supports nothing else.
//   - Infinite dates and timestamps are infinity and -infinity under
//     time.precision.mode=isostring, infinite intervals under interval.handling.mode=string; in
//     microseconds an infinite interval is the largest or smallest number.
//   - Columns of type name keep their value in the stream.
package types
