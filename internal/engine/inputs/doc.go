// SPDX-License-Identifier: Apache-2.0

// Package inputs reads what a source task needs besides its connector, and merges it by time: the side inputs of
// transforms, and the topics between the stages of a plan. It also notices when all inputs are silent.
//
//	inputs.go       opens the topics at their committed positions
//	read.go         processes their records, in order with those of the connector
//	repartition.go  writes and reads the topics between stages, which also carry stream time
//	silence.go      closes windows when no records come
//	positions.go    says how the positions are stored among the source offsets
//
// subscription.go finds the topics of a sink, and check.go checks the partitions of all inputs before a connector is created.
package inputs
