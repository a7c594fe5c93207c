// SPDX-License-Identifier: Apache-2.0

// Package recordbatch is the format in which Kafka sends and stores records, for the client and the embedded broker.
// Start with head.go, which has the layout of a batch.
//
// A producer encodes batches with a [Writer], and a consumer decodes them with [Fetched.Decode], within a [Budget]. A
// broker keeps batches as they are: it reads their [Head], validates them with a [Checker], and compacts them with
// [Filter].
package recordbatch
