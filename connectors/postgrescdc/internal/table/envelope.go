// SPDX-License-Identifier: Apache-2.0

package table

import (
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/debezium"
)

// EnvelopeSchemas are the schemas that the envelopes of all tables share. The planners of the stream and of all
// snapshots have the same, so that they agree on the schema of a table. It is safe for concurrent use.
type EnvelopeSchemas struct {
	// Source is the schema of the source block, Transaction that of the transaction block.
	Source, Transaction *connect.Schema
	newest              newestColumns
}

// NewEnvelopeSchemas builds the schemas of Debezium 3.7.
func NewEnvelopeSchemas() *EnvelopeSchemas {
	return &EnvelopeSchemas{
		Source: sourceSchema(),
		Transaction: connect.NewStruct("event.block").Version(1).Optional().
			Field("id", connect.StringSchema).
			Field("total_order", connect.Int64Schema).
			Field("data_collection_order", connect.Int64Schema).MustBuild(),
	}
}

func sourceSchema() *connect.Schema {
	snapshot := connect.NewSchema(connect.TypeString).Name("io.debezium.data.Enum").Version(1).
		Param("allowed", "true,first,first_in_data_collection,last_in_data_collection,last,false,incremental").
		Default(connect.String("false")).Optional().MustBuild()
	return connect.NewStruct("io.debezium.connector.postgresql.Source").Version(1).
		Field("version", connect.StringSchema).
		Field("connector", connect.StringSchema).
		Field("name", connect.StringSchema).
		Field("ts_ms", connect.Int64Schema).
		Field("snapshot", snapshot).
		Field("db", connect.StringSchema).
		Field("sequence", connect.OptionalStringSchema).
		Field("ts_us", connect.OptionalInt64Schema).
		Field("ts_ns", connect.OptionalInt64Schema).
		Field("schema", connect.StringSchema).
		Field("table", connect.StringSchema).
		Field("txId", connect.OptionalInt64Schema).
		Field("lsn", connect.OptionalInt64Schema).
		Field("xmin", connect.OptionalInt64Schema).
		Field("origin", connect.OptionalStringSchema).
		Field("origin_lsn", connect.OptionalInt64Schema).MustBuild()
}

// envelope builds the schema of a table's values around that of its rows.
func (s *EnvelopeSchemas) envelope(name string, row *connect.Schema) *connect.Schema {
	return connect.NewStruct(name).Version(2).
		Field(debezium.FieldBefore, row).
		Field(debezium.FieldAfter, row).
		Field(debezium.FieldSource, s.Source).
		Field(debezium.FieldTransaction, s.Transaction).
		Field(debezium.FieldOperation, connect.StringSchema).
		Field(debezium.FieldTimestamp, connect.OptionalInt64Schema).
		Field("ts_us", connect.OptionalInt64Schema).
		Field("ts_ns", connect.OptionalInt64Schema).MustBuild()
}
