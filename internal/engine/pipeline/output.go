// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/plan"
)

// Output is where records go after the last transform: topics for a source, the connector for a sink.
type Output interface {
	// Write adds a record to the open transaction. r and from are valid during the call.
	Write(r *connect.Record, from *Current) *Failure
	// WriteDeadLetter adds a record for the dead letter queue to it, and copies its key and value. It is only called if
	// the plan has such a queue.
	WriteDeadLetter(d *DeadLetter) error
	// Mark returns how much has been written, and Rollback removes what was written since.
	Mark() Mark
	Rollback(Mark)
	// BeforePause is called before the pipeline waits to retry a record. The transaction then holds nothing of that
	// record, and may be committed during the pause. An error ends the task.
	BeforePause() error
}

// Mark is a point to which an Output can be rolled back. Only the Output interprets it.
type Mark struct{ Records, DeadLetters int }

// Repartitioner takes what a Repartition step emits to the topic after it.
type Repartitioner interface {
	// Repartition writes a record of a task partition, which has reached this stream time, for the next stage.
	Repartition(r *connect.Record, stage int, partition int32, streamTime int64) *Failure
}

// Current is the input record that is being processed.
type Current struct {
	// Index is its index in the batch; negative while timers fire without a record.
	Index int
	// Raw is the record if it was read as bytes; nil otherwise.
	Raw *connect.Record
	// SameKey and SameValue say that the converters of input and output are the same, so that
	// a key or value of Raw that no transform has changed keeps its bytes.
	SameKey, SameValue bool
	// ReadAt is when its batch was read, in milliseconds since the epoch.
	ReadAt int64
	// Encoding is set by the Output before it calls a converter, which is blamed for a panic.
	Encoding Part
}

// DeadLetter is a failed record in bytes.
type DeadLetter struct {
	Timestamp  int64
	Key, Value []byte
	Headers    []Header
}

// Header is a header in bytes.
type Header struct {
	Key   string
	Value []byte
}

// Failure says at which stage a record failed, and why.
type Failure struct {
	Stage connect.Stage
	Class string // the plugin or Java class that ran
	Err   error
	// EndsTask says that the output cannot continue, and that the record is not to blame.
	EndsTask bool

	// released is the output of a timer that failed; nil if the input record did.
	released *connect.Record
	// record is what the step that failed got; nil if it is the input record.
	record *connect.Record
	// decoding says that a converter could not read the record, as opposed to writing it.
	decoding bool
}

// Part is the part of a record that a converter is working on.
type Part uint8

// The parts of a record.
const (
	inNothing Part = iota
	InKey
	InValue
	InHeaders
)

// converter returns stage and class of the converter for the part.
func (p Part) converter(c *plan.Converters) (connect.Stage, string) {
	switch p {
	case InKey:
		return connect.StageKeyConverter, c.Key.Class
	case InHeaders:
		return connect.StageHeaderConverter, c.Header.Class
	}
	return connect.StageValueConverter, c.Value.Class
}
