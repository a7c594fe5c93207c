// SPDX-License-Identifier: Apache-2.0

// Package postgrescdc reads changes of PostgreSQL tables by logical replication and
// emits them in the event format of Debezium's connector for PostgreSQL 3.7.
//
// This package is the connector's task: how it starts (start.go), its poll loop (poll.go), what it
// commits (task.go), and when snapshots and signals have their turn; source.go guards the application
// while there is no task. What it works with is in packages under internal/.
// Each imports only those above it in this list, and none the task:
//
//	pgvalue    parsers of the text and binary formats of values
//	settings   the configuration, parsed once: filters, masks, names; opens no connection
//	server     sessions, the replication slot, the publication, identity and timeline of the server
//	resources  the slot and the publications as resources: who uses them, and how they are dropped
//	offset     the source offset: position in the stream, progress of snapshots, signals to handle
//	coverage   which tables are published, and whether their topics are complete
//	stream     the goroutine that reads the replication connection, and its queue
//	table      how the rows of a table become records: schemas, key, topic
//	event      the records: changes, transactions, heartbeats, schema changes, notifications
//	preflight  checks before a start, validation against the server, connectd doctor
//	snapshot   rows of tables, by COPY or in chunks by key
//	signals    signals from a topic, a file and the REST API
//	deletes    rows that were deleted while nothing was streamed
//
// A changed row takes this path: stream.Reader receives the message and queues it; Poll takes it from
// the queue and gives it to event.Decoder, which parses it with pgoutput; event.Emitter looks up the
// table.Plan of its relation, decodes the columns as types says, and adds the record to the batch.
// When the record is committed, event.PositionOf makes its offset, and Commit lets stream.Reader
// acknowledge the LSN.
//
// Decisions that depend on names of tables and columns are made when a table.Plan is built, never for
// a row.
package postgrescdc
