// SPDX-License-Identifier: Apache-2.0

// Package debezium has the transforms of Debezium, with their class names, settings and results. Recordings of
// Debezium in testdata decide what is right.
//
// debezium.go lists the transforms:
//
//	unwrap*.go       ExtractNewRecordState
//	outbox*.go       EventRouter
//	bytable.go       ByLogicalTableRouter
//	script.go        Filter and ContentBasedRouter
//	changed.go       ExtractChangedRecordState
//	header_value.go  HeaderToValue
//	message.go       DecodeLogicalDecodingMessageContent
package debezium
