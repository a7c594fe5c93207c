// SPDX-License-Identifier: Apache-2.0

package event

import (
	"strconv"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/table"
	"github.com/connectd/connectd/internal/debezium"
	"github.com/connectd/connectd/internal/java/javanum"
)

const connectorName = "postgresql"

// Values of op.
var (
	opCreate   = connect.String("c")
	opUpdate   = connect.String("u")
	opDelete   = connect.String("d")
	opRead     = connect.String("r")
	opTruncate = connect.String("t")
	opMessage  = connect.String("m")
)

// Values of source.snapshot.
var (
	snapshotFalse        = connect.String("false")
	SnapshotTrue         = connect.String("true")
	SnapshotFirst        = connect.String("first")
	SnapshotFirstOfTable = connect.String("first_in_data_collection")
	SnapshotLastOfTable  = connect.String("last_in_data_collection")
	SnapshotLast         = connect.String("last")
	SnapshotIncremental  = connect.String("incremental")
)

// Indexes of the fields of an envelope.
const (
	envelopeBefore = iota
	envelopeAfter
	envelopeSource
	envelopeTransaction
	envelopeOp
	envelopeMillis
	envelopeMicros
	envelopeNanos
)

// schemas are the schemas that all tables of a connector share. They are immutable.
type schemas struct {
	*table.EnvelopeSchemas
	collection     *connect.Schema
	transactionKey *connect.Schema
	transaction    *connect.Schema
	heartbeatKey   *connect.Schema
	heartbeat      *connect.Schema
	messageKey     *connect.Schema
	message        *connect.Schema
	messageValue   *connect.Schema
	changes        *changeSchemas
	notifications  *notificationSchemas
}

// newSchemas builds the shared schemas. content is the schema of a logical message's
// content, which follows binary.handling.mode.
func newSchemas(content *connect.Schema) *schemas {
	s := &schemas{EnvelopeSchemas: table.NewEnvelopeSchemas()}
	s.changes, s.notifications = newChangeSchemas(s.Source), newNotificationSchemas()
	s.collection = connect.NewStruct("event.collection").Version(1).Optional().
		Field("data_collection", connect.StringSchema).
		Field("event_count", connect.Int64Schema).MustBuild()
	s.transactionKey = connect.NewStruct("io.debezium.connector.common.TransactionMetadataKey").Version(1).
		Field("id", connect.StringSchema).MustBuild()
	s.transaction = connect.NewStruct("io.debezium.connector.common.TransactionMetadataValue").Version(1).
		Field("status", connect.StringSchema).
		Field("id", connect.StringSchema).
		Field("event_count", connect.OptionalInt64Schema).
		Field("data_collections", connect.NewArray(s.collection).Optional().MustBuild()).
		Field("ts_ms", connect.Int64Schema).MustBuild()
	s.heartbeatKey = connect.NewStruct("io.debezium.connector.common.ServerNameKey").Version(1).
		Field("serverName", connect.StringSchema).MustBuild()
	s.heartbeat = connect.NewStruct("io.debezium.connector.common.Heartbeat").Version(1).
		Field("ts_ms", connect.Int64Schema).MustBuild()
	s.messageKey = connect.NewStruct("io.debezium.connector.postgresql.MessageKey").Version(1).
		Field("prefix", connect.OptionalStringSchema).MustBuild()
	s.message = connect.NewStruct("io.debezium.connector.postgresql.Message").Version(1).
		Field("prefix", connect.OptionalStringSchema).
		Field("content", content).MustBuild()
	s.messageValue = connect.NewStruct(debezium.MessageValueName).Version(1).
		Field(debezium.FieldOperation, connect.StringSchema).
		Field(debezium.FieldTimestamp, connect.OptionalInt64Schema).
		Field(debezium.FieldSource, s.Source).
		Field(debezium.FieldTransaction, s.Transaction).
		Field("message", s.message).MustBuild()
	return s
}

// Indexes of the source fields that differ between records of a connector.
const (
	sourceMillis     = 3
	sourceSnapshot   = 4
	sourceSequence   = 6
	sourceMicros     = 7
	sourceNanos      = 8
	sourceTableSpace = 9
	sourceTable      = 10
	sourceTxID       = 11
	sourceLSN        = 12
	sourceOrigin     = 14
	sourceOriginLSN  = 15
)

// SourceInfo has the values of a source block, except for the table.
type SourceInfo struct {
	Snapshot connect.Value
	Micros   int64
	// TxID is zero outside of transactions, and LSN for rows of incremental snapshots.
	TxID       int64
	LSN        lsn
	LastCommit lsn
	// Streamed is the position of the stream at a row of an incremental snapshot. It stands for LSN in the sequence.
	Streamed lsn
	// originName and originLSN are those of the replication origin; null for local changes.
	originName connect.Value
	originLSN  connect.Value
}

// sourceBlock returns the source block of a record.
func (e *Emitter) sourceBlock(a *connect.Arena, o *SourceInfo, schema, table connect.Value) connect.Value {
	st := a.Struct(e.schemas.Source)
	copy(st.Values, e.sourceTemplate)
	v := st.Values
	v[sourceMillis] = connect.Int64(javanum.FloorDiv(o.Micros, 1000))
	v[sourceSnapshot] = o.Snapshot
	v[sourceSequence] = sequence(a, o.LastCommit, max(o.LSN, o.Streamed))
	v[sourceMicros] = connect.Int64(o.Micros)
	v[sourceNanos] = connect.Int64(o.Micros * 1000)
	v[sourceTableSpace], v[sourceTable] = schema, table
	if o.TxID != 0 {
		v[sourceTxID] = connect.Int64(o.TxID)
	}
	if o.LSN != 0 {
		v[sourceLSN] = connect.Int64(int64(o.LSN))
	}
	v[sourceOrigin], v[sourceOriginLSN] = o.originName, o.originLSN
	return connect.StructValue(st)
}

// sequenceLength is enough for two numbers of 20 digits with quotes and brackets.
const sequenceLength = 2*20 + len(`["",""]`)

// sequence returns the LSNs of the last commit and of the change as a JSON array of two strings, with
// null for unknown ones.
func sequence(a *connect.Arena, commit, at lsn) connect.Value {
	b := a.Bytes(sequenceLength)[:0]
	b = append(b, '[')
	b = appendQuoted(b, commit)
	b = append(b, ',')
	b = appendQuoted(b, at)
	return connect.StringOf(append(b, ']'))
}

func appendQuoted(b []byte, at lsn) []byte {
	if at == 0 {
		return append(b, "null"...)
	}
	b = append(b, '"')
	b = strconv.AppendUint(b, uint64(at), 10)
	return append(b, '"')
}

// transactionID returns the ID of a transaction as in Debezium: the transaction ID and the LSN of the
// record.
func transactionID(a *connect.Arena, txID int64, at lsn) connect.Value {
	b := a.Bytes(2*20 + 1)[:0]
	b = strconv.AppendInt(b, txID, 10)
	b = append(b, ':')
	b = strconv.AppendUint(b, uint64(at), 10)
	return connect.StringOf(b)
}
